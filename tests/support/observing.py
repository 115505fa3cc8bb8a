"""Observers for tests, and what they leave."""

import json
import struct

from haloforge.config.observe import ObserveSettings
from haloforge.console.logger import LOGGER
from haloforge.console.progress import Report
from haloforge.observe.observer import Observer


def unobserved():
    """One that is off, for a session that a test stands in for."""
    return Observer(ObserveSettings(enabled=False), Report())


def lines_of(path):
    """The JSON objects in `path`, one a line."""
    return [json.loads(line) for line in path.read_text().splitlines()]


def points_of(folder):
    """Names, steps and values of all scalars in TensorBoard's files in `folder`, in their order."""
    from tensorboardX.proto.event_pb2 import Event

    found = []
    for path in sorted(folder.glob("events.*")):
        data, at = path.read_bytes(), 0
        while at < len(data):  # a record: its length, that one's checksum, itself, its checksum
            (size,) = struct.unpack_from("<Q", data, at)
            event = Event.FromString(data[at + 12 : at + 12 + size])
            at += size + 16
            for value in event.summary.value:
                if value.HasField("simple_value"):
                    found.append((value.tag, event.step, round(value.simple_value, 6)))
    return found


class Said(Report):
    """Keeps what is said."""

    def __init__(self):
        super().__init__()
        self.lines = []

    def say(self, line):
        LOGGER.info("%s", line)
        self.lines.append(line)


def observer(**settings):
    said = Said()
    given = {"every_s": 3600.0, "report_s": 0.0, **settings}
    return Observer(ObserveSettings.model_validate(given), said), said


def judge(watching, outcome, number=1, why=""):
    for index in range(number):
        sample = {"sample_id": f"s{index}", "problem_id": "p", "index": index, "num_tokens": 10}
        reward = 1.0 if outcome == "passed" else 0.0
        watching.judged(sample, {"outcome": outcome, "reward": reward, "diagnostics": why})
