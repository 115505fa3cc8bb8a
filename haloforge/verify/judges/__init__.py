"""Compiles one source file and runs it on tests, for the judges in `verify/kinds`.

Read `judgement.py` first, then `compilation.py`, `build.py` and `stdio.py`. `calls.py`,
`program.py` and `tests.py` run the other kinds of tests. The remaining files compare outputs,
explain failures and support particular compilers.
"""

from haloforge.verify.judges.judgement import Judgement

__all__ = ["Judgement"]
