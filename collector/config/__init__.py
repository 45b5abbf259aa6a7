"""Pydantic models of the ``collector`` section of ``fivenines.yaml``.

The settings use these terms:

* The ledger is the collector's database of request counts. A reading is one source's counts for one second.
* The ledger sums readings into five-minute intervals, which are sealed (closed) some time after they end. Data that
  arrives later is stored as a new version of the interval.
* The feed is the ordered log of incoming results, which the alarm engine reads.
* A spool is the folder in which a canary keeps results until a collector accepts them.
* Bulk counters are request counts for very many tables, which have their own endpoint and log.
"""

from pathlib import Path
from typing import Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

from collector.config.customers import CustomersConfig
from collector.config.jetstream import JetStreamIntakeConfig
from collector.config.remote_write import RemoteWriteConfig
from collector.config.scrape import ScrapeShare, ScrapeTarget, ServiceCounters


class HistoryConfig(BaseModel):
    """Storage of the ledger's sealed hours as Parquet files (docs/internals/ledger.md)."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    enabled: bool = Field(True, description="false: keep everything in the ledger's SQLite file")
    url: str | None = Field(
        None, description="s3://BUCKET/PREFIX, file:///PATH or a path; none: the folder history in data_dir"
    )
    endpoint_url: str | None = Field(None, description="s3: URL of an S3-compatible store other than Amazon's")
    region: str | None = Field(None, description="s3: the bucket's region")
    local_seconds: float = Field(
        8 * 86400.0,
        gt=0,
        description="how long a sealed hour also stays in the ledger's SQLite file; never shorter than late_seconds",
    )


class CollectorConfig(BaseModel):
    """Settings of the collector: its listening address, the servers that it scrapes, and its storage."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    host: str = Field("127.0.0.1", description="address to listen on")
    port: int = Field(8081, ge=1, le=65535, description="TCP port to listen on")
    data_dir: Path = Field(Path(".fivenines/collector"), description="folder of the ledger")
    token_file: Path | None = Field(
        None,
        description="file with the bearer token that writers and readers must present; none: only programs on this machine may write",
    )
    read_token_file: Path | None = Field(
        None, description="file with a second token that may only read; needs token_file"
    )
    tls_certificate_file: Path | None = Field(None, description="certificate with its chain; none: plain HTTP")
    tls_key_file: Path | None = Field(None, description="the certificate's key")
    client_ca_file: Path | None = Field(
        None, description="clients must present a certificate from this authority (mTLS); needs tls_certificate_file"
    )
    scrape: tuple[ScrapeTarget, ...] = Field(
        (), description="servers' /metrics pages; the embedded stack fills this in"
    )
    service_counters: tuple[ServiceCounters, ...] = Field(
        (), description="request counters to scrape from the servers of your own services; `services` fills this in"
    )
    scrape_share: ScrapeShare | None = Field(
        None, description="this collector's part of a scrape list that several collectors share; none: all of it"
    )
    scrape_interval_seconds: float = Field(2.0, gt=0)
    scrape_timeout_seconds: float = Field(1.0, gt=0)
    feed_retention_seconds: float = Field(
        3600.0 * 6,
        gt=0,
        description="how long the alarm engine may be down and still catch up entry by entry, and how far back a backtest is exact",
    )
    seal_after_seconds: float = Field(
        600.0,
        ge=0,
        description="a five-minute interval stays open this long after its end; later data makes a new version",
    )
    late_seconds: float = Field(
        7 * 86400.0, gt=0, description="readings older than this are rejected (a canary's spool holds less)"
    )
    failure_retention_seconds: float = Field(
        30 * 86400.0, gt=0, description="how long the details of failed attempts are kept; their counts stay"
    )
    interval_retention_seconds: float = Field(
        400 * 86400.0, gt=0, description="how long counts, unobserved probes and health reports are kept"
    )
    jetstream: JetStreamIntakeConfig | None = Field(
        None, description="receive batches from a NATS stream as well as over HTTP"
    )
    history: HistoryConfig = HistoryConfig()
    counters_series_max: int = Field(
        4_000_000, ge=1, description="maximum number of series of bulk counters (POST /v1/counters); more are rejected"
    )
    counters_feed_bytes: int = Field(
        1024**3, ge=0, description="how much of the bulk counters' log is kept for readers of its feed"
    )
    customers: CustomersConfig = CustomersConfig()
    connections_max: int = Field(
        256, ge=1, description="maximum number of open connections; at the limit, an idle one is closed"
    )
    request_seconds: float = Field(
        10.0, gt=0, description="timeout for reading a request's headers, and for reading its body"
    )
    confirm_asks_per_minute: int = Field(
        12,
        ge=0,
        le=600,
        description="how often canaries in other zones are asked to recheck an endpoint that failed in one zone; 0: never",
    )
    expose_merged: bool = Field(
        True, description="show the merged observations on /metrics to clients with read access"
    )
    remote_write: tuple[RemoteWriteConfig, ...] = Field(
        (), description="receivers of Prometheus remote write 1.0 that the merged observations are pushed to"
    )

    @property
    def scraped(self) -> tuple[ScrapeTarget, ...]:
        """The bundled store's servers that this collector scrapes."""
        return tuple(filter(self.should_scrape, self.scrape))

    def should_scrape(self, target: ScrapeTarget) -> bool:
        """Return whether this collector, rather than another one, scrapes ``target``."""
        return self.scrape_share is None or self.scrape_share.includes(target.name)

    @model_validator(mode="after")
    def _check_unique_target_names(self) -> Self:
        names = [
            target.name
            for target in (
                *self.scrape,
                *(service_target for counters in self.service_counters for service_target in counters.targets),
            )
        ]
        if duplicates := sorted({name for name in names if names.count(name) > 1}):
            raise ValueError(
                f"scrape: {', '.join(duplicates)} is listed twice, and would be counted twice: leave one out"
            )
        return self

    @model_validator(mode="after")
    def _check_access_and_receivers(self) -> Self:
        if (self.tls_certificate_file is None) != (self.tls_key_file is None):
            raise ValueError("tls_certificate_file and tls_key_file belong together")
        if self.client_ca_file is not None and self.tls_certificate_file is None:
            raise ValueError("client_ca_file needs tls_certificate_file and tls_key_file")
        if self.read_token_file is not None and self.token_file is None:
            raise ValueError("read_token_file needs token_file: without it every program on this machine may write")
        names = [receiver.name for receiver in self.remote_write]
        if len(set(names)) != len(names):
            raise ValueError("remote_write: two receivers have the same name")
        return self
