"""Define what :mod:`cfa.detectors.traffic` tells a service's alert every ten seconds, in a *tick* (pure).

A *part* is a tenant or a route. A *count* is the increase of a counter between two samples, which may be a minute
apart. So the time of a failed request is known only to lie within its count.
"""

from collections.abc import Callable, Collection, Sequence
from typing import NamedTuple

import msgspec

from cfa.detectors.traffic.model.count_table import Array
from fivenines_core.model.spans import Span
from fivenines_core.wire.incident import Severity
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import FailedShare, FailingTraffic, TrafficSource

WHOLE = ""
"""The name of a service as a whole, apart from the parts that fail by themselves."""
MAX_WORST_PARTS = 3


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
    def per_second(self) -> float:
        """The rate of its requests."""
        return self.requests / max(1.0, self.until - self.since)


class TrafficFailure(msgspec.Struct, frozen=True, kw_only=True):
    """A part, or the whole, that fails by the counts of one source."""

    source: TrafficSource
    part: str
    severity: Severity
    """It is ``watch`` until the failure has lasted for long enough, and ``ticket`` if only a lone client has it."""
    is_stop: bool = False
    """True if the service's requests do not fail, but have stopped. Its shares are then zero."""
    first_count: Span
    last_count: Span
    """The times that its first and its latest count with a failure cover."""
    failed_requests: int = 0
    requests: int = 0
    """Its subject's requests from the first of these counts to the latest."""
    dating_seconds: float = 0.0
    """The length of the count within which its start was estimated. ``first_count`` may be only a piece of that."""
    traced_to: Timestamp
    """Its subject has looked like this since then. That may be long before it met the paging rule."""
    onset_seconds: float = 0.0
    """A quiet part's first failures may lie so long before that. They are too few to date it, but belong to it."""
    worked_at: Timestamp
    """The latest time from which its subject was seen to do clearly better."""
    down_by: Timestamp | None = None
    """The end of the earliest count that mostly failed before it met the paging rule, as a quiet tenant's may."""
    sample_seconds: float
    limit: float
    """The lowest share at which its subject fails."""
    level: Level
    is_provisional: bool = False
    """True if a slow host has yet to count any of its time, so that its shares may be too high."""
    lacks_failing_host: bool = False
    """True if a host that had the failure has no counts in the time of ``level``."""
    silent_per_second: float = 0.0
    """The former rate of requests at the writers that have fallen silent since it began."""
    rose_at: Timestamp = NEVER
    rise_shown_by: Timestamp = NEVER
    """When the failed share last rose at one of its source's writers, and when the last of them dated that."""
    shown_time: Span
    share: float
    share_of_all: float
    """Its failed requests in the ``shown_time``, as a share of its subject's requests and of the service's."""
    echo_of: tuple[str, ...] = ()
    """The other source's failing parts, if this failure of the whole is only their failed requests, counted again."""
    lone_host: str | None = None
    """The ledger's name for the small client that alone has this failure, if one does."""
    least_late_seconds: float = 0.0
    most_late_seconds: float = 0.0
    """By its writers' own times, which the figures use, its end and its start are so many seconds earlier."""
    is_muted: bool = False
    """True if a mute for its part covers it. Mutes for more than a part apply to the alert."""
    has_failed_in_tick: bool
    is_failing: bool
    """False once the subject seems to work again."""
    is_stale: bool
    """True if its source has stopped delivering counts, so that nobody knows whether it goes on."""
    end_reason: str = ""
    """Set in its last report."""

    @property
    def key(self) -> str:
        """The name of its subject among those of the service."""
        if self.is_stop:
            return "stop"
        counted_by = "lone client" if self.is_ticket else self.source
        return f"{counted_by}/{self.part}"

    @property
    def is_ticket(self) -> bool:
        """True if it is the due failure of a lone client, which is counted apart from the others."""
        return self.severity == "ticket"

    @property
    def is_general(self) -> bool:
        """True if it is not limited to certain parts."""
        return self.part == WHOLE and not self.echo_of

    @property
    def since(self) -> float:
        """The best guess for its start."""
        return sum(self.first_count) / 2

    @property
    def until(self) -> float:
        """The best guess for the time of its latest failed request."""
        return sum(self.last_count) / 2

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

    @property
    def is_due(self) -> bool:
        """True if it deserves a page or a ticket."""
        return self.severity != "watch"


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


class TrafficReport(msgspec.Struct, frozen=True, kw_only=True):
    """The failures of one service's traffic."""

    failures: tuple[TrafficFailure, ...]
    parts_failing_alike: set[str]
    """The parts that meet the paging rule within a failure of the whole."""
    idle_sources: tuple[TrafficSource, ...]
    """The sources that see no failure, because they get no requests."""
    dark_at: float
    """The latest time at which all checks were down and no request succeeded."""
    description: FailingTraffic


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
    dead_parts: tuple[FailedShare, ...] = ()
    """The parts that have them, the worst first, and those of which every request fails."""
    moved_count: int = 0
    """How many of them were pages that nobody has fixed."""
    has_successes: bool = True
    """False if the errors are gone only because there are no requests."""
    failed_after: float = NEVER
    """A time after which a request has certainly failed. The errors of a day are still reported when none are added."""


class StopReport(NamedTuple):
    """Requests that are known to be missing ``until`` a time, which deserves only a ticket."""

    description: FailingTraffic
    until: float
    end_reason: str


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
    """True if a service that needs it is down or muted, and so may make no requests."""
