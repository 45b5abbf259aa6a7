"""Record what uptime is computed from: when each service was watched, and its outages (pure)."""

from collections.abc import Iterable
from math import ceil, floor, inf

import msgspec

from cfa.config.policy import BLIND_SECONDS
from cfa.detectors.checks.downtime import whole_second
from cfa.detectors.checks.results import UNLISTED_CHECK
from cfa.detectors.checks.vote import GRACE_SECONDS
from cfa.statistics.spans import Span, Stretch, clip, insert, length, subtract, union
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.marks import NEVER, Scope, ServiceName, Timestamp
from fivenines_core.wire.series import CutOff

RETENTION_SECONDS = 400 * 86400.0
"""Outages, incidents and pages are kept for a year and a month, so that last year's week can be reported."""
MEMORY_SECONDS = 91 * 86_400.0
"""Outages stay in memory for the status page's days. Reports read older ones from the database."""


class RecordedOutage(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, gc=False):
    """One outage, blip or chronic failure of a service, which these canary ``hosts`` saw.

    ``scope`` names the check, address or zone to which it was limited, and ``summary`` says how it failed.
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

    @property
    def ended_at(self) -> float:
        """The end of its downtime so far."""
        return self.stretches[-1].end if self.stretches else self.started_at


class WatchedTime(msgspec.Struct):
    """The times in which each service was watched. Unwatched time counts neither as uptime nor as downtime.

    A service was watched where its own spans meet those in which any canary was running. Its own spans continue through
    a stop, so that a restart adds one span and not one for each service.
    """

    running: list[Span] = []
    """The times in which any canary was running."""
    services: dict[str, list[Span]] = {}
    """Each service's own spans. A renamed service's are merged with those under its new name, when they are loaded."""
    estimated_until: Timestamp = NEVER
    """The last result before this record began, as after an upgrade. Earlier uptime is estimated from the ledger."""

    def keep(self, start: float, end: float) -> None:
        """Forget all other times."""
        self.running = clip(self.running, start, end)
        clipped = {name: clip(spans, start, end) for name, spans in self.services.items()}
        self.services = {name: spans for name, spans in clipped.items() if spans}


class UptimeRecorder:
    """Snapshots hold ``watched``. The ended ``outages``, by service and id, are rows of the database."""

    def __init__(self, inventory: Inventory) -> None:
        self._checks = {
            name: check for service in inventory.services.values() for name, check in service.checks.items()
        }
        self.watched = WatchedTime()
        self.outages: dict[str, dict[str, RecordedOutage]] = {}
        self._unsaved: list[RecordedOutage] = []

    # --- Watched time ---

    def record_report(self, at: float) -> None:
        """Record that a canary has reported."""
        insert(self.watched.running, float(floor(at)), whole_second(at), max_gap=BLIND_SECONDS)

    def record_result(self, service: str, check: str, at: float, now: float) -> None:
        """Count a service as watched from a probe's start, ``at``, until the next result is overdue."""
        settings = self._checks.get(check, UNLISTED_CHECK)
        running = self.watched.running
        running_since, _ = running[-1]
        # The result comes from a spool, so its canary went on while the centre was away. That time was watched too.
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

    def _continues(self, span: Span, at: float) -> bool:
        """Return whether a result at this time belongs to a service's span. A stop of all canaries does not end one."""
        start, end = span
        if at < start:
            return False
        return at <= end or length(clip(self.watched.running, end, at)) <= BLIND_SECONDS

    # --- Outages ---

    def load(self, outages: Iterable[RecordedOutage]) -> None:
        """Add stored outages."""
        for outage in outages:
            self.outages.setdefault(outage.service, {})[outage.id] = outage

    def record_outage(self, outage: RecordedOutage) -> None:
        """Add or replace an outage that has ended."""
        self.load([outage])
        self._unsaved.append(outage)

    def record_late(self, late: RecordedOutage, open_outages: Iterable[RecordedOutage]) -> None:
        """Add the part of an outage from late results that is not on record, under the incident that overlaps it."""
        known = (*open_outages, *self.outages.get(late.service, {}).values())
        overlapping = [each for each in known if each.started_at <= late.ended_at and late.started_at <= each.ended_at]
        incident = overlapping[0].incident if overlapping else None
        recorded = [stretch for outage in overlapping for stretch in outage.stretches]
        for stretch in late.stretches:
            covered = union(each.span for each in recorded if each.share >= stretch.share)
            missing = tuple(Stretch(start, end, stretch.share) for start, end in subtract([stretch.span], covered))
            if missing:
                part_id = f"{late.id} {missing[0].start}"
                self.record_outage(msgspec.structs.replace(late, id=part_id, stretches=missing, incident=incident))

    def take_unsaved(self) -> tuple[RecordedOutage, ...]:
        """Return the outages that have changed since the last call."""
        unsaved = tuple(self._unsaved)
        self._unsaved = []
        return unsaved

    def _all_outages(self) -> list[RecordedOutage]:
        return [outage for by_id in self.outages.values() for outage in by_id.values()]

    # --- Corrections ---

    def record_loss(self) -> None:
        """Give up the claim that the past is on record, because stored outages may be lost. It is then estimated."""
        last_report_at = max((end for _, end in self.watched.running), default=NEVER)
        self.watched = WatchedTime(estimated_until=last_report_at)
        self._unsaved = self._all_outages()

    def retract(self, cut_off: CutOff) -> None:
        """Take back the downtime that began with failures of a centre that was cut off."""
        for outage in self._all_outages():
            if any(cut_off.covers(host, outage.started_at) for host in outage.hosts):
                real = tuple(stretch for stretch in outage.stretches if stretch.start >= cut_off.until)
                self.record_outage(msgspec.structs.replace(outage, stretches=real))

    def prune(self) -> None:
        """Forget what is old. Only running time ages it, so a clock that jumps ahead loses nothing."""
        self.watched.keep(self._start_of_last(RETENTION_SECONDS), inf)
        oldest = self._start_of_last(MEMORY_SECONDS)
        for outage in self._all_outages():
            if outage.ended_at < oldest:
                del self.outages[outage.service][outage.id]

    def _start_of_last(self, running_seconds: float) -> float:
        """Return the time since which canaries have run for so long, or ``NEVER`` if they have not."""
        for start, end in reversed(self.watched.running):
            if end - start >= running_seconds:
                return end - running_seconds
            running_seconds -= end - start
        return NEVER
