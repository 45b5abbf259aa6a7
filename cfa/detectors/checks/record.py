"""Record what uptime is computed from: when each service was watched, and its outages (pure).

A service is *watched* while canaries, the processes that probe, deliver results for it. A *span* is a start and an end.
A *stretch* is a span of downtime, with the *share* of the service that was down in it.
"""

from collections.abc import Iterable
from math import ceil, floor, inf

import msgspec

from cfa.config.policy import BLIND_SECONDS
from cfa.detectors.checks.charged_once import Measurement
from cfa.detectors.checks.downtime import whole_second
from cfa.detectors.checks.results import UNLISTED_CHECK
from cfa.detectors.checks.vote import GRACE_SECONDS
from cfa.statistics.spans import Span, Stretch, clip, insert, intersect, length, subtract, union
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.marks import NEVER, Scope, ServiceName, Timestamp
from fivenines_core.wire.series import CutOff
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource

RETENTION_SECONDS = 400 * 86400.0
"""Outages, incidents and pages are kept for a year and a month, so that last year's week can be reported."""
MEMORY_SECONDS = 91 * 86_400.0
"""Outages stay in memory for as many days as the status page shows. Reports read older ones from the database."""


class RecordedOutage(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, gc=False):
    """The downtime of one alert: an outage, a blip that was too short to page, or a lasting low rate of failures.

    ``scope`` names the check, address or zone to which it was limited, and ``summary`` says how the service failed.
    ``hosts`` are the canary hosts that saw an outage; they tell whether a loss of the network explains it.
    """

    id: str
    service: ServiceName
    started_at: Timestamp
    stretches: tuple[Stretch, ...]
    incident: str | None = None
    summary: str = ""
    scope: Scope = {}
    hosts: tuple[str, ...] = ()
    is_blip: bool = False
    is_ongoing: bool = False
    source: EvidenceSource = "checks"
    """Who saw it. Each source has its own record of an outage. That of a lone client has stretches with a share of 0."""
    probe_seconds: float = 0.0
    """The downtime for which each failed probe stands, if only some probes failed."""
    parts: dict[str, tuple[Stretch, ...]] = {}
    """The tenants or routes that it names, each with its own downtime from its first to its last failing count."""
    is_limited_to_parts: bool = False
    """True as long as nothing shows that it has hit the parts that it does not name."""

    @property
    def measurement(self) -> Measurement:
        """Its downtime, for the comparison with other sources."""
        return Measurement(self.stretches, is_of_checks=self.source == "checks", probe_seconds=self.probe_seconds)

    @property
    def ended_at(self) -> float:
        """The end of its downtime so far."""
        return self.stretches[-1].end if self.stretches else self.started_at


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
    repeated: list[Span] = []
    """The times of day that passed twice, because the clock was set back from their end to their start."""
    estimated_until: Timestamp = NEVER
    """The time of the last result before this record began, for example at an upgrade.

    :mod:`cfa.services.book` estimates the uptime before then from the collector's counts of probes.
    """

    def of_service(self, service: str, since: float) -> list[Span]:
        """Return the times from ``since`` on in which a service was watched, by any source."""
        return union([*self._checked(service, since), *clip(self.traffic.get(service, []), since, inf)])

    def while_watched(self, service: str, downtime: Measurement) -> Measurement:
        """Return the parts of some downtime in which its own source had results for the service."""
        if not downtime.is_of_checks:
            return downtime.within(self.traffic.get(service, []))
        since = min((stretch.start for stretch in downtime.stretches), default=inf)
        return downtime.within(self._checked(service, since))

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
        self.services = _clipped(self.services, start, end)
        self.traffic = _clipped(self.traffic, start, end)
        self.repeated = [(since, until) for since, until in self.repeated if until > start]


def _clipped(spans_by_service: dict[str, list[Span]], start: float, end: float) -> dict[str, list[Span]]:
    clipped = {name: clip(spans, start, end) for name, spans in spans_by_service.items()}
    return {name: spans for name, spans in clipped.items() if spans}


