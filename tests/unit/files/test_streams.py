"""Files of rows of any format, read in this process."""

import bz2
import csv
import gzip
import io
import json
import lzma
import re
import zipfile
from typing import Any

import pyarrow as pa
import pyarrow.ipc as ipc
import pyarrow.parquet as pq
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from haloforge.errors import InputError
from haloforge.files import formats, streams
from haloforge.files.jsonl import JsonLines, json_object
from haloforge.files.streams import list_files, read_file, read_objects
from haloforge.files.tables import csv_rows
from haloforge.store.storage import translate_storage_errors


def test_a_file_may_begin_with_a_mark_of_its_encoding(tmp_path):
    path = tmp_path / "rows.jsonl"
    path.write_text('{"a": 1}\n{"a": 2}\n', encoding="utf-8-sig")
    assert [text for _, text in read_file(str(path))] == ['{"a": 1}\n', '{"a": 2}\n']
    assert [row["a"] for row in JsonLines(path)] == [1, 2]


def zstd(data):
    return bytes(pa.compress(data, "zstd", asbytes=True))


def read(path):
    return [json_object(text, place) for place, text in read_file(str(path))]


ROWS = [{"prompt": "Grüße,\n2 mal; ja?", "answer": "print(1)"}, {"prompt": "Zwei", "answer": None}]
LINES = "".join(f"{json.dumps(row, ensure_ascii=False)}\n" for row in ROWS)
CSV = 'prompt,answer\n"Grüße,\n2 mal; ja?",print(1)\nZwei,\n'
SEMICOLONS = 'prompt;answer\n"Grüße,\n2 mal; ja?";print(1)\nZwei;\n'


@pytest.mark.parametrize(
    ("name", "text", "encoding"),
    [
        ("a.jsonl", LINES, "utf-8-sig"),
        ("a.NDJSON", LINES, "utf-16"),
        ("a.json", LINES, "utf-32"),
        ("a.json", json.dumps(ROWS), "utf-8"),
        ("a.jsonl", json.dumps(ROWS, indent=1), "utf-16"),
        ("a.json", json.dumps({"data": ROWS}, indent=2), "utf-8"),
        ("a.json", "\n".join(json.dumps(row, indent=2) for row in ROWS), "utf-8"),
        ("a.csv", CSV, "utf-8-sig"),
        ("a.CSV", CSV.replace("\n", "\r\n"), "utf-16"),
        ("a.csv", CSV.replace("\n", "\r"), "utf-8"),
        ("a.csv", SEMICOLONS, "utf-8"),
        ("a.csv", f"sep=;\n{SEMICOLONS}", "utf-8"),
        ("a.tsv", SEMICOLONS.replace(";", "\t").replace("\t ja", "; ja"), "utf-16"),
        ("a.csv", CSV.replace("prompt,answer", "Prompt ,ANSWER"), "utf-8"),
        ("a.csv", CSV.replace(",answer", ", answer").replace(",print", ", print"), "utf-8"),
        ("a.csv", f"\n \n{CSV}\n,\n , \n", "utf-8"),
        ("a.csv", ',prompt,answer\n0,"Grüße,\n2 mal; ja?",print(1)\n1,Zwei,\n', "utf-8"),
        (
            "a.csv",
            ",Unnamed: 0.1,Unnamed: 0,prompt,answer\n"
            '0,0,0,"Grüße,\n2 mal; ja?",print(1)\n1,1,1,Zwei,\n',
            "utf-8",
        ),
        ("a.csv", 'prompt,answer,\n"Grüße,\n2 mal; ja?",print(1),\nZwei,,,\n', "utf-8"),
    ],
)
def test_however_it_was_saved_a_file_says_the_same(tmp_path, name, text, encoding):
    (tmp_path / name).write_bytes(text.encode(encoding))
    assert read(tmp_path / name) == ROWS


@pytest.mark.parametrize("pack", [gzip.compress, bz2.compress, lzma.compress, zstd])
def test_a_packed_file_is_unpacked(tmp_path, pack):
    ending = {"gzip": "gz", "bz2": "bz2", "lzma": "xz"}.get(pack.__module__, "zst")
    path = tmp_path / f"a.jsonl.{ending.upper()}"
    path.write_bytes(pack(LINES.encode()))
    assert read(path) == ROWS == [{"answer": None, **row} for _, row in read_objects(path)]
    path.write_bytes(pack(LINES.encode() * 99)[:-9])
    with pytest.raises(InputError, match="cannot be read"):
        read(path)


