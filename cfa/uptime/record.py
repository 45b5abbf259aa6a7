"""Define the record that uptime is computed from: when each service was watched, and its outages (pure)."""

from collections.abc import Sequence
from dataclasses import replace
from math import inf

import msgspec

from fivenines_core.model.spans import Span, Stretch, clip, insert, intersect, subtract, union
from fivenines_core.wire.marks import NEVER, ScopeMapping, ServiceName, Timestamp
from fivenines_core.wire.progress import LossReason, LostTime, ReadProgress
from fivenines_core.wire.recorded_times import RecordedTime
from fivenines_core.wire.traffic import EvidenceSource, TrafficSource

RETENTION_SECONDS = 400 * 86400.0
"""Outages, incidents and pages are kept for a year and a month, so that last year's week can be reported."""
MEMORY_SECONDS = 93 * 86_400.0
"""Outages stay in memory for the longest quarter, and the status page. Reports read older ones from the database."""
EVERY_CLIENT = ""
"""The ``lone_client`` of a failing time that does not say which client it was. All are masked in its time."""


class RecordedOutage(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, gc=False):
    """The downtime of one failure of checks: an outage, a blip too short to page, or a lasting low rate of failures.

    ``scope`` names the check, address, zone or part to which it was limited, and ``summary`` says how the service failed.
    ``hosts`` are the canary hosts that saw an outage; they tell whether a loss of the network explains it.
    """

    id: str
    service: ServiceName
    started_at: Timestamp
    stretches: tuple[Stretch, ...]
    incident: str | None = None
    summary: str = ""
    scope: ScopeMapping = {}
    hosts: tuple[str, ...] = ()
    is_blip: bool = False
    is_ongoing: bool = False
    by_operator: RecordedTime | None = None
    """Set if an operator has entered the outage by hand. It is then not stored, but rebuilt from that action."""

    @property
    def seconds(self) -> float:
        """Its downtime."""
        return sum(stretch.seconds for stretch in self.stretches)

    @property
    def ended_at(self) -> float:
        """The end of its downtime so far."""
        return self.stretches[-1].end if self.stretches else self.started_at


class FailingTime(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, gc=False):
    """The times and the tenants of a failure of real requests. Its downtime comes from the ledger's counts.

    It names the incident of a row of downtime, and says what excluding that incident covers. Its times run from the
    start of the first failing count to the end of the last.
    """

    id: str
    service: ServiceName
    source: TrafficSource
    started_at: Timestamp
    ended_at: Timestamp
    incident: str | None = None
    is_ongoing: bool = False
    share: float = 0.0
    """The share of all the service's requests that failed."""
    parts: dict[str, Span] = {}
    """The tenants or routes to which it was limited, each with its own times. It has none if it hit everybody."""
    lone_client: str | None = None
    """The host, as the ledger names it, of a small client that failed alone. That client's failures are no downtime."""


class StoppedTime(msgspec.Struct):
    """A time in which a service's requests had stopped, except at the sources that are ``still_counting``."""

    since: Timestamp
    until: Timestamp | None = None
    still_counting: tuple[EvidenceSource, ...] = ()


class Loss(msgspec.Struct, omit_defaults=True):
    """The times that a source will never deliver, for one reason. With a ``part``, they concern no other part."""

    source: TrafficSource
    reason: LossReason
    part: str
    spans: list[Span]


