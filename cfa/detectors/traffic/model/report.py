"""Define what :mod:`cfa.detectors.traffic` tells a service's alert in each tick (pure).

Samples may be a minute apart, so the time of a failed request is known only to lie within its count.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Literal, NamedTuple

import msgspec

from cfa.detectors.traffic.model.count_table import Array, RequestSums
from fivenines_core.model.spans import Span
from fivenines_core.wire.incident import Severity
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import FailedShare, FailingTraffic, TrafficSource

WHOLE = ""
"""The name of a service as a whole, apart from the parts that fail by themselves."""

SeriesKind = Literal["requests", "lone client", "stop"]


class TrafficSeries(NamedTuple):
    """A part or the whole service, as one source counts it. ``kind`` says how it fails.

    * ``requests``: too many of its requests fail.
    * ``lone client``: they fail only at one small client, which deserves no more than a ticket.
    * ``stop``: its good requests are missing.
    """

    source: TrafficSource
    part: str = WHOLE
    kind: SeriesKind = "requests"


class Level(NamedTuple):
    """A failure's latest ``requests``, and the ``share`` of them that failed.

    The share is also measured at the start and at the end of that time. ``at_least`` is the lowest of the three shares
    and ``at_most`` the highest, so a short burst does not raise ``at_least``, nor a short pause lower ``at_most``.
    """

    since: Timestamp
    until: Timestamp
    requests: float
    share: float
    at_least: float
    at_most: float

    @property
    def failed_per_second(self) -> float:
        """The rate of its failed requests."""
        return self.share * self.requests / max(1.0, self.until - self.since)


class TrafficFailure(msgspec.Struct, frozen=True, kw_only=True):
    """A series that fails. The shares of a stop are zero."""

    series: TrafficSeries = msgspec.field(name="subject")
    is_due: bool
    """True once it has lasted for long enough to deserve a page or a ticket."""
    noticed_at: Timestamp = NEVER
    """The tick at which its failed requests were found, or later became due."""
    first_count: tuple[Timestamp, Timestamp]
    last_count: tuple[Timestamp, Timestamp]
    """The times that its first and its latest count with a failure cover."""
    fraction_of_first: float = 0.5
    fraction_of_last: float = 0.5
    """How much of each of those times it has probably lasted."""
    failed_requests: int = 0
    requests: int = 0
    """The requests of its series from the first of these counts to the latest."""
    traced_to: Timestamp
    """The time since which its series has done about this badly. That may be long before it met the paging rule."""
    onset_seconds: float = 0.0
    """A quiet part's first failed requests may lie this long before ``traced_to``. They are too few to date it."""
    worked_at: Timestamp
    """The latest time from which its series was seen to do clearly better."""
    down_by: Timestamp | None = None
    """The end of the earliest count that mostly failed before it met the paging rule, as a quiet tenant's may."""
    sample_seconds: float
    limit: float = 0.0
    """The lowest share at which its series fails."""
    level: Level
    shown_time: tuple[Timestamp, Timestamp]
    """The time whose share a message gives."""
    share: float = 0.0
    """Its failed requests in the ``shown_time``, as a share of the requests of its series."""
    share_of_all: float = 0.0
    """The same failed requests, as a share of the service's requests."""
    missing_share: float | None = None
    """Set if its errors seem to be over, but this share of the good requests is missing."""
    echo_of: tuple[str, ...] = ()
    """The other source's failing parts, if this failure of the whole is only their failed requests, counted again."""
    lone_host: str | None = None
    """The ledger's name for the small client that alone has this failure, if one does."""
    least_late_seconds: float = 0.0
    """The counts of late writers are moved to the present. By the writers' own times, it ends this much earlier."""
    most_late_seconds: float = 0.0
    """By those times, which the figures use, it may begin this much earlier."""
    is_muted: bool = False
    """True if a mute for its part covers it. Mutes for more than a part apply to the alert."""
    has_failed_in_tick: bool
    is_failing: bool
    """False once the series seems to work again."""
    is_stale: bool = False
    """True if its source has stopped delivering counts, so that nobody knows whether it goes on."""
    end_reason: str = ""
    """Set in its last report."""

    @property
    def source(self) -> TrafficSource:
        """The source of its counts."""
        return self.series.source

    @property
    def part(self) -> str:
        """The tenant or route that fails, or ``WHOLE``."""
        return self.series.part

    @property
    def is_stop(self) -> bool:
        """True if the service's requests do not fail, but its successes, or those of the part, are missing."""
        return self.series.kind == "stop"

    @property
    def is_ticket(self) -> bool:
        """True if it is the failure of a lone client, which is counted apart from the others."""
        return self.series.kind == "lone client"

    @property
    def severity(self) -> Severity:
        """Its severity, which is "watch" until it is due."""
        if not self.is_due:
            return "watch"
        return "ticket" if self.is_ticket else "page"

    @property
    def is_general(self) -> bool:
        """True if it is not limited to certain parts."""
        return self.part == WHOLE and not self.echo_of

    @property
    def since(self) -> float:
        """The best guess for its start."""
        since, until = self.first_count
        return until - self.fraction_of_first * (until - since)

    @property
    def until(self) -> float:
        """The best guess for the time of its latest failed request."""
        since, until = self.last_count
        return since + self.fraction_of_last * (until - since)

    @property
    def began_by(self) -> float:
        """A time by which it had certainly begun."""
        _, until = self.first_count
        return until

    @property
    def failed_after(self) -> float:
        """A time after which a request has certainly failed."""
        since, _ = self.last_count
        return since


