"""Settings for receiving canaries' results through NATS JetStream: ``collector.jetstream`` in ``fivenines.yaml``.

Canaries send their results in batches. The stream can be split into shards, so that several collectors share the load.
"""

from typing import Annotated, Self

from pydantic import Field, model_validator

from fivenines_core.io.nats_access import NatsAccess
from fivenines_core.model.settings import Reload


class JetStreamIntakeConfig(NatsAccess):
    """Intake of batches from a NATS stream as well as HTTP (needs the extra ``nats``): docs/reference/collectors.md."""

    stream: str = Field(
        "FIVENINES",
        pattern=r"^[A-Za-z0-9_-]{1,64}$",
        description="The name of the NATS stream, which is created if it does not exist.",
    )
    shards: Annotated[int, Reload.REFUSED] = Field(
        1,
        ge=1,
        le=1024,
        description="The number of shards that the stream is split into. It must equal canary.jetstream.shards.",
    )
    mine: tuple[int, ...] = Field(
        (0,),
        description="The numbers of the shards that this collector reads. Each shard must be read by only one "
        "collector.",
    )
    replicas: int = Field(1, ge=1, le=5, description="The number of replicas of the stream in a NATS cluster.")
    max_bytes: int = Field(
        8 * 1024**3,
        gt=0,
        description="The size limit of the stream. While the stream is full, results wait at the canaries, in "
        "their spools.",
    )

    @model_validator(mode="after")
    def _check_shards(self) -> Self:
        if not self.mine or len(set(self.mine)) != len(self.mine) or not set(self.mine) <= set(range(self.shards)):
            raise ValueError(f"mine: shards are numbered 0 to {self.shards - 1}, name at least one, each once")
        return self