@pytest.mark.parametrize(
    ("name", "text", "fault"),
    [
        ("a.csv", "Rows of 2024\n\na,b\n1,2\n", "line 3: expected 1 columns, .*header in line 1 "),
        (
            "a.csv",
            "Rows of 2024,\na,b\n1,2\n",
            r"line 2: expected 1 columns, found 2.* \(rows of 2024\)",
        ),
        ("a.csv", "a,b\n1,2\n1\n", "line 3: expected 2 columns"),
        ("a.csv", "a,b\n1,2,3\n", "line 2: expected 2 columns"),
        ("a.csv", "a,A\n1,2\n", "line 1: two columns are called 'a'"),
        ("a.csv", 'a,b\n1,"2\n', "cannot be read"),
        ("a.json", '[{"a": 1},\n{"a" 2}]', "line 2: not valid JSON"),
        (
            "a.json",
            '[{"a": 1},\n{"a": 2}',
            "line 2: not valid JSON: expected ']', found the end of the file",
        ),
        ("a.json", '[{"a": 1}]\n[{"a": 2}]', "line 1: not valid JSON: expected ']', found"),
        (
            "a.json",
            '{\n"data": [{"a": 1}], "b": 1}',
            "line 2: not valid JSON: expected ']}', found",
        ),
        ("a.json", "[" + '{"a":' * 99999, "row 1: the JSON is nested too deeply"),
    ],
)
def test_what_cannot_be_told_is_named(tmp_path, name, text, fault):
    (tmp_path / name).write_text(text)
    with pytest.raises(InputError, match=fault):
        read(tmp_path / name)


def test_text_of_a_code_page_is_named_with_its_line(tmp_path):
    fault = r"line 2002: not UTF-8 text, found b'Print \\xe9.'; save the file as UTF-8"
    for name in ("a.csv", "a.jsonl"):
        (tmp_path / name).write_bytes(b"a\n" + b"x\n" * 2000 + b"Print \xe9.\nx\n")
        with pytest.raises(InputError, match=fault):
            list(read_file(str(tmp_path / name)))


objects = st.dictionaries(
    st.text(),
    st.recursive(
        st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text(),
        lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner),
        max_leaves=3,
    ),
)


@settings(max_examples=40)
@given(
    st.lists(objects, max_size=5),
    st.sampled_from([None, 0, 3]),
    st.booleans(),
    st.integers(16, 99),
)
def test_a_list_is_read_in_pieces_of_any_size(
    rows: list[dict[str, Any]], indent: int | None, escaped: bool, window: int
) -> None:
    text = json.dumps(rows, indent=indent, ensure_ascii=escaped)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(formats, "_WINDOW", window)
        found = [text for _, text in formats.json_rows("a.json", reader(text.encode()))]
    assert [json.loads(text) for text in found] == rows
    assert not any("\n" in text for text in found)


@given(
    st.lists(st.tuples(st.text(), st.text())),
    st.sampled_from(",;\t"),
    st.sampled_from([csv.QUOTE_ALL, csv.QUOTE_MINIMAL]),
    st.sampled_from(["utf-8", "utf-8-sig", "utf-16"]),
)
def test_what_a_table_of_text_holds_is_read_back(
    rows: list[tuple[str, str]], separator: str, quoting: Any, encoding: str
) -> None:
    table = io.StringIO()
    csv.writer(table, delimiter=separator, quoting=quoting).writerows([("a", "b"), *rows])
    found = csv_rows("a.csv", reader(table.getvalue().encode(encoding)))
    cells = [[re.sub("\r\n?", "\n", cell) or None for cell in row] for row in rows]
    told = [
        dict(zip("ab", row, strict=True)) for row in cells if "".join(filter(None, row)).strip()
    ]
    assert [json.loads(text) for _, text in found] == told


def reader(data):
    return io.BufferedReader(io.BytesIO(data))


def test_a_workbook_says_what_its_csv_would(tmp_path):
    path = tmp_path / "a.XLSX"
    rows = [["Prompt", "Answer", "n"], ["Grüße,\r\n2 mal", "x", 42], ["", "", ""], ["y", True, 0.5]]
    workbook(path, {"Rows": rows, "Sheet2": []})
    first, second = read(path)
    assert first == {"prompt": "Grüße,\n2 mal", "answer": "x", "n": "42"}
    assert second == {"prompt": "y", "answer": "True", "n": "0.5"}
    assert [place for place, _ in read_file(str(path))] == [f"{path}, row 2", f"{path}, row 4"]
    workbook(path, {"Rows": rows, "More": rows})
    with pytest.raises(InputError, match=r"several sheets have rows \('Rows', 'More'"):
        read(path)
    path.write_bytes(b"no workbook")
    with pytest.raises(InputError, match=r"a\.XLSX: cannot be read"):
        read(path)


