"""Holds a project's files while they are edited. Edits are untrusted, so nothing here touches the
disk.

The edits come from a model's completion, in formats such as diffs or search-and-replace blocks.
Each format applies its edits to a `Draft`, whose `changes` are then tested in a sandbox.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import cached_property

from haloforge.schema import is_inside
from haloforge.verify.edits.encoding import content_of, text_of

Changes = dict[str, bytes | None]
"""Maps the path of each changed file to its new content, or to None if the file is deleted."""
# One completion may change at most this many files and folders, with this many bytes in total.
MAX_FILES = 1000
MAX_BYTES = 50_000_000
_MAX_NAME_BYTES = 255
_MAX_PATH_BYTES = 1024
_MAX_DEPTH = 32
MAX_SEARCHED_LINES = 20_000_000
"""The maximum number of lines that a completion's edits may search in total. The work must be
limited because edits are applied outside the sandbox."""
_BYTES_PER_LINE = 100
"""Reading this many bytes counts as searching one more line, so that long lines are not free."""
PLACEHOLDER_FOLDER = "path/to/"
"""The folder in the example path of our prompts. Models often copy it into their edits."""
_FILE_NAME = re.compile(
    # A name with a known suffix, such as `cart.py`.
    r".*\.(?:py[ix]?|rs|go|java|kt|[cm]?[jt]sx?|[ch](?:pp)?|cc|cs|rb|php|lua|sh|bat|sql|s?css|html"
    r"|md|rst|txt|jsonl?|toml|ya?ml|cfg|conf|ini|in|lock|[ct]sv|xml|svg)"
    r"|\.[a-z][\w.-]+"  # A dotfile, such as `.gitignore`.
    r"|.*/.*\.\w+"  # A path with a folder and any suffix, such as `docs/index.adoc`.
    r"|(?:.*/)?(?:Makefile|Dockerfile|README|(?:UN)?LICENSE.*)"  # A well-known name.
)
"""Matches text that looks like the name of a file."""
_UNPRINTABLE = re.compile(r"[\x00-\x1f\x7f\ud800-\udfff]")


class EditError(Exception):
    """An edit is malformed or does not apply."""


class LimitError(EditError):
    """The edits exceed a limit. After this error, no other way of applying them is tried."""


class MismatchError(EditError):
    """A file lacks the lines that an edit changes. The edit may be meant for a different file."""


class Draft:
    """A project's files in memory, together with the edits that have been applied so far.

    `files` maps each path to its original content, or to a string if the path is a symbolic link to
    that target. `shown` lists the files in the prompt: an edit may name one of these by the end of
    its path, or omit the path. `is_restored` tells whether changes to a path will be undone before
    the tests run, as they are for test files.
    """

    def __init__(
        self,
        files: Mapping[str, bytes | str],
        shown: Sequence[str] = (),
        is_restored: Callable[[str], bool] = lambda _: False,
    ) -> None:
        self.files = files
        self.shown = shown
        self.is_restored = is_restored
        self._written: Changes = {}
        self._folders: set[str] = set()  # The folders of written files count towards MAX_FILES.
        self._searched = 0
        self.num_writes = 0  # Callers compare this count to notice that the files have changed.
        self.notes: list[str] = []
        """The parts of the completion that were not applied, each with its reason."""

    @property
    def changes(self) -> Changes:
        """The files whose content now differs from the original, with None for a deleted file."""
        written = sorted(self._written.items())
        return {path: new for path, new in written if new != self.files.get(path)}

    def exists(self, path: str) -> bool:
        return self._content(path) is not None

    def is_changed(self, path: str) -> bool:
        return path in self._written and self._written[path] != self.files.get(path)

    def resolve(self, name: str) -> str:
        """Returns the path that an edit refers to by `name`. The file does not have to exist."""
        path = self.new_path(name)
        matching = [] if self.exists(path) else [p for p in self.shown if p.endswith(f"/{path}")]
        if len(matching) > 1:
            raise EditError(
                f"the path {path} is ambiguous: it could mean {matching[0]} or {matching[1]}; "
                "write the full path"
            )
        return matching[0] if matching else path

    def new_path(self, name: str) -> str:
        """Returns the validated path of a file that an edit creates, without a leading
        `path/to/`."""
        if not self.exists(name) and name.lstrip("/").startswith(PLACEHOLDER_FOLDER):
            name = name.partition(PLACEHOLDER_FOLDER)[2]
        return checked_path(name)

    def existing(self, names: Iterable[str]) -> list[str]:
        """Resolves `names` to paths, and returns the paths that exist."""
        paths = []
        for name in names:
            with suppress(EditError):
                paths.append(self.resolve(name))
        return [path for path in dict.fromkeys(paths) if self.exists(path)]

    def is_path(self, label: str) -> bool:
        """Returns whether a label is a file's path, as opposed to a heading such as `Cart.total` or
        `I/O`."""
        suffix = "." + label.rpartition(".")[2]
        if _FILE_NAME.fullmatch(label) or any(path.endswith(suffix) for path in self.shown):
            return True
        if self.existing([label]):
            return True
        # Otherwise the label must lie inside a folder of the project, and not be a folder itself.
        folders = self._old_folders
        return label not in folders and label.partition("/")[0] in folders

    def read(self, path: str) -> str:
        """Returns a file's current text, with LF line endings and without a byte-order mark."""
        return text_of(self.read_bytes(path))

    def read_original(self, path: str) -> str:
        """Returns a file's text from before any edit, or "" if the file did not exist."""
        content = self.files.get(path)
        return text_of(content) if isinstance(content, bytes) else ""

    def read_bytes(self, path: str) -> bytes:
        content = self._content(path)
        if not isinstance(content, bytes):
            fault = "does not exist" if content is None else "is a link; edit only regular files"
            raise EditError(f"{path} {fault}")
        self.count_search(content.count(b"\n") + len(content) // _BYTES_PER_LINE)
        return content

    def write(self, path: str, text: str | None) -> None:
        """Replaces or creates a file, or deletes it if `text` is None. An existing file keeps its
        encoding and its line endings."""
        old = self.read_bytes(path) if self.exists(checked_path(path)) else b""
        self.write_bytes(path, None if text is None else encoded(path, text, old))

    def write_bytes(self, path: str, content: bytes | None) -> None:
        if isinstance(self._content(checked_path(path)), str):
            raise EditError(f"{path} is a link; edit only regular files")
        self._written[path] = content
        self.num_writes += 1
        if sum(len(each) for each in self._written.values() if each) > MAX_BYTES:
            raise LimitError(
                f"the changed files have more than {MAX_BYTES:,} bytes; change fewer files"
            )
        self._folders.update(folders_above(path))
        if len(self._written) + len(self._folders) > MAX_FILES:
            raise LimitError(
                f"the edits change more than {MAX_FILES:,} files and folders; change fewer"
            )

    def count_search(self, num_lines: int) -> None:
        """Adds `num_lines` to the number of searched lines. Raises LimitError if the total is too
        high."""
        self._searched += num_lines
        if self._searched > MAX_SEARCHED_LINES:
            raise LimitError(
                "finding where the edits belong takes too long (each edit searches its file again, "
                f"which adds up to more than {MAX_SEARCHED_LINES:,} lines); use fewer edits"
            )

    @contextmanager
    def unedited(self) -> Iterator[None]:
        """Temporarily restores the original files. Edits made inside the `with` block are
        discarded."""
        written = self._written
        self._written = {}
        try:
            yield
        finally:
            self._written = written

    @cached_property
    def _old_folders(self) -> set[str]:
        return {folder for path in self.files for folder in folders_above(path)}

    def _content(self, path: str) -> bytes | str | None:
        return self._written[path] if path in self._written else self.files.get(path)


def checked_path(name: str) -> str:
    """Returns `name` as a path in the project. Raises EditError if the path is invalid or leaves
    the project."""
    path = name.removeprefix("./")
    if not is_inside(path):
        raise EditError(
            f"the path {name!r:.200} leaves the project; use a path below its top folder"
        )
    name_lengths = [len(part) for part in path.encode(errors="replace").split(b"/")]
    is_too_long = max(name_lengths) > _MAX_NAME_BYTES or sum(name_lengths) > _MAX_PATH_BYTES
    is_too_deep = len(name_lengths) > _MAX_DEPTH
    if is_too_long or is_too_deep or _UNPRINTABLE.search(path):
        raise EditError(f"{name!r:.200} is not a valid path")
    return path


def folders_above(path: str) -> Iterator[str]:
    """Yields the folders that contain a path, such as `a/b` and `a` for `a/b/c.py`."""
    while path := path.rpartition("/")[0]:
        yield path


def with_changes_applied(
    files: Mapping[str, bytes | str], changes: Changes
) -> dict[str, bytes | str]:
    """Returns a copy of `files` with the changes applied."""
    return {path: new for path, new in {**files, **changes}.items() if new is not None}


def check_folders(files: Mapping[str, bytes | str], changes: Changes) -> None:
    """Raises EditError if the changes make one path both a file and a folder."""
    created = {path for path, new in changes.items() if new is not None and path not in files}
    # A new file must not lie below an existing file.
    for path in sorted(created):
        for folder in folders_above(path):
            if (changes[folder] if folder in changes else files.get(folder)) is not None:
                raise EditError(
                    f"{path} cannot be created, because {folder} exists and is not a folder; use "
                    "another path"
                )
    if not created:
        return
    # A new file must not replace a folder that still has a file. `b""` stands for unchanged.
    for path in files:
        conflicts = created.intersection(folders_above(path))
        if conflicts and changes.get(path, b"") is not None:
            raise EditError(
                f"{min(conflicts)} cannot be created as a file, because it is a folder that "
                f"contains {path}; use another path"
            )


def encoded(path: str, text: str, old: bytes) -> bytes:
    """Encodes `text` with the encoding and line endings of the file's `old` content. Raises
    EditError if that encoding cannot represent the text."""
    try:
        return content_of(text, old)
    except UnicodeEncodeError as error:
        missing = error.object[error.start]
        raise EditError(
            f"{path}: the file's encoding ({error.encoding}) cannot represent the character "
            f"{missing!r}; remove or escape that character"
        ) from None
