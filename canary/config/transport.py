"""Settings for delivering results to collectors: the on-disk spool, TLS and NATS JetStream."""

from pathlib import Path
from typing import Annotated, Self

from pydantic import Field, model_validator

from fivenines_core.io.nats_access import NatsAccess
from fivenines_core.model.setting_rules import require_both_or_neither
from fivenines_core.model.settings import CaFile, CertificateFile, Folder, Frozen, KeyFile, Reload


class SpoolConfig(Frozen):
    """The spool, which holds results until a collector has acknowledged them."""

    dir: Annotated[Folder | None, Reload.REFUSED] = Field(
        Path(".fivenines/canary"),
        description="The folder in which unacknowledged results wait, with one subfolder per canary host. With "
        "null, they are kept in memory only.",
    )
    max_bytes: int = Field(
        64 * 1024 * 1024,
        ge=65536,
        description="The disk space that each canary host's spool may use. When the spool is full, the oldest "
        "results are dropped, and their probes count as unobserved (neither good nor bad).",
    )
    fsync: bool = Field(
        False,
        description="If true, spooled results survive a power failure, and not only a killed process. This costs "
        "one fsync per batch of results.",
    )
    doubt_seconds: float = Field(
        900.0,
        gt=0,
        description="How long a canary waits for a collector to acknowledge a batch of results that the collector "
        "may already have stored. After that, if a second collector is available, the canary reports "
        "the batch's probes there as unobserved (neither good nor bad), because resending the results "
        "could count them twice.",
    )


class CollectorTlsConfig(Frozen):
    """TLS for https collectors: the CA that verifies them, and the canary's client certificate."""

    ca_file: CaFile | None = Field(
        None, description="The CA file that verifies the collectors' certificates. Defaults to the system's CAs."
    )
    certificate_file: CertificateFile | None = Field(
        None, description="The canary's client certificate, if the collectors require one."
    )
    key_file: KeyFile | None = Field(None, description="The private key of the client certificate.")

    @model_validator(mode="after")
    def _check_key_pair(self) -> Self:
        require_both_or_neither(self, "certificate_file", "key_file")
        return self


class JetStreamConfig(NatsAccess):
    """NATS JetStream between canaries and collectors, in place of ``canary.collectors``. Needs the ``nats`` extra."""

    stream: str = Field("FIVENINES", pattern=r"^[A-Za-z0-9_-]{1,64}$")
    shards: Annotated[int, Reload.REFUSED] = Field(
        1,
        ge=1,
        le=1024,
        description="The number of NATS subjects (fivenines.batches.0 and so on) that results are spread over. "
        "All canaries and collectors must use the same number.",
    )
