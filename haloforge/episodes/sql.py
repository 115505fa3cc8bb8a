"""The environment for problems with the `sql` judge, in which the model runs read-only queries.

The model either writes queries in code blocks (`prompt` and `step`), or makes native tool calls
(`tool_prompt` and `sql`). The prompts drop `ASK_FOR_QUERY`, the request for a single query, because
they have their own instructions.
"""

import json

from haloforge.episodes.commands import command_blocks
from haloforge.episodes.environment import EpisodeSandbox, FormatError, command_in
from haloforge.schema import Problem
from haloforge.tasks.language_request import ASK_FOR_QUERY
from haloforge.verify.extraction.blocks import answer_text
from haloforge.verify.judges.judgement import failure
from haloforge.verify.sql.judge import runner_for

INSTRUCTIONS = (
    "Write one SQLite query in a ```sql block to see its result. Your last query is your answer. "
    "When you are done, reply without a query."
)
TOOL_INSTRUCTIONS = (
    "Run SQLite queries with the sql tool. Your last query is your answer. When you are done, "
    "reply without a tool call."
)
MAX_ROWS = 50
_LANGUAGES = ("sql", "sqlite")
_TOOL = {
    "name": "sql",
    "description": "Run a SQLite query that reads from the database",
    "parameters": {
        "type": "object",
        "properties": {"query": {"type": "string", "description": "The query to run"}},
        "required": ["query"],
    },
}


class SqlEnvironment:
    """Shows the model the result of each query. Its last query is judged."""

    tools = (_TOOL,)

    @staticmethod
    def prompt(question: str, problem: Problem) -> str:
        return f"{INSTRUCTIONS}\n\n{question.replace(ASK_FOR_QUERY, '').strip()}"

    @staticmethod
    def tool_prompt(question: str, problem: Problem) -> str:
        return f"{TOOL_INSTRUCTIONS}\n\n{question.replace(ASK_FOR_QUERY, '').strip()}"

    def reset(self, problem: Problem, sandbox: EpisodeSandbox) -> None:
        """Begins an episode on the problem's database."""
        self._runner = runner_for(problem, sandbox.place.sandbox, sandbox.place.settings)
        self._last_query: str | None = None

    def step(self, reply: str) -> str | None:
        """Runs the reply's first query and returns its result, or None if the episode ends."""
        query = command_in(reply, *_LANGUAGES)
        if query is None:
            text = answer_text(reply)
            # A reply without a query means "done", unless it is a tool call that was not parsed, or
            # it is empty and no query has run yet.
            if "<tool_call>" in text or not (text.strip() or self._last_query):
                raise FormatError("Your reply has no query. Write one in a ```sql block.")
            return None
        result = self.sql(query)
        if result is not None and len(command_blocks(reply, _LANGUAGES)) > 1:
            return f"Only your first query ran.\n{result}"
        return result

    def sql(self, query: str) -> str | None:
        """Runs a query and returns its rows or its error as text, or None if the episode ends."""
        # A repeated query ends the episode, because models often restate their final query.
        if query == self._last_query:
            return None
        self._last_query = query
        # Ask for one row more than is shown, to learn whether there are more. The query runs
        # on the real database only, without the random variations that the judge adds.
        result = self._runner.run(query, variations=(), output_kb=0, max_rows=MAX_ROWS + 1)
        if failed := failure(result):
            _, reason = failed
            return f"Error: {result.stderr.decode(errors='replace').strip() or reason}"
        # The runner prints each row as a line of JSON, and then a line with the column names.
        *rows, metadata = map(json.loads, result.stdout.splitlines())
        lines = [" | ".join(map(_cell, row)) for row in (metadata["names"], *rows[:MAX_ROWS])]
        if not rows:
            lines.append("(no rows)")
        elif len(rows) > MAX_ROWS:
            lines.append("(more rows)")
        return "\n".join(lines)

    def close(self) -> str | None:
        """Returns the model's last query, which is the answer to judge."""
        return self._last_query


def _cell(value: object) -> str:
    """Formats a value for the model. The runner encodes a blob as NUL followed by hex digits."""
    if isinstance(value, str) and value.startswith("\0"):
        return f"x'{value[1:]}'"
    return "NULL" if value is None else str(value)
