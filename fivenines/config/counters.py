"""Parse a service's ``counters`` and ``clients``, and expand them into the collector's configuration (pure).

``counters`` names the Prometheus metrics in which the service's own servers count requests and failures. ``clients``
names those of its callers, or of a load balancer in front of it. Either may name an access log instead.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Annotated, Any, ClassVar, Self
from urllib.parse import urlsplit

from pydantic import AfterValidator, BeforeValidator, Field, model_validator

from canary.config.names import host_and_port
from collector.config.customers import CalledHost, CustomersConfig
from collector.config.logs import (
    FORMAT_DESCRIPTION,
    GOOD_DESCRIPTION,
    SKIP_DESCRIPTION,
    LineFormat,
    LogPath,
    SkipPattern,
)
from collector.config.scrape import CountedRequests, Matching, SortedRequests, check_failure_settings
from collector.config.scrape_access import ScrapeAccess
from collector.config.selector import parse_matchers, parse_selector
from fivenines.config.by_zone import NOT_EMPTY, as_zone_mapping, require_unique_addresses
from fivenines.config.defaults import PositiveSeconds
from fivenines_core.model.input_kinds import Duration, ListOf
from fivenines_core.model.masking import path_fingerprint, without_secrets
from fivenines_core.model.settings import Holds, Public
from fivenines_core.wire.series import target_name
from fivenines_core.wire.traffic import TrafficSource

PUSHED_LOG = Path("pushed")
"""The value of ``log`` for lines that a shipper sends."""
PAST_SECONDS_RANGE = (3_600, 366 * 86_400)
_ONLY_OF_LOGS = ("format", "skip", "good", "fails_after", "past_files")
_OF_LOGS = ("log", *_ONLY_OF_LOGS, "total", "bad", "past")
"""The settings that an access log takes, besides those of ``SortedRequests``, which every kind of source takes."""


def server_url(value: Any) -> str:
    """Validate a server's URL; ``10.0.1.5:9090`` means plain HTTP, as in Prometheus' own configuration."""
    if isinstance(value, list):
        raise ValueError("name one server: a second one would count everything twice")  # noqa: TRY004 -- pydantic needs a ValueError
    if isinstance(value, dict):
        raise ValueError("write the addresses alone, without a key such as targets")  # noqa: TRY004
    if str(value).isdecimal():
        raise ValueError(f"{value} is a port without a host; write each address in full, such as 10.0.1.5:{value}")
    url = str(value) if "://" in str(value) else f"http://{value}"
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0:
        raise ValueError(f"{value} cannot be scraped; write an address such as http://10.0.1.5:9090")
    if parts.username or parts.password:
        raise ValueError("no user name and no password in an address; write username and password_file beside it")
    return url


def _metrics_url(value: Any) -> str:
    """Validate the URL of a metrics page; the path defaults to ``/metrics``."""
    url = server_url(value)
    return url if urlsplit(url).path else f"{url}/metrics"


_MetricsUrls = Annotated[
    tuple[Annotated[str, BeforeValidator(_metrics_url)], ...],
    ListOf.WORDS,
    NOT_EMPTY,
]


def _validate_total(text: str) -> str:
    """Accept a counter, or the conditions on the lines of a log."""
    with suppress(ValueError):
        if parse_matchers(text):
            return text
    parse_selector(text)
    return text


def _validate_past(seconds: float) -> float:
    shortest, longest = PAST_SECONDS_RANGE
    if not shortest <= seconds <= longest:
        raise ValueError("write a duration between 1h and 366d, such as 30d")
    return seconds


class TrafficSettings(ScrapeAccess, CountedRequests):
    """The settings that ``counters`` and ``clients`` share."""

    pushed_by: ClassVar[str]
    """The setting that selects OpenTelemetry's pushed metrics, in place of a counter."""
    pushed_example: ClassVar[str]
    """An example of that setting, for an error message."""

    total: Annotated[str, AfterValidator(_validate_total)] | None = Field(  # type: ignore[assignment]  # only counters need it
        None,
        description='The counter of all requests, such as shop_requests_total or shop_requests_total{method!="OPTIONS"}. '
        'For a log, the lines that belong to the service, such as host="shop.example".',
    )
    scrape: Annotated[
        dict[str, _MetricsUrls],
        AfterValidator(require_unique_addresses),
        BeforeValidator(as_zone_mapping, json_schema_input_type=_MetricsUrls | dict[str, _MetricsUrls]),
    ] = Field(
        {},
        description="The metrics URL of each server that counts the requests, or a mapping from each zone to its "
        "servers' URLs. Each address of a host name is a server.",
    )
    prometheus: Annotated[str, BeforeValidator(server_url, json_schema_input_type=str)] | None = Field(
        None, description="A Prometheus server to read the counters from, instead of scraping each server."
    )
    log: Annotated[tuple[LogPath, ...], NOT_EMPTY, ListOf.NAMES] | None = Field(
        None,
        description="The access log to count requests from: a file, a glob pattern or a list of them. With `pushed`, a "
        "shipper sends the lines to the collector.",
    )
    format: LineFormat | None = Field(None, description=FORMAT_DESCRIPTION)
    skip: SkipPattern | None = Field(None, description=SKIP_DESCRIPTION)
    good: Matching | None = Field(None, description=GOOD_DESCRIPTION)
    fails_after: Annotated[PositiveSeconds | None, Duration.TIMEOUT, Holds.PUBLIC] = Field(
        None, description="In a log, a success that takes this long has failed, such as 30s."
    )
    past: Annotated[PositiveSeconds, AfterValidator(_validate_past), Duration.MINUTES, Holds.PUBLIC] | None = Field(
        None,
        description="How much to read from log files or Prometheus of the time before counting began, such as 30d.",
    )
    past_files: Annotated[tuple[LogPath, ...], NOT_EMPTY, ListOf.NAMES] | None = Field(
        None,
        description="For a pushed log, the copies of the servers' old files from which `past` is read: a file, a glob "
        "pattern or a list of them.",
    )

    @property
    def is_pushed(self) -> bool:
        """True if the counts arrive as OpenTelemetry's metrics."""
        return getattr(self, self.pushed_by) is not None

    @model_validator(mode="before")
    @classmethod
    def _require_a_counter(cls, value: Any) -> Any:
        written = value if isinstance(value, dict) else {}
        if written.get(cls.pushed_by) is not None:
            cls._refuse_other_settings(written, (cls.pushed_by,), "OpenTelemetry's metrics")
        elif written.get("log") is not None:
            cls._refuse_other_settings(written, _OF_LOGS, "an access log")
        elif not written.get("total") or (written.get("bad") is None and written.get("errors") is None):
            raise ValueError(
                "name the counter of all requests, and the labels of the failed ones: "
                "{scrape: http://10.0.1.5:9090/metrics, total: shop_requests_total, bad: 'code=~\"5..\"'}"
                f"; for OpenTelemetry, write {cls.pushed_example}; for an access log, {{log: /var/log/nginx/access.log}}"
            )
        return value

    @classmethod
    def _refuse_other_settings(cls, written: Mapping[str, Any], own: tuple[str, ...], kind: str) -> None:
        """Refuse the settings that are neither this kind of source's ``own`` nor common to all kinds.

        ``own[0]`` is the setting that selects the kind, such as ``log``.
        """
        for key, field in cls.model_fields.items():
            is_set = written.get(key) and written[key] != field.default
            if is_set and key not in (*own, *SortedRequests.model_fields):
                raise ValueError(f"{key} does not apply to {kind}; remove it, or remove {own[0]}")

    @model_validator(mode="after")
    def _check_source(self) -> Self:
        if self.log:
            self._check_log(self.log)
        else:
            self._check_metrics()
        return self

    def _check_log(self, paths: tuple[Path, ...]) -> None:
        if PUSHED_LOG in paths and len(paths) > 1:
            raise ValueError("a log is either pushed or read from files; for a file named pushed, write its whole path")
        if self.past_files and PUSHED_LOG not in paths:
            raise ValueError("past_files is only for log: pushed; remove it, and name the old files in log")
        if self.past_files and not self.past:
            raise ValueError("past_files needs past, which says how much of them to read; add past: 62d")
        try:
            parse_matchers(self.total or "")
        except ValueError:
            raise ValueError(
                """a log has no counter; in total, select lines, as with 'host="shop.example"'"""
            ) from None

    def _check_metrics(self) -> None:
        for key in _ONLY_OF_LOGS:
            if getattr(self, key):
                raise ValueError(f"{key} applies only to an access log; remove it")
        if self.past and not self.prometheus:
            raise ValueError("past needs prometheus or log, because a metrics page has no history; remove it")
        if sum(map(bool, (self.scrape, self.prometheus, self.is_pushed))) != 1:
            raise ValueError(
                "name one source of the counters: {scrape: http://10.0.1.5:9090/metrics, …} or {prometheus: http://prometheus:9090, …}"
            )
        if self.total:
            parse_selector(self.total)
            check_failure_settings(self.total, self.bad, self.errors)