class WatchedTime(msgspec.Struct):
    """The times in which each service was watched. Unwatched time counts neither as uptime nor as downtime.

    A service was watched at the times that lie both in its spans in ``services`` and in ``running``. If all canaries
    stop from 12:00 to 12:10, only ``running`` gets a gap, and each service's span continues through it. A restart thus
    adds one span, and not one for each service.
    """

    running: list[Span] = []
    """The times in which any canary was running."""
    services: dict[str, list[Span]] = {}
    """The spans in which each service had results, by the service's name."""
    traffic: dict[str, list[Span]] = {}
    """The spans in which each service's servers or clients could be read. They do not depend on ``running``."""
    estimated_until: Timestamp = NEVER
    """The time of the last result before this record began, for example after a loss of the database.

    :mod:`cfa.uptime.calculator` estimates the uptime before then from the collector's counts of probes.
    """
    late: dict[str, list[Span]] = {}
    """The spans of ``traffic`` whose failed requests were counted only afterwards."""
    read_back: dict[str, dict[str, list[Span]]] = {}
    """By service and source, the spans that were read afterwards from a log or Prometheus."""
    redated: dict[str, list[Span]] = {}
    """The spans to which the alerts have moved the counts of a writer that is behind. Uptime does not move them."""
    logged_until: dict[str, Timestamp] = {}
    """Until when each service had an access log.

    Up to then, a time that is missing from ``traffic`` is one without requests, unless it is ``unreadable``.
    """
    followed_until: dict[str, Timestamp] = {}
    """Until when each service's log was read from files. No line can have been lost on its way, so silences are watched."""
    unreadable: dict[str, list[Span]] = {}
    """The spans in which the lines of each service's log could not be counted."""
    refused_probes: dict[str, dict[str, list[Span]]] = {}
    """By service and route, the intervals in which probes failed with a status, such as 401, that is no server error."""
    uncounted_probes: dict[str, list[Span]] = {}
    """The intervals in which each service's servers have not counted our probes (:mod:`cfa.uptime.uncounted_probes`)."""
    stops: dict[str, list[StoppedTime]] = {}
    """When each service's requests had stopped. Graphs and status pages show that, but no figure depends on it."""
    progress: dict[str, dict[str, ReadProgress]] = {}
    """By service and target, how far the requests have been read (:mod:`cfa.uptime.owed`).

    All that is pushed to a source has one entry, under the name of that source.
    """
    receiving: list[Span] = []
    """The times in which a collector reported on any source of requests. At other times, fivenines was off."""
    lost: dict[str, list[Loss]] = {}
    """By service, what its sources will never deliver (:mod:`cfa.uptime.unknown`)."""
    outside_log: list[Span] = []
    """In a report from a finished log, the time before and after it. Only what is ``lost`` of that is unknown."""

    def lose(self, service: str, source: TrafficSource, time: LostTime) -> None:
        """Record that a source will never deliver a time."""
        losses = self.lost.setdefault(service, [])
        for loss in losses:
            if (loss.source, loss.reason, loss.part) == (source, time.reason, time.part):
                insert(loss.spans, time.start, time.end)
                return
        losses.append(Loss(source, time.reason, time.part, [(time.start, time.end)]))

    def follow_stops(self, service: str, current: Sequence[StoppedTime], now: float) -> None:
        """Record a service's ``current`` stops, which go on or have just ended. A stop is identified by its start.

        An open stop that is no longer among them, as after a resolve by hand, ends ``now``.
        """
        starts = {stop.since for stop in current}
        earlier = [stop for stop in self.stops.get(service, ()) if stop.since not in starts]
        for stop in earlier:
            stop.until = stop.until or now
        if current:
            self.stops[service] = [*earlier, *current]

    def of_service(self, service: str, since: float) -> list[Span]:
        """Return the times from ``since`` on in which a service was watched live, by any source."""
        return union([*self._checked(service, since), *clip(self._counted_live(service), since, inf)])

    def with_refused_probes(self, names: Sequence[str], route: str) -> list[Span]:
        """Return the ``refused_probes`` of a route, under any of its service's names."""
        return union(span for name in names for span in self.refused_probes.get(name, {}).get(route, ()))

    def with_uncounted_probes(self, names: Sequence[str]) -> list[Span]:
        """Return the ``uncounted_probes`` of a service, under any of its names."""
        return union(span for name in names for span in self.uncounted_probes.get(name, ()))

    def while_checked(self, service: str, stretches: Sequence[Stretch]) -> list[Stretch]:
        """Return the pieces of some downtime in which the service's checks had results."""
        checked = self._checked(service, since=min((stretch.start for stretch in stretches), default=inf))
        return [Stretch(start, end, each.share) for each in stretches for start, end in clip(checked, *each.span)]

    def readable(self, service: str, since: float) -> list[Span]:
        """Return the times from ``since`` on in which a service's requests would have been counted."""
        logged = clip([(NEVER, self.logged_until.get(service, NEVER))], since, inf)
        silences = subtract(logged, self.unreadable.get(service, []))
        redated = clip(self.redated.get(service, []), since, inf)
        return union([*clip(self.traffic.get(service, []), since, inf), *silences, *redated])

    def _counted_live(self, service: str) -> list[Span]:
        """Return the times whose requests an alert has seen. It knows nothing of those that were read back."""
        traffic = self.traffic.get(service, [])
        for read_back in self.read_back.get(service, {}).values():
            traffic = subtract(traffic, read_back)
        return union([*traffic, *self.redated.get(service, [])])

    def _checked(self, service: str, since: float) -> list[Span]:
        """Return the times from ``since`` on in which a service's checks had results.

        Before its first span, a service may have had another name, so it counts as watched while any canary ran. All
        time before this record began counts too.
        """
        own = self.services.get(service, [])
        first_result_at = own[0][0] if own else inf
        with_results = clip([(NEVER, first_result_at), *own], since, inf)
        return union([(NEVER, self.estimated_until), *intersect(with_results, self.running)])

    def keep(self, start: float, end: float) -> None:
        """Forget all times before ``start`` and after ``end``."""
        self.running = clip(self.running, start, end)
        self.receiving = clip(self.receiving, start, end)
        self.services = _clipped(self.services, start, end)
        self.traffic = _clipped(self.traffic, start, end)
        self.unreadable = _clipped(self.unreadable, start, end)
        self.logged_until = {name: min(at, end) for name, at in self.logged_until.items() if at > start}
        self.followed_until = {name: min(at, end) for name, at in self.followed_until.items() if at > start}
        self.redated = _clipped(self.redated, start, end)
        self.stops = {
            name: kept
            for name, stops in self.stops.items()
            if (kept := [stop for stop in stops if stop.since < end and start < (stop.until or inf)])
        }
        self.late = _clipped(self.late, start, end)
        self.read_back = {name: _clipped(sources, start, end) for name, sources in self.read_back.items()}
        self.lost = {name: _clipped_losses(losses, start, end) for name, losses in self.lost.items()}
        self.refused_probes = {name: _clipped(routes, start, end) for name, routes in self.refused_probes.items()}
        self.uncounted_probes = _clipped(self.uncounted_probes, start, end)
        self.progress = {name: _clipped_progress(targets, start, end) for name, targets in self.progress.items()}


def _clipped_losses(losses: Sequence[Loss], start: float, end: float) -> list[Loss]:
    clipped = (msgspec.structs.replace(loss, spans=clip(loss.spans, start, end)) for loss in losses)
    return [loss for loss in clipped if loss.spans]


def _clipped_progress(by_target: dict[str, ReadProgress], start: float, end: float) -> dict[str, ReadProgress]:
    return {
        target: replace(progress, until=min(progress.until, end), owed=tuple(clip(progress.owed, start, end)))
        for target, progress in by_target.items()
    }


def _clipped(spans_by_service: dict[str, list[Span]], start: float, end: float) -> dict[str, list[Span]]:
    clipped = {name: clip(spans, start, end) for name, spans in spans_by_service.items()}
    return {name: spans for name, spans in clipped.items() if spans}
