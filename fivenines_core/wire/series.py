"""The counts that canaries, collector and alarm engine exchange: series, readings and feed entries (pure)."""

from dataclasses import dataclass, field

import msgspec
from msgspec import structs

from fivenines_core.wire.canary_report import CanaryReport
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome, Source
from fivenines_core.wire.leads import FieldTally
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.part import Part, parse_part
from fivenines_core.wire.progress import LostTime, ReadProgress
from fivenines_core.wire.status_counts import StatusCounts
from fivenines_core.wire.traffic import TrafficSource

COLLECTOR = "collector"
"""The host name recorded for data that the collector gathered itself."""

PUSHED_ROLE = "pushed"
"""The ``role`` of a :class:`ScrapeState` that stands for no scrape, and only carries warnings about pushed metrics.

Its ``target`` names the service and the source, such as ``api/servers``.
"""
PUSHED_DOUBT_SECONDS = 600.0
"""Such a warning is shown for this long after the last sign of its cause."""

COVERED_SECONDS_MAX = 86_400
"""The longest time for which one reading stands."""

DURABILITY_GAUGES = ("store_archive_oldest_unarchived_age_seconds", "store_wal_budget_ratio")
"""A storage node's gauges of data durability. Of several samples in one scrape, the worst (highest) is used."""


class Series(msgspec.Struct, frozen=True, kw_only=True):
    """The dimensions of a count. ``None`` means that the observer could not know.

    * ``source`` says who counted: a canary, a customer's client or the server itself. ``host`` and ``zone`` are that
      observer's name and zone.
    * ``resource`` is what the requests were for: a service, a part of one such as ``api/acme``, or a database table.
    * ``check`` is the name of the check that sent them. For DynamoDB, it is the name of an endpoint.
    * ``address`` is the server that received them, if a service has several, and ``address_zone`` is where it runs.
      For DynamoDB, it is a router (a front-end server), and ``node`` is the storage node behind it.

    ``software_version`` is that of the responding router or service. It is in the feed, so that the alarm engine can
    compare versions, but not in the long-term counts (:func:`fivenines_core.wire.counts.collect`).
    """

    source: Source = msgspec.field(name="vantage")
    host: str
    zone: str
    operation: OperationClass
    resource: str = msgspec.field(name="table")
    check: str | None = msgspec.field(name="endpoint", default=None)
    connection: Connection | None = None
    partition: str | None = None
    address: str | None = msgspec.field(name="router", default=None)
    address_zone: str | None = msgspec.field(name="router_zone", default=None)
    node: str | None = None
    node_zone: str | None = None
    level: Level = Level.ATTEMPT
    software_version: str | None = None

    @property
    def part(self) -> Part | None:
        """The part that it counts, or None for a service's checks and for a database table of no service."""
        return parse_part(self.resource)

    def of_part(self, name: str) -> Series:
        """Return the series of one part of this service."""
        return structs.replace(self, resource=str(Part(self.resource, name)))


