"""Settings for delivering results to collectors: the on-disk spool, TLS and NATS JetStream."""

from pathlib import Path
from typing import Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

from fivenines_core.io.nats_access import NatsAccess


class SpoolConfig(BaseModel):
    """The spool, which holds results until a collector has acknowledged them."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    dir: Path | None = Field(
        Path(".fivenines/canary"), description="spool folder, with one subfolder per host; null: in memory only"
    )
    max_bytes: int = Field(
        64 * 1024 * 1024,
        ge=65536,
        description="disk limit per host; the oldest results are dropped first and counted as unobserved",
    )
    fsync: bool = Field(False, description="survive a power failure as well as a kill, at one fsync per batch")
    doubt_seconds: float = Field(
        900.0,
        gt=0,
        description="time after which a batch that its collector never acknowledged is reported to another as unobserved",
    )


class CollectorTlsConfig(BaseModel):
    """TLS for https collectors: the CA that verifies them, and the canary's client certificate."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    ca_file: Path | None = Field(None, description="CA file that verifies the collectors; none: the system's CAs")
    certificate_file: Path | None = Field(
        None, description="the canary's client certificate, if collectors require one"
    )
    key_file: Path | None = Field(None, description="the certificate's key")

    @model_validator(mode="after")
    def _check_key_pair(self) -> Self:
        if (self.certificate_file is None) != (self.key_file is None):
            raise ValueError("certificate_file and key_file belong together")
        return self


class JetStreamConfig(NatsAccess):
    """NATS JetStream between canaries and collectors, in place of ``canary.collectors``. Needs the ``nats`` extra."""

    stream: str = Field("FIVENINES", pattern=r"^[A-Za-z0-9_-]{1,64}$")
    shards: int = Field(
        1, ge=1, le=1024, description="number of subjects (fivenines.batches.0 …); must be the same everywhere"
    )
