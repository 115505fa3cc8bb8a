"""Reads problems and conversations from users' files, and turns them into prompts and tokens.

Read `problems.py` first, which reads the problems of a run, and then `task.py`, which says how a
problem is prompted and judged. `sft.py` reads the conversations for SFT. An argument called `place`
is a row's file and line, for error messages.

- Rows to problems: `parsing.py`, `columns.py`, `layouts.py`, `literals.py`, `packed_tests.py`,
  `bundled.py`, and `forms/` for the formats of other tools.
- Additions to prompts: `language_request.py`, `tested_names.py`, `name_usage.py`,
  `attachments.py`, `patches.py`, `repair.py` and `sql/`.
- Rows to conversations: `conversations.py`, `turns.py`, `demonstrations.py`, `tools.py`
  and `hermes.py`.
- Storing what a run read, so that later versions resume it: `readings.py`. Checking a large
  file only once: `checked_files.py`.
- Conversations to tokens: `prompt_styles.py`, `chat.py`, `encoding.py`, `replies.py` and
  `tool_replies.py`.
- Benchmarks: `benchmark_problems.py`, `sql_protocols.py`, `readiness.py`, `samples.py` and
  `suites/`.
- Checks and reports on data: `keys.py`, `placeholders.py`, `visible_tests.py` and
  `reading_report.py`.
"""