@dataclass(frozen=True, slots=True, kw_only=True)
class Reading:
    """One observer's integer counts for one series in the UTC second ``at``.

    ``failures`` holds the full observations behind the bad and excluded counts (canaries only; empty for servers). It
    also holds successes that came with a warning, or with a journey's step times; these are not failures.
    ``latency`` has ``len(LATENCY_BOUNDS_MS) + 1`` buckets and covers successes only; empty means not measured.

    The increase of a counter happened at some time since its previous sample. ``covered_seconds`` is the number of
    whole seconds, up to and including ``at``, for which it stands.
    """

    series: Series
    at: int
    counts: dict[Outcome, int]
    latency: tuple[int, ...] = ()
    failures: tuple[Observation, ...] = ()
    replica: int | None = None
    """If a service's caller has pushed these counts, a number that tells its process apart. The ledger omits it."""
    process: str | None = None
    """If a service's server or caller has pushed these counts, the name of its pod or host. The ledger omits it."""
    refusals: dict[str, int] | None = None
    """For pushed metrics, the requests that got a 4xx, as in :class:`PartReadings`. None of them is a success."""
    covered_seconds: int = 1
    probes_max: int | None = None
    """How many of a server's requests may be our own probes, by their routes. With None, all may. The ledger omits it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PartReadings:
    """The readings of all parts of one service from one scrape, with what they share stated once.

    ``series.resource`` is the service. ``counts`` holds each outcome's counts by part, and ``latency`` each part's
    buckets. ``has_overflowed`` says that some parts are counted as ``other``, because there are too many.

    ``statuses`` holds the failed requests by part for each status, such as ``HTTP 503`` or ``outcome=error``. It may
    lack some failures, such as those with a rare status or none.
    """

    series: Series
    at: int
    counts: dict[Outcome, dict[str, int]]
    latency: dict[str, tuple[int, ...]] = field(default_factory=dict)
    statuses: dict[str, dict[str, int]] = field(default_factory=dict)
    refusals: dict[str, int] = field(default_factory=dict)
    """The *refused* requests of all parts together, by status. No figure uses them.

    A request is refused if it got a 4xx that the source's setting ``good`` does not list.
    """
    refused_successes: dict[str, int] = field(default_factory=dict)
    """The refused requests that ``counts`` has as successes, by part. In servers' counters, a 4xx counts as a success."""
    refusals_by_part: dict[str, dict[str, int]] = field(default_factory=dict)
    """The ``refusals`` by status and part. It may lack some, such as those with a rare status."""
    has_overflowed: bool = False
    timeout_seconds: int = 0
    """For a log, how much older its failed lines usually were than the newest line before them.

    Some servers date a line by the start of its request, but write it at the end. This is then the time for which they
    wait before a request fails.
    """
    writer: str = ""
    """For a log, the file or the shipper from which these lines have come."""
    instance: str = ""
    """The process that has counted these requests: its pod or host, or its label ``instance`` in a Prometheus.

    It is empty if that Prometheus has too many instances to follow them one by one.
    """
    covered_seconds: int = 1
    probes_max: int | None = None
    """As in :class:`Reading`, for all parts together."""

    def readings(self) -> list[Reading]:
        """Return a reading for each part, whose ``resource`` is ``service/part``."""
        by_part: dict[str, dict[Outcome, int]] = {part: {} for part in self.latency}
        for outcome, counts in self.counts.items():
            for part, count in counts.items():
                by_part.setdefault(part, {})[outcome] = count
        return [
            Reading(
                series=self.series.of_part(part),
                at=self.at,
                counts=counts,
                latency=self.latency.get(part, ()),
                covered_seconds=self.covered_seconds,
                probes_max=self.probes_max,
            )
            for part, counts in by_part.items()
        ]

    def total(self) -> Reading:
        """Return one reading for all parts together."""
        return Reading(
            series=self.series,
            at=self.at,
            counts={outcome: sum(counts.values()) for outcome, counts in self.counts.items()},
            latency=tuple(map(sum, zip(*self.latency.values(), strict=True))),
            covered_seconds=self.covered_seconds,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class TrafficTimes:
    """The times of a service's traffic that a log or the history in Prometheus has shown.

    ``watched`` holds the start and end of each such time. ``read_back`` holds those of them that were read too late to
    page. ``changed_since`` is the time of the oldest count that was read so late.

    The *past* is what a log or a Prometheus holds from times in which the collector was not following it. Its counts go
    straight into the ledger's intervals, and the feed has only their hourly sums, in ``past``.
    """

    service: str
    source: TrafficSource
    watched: tuple[tuple[float, float], ...] = ()
    read_back: tuple[tuple[float, float], ...] = ()
    changed_since: float | None = None
    past: tuple[PartReadings, ...] = ()
    missed: tuple[PartReadings, ...] = ()
    """The samples around the failures that happened while the collector was off. Only the alerts use them."""
    unreadable: tuple[tuple[float, float], ...] = ()
    """The times in which a log had lines that could not be counted, so that it may have had successes."""
    unscraped: tuple[tuple[float, float], ...] = ()
    """The times of the past in which Prometheus could not scrape a server, and that server's requests are lost."""
    lost: tuple[LostTime, ...] = ()
    """The further times that will never be counted in full."""
    in_files_until: float | None = None
    """If a piece of the past was read from log files, the end of that piece.

    No line can have been lost on its way from a file. So a time without lines before this counts as watched, even if
    the log's current lines are pushed.
    """


def seconds_covered(since: float, at: float) -> int:
    """Return ``covered_seconds`` for a counter's increase between its samples of ``since`` and ``at``."""
    return max(1, min(int(at) - int(since), COVERED_SECONDS_MAX))


class Unobserved(msgspec.Struct, frozen=True, kw_only=True):
    """A count of planned probes that were not sent or whose results are not trusted; neither good nor bad."""

    check: str = msgspec.field(name="endpoint")
    connection: Connection
    operation: OperationClass
    at: int
    count: int
    reason: str


class Health(msgspec.Struct, frozen=True, kw_only=True):
    """A canary host's assessment of itself. ``untrusted`` means that its results are stored but not trusted."""

    host: str
    zone: str
    at: float
    untrusted: bool = msgspec.field(name="recused")
    reasons: tuple[str, ...] = ()
    loop_lag_ms: float = 0.0
    clock_offset_ms: float | None = None
    report: CanaryReport | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerState:
    """One of the servers behind a target's host name. Its counts have its ``name`` as their host."""

    name: str
    address: str
    problem: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Instances:
    """A service's processes behind a Prometheus: their ``total``, and the names of those whose counts are missing.

    For a log, ``unreadable`` names the files or shippers that fell silent while their requests were failing. The total
    is then unknown, and stays 0.
    """

    total: int = 0
    unreadable: tuple[str, ...] = ()
    down: tuple[str, ...] = ()
    """Those of the ``unreadable`` ones whose ``up`` in Prometheus is zero."""


_CLIENTS = "clients/"
_DURATIONS = "/durations"


def target_name(service: str, counted_by: TrafficSource, host: str) -> str:
    """Name a scraped host or a log. One Prometheus may have the counts of both sources, and each needs its own name."""
    return f"{service}/{host}" if counted_by == "servers" else f"{service}/{_CLIENTS}{host}"


def durations_target_name(target: str) -> str:
    """Name the separate query for the latencies of a large service's target."""
    return target + _DURATIONS


def parse_target(name: str) -> tuple[str, str]:
    """Return the service and the host in a :func:`target_name`. Of any other name, the host is empty."""
    service, _, host = name.partition("/")
    return service, host.removeprefix(_CLIENTS)


@dataclass(frozen=True, slots=True, kw_only=True)
class ScrapeState:
    """The result of a server's last scrape. If the server did not respond, its health is unknown, not good.

    ``gauges`` holds the worst value of each of its :data:`DURABILITY_GAUGES`. It is empty for routers and for servers
    that did not respond.

    A service's metrics page has one of ``servers`` for each address of its host, and is ``up`` if any can be read.
    A Prometheus has ``instances``. ``statuses`` says which statuses the service's settings count as good or as failed,
    and ``warnings`` why those settings may be wrong.
    """

    target: str
    zone: str
    role: str
    up: bool
    at: Timestamp
    detail: str = ""
    gauges: dict[str, float] = field(default_factory=dict)
    servers: tuple[ServerState, ...] = ()
    instances: Instances | None = None
    statuses: StatusCounts | None = None
    warnings: tuple[str, ...] = ()
    slow_bound_ms: float | None = None
    """The bound of its histogram that stands in for the service's latency limit, if none is equal to it."""
    is_log: bool = False
    """True for a log. It stays ``up`` when its server dies, so only its :class:`TrafficTimes` count as watched time."""
    is_reading_past: bool = False
    may_lack_failures: bool = False
    """True if so much of a log is not understood that its good lines prove no recovery."""
    is_only_late: bool = False
    """True if a log is not ``up`` merely because its lines are old or from the future, as with a wrong clock."""
    left_writers: tuple[str, ...] = ()
    """The files of a log that recently had lines and have since been removed, as when a replica is replaced."""
    refusing_hosts: tuple[str, ...] = ()
    """The hosts in ``is_read_by_host`` that have refused the connection. A failed lookup or a lost network is no refusal."""
    progress: ReadProgress | None = None
    """How far a service's requests have been read. Their counts come earlier in the feed. Not every state repeats it."""

    @property
    def service(self) -> str:
        """The service of a target such as ``api/pods:9090``. For a server of the store, it is the target's own name."""
        service, _, _ = self.target.partition("/")
        return service

    @property
    def is_of_durations(self) -> bool:
        """True for the query of a large service's latencies, which says nothing about its counts."""
        return self.target.endswith(_DURATIONS)

    @property
    def is_read_by_host(self) -> dict[str, bool]:
        """True for each of its servers that can be read, by the host name of its counts."""
        return {server.name: not server.problem for server in self.servers} or {self.target: self.up}


@dataclass(frozen=True, slots=True, kw_only=True)
class RequestFate:
    """The outcome that a router reported for a failed attempt's request.

    ``host`` and ``at`` identify the failure. ``fate`` is a value of :class:`collector.ingest.server_outcome.ServerOutcome`.
    """

    host: str
    at: float
    fate: str


@dataclass(frozen=True, slots=True, kw_only=True)
class CutOff:
    """A time in which the centre had lost its network, so that the failures of its own canary ``hosts`` mean nothing."""

    hosts: tuple[str, ...]
    since: float
    until: float

    def covers(self, host: str, at: float) -> bool:
        """Return whether a probe that this host started at ``at`` is concerned."""
        return self.since <= at < self.until and host in self.hosts


class FeedEntry(msgspec.Struct, frozen=True, kw_only=True):
    """One durable, ordered entry of the collector's feed: the contents of one accepted batch or one scrape.

    ``cursor`` grows by at least one with each entry; a reader stores the last cursor that it has applied.
    ``received_at`` is the collector's UTC time and the alarm engine's only clock. It decreases only if the collector's
    clock was set back (:mod:`fivenines_core.wire.feed_time`).

    ``excluded`` counts, by five-minute interval, the canary attempts that exclusions have newly removed. A negative
    count means that an exclusion was undone. ``readings`` report what was observed, whether excluded or not.

    ``cut_off`` retracts failures of earlier entries. They are counted in ``excluded`` too.

    ``by_part`` holds the scraped counts of one service. They are not repeated in ``readings``. ``tallies`` divides the
    same requests by fields such as the route, to find leads. It is not stored, so only a recent entry has it.

    ``only_for_alerts`` holds counts that go into no figure. They come from a log's pushed lines that are dated in its
    past (see :class:`TrafficTimes`), which is counted from its files instead. The alerts still need them, because a
    line that looks old may be new, and come from a server whose clock is behind.
    """

    cursor: int
    received_at: float
    host: str
    zone: str
    source: Source = msgspec.field(name="vantage")
    readings: tuple[Reading, ...] = ()
    unobserved: tuple[Unobserved, ...] = ()
    health: tuple[Health, ...] = ()
    targets: tuple[ScrapeState, ...] = msgspec.field(default=())
    fates: tuple[RequestFate, ...] = ()
    excluded: tuple[Reading, ...] = ()
    cut_off: CutOff | None = None
    traffic_times: TrafficTimes | None = None
    tallies: tuple[FieldTally, ...] = ()
    only_for_alerts: tuple[PartReadings, ...] = ()
    by_part: tuple[PartReadings, ...] = ()

    def expanded(self) -> FeedEntry:
        """Return the entry with a reading for each part in place of ``by_part``."""
        of_parts = [reading for parts in self.by_part for reading in parts.readings()]
        return structs.replace(self, readings=(*self.readings, *of_parts), by_part=())

    def readings_with_totals(self) -> tuple[Reading, ...]:
        """Return ``readings`` and the totals of ``by_part``, for those who do not tell parts apart."""
        return (*self.readings, *(parts.total() for parts in self.by_part))