def most_relevant(failures: Sequence[TrafficFailure]) -> Sequence[TrafficFailure]:
    """Return the failures that a message is about. Each preference applies only if it leaves one."""
    preferences: tuple[Callable[[TrafficFailure], bool], ...] = (
        lambda failure: failure.is_due,
        lambda failure: not failure.is_muted,
        lambda failure: not failure.is_stale,
        lambda failure: failure.is_failing and not failure.end_reason,
        # If nothing is due yet, prefer the whole: it still includes the requests of parts that are only suspected.
        lambda failure: failure.is_due or failure.part == WHOLE,
    )
    for is_preferred in preferences:
        failures = [failure for failure in failures if is_preferred(failure)] or failures
    return failures


class PageTime(NamedTuple):
    """The requests of each writer in the time whose share a page has given. For a late writer, they are an estimate."""

    by_writer: dict[str, RequestSums]
    delivered: set[str]
    """The writers that are known to have delivered all of that time."""


class TrafficReport(msgspec.Struct, frozen=True, kw_only=True):
    """The failures of one service's traffic."""

    failures: tuple[TrafficFailure, ...]
    description: FailingTraffic
    parts_failing_alike: set[str] = set()
    """The parts that meet the paging rule within a failure of the whole."""
    idle_sources: tuple[TrafficSource, ...] = ()
    """The sources that see no failure, because they get no requests."""
    lost_writers: Mapping[TrafficSource, set[str]] = {}
    review_page_time: Callable[[TrafficSeries, Span, set[str]], PageTime] = lambda *_: PageTime({}, set())
    """Asks the counts of a failing series again about the time whose share a page has given."""
    dark_at: float = NEVER
    """The latest time at which all checks were down and no request succeeded."""


class Findings(NamedTuple):
    """The ``report`` of a tick, if anything fails, and one for each outage that was over before its counts arrived."""

    report: TrafficReport | None
    learned_late: list[TrafficReport]


class Samples(NamedTuple):
    """Some counts of a part, or of all parts together. Each array has an entry for each count."""

    since: Array
    until: Array
    good: Array
    failed: Array


class StandingReport(NamedTuple):
    """The standing errors of one service. ``description`` is None if it has none."""

    description: FailingTraffic | None
    parts: tuple[str, ...] = ()
    """The parts that have standing errors, the worst first."""
    dead_parts: tuple[FailedShare, ...] = ()
    """The parts of which all or nearly all requests fail."""
    moved_count: int = 0
    """The number of failures that have paged, and then became standing errors because nobody fixed them."""
    has_successes: bool = True
    """False if the errors are gone only because there are no requests."""
    failed_after: float = NEVER
    """A time after which a request has certainly failed. The errors of a day are still reported when none are added."""


class StopReport(NamedTuple):
    """Requests that are known to be missing ``until`` a time, which deserves only a ticket."""

    description: FailingTraffic
    until: float
    end_reason: str
    parts: tuple[str, ...] = ()
    """The parts that are locked out, if it is about those."""


class KnownOfService(NamedTuple):
    """The state of a service's alert, checks and mutes, which a tick needs besides the counts."""

    resolved_at: float
    """When an operator last resolved the incident about its traffic."""
    totally_down: Sequence[Span]
    """The latest time in which all of its checks were down everywhere."""
    is_acknowledged: bool
    """True if somebody has acknowledged its latest page."""
    muted_among: Callable[[Collection[str]], set[str]]
    """Returns those of some parts that a mute of their own covers."""
    is_down: bool = False
    """True if a check is down everywhere, or half of its requests fail."""
    is_caller_away: bool = False
    """True if a service that needs it is down or without traffic, and so may make no requests."""
    are_callers_muted: bool = False
    """True if there are services that need it, and all of them are muted."""
    ticket_resolved_at: float = NEVER
    """When an operator last resolved the ticket about its missing requests."""
    outages_of_checks: Sequence[Span] = ()
    """The time so far of each open outage of its checks that pages."""
    customer_of: Mapping[str, str] = {}
    """The customer of each part that belongs to a single one."""