class Counters(TrafficSettings):
    """The request counters of a service's own servers, or the name in their OpenTelemetry metrics."""

    pushed_by = "service_name"
    pushed_example = "{service_name: shop}"

    service_name: Public | None = Field(
        None,
        min_length=1,
        max_length=255,
        description="The service.name under which the servers push OpenTelemetry's HTTP server metrics. It takes the "
        "place of the address and the counter.",
    )


class Clients(TrafficSettings):
    """The request counters of a service's callers or its load balancer, or the hosts in their OpenTelemetry metrics."""

    pushed_by = "hosts"
    pushed_example = "{hosts: search.example}"

    hosts: Annotated[tuple[CalledHost, ...], ListOf.WORDS, NOT_EMPTY] | None = Field(
        None,
        description="The hosts at which clients call the service, each with or without a port. The OpenTelemetry HTTP "
        "client metrics with such a server.address are counted. It takes the place of the address and the counter.",
    )


def pushed_settings(service: str, source: TrafficSettings) -> dict[str, Any]:
    """Build an entry of ``collector.customers.pushed``."""
    return {"service": service, **source.model_dump(include={"service_name", *SortedRequests.model_fields})}


def log_settings(service: str, counted_by: TrafficSource, source: TrafficSettings) -> dict[str, Any]:
    """Build an entry of ``collector.logs``."""
    return {
        "service": service,
        "counted_by": counted_by,
        "files": [str(path) for path in source.log or () if path != PUSHED_LOG],
        "fails_after_seconds": source.fails_after,
        "past_seconds": source.past or 0.0,
        "past_files": [str(path) for path in source.past_files or ()],
        **source.model_dump(include={"format", "skip", "total", "bad", "good", *SortedRequests.model_fields}),
    }


