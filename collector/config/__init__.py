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
from typing import Annotated, Self

from pydantic import Field, model_validator
from pydantic.json_schema import SkipJsonSchema

from collector.config.customers import CustomersConfig
from collector.config.jetstream import JetStreamIntakeConfig
from collector.config.logs import LoggedRequests
from collector.config.remote_write import RemoteWriteConfig
from collector.config.scrape import ScrapeShare, ScrapeTarget, ServiceCounters
from fivenines_core.model.input_kinds import Duration
from fivenines_core.model.setting_rules import require_both_or_neither
from fivenines_core.model.settings import (
    CaFile,
    CertificateFile,
    Folder,
    Form,
    Frozen,
    Host,
    KeyFile,
    NeededBy,
    Public,
    Reload,
    TokenFile,
    Url,
)
from fivenines_core.wire.interval import BAD_MINUTE_SHARE


class HistoryConfig(Frozen):
    """Storage of the ledger's sealed hours as Parquet files (docs/internals/ledger.md)."""

    enabled: bool = Field(
        True,
        description="If true, finished hours are exported to Parquet files. If false, all counts stay in the "
        "ledger's SQLite file.",
    )
    url: Annotated[str, Form.URL_OR_PATH] | None = Field(
        None,
        description="The location of the Parquet files: s3://BUCKET/PREFIX, file:///PATH or a path. Defaults to "
        "the folder `history` in data_dir.",
    )
    endpoint_url: Url | None = Field(
        None, description="With an s3:// url, the URL of an S3-compatible store other than Amazon's."
    )
    region: Public | None = Field(None, description="With an s3:// url, the region of the bucket.")
    local_seconds: float = Field(
        8 * 86400.0,
        gt=0,
        description="How long a finished hour also stays in the ledger's SQLite file, in addition to the Parquet "
        "files. The hour is always kept for at least collector.late_seconds.",
    )


class VerdictRule(Frozen):
    """A service's objective, and the time zone of its weeks and months."""

    objective: float = 1.0
    time_zone: Public = "UTC"