def workbook(path, sheets):
    """The least that is a workbook (ECMA-376)."""
    office = "http://schemas.openxmlformats.org"
    main, links = f"{office}/spreadsheetml/2006/main", f"{office}/package/2006/relationships"
    doc = f"{office}/officeDocument/2006/relationships"

    def cell(value):
        if isinstance(value, str):
            return f'<c t="inlineStr"><is><t>{value.replace(chr(13), "_x000D_")}</t></is></c>'
        kind = "b" if isinstance(value, bool) else "n"
        return f'<c t="{kind}"><v>{float(value):g}</v></c>'

    with zipfile.ZipFile(path, "w") as file:
        numbered = list(enumerate(sheets, 1))
        named = "".join(f'<sheet name="{s}" sheetId="{n}" r:id="r{n}"/>' for n, s in numbered)
        related = "".join(
            f'<Relationship Id="r{n}" Type="{doc}/worksheet" Target="worksheets/{n}.xml"/>'
            for n, _ in numbered
        )
        file.writestr(
            "_rels/.rels",
            f'<Relationships xmlns="{links}"><Relationship Id="r" Type="{doc}/officeDocument" '
            'Target="xl/workbook.xml"/></Relationships>',
        )
        file.writestr(
            "xl/workbook.xml",
            f'<workbook xmlns="{main}" xmlns:r="{doc}"><sheets>{named}</sheets></workbook>',
        )
        file.writestr(
            "xl/_rels/workbook.xml.rels",
            f'<Relationships xmlns="{links}">{related}</Relationships>',
        )
        for number, name in numbered:
            rows = "".join(f"<row>{''.join(map(cell, row))}</row>" for row in sheets[name])
            file.writestr(
                f"xl/worksheets/{number}.xml",
                f'<worksheet xmlns="{main}"><sheetData>{rows}</sheetData></worksheet>',
            )


@pytest.mark.parametrize("new", [ipc.new_file, ipc.new_stream])
def test_arrow_is_read_as_a_file_or_a_stream(tmp_path, new):
    table = pa.Table.from_pylist(ROWS)
    with new(str(tmp_path / "a.arrow"), table.schema) as out:
        out.write_table(table)
    assert read(tmp_path / "a.arrow") == ROWS


def test_a_parquet_file_holds_text_whatever_marks_it(tmp_path):
    table = pa.table(
        {"a": [b"Gr\xc3\xbc\xc3\x9fe", b"\xff"], "__index_level_0__": [1, 3], "Unnamed: 0": [1, 3]}
    )
    pq.write_table(table, tmp_path / "a.parquet")
    assert read(tmp_path / "a.parquet") == [{"a": "Grüße"}, {"a": None}]


def test_what_is_hidden_is_not_read_and_the_rest_is_told(tmp_path, capsys):
    kept = ["B.CSV", "a.csv", "c/d.Tsv.gz"]
    beside = [".ipynb_checkpoints/a.csv", "__MACOSX/a.csv", "~$b.xlsx", "README.md", "state.json"]
    beside += ["cache-0a1b2c3d4e5f6789.arrow"]  # what `datasets` computed of the data beside it
    for name in (*kept, *beside, "c/old.xls", "notes.doc"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).touch()
    assert list_files(str(tmp_path)) == [f"{tmp_path}/{name}" for name in kept]
    assert capsys.readouterr().err.endswith("not read: c/old.xls, notes.doc\n")


def test_conversations_are_read_from_lines_alone(tmp_path):
    for name, text in (("a.csv", "text\n"), ("a b.json", "[{}]"), ("a.jsonl.gz", "")):
        (tmp_path / name).write_text(text)
        with pytest.raises(InputError, match=r"data prepare --dataset \S*/('?a|a b\.json' )"):
            JsonLines(tmp_path / name)


def test_long_rows_are_few_in_a_block(tmp_path, monkeypatch):
    monkeypatch.setattr(streams, "BLOCK_BYTES", 100)
    pq.write_table(pa.table({"a": ["x" * 40] * 120}), tmp_path / "rows.parquet")
    blocks = list(streams._read_files({"file": [str(tmp_path / "rows.parquet")]}))
    assert sum(block.num_rows for block in blocks) == 120
    assert max(block.num_rows for block in blocks) == 3
    assert blocks[-2]["place"][-1].as_py().endswith("row 120")


def test_numbers_that_python_does_not_hold_are_one_line():
    with pytest.raises(InputError, match="line 1: not valid JSON"):
        json_object('{"a": ' + "9" * 5000 + "}", "rows.jsonl, line 1")
    with (
        pytest.raises(InputError, match=r"^x\.parquet: cannot be read"),
        translate_storage_errors("x.parquet"),
    ):
        raise OverflowError("date value out of range")