class UptimeRecorder:
    """Records watched time and ended outages.

    ``watched`` is saved in the engine's snapshots. The ``outages``, by service and id, are saved as rows of the
    database, for which the engine collects them with :meth:`take_unsaved`.
    """

    def __init__(self, inventory: Inventory) -> None:
        self._checks = {
            name: check for service in inventory.services.values() for name, check in service.checks.items()
        }
        self._inventory = inventory
        self.watched = WatchedTime()
        self.outages: dict[str, dict[str, RecordedOutage]] = {}
        self._unsaved: list[RecordedOutage] = []

    # --- Watched time ---

    def record_report(self, at: float) -> None:
        """Record that a canary has reported. Reports at most ``BLIND_SECONDS`` apart join into one span."""
        # The span runs from the start of this second to ``at``, rounded to the nearest second.
        insert(self.watched.running, float(floor(at)), whole_second(at), max_gap=BLIND_SECONDS)

    def record_result(self, service: str, check: str, at: float, now: float) -> None:
        """Count a service as watched from a probe's start, ``at``, until the next result is overdue.

        ``now`` is when the result arrived. Call :meth:`record_report` first, so that ``running`` is not empty.
        """
        settings = self._checks.get(check, UNLISTED_CHECK)
        running = self.watched.running
        running_since, _ = running[-1]
        # If the probe is from before the reports resumed, its canary went on probing while it could not deliver its
        # results. That time was watched too: until the check's next probe, but for at most ``INTERVAL_SECONDS``.
        if at < running_since:
            seconds = min(settings.interval_seconds, INTERVAL_SECONDS)
            insert(running, at, min(now, at + seconds), max_gap=BLIND_SECONDS)

        overdue_at = at + ceil(settings.interval_seconds + settings.timeout_seconds + GRACE_SECONDS)
        spans = self.watched.services.setdefault(service, [])
        if spans and self._continues(spans[-1], at):
            start, end = spans[-1]
            spans[-1] = (start, max(end, overdue_at))
        else:
            insert(spans, at, overdue_at, max_gap=BLIND_SECONDS)

    def record_traffic(self, service: str, since: float, until: float) -> None:
        """Count a service as watched in a time in which its servers or clients could be read."""
        insert(self.watched.traffic.setdefault(service, []), since, until, max_gap=BLIND_SECONDS)

    def _continues(self, span: Span, at: float) -> bool:
        """Return whether a result at ``at`` prolongs a service's span.

        It does if the gap since the span's end is short. Time in which no canary ran does not count towards the gap.
        """
        start, end = span
        if at < start:
            return False
        if at <= end:
            return True
        gap_seconds = length(clip(self.watched.running, end, at))
        return gap_seconds <= BLIND_SECONDS

    # --- Outages ---

    def load(self, outages: Iterable[RecordedOutage]) -> None:
        """Add stored outages."""
        for outage in outages:
            self.outages.setdefault(outage.service, {})[outage.id] = outage

    def record_outage(self, outage: RecordedOutage) -> None:
        """Add or replace an outage. Those of checks come here once they have ended, and those of traffic as they grow."""
        for name in self._inventory.renames.all_names(outage.service):  # it may have begun under a former name
            self.outages.get(name, {}).pop(outage.id, None)
        self.load([outage])
        self._unsaved.append(outage)

    def record_late(self, late: RecordedOutage, open_outages: Iterable[RecordedOutage]) -> None:
        """Add the downtime that delayed results have revealed, as far as it is not on record yet.

        If 12:00 to 12:05 is on record and ``late`` lasts from 12:00 to 12:08, then 12:05 to 12:08 is added, under the
        incident of the known outage.
        """
        ended = [outage for outage in self.outages.get(late.service, {}).values() if outage.source == "checks"]
        known = (*open_outages, *ended)
        overlapping = [each for each in known if each.started_at <= late.ended_at and late.started_at <= each.ended_at]
        # An outage belongs to one incident, so the first match is taken. Open outages come first.
        incident = overlapping[0].incident if overlapping else None
        recorded = [stretch for outage in overlapping for stretch in outage.stretches]
        for stretch in late.stretches:
            # A time is on record only if it was recorded with at least the same share.
            covered = union(each.span for each in recorded if each.share >= stretch.share)
            missing = tuple(Stretch(start, end, stretch.share) for start, end in subtract([stretch.span], covered))
            if missing:
                part_id = f"{late.id} {missing[0].start}"
                self.record_outage(msgspec.structs.replace(late, id=part_id, stretches=missing, incident=incident))

    def measurements_of(self, service: str, incident: str, since: float) -> list[Measurement]:
        """Return a service's downtime in an incident, without the outages that ended before ``since``."""
        names = self._inventory.renames.all_names(service)
        outages = [outage for name in names for outage in self.outages.get(name, {}).values()]
        own = [outage for outage in outages if outage.incident == incident and outage.ended_at >= floor(since)]
        settings = self._inventory.services.get(service)
        sources = settings.uptime_from if settings else ALL_SOURCES
        return [outage.measurement for outage in own if outage.source in sources]

    def take_unsaved(self) -> tuple[RecordedOutage, ...]:
        """Return the outages that have changed since the last call."""
        unsaved = tuple(self._unsaved)
        self._unsaved = []
        return unsaved

    def _all_outages(self) -> list[RecordedOutage]:
        return [outage for by_id in self.outages.values() for outage in by_id.values()]

    # --- Corrections ---

    def record_loss(self) -> None:
        """Start the record afresh, because outages may have been lost from the database.

        Uptime up to the latest report is estimated from now on. The outages that are still in memory are saved again.
        """
        last_report_at = max((end for _, end in self.watched.running), default=NEVER)
        self.watched = WatchedTime(estimated_until=last_report_at)
        self._unsaved = self._all_outages()

    def retract(self, cut_off: CutOff) -> None:
        """Take back the downtime that began with the false failures of a cut-off, and keep what came after it.

        A *cut-off* is a time in which the machine that runs the alarm engine had lost its network, so that its own
        probes failed.
        """
        for outage in self._all_outages():
            began_in_cut_off = any(cut_off.covers(host, outage.started_at) for host in outage.hosts)
            if began_in_cut_off:
                real = tuple(stretch for stretch in outage.stretches if stretch.start >= cut_off.until)
                self.record_outage(msgspec.structs.replace(outage, stretches=real))

    def prune(self) -> None:
        """Forget old spans and outages.

        Age is measured in the time for which canaries have run, so a clock that jumps ahead loses nothing.
        """
        self.watched.keep(start=self._start_of_last(RETENTION_SECONDS), end=inf)
        oldest = self._start_of_last(MEMORY_SECONDS)
        for outage in self._all_outages():
            if outage.ended_at < oldest:
                del self.outages[outage.service][outage.id]

    def _start_of_last(self, running_seconds: float) -> float:
        """Return the time at which the last ``running_seconds`` of the canaries' running time began, skipping gaps.

        If they have not run that long yet, return ``NEVER``, which is earlier than every real time.
        """
        for start, end in reversed(self.watched.running):
            if end - start >= running_seconds:
                return end - running_seconds
            running_seconds -= end - start
        return NEVER
