"""Compiles one source file and runs it on tests, for the judges in `verify/kinds`."""

from haloforge.verify.judges.judgement import Judgement

__all__ = ["Judgement"]
