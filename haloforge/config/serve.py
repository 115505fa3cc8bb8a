"""Settings for serving models. The `rollout` section configures each engine."""

from pydantic import Field, model_validator

from haloforge.schema import Section


class ServeSettings(Section):
    """The models to serve, the server's address, and the number of replicas."""

    models: list[str] = []
    """Base models, adapters or RAFT run folders to serve. A run's new adapters are served as they
    appear. Write `NAME=MODEL` to choose a model's name."""
    host: str = "127.0.0.1"
    """Address to listen on. One that other machines can reach needs a key in HALOFORGE_API_KEY."""
    port: int = Field(8000, ge=1, le=65535)
    """Port to listen on."""
    require_key: bool = False
    """Refuse to start unless HALOFORGE_API_KEY holds an API key."""
    min_replicas: int = Field(1, ge=0)
    """Minimum number of engines per base model. With 0, the first request after an idle period
    waits for an engine to start."""
    max_replicas: int = Field(1, ge=1)
    """Maximum number of engines per base model."""
    target_ongoing_requests: float | None = Field(None, gt=0)
    """Autoscaling target for the number of running requests per engine. If null,
    `rollout.max_num_seqs` is used."""
    upscale_delay_s: float = Field(30, ge=0)
    """Seconds that the load must stay above the target before an engine is added."""
    downscale_delay_s: float = Field(600, ge=0)
    """Seconds that the load must stay below the target before an engine is removed."""
    max_adapters: int = Field(16, ge=1)
    """Maximum number of adapters that a replica keeps in memory."""
    max_loras: int = Field(4, ge=1)
    """Maximum number of adapters that can generate at the same time."""
    max_lora_rank: int | None = Field(None, ge=1)
    """Maximum rank of adapters that are added after the server starts. If null, it is the largest
    rank of the existing adapters, and at least `train.lora.rank`."""
    tool_parser: str | None = None
    """Name of vLLM's tool call parser, such as `llama3_json`. If null, it is the parser that
    reads the calls of the model's chat template."""
    verified_samples: int = Field(0, ge=0)
    """Maximum number of completions to generate for a request that includes tests. The server
    returns the first that passes, or else the best. With 0, such requests are refused. The limits
    under `verify` apply to the tests."""
    verified_wall_s: float = Field(300, gt=0)
    """Maximum time in seconds that a request's tests may need for one completion, counted as the
    number of tests times the time limit of each."""
    verified_kb: int = Field(1024, gt=0)
    """Maximum size of a request's tests, in KB."""
    allow_origins: list[str] = []
    """Origins that may send requests from a browser (CORS), such as `https://chat.example.org`."""
    allow_hosts: list[str] = []
    """Host names other than `host` that the server accepts without an API key, such as the name of
    a reverse proxy."""
    allow_anonymous: bool = False
    """Start without an API key even if other machines can reach `host`."""

    @model_validator(mode="after")
    def _check(self) -> "ServeSettings":
        for name, limit in (("min_replicas", "max_replicas"), ("max_loras", "max_adapters")):
            low = getattr(self, name)
            high = getattr(self, limit)
            if low > high:
                note = "" if limit in self.model_fields_set else " (the default)"
                raise ValueError(
                    f"{name}={low} is more than {limit}={high}{note}; lower {name} or raise {limit}"
                )
        return self
