"""Define what :mod:`cfa.detectors.traffic` tells a service's alert every ten seconds, in a *tick* (pure).

A *part* is a tenant or a route. A *count* is the increase of a counter between two samples, which may be a minute
apart. So the time of a failed request is known only to lie within its count.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

import msgspec

from cfa.statistics.spans import Span, Stretch
from fivenines_core.wire.incident import Severity
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.traffic import FailingTraffic, TrafficSource

WHOLE = ""
"""The name under which all parts of a service are judged together."""
NEGLIGIBLE = 0.1
"""Next to a number or a share of failures, one that is smaller by this factor does not matter."""


class TrafficFailure(msgspec.Struct, frozen=True, kw_only=True):
    """A part, or the whole, that fails by the counts of one source."""

    source: TrafficSource
    part: str
    severity: Severity
    """It is ``watch`` until the failure has lasted for long enough."""
    first_count: Span
    last_count: Span
    """The times that its first and its latest count with a failure cover."""
    worked_at: Timestamp
    """The part is known to have worked until then."""
    split_at: Timestamp
    """When its source's ``part`` setting last changed. The part could not be seen before then."""
    share: float
    """The share of the part's latest requests that failed."""
    held_share: float
    held_since: Timestamp
    """At least ``held_share`` has failed for the last half minute or so, and may have done since this time."""
    deserves_page_now: bool
    """True if ``held_share`` alone is enough for a page. ``severity`` stays a page when a failure gets milder."""
    is_main: bool
    """True for the parts to which its source's failure is limited, or for the whole if that failure is general."""
    is_new: bool
    """True in the tick in which it was found."""
    has_failed_in_tick: bool
    is_failing: bool
    """False once the part seems to work again."""
    is_stale: bool
    """True if its source has stopped delivering counts, so that nobody knows whether it goes on."""
    end_reason: str = ""
    """Set in its last report."""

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

    def began_after(self, at: float) -> bool:
        """Return whether the part has certainly worked since a time."""
        # It may have worked only at the start of its last good count.
        since, until = self.first_count
        return self.worked_at - (until - since) > at


class Spread(msgspec.Struct, frozen=True):
    """The latest requests and their failures by *place*, such as by tenant or by replica."""

    since: float
    until: float
    requests: Mapping[str, float]
    failures: Mapping[str, float]

    def failures_in(self, places: Collection[str]) -> float:
        """Return the failures of some places together."""
        return sum(self.failures.get(place, 0) for place in places)

    def share_in(self, places: Collection[str]) -> float:
        """Return the failed share of some places together, or zero if they have no requests."""
        requests = sum(self.requests.get(place, 0) for place in places)
        return self.failures_in(places) / requests if requests else 0.0


class TrafficReport(msgspec.Struct, frozen=True, kw_only=True):
    """The failures of one service's traffic."""

    failures: tuple[TrafficFailure, ...]
    parts: tuple[str, ...]
    """The parts to which they are limited. ``WHOLE`` is among them if a source sees a general failure."""
    spreads: Mapping[str, Spread]
    working_sources: set[TrafficSource]
    """The sources whose counts show no failure any more, although one of their failing hosts may be missing."""
    description: FailingTraffic
    stretches: tuple[Stretch, ...]
    """Their downtime so far, by each source that counts for uptime."""


class KnownOfService(NamedTuple):
    """What a tick must know of a service beyond its counts."""

    incident: str | None
    """The incident that its failing traffic belongs to."""
    resolved_at: float
    """When an operator last resolved such an incident."""
    totally_down: Sequence[Span]
    """The latest time in which all of its checks were down everywhere."""