def counter_settings(
    service: str, counted_by: TrafficSource, counters: TrafficSettings, zone_of: Mapping[str, str]
) -> dict[str, Any]:
    """Build an entry of ``collector.service_counters``. ``zone_of`` maps addresses to zones."""
    urls_by_zone = {"": [counters.prometheus]} if counters.prometheus else counters.scrape
    access = counters.model_dump(include=set(ScrapeAccess.model_fields), exclude_defaults=True)
    targets = [
        {
            "name": _target_name(service, counted_by, url),
            "zone": zone or _zone_of_server(url, zone_of),
            "role": "server" if counted_by == "servers" else "client",
            "url": url,
            "access": access or None,
        }
        for zone, urls in urls_by_zone.items()
        for url in urls
    ]
    source = "prometheus" if counters.prometheus else "page"
    counter_fields = counters.model_dump(include=set(CountedRequests.model_fields))
    counter_fields["past_seconds"] = counters.past or 0.0
    return {"service": service, "counted_by": counted_by, "source": source, "targets": targets, **counter_fields}


def shared_host_problems(customers: CustomersConfig) -> Iterator[tuple[str, str]]:
    """Yield the service and a message for each host in ``clients.hosts`` whose requests count for another service."""
    for service, hosts in customers.service_hosts.items():
        for host in hosts:
            if (other := customers.services_by_host[host]) != service:
                yield service, f"{host} is also a host of {other}; add each service's port, or remove one of them"


def shared_name_problems(customers: CustomersConfig) -> Iterator[tuple[str, str]]:
    """Yield the service and a message for each ``counters.service_name`` that an earlier service has too."""
    services: dict[str, str] = {}
    for source in customers.pushed:
        if not source.service_name:
            continue
        first = services.setdefault(source.service_name, source.service)
        if first != source.service:
            yield source.service, f"{source.service_name} is also the service_name of {first}; remove one of them"


def _zone_of_server(url: str, zone_of: Mapping[str, str]) -> str:
    """Return the zone of the address with the URL's host and port, or else of the first with its host."""
    parts = urlsplit(url)
    zones = (zone for address, zone in zone_of.items() if host_and_port(address, 0)[0] == parts.hostname)
    return zone_of.get(parts.netloc) or next(zones, "")


def _target_name(service: str, counted_by: TrafficSource, url: str) -> str:
    """Name a scrape target after both service and server, because one server may count for several services."""
    parts = urlsplit(url)
    path = "" if parts.path == "/metrics" else parts.path.rstrip("/")
    # A token in the path must not show in the name. The digest keeps two masked paths apart.
    if digest := path_fingerprint(path):
        path = f"{without_secrets(path, anywhere=True)}/{digest}"
    return target_name(service, counted_by, f"{parts.netloc}{path}")
