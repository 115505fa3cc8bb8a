"""Sampling: generates completions, judges them in sandboxes, and stores them with their verdicts.

A `SamplingJob` names the samples that a folder should hold. `SampleSource.fill` makes a request for
each sample that is still missing, so a job that was stopped resumes when it is run again.

                       generate           judge            store

                   +-> vLLM engines --+
    requests ------+-> a served model +-> verifiers ----> Committer ----> shards
                   +-> references ----+   (sandboxes)                     (Parquet files)

One loop, `SampleStream`, carries every request along this way. For single completions from engines,
each task of a Ray Data pipeline runs a stream, since one process could not keep many GPUs busy. In
all other cases, the driver runs it.

Read `source.py` first. Then follow one completion through `engine_source.py`, `dataset.py`,
`stream.py`, `completions.py` and `committing.py`. The other files are:

- `server_source.py` and `reference_source.py`, the two other sources of samples;
- `episodes.py` and `served_episodes.py`, which start episodes on engines and on servers;
- `repairs.py`, for later attempts at failed problems;
- `engine_watch.py` and `engine_load.py`, which monitor the engines.
"""
