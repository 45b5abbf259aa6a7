"""Settings for pushing metrics by Prometheus remote write: ``collector.remote_write`` in ``fivenines.yaml``."""

import re
from typing import Annotated, Self

from pydantic import Field, HttpUrl, TypeAdapter, field_validator, model_validator

from fivenines_core.model.setting_rules import require_both_or_neither
from fivenines_core.model.settings import CaFile, CertificateFile, Frozen, Holds, KeyFile, Public, TokenFile, Url

_URL = TypeAdapter(HttpUrl)
RESERVED = frozenset(
    {
        "authorization",
        "connection",
        "content-encoding",
        "content-length",
        "content-type",
        "host",
        "transfer-encoding",
        "x-prometheus-remote-write-version",
    }
)
"""The headers that the protocol sets and users may not override, in lower case."""


class RemoteWriteConfig(Frozen):
    """One receiver of Prometheus remote write 1.0: Prometheus, VictoriaMetrics, Mimir, Thanos and others."""

    name: Public = Field(
        pattern=r"^[a-z0-9][a-z0-9_-]{0,39}$",
        description="A name for the receiver. It labels the receiver's metrics and identifies the record on disk "
        "of how much has been sent.",
    )
    url: Url = Field(description="The URL to push to. For Prometheus, this is http://HOST:9090/api/v1/write.")
    labels: Annotated[dict[str, str], Holds.PARAMETERS] = Field(
        default_factory=dict,
        description="Labels to add to every series, such as region and job. Unless you set the label `collector`, "
        "it is added with the name of this collector's ledger (its database).",
    )
    headers: Annotated[dict[str, str], Holds.PARAMETERS] = Field(
        default_factory=dict,
        description="Headers to send with every request, such as X-Scope-OrgID, which names the tenant in Mimir, "
        "Loki and Cortex.",
    )
    bearer_token_file: TokenFile | None = None
    username: str | None = None
    password_file: TokenFile | None = None
    ca_file: CaFile | None = Field(
        None, description="The CA file that verifies the receiver's certificate. Defaults to the system's CAs."
    )
    client_certificate_file: CertificateFile | None = Field(
        None, description="The collector's client certificate, with its chain."
    )
    client_key_file: KeyFile | None = None
    step_seconds: float = Field(5.0, ge=0.1, le=60, description="The minimum time between two samples of a series.")
    samples_per_request: int = Field(5000, ge=1, le=100_000)
    shards: int = Field(4, ge=1, le=64, description="The number of requests that are sent in parallel.")
    timeout_seconds: float = Field(30.0, gt=0)
    first_wait_seconds: float = Field(
        0.1,
        gt=0,
        description="The delay before the first retry. The delay doubles with every further failure, with random "
        "jitter.",
    )
    longest_wait_seconds: float = Field(10.0, gt=0, description="The maximum delay between retries.")
    backfill: bool = Field(
        False,
        description="If true, pushing begins with the oldest results still in the collector's feed (its log of "
        "recent results) instead of the newest. Receivers may reject old samples.",
    )

    @field_validator("url")
    @classmethod
    def _check_url(cls, url: str) -> str:
        parsed = _URL.validate_python(url)
        if parsed.username or parsed.password:
            raise ValueError("no password in the URL: use username and password_file")
        return url

    @field_validator("labels")
    @classmethod
    def _check_labels(cls, labels: dict[str, str]) -> dict[str, str]:
        for name in labels:
            if not (name.isascii() and name.isidentifier()) or name.startswith("__"):
                raise ValueError(f"{name!r} is not the name of a label")
        return labels

    @field_validator("headers")
    @classmethod
    def _check_headers(cls, headers: dict[str, str]) -> dict[str, str]:
        for name, value in headers.items():
            if not re.fullmatch(r"[!#$%&'*+.^_`|~0-9A-Za-z-]+", name) or not (value.isascii() and value.isprintable()):
                raise ValueError(f"{name!r} is not the name of a header, or its value is not printable ASCII text")
            if name.lower() in RESERVED:
                raise ValueError(
                    f"{name} is set by fivenines; for Authorization there are bearer_token_file and username"
                )
        return headers

    @model_validator(mode="after")
    def _check_credentials(self) -> Self:
        require_both_or_neither(self, "username", "password_file")
        if self.username is not None and self.bearer_token_file is not None:
            raise ValueError("either bearer_token_file or username and password_file")
        require_both_or_neither(self, "client_certificate_file", "client_key_file")
        return self