class CollectorConfig(Frozen):
    """Settings of the collector: its listening address, the servers that it scrapes, and its storage."""

    host: Host = Field("127.0.0.1", description="The address to listen on.")
    port: int = Field(8081, ge=1, le=65535, description="The TCP port to listen on.")
    data_dir: Annotated[Folder, Reload.REFUSED] = Field(
        Path(".fivenines/collector"),
        description="The folder that holds the ledger, the collector's database of request counts.",
    )
    renamed: SkipJsonSchema[dict[str, str]] = Field(default={})
    """Maps each former name of a service to its current name. It is derived from ``was``."""
    published_parts: SkipJsonSchema[tuple[str, ...]] = ()
    """The parts that a status page or a report names, such as ``api/acme``. No limit moves them to ``other``."""
    probed_paths: SkipJsonSchema[dict[str, tuple[str, ...]]] = Field(default={})
    """By service, the paths of the checks whose probes its servers may count. It is derived from the checks."""
    kept_share: SkipJsonSchema[float] = BAD_MINUTE_SHARE
    """The ledger keeps an interval's slots if this share failed in one of its minutes. It is derived from ``slas``."""
    verdicts: SkipJsonSchema[dict[str, VerdictRule]] = Field(default={})
    """The objective and time zone of each service with the setting ``past``. It is derived from other sections.

    They show which finished weeks and months already have a verdict, which reading the past must not change.
    """
    own_names: SkipJsonSchema[tuple[str, ...]] = ()
    """The configured names under which it may be read without a token. They are derived from URLs and ``allowed_hosts``."""
    sample_until: SkipJsonSchema[int | None] = None
    """The end of the demo's sample history in ``data_dir``. It is derived."""
    token_file: TokenFile | None = Field(
        None,
        description="The file with the bearer token that clients must present to write or read. If unset, only "
        "programs on this machine may write.",
    )
    read_token_file: TokenFile | None = Field(
        None, description="The file with a second token, which only allows reading. Requires token_file."
    )
    tls_certificate_file: CertificateFile | None = Field(
        None, description="The collector's TLS certificate, with its chain. If unset, the collector serves plain HTTP."
    )
    tls_key_file: KeyFile | None = Field(None, description="The private key of the TLS certificate.")
    client_ca_file: CaFile | None = Field(
        None,
        description="If set, clients must present a certificate issued by the CA in this file (mutual TLS). "
        "Requires tls_certificate_file.",
    )
    scrape: Annotated[tuple[ScrapeTarget, ...], NeededBy.SCRAPES] = Field(
        (),
        description="The /metrics pages to scrape from the servers of the bundled demo database. `fivenines up` "
        "fills this in when it runs that database.",
    )
    service_counters: Annotated[tuple[ServiceCounters, ...], NeededBy.SCRAPES] = Field(
        (),
        description="The request counters to scrape from the servers of your own services. This is filled in from "
        "the top-level `services` section.",
    )
    logs: Annotated[tuple[LoggedRequests, ...], NeededBy.SCRAPES] = Field(
        (),
        description="The access logs to count requests from. This is filled in from the top-level `services` section.",
    )
    scrape_share: ScrapeShare | None = Field(
        None,
        description="If several collectors share one list of servers to scrape, the part of the list that this "
        "collector scrapes. If unset, this collector scrapes every server.",
    )
    scrape_interval_seconds: float = Field(2.0, gt=0)
    scrape_timeout_seconds: float = Field(1.0, gt=0)
    feed_retention_seconds: float = Field(
        3600.0 * 6,
        gt=0,
        description="How long the feed, the log of incoming results, is kept. The alarm engine can be down this "
        "long and still catch up on every entry, and a backtest (a replay of past results) is exact "
        "this far back.",
    )
    seal_after_seconds: float = Field(
        600.0,
        ge=0,
        description="How long after its end a five-minute interval of counts is sealed (made final). Data that "
        "arrives later is stored as a new version of the interval.",
    )
    late_seconds: float = Field(
        7 * 86400.0,
        gt=0,
        description="Results that arrive later than this are rejected.",
    )
    failure_retention_seconds: Annotated[float, Duration.RETENTION] = Field(
        30 * 86400.0,
        gt=0,
        description="How long the details of failed attempts are kept. The attempts are still counted after their "
        "details are deleted.",
    )
    failure_bytes_max: int = Field(
        24_000_000,
        ge=1,
        description="The space for the details of failed attempts. Beyond it, repeats of the same failure are "
        "deleted, oldest first; the first and last of each outage and one for each hour stay. If that is not enough, "
        "the oldest details are deleted. Counts never change.",
    )
    interval_retention_seconds: Annotated[float, Duration.RETENTION] = Field(
        400 * 86400.0,
        gt=0,
        description="How long the ledger keeps request counts, counts of unobserved probes (planned, but without "
        "a usable result) and the canaries' health reports.",
    )
    jetstream: JetStreamIntakeConfig | None = Field(
        None, description="If set, the collector receives canaries' results from a NATS stream as well as over HTTP."
    )
    history: HistoryConfig = HistoryConfig()
    counters_series_max: int = Field(
        4_000_000,
        ge=1,
        description="The maximum number of series (combinations of table, operation, zone and so on) in the bulk "
        "counters, the request counts sent to POST /v1/counters. Further series are rejected.",
    )
    counters_feed_bytes: int = Field(
        1024**3,
        ge=0,
        description="How much of the log of bulk counters (the request counts sent to POST /v1/counters) is kept, "
        "so that readers such as the alarm engine can catch up.",
    )
    customers: CustomersConfig = CustomersConfig()
    connections_max: int = Field(
        256,
        ge=1,
        description="The maximum number of open connections. At the limit, an idle connection is closed to make room.",
    )
    request_seconds: float = Field(
        10.0,
        gt=0,
        description="The timeout for reading a request's headers. The same timeout applies again to reading the body.",
    )
    confirm_asks_per_minute: int = Field(
        12,
        ge=0,
        le=600,
        description="When an endpoint fails in one zone, the collector asks the canaries in other zones to probe "
        "it too. This limits those requests per minute; 0 turns them off.",
    )
    expose_merged: bool = Field(
        True,
        description="If true, /metrics also shows the merged results of all observers to clients that have read "
        "access.",
    )
    remote_write: tuple[RemoteWriteConfig, ...] = Field(
        (),
        description="The receivers to which the merged results of all observers are pushed by Prometheus remote "
        "write 1.0.",
    )

    @property
    def scraped(self) -> tuple[ScrapeTarget, ...]:
        """The bundled store's servers that this collector scrapes."""
        return tuple(filter(self.should_scrape, self.scrape))

    @property
    def own_logs(self) -> list[LoggedRequests]:
        """The logs that this collector counts. Lines may be pushed to any collector."""
        return [log for log in self.logs if not log.files or self.should_scrape(log)]

    @property
    def services_with_a_past(self) -> list[str]:
        """The services that have the setting ``past``."""
        sources: list[ServiceCounters | LoggedRequests] = [*self.service_counters, *self.logs]
        return sorted({source.service for source in sources if source.past_seconds})

    @property
    def slow_ms_by_service(self) -> dict[str, float]:
        """The latency limit of each service whose requests are counted against one."""
        sources: list[ServiceCounters | LoggedRequests] = [*self.service_counters, *self.logs]
        return self.customers.slow_ms | {source.service: source.slow_ms for source in sources if source.slow_ms}

    def should_scrape(self, target: ScrapeTarget | LoggedRequests) -> bool:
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
        names += [log.name for log in self.logs]
        if duplicates := sorted({name for name in names if names.count(name) > 1}):
            raise ValueError(
                f"scrape: {', '.join(duplicates)} is listed twice, and would be counted twice: leave one out"
            )
        return self

    @model_validator(mode="after")
    def _check_access_and_receivers(self) -> Self:
        require_both_or_neither(self, "tls_certificate_file", "tls_key_file")
        if self.client_ca_file is not None and self.tls_certificate_file is None:
            raise ValueError("client_ca_file needs tls_certificate_file and tls_key_file")
        if self.read_token_file is not None and self.token_file is None:
            raise ValueError("read_token_file needs token_file: without it every program on this machine may write")
        names = [receiver.name for receiver in self.remote_write]
        if len(set(names)) != len(names):
            raise ValueError("remote_write: two receivers have the same name")
        return self
