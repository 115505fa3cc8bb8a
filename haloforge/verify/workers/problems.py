"""The problems of a pass, in one copy for all verifiers of a node."""

import pickle
from collections.abc import Iterator, Mapping

import pyarrow as pa

from haloforge.schema import Problem


class SharedProblems(Mapping[str, Problem]):
    """Problems by id, each pickled by itself in an array that Ray maps from shared memory. Of a
    dict each verifier would make a copy of its own, and a problem's tests may take megabytes."""

    def __init__(self, problems: Mapping[str, Problem]) -> None:
        self._places = {name: place for place, name in enumerate(problems)}
        self._pickled = pa.array(map(pickle.dumps, problems.values()), pa.large_binary())

    def __getitem__(self, name: str) -> Problem:
        problem: Problem = pickle.loads(self._pickled[self._places[name]].as_buffer())
        return problem

    def __iter__(self) -> Iterator[str]:
        return iter(self._places)

    def __len__(self) -> int:
        return len(self._places)
