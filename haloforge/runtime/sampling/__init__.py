"""Sampling: generates completions, judges them in sandboxes, and stores them with their verdicts.

A `SamplingJob` names the samples that a folder should hold. `SampleSource.fill` makes a request for
each sample that is still missing, so a job that was stopped resumes when it is run again. Each
completion is judged as soon as it is finished, while others are still being generated.

                     generate             judge            store

                 +-> vLLM engines --+
    requests ----+-> a served model +-> verifiers ----> Committer ----> shards
                 +-> references ----+   (sandboxes)                     (Parquet files)

Selection and pass@k then read the shards.

Only some of this work uses Ray Data:

- Single-turn completions from engines stream through Ray Data. In long cycles and benchmarks, their
  verifiers are an actor pool of Ray Data. The same kind of pool judges stored samples.
- Episodes, completions from a server and references do not use Ray Data. Their verifiers are plain
  Ray actors. An episode runs inside its verifier, which asks the model for each reply.
- In short cycles, all samples are judged by plain Ray actors, which persist from cycle to cycle.
  Partial rollouts do not use Ray Data for generation either.
- Small jobs without engines use no Ray at all, and are judged in local threads
  (`runtime/small_jobs.py`).

Read `source.py` first. Then follow one completion through `engine_source.py`, `ray_data_pass.py`,
`judging.py` and `committing.py`. A "pass" in these files is one attempt to produce the missing
samples. A job takes several passes if it is very large, or if a process dies.

The other files are:

- `server_source.py` and `reference_source.py`, the two other sources of samples;
- `verifiers.py`, which chooses the kind of verifiers;
- `episodes.py` and `served_episodes.py`, for multi-turn episodes on engines and on servers;
- `repairs.py`, for later attempts at failed problems, and `rollout_stream.py`, for partial
  rollouts;
- `engine_watch.py`, `engine_load.py` and `node_watch.py`, which monitor engines and nodes.
"""
