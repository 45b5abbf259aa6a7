"""Record what uptime is computed from: when each service was watched, and its outages (pure)."""

from collections.abc import Iterable
from math import ceil, inf

import msgspec

from cfa.config.policy import BLIND_SECONDS
from cfa.detectors.checks.results import UNLISTED_CHECK
from cfa.detectors.checks.target import GRACE_SECONDS
from cfa.statistics.spans import Span, Stretch, clip, insert, length, subtract, union
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.interval import INTERVAL_SECONDS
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
    service: str
    started_at: float
    stretches: tuple[Stretch, ...]
    incident: str | None = None
    summary: str = ""
    scope: dict[str, str] = {}
    hosts: tuple[str, ...] = ()
    is_blip: bool = False
    is_ongoing: bool = False

    @property
    def ended_at(self) -> float:
        """The end of its downtime so far."""
        return self.stretches[-1].end if self.stretches else self.started_at


class WatchedTime(msgspec.Struct):
    """A service was watched where its own spans in ``services`` meet those in which any canary was ``running``.

    Its own spans continue through a stop, so that a restart adds one span and not one for each service.
    ``estimated_until`` is the last result before this record began, as after an upgrade.
    """

    running: list[Span] = []
    services: dict[str, list[Span]] = {}
    estimated_until: float = 0.0

    def keep(self, start: float, end: float) -> None:
        """Forget all other times."""
        self.running = clip(self.running, start, end)
        self.services = {name: kept for name, spans in self.services.items() if (kept := clip(spans, start, end))}


class UptimeRecorder:
    """Snapshots hold ``watched``. The ended ``outages``, by service and id, are rows of the database."""

    def __init__(self, inventory: Inventory) -> None:
        self._checks = {
            name: check for service in inventory.services.values() for name, check in service.checks.items()
        }
        self.watched = WatchedTime()
        self.outages: dict[str, dict[str, RecordedOutage]] = {}
        self._unsaved: list[RecordedOutage] = []

    def record_report(self, at: float) -> None:
        """Record that a canary has reported."""
        insert(self.watched.running, at // 1, float(round(at)), BLIND_SECONDS)

    def record_result(self, service: str, check: str, at: float, now: float) -> None:
        """Count a service as watched from a probe's start until the next result is overdue."""
        settings, running = self._checks.get(check, UNLISTED_CHECK), self.watched.running
        until = at + ceil(settings.interval_seconds + settings.timeout_seconds + GRACE_SECONDS)
        if at < running[-1][0]:  # its canary went on while the centre was away
            insert(running, at, min(now, at + min(settings.interval_seconds, INTERVAL_SECONDS)), BLIND_SECONDS)
        spans = self.watched.services.setdefault(service, [])
        start, end = spans[-1] if spans else (inf, inf)
        if start <= at and (at <= end or length(clip(running, end, at)) <= BLIND_SECONDS):
            spans[-1] = start, max(end, until)
        else:
            insert(spans, at, until, BLIND_SECONDS)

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
        for start, end, share in late.stretches:
            covered = union(each[:2] for outage in overlapping for each in outage.stretches if each.share >= share)
            if new := tuple(Stretch(*span, share) for span in subtract([(start, end)], covered)):
                incident = next((each.incident for each in overlapping), None)
                self.record_outage(
                    msgspec.structs.replace(late, id=f"{late.id} {new[0].start}", stretches=new, incident=incident)
                )

    def take_unsaved(self) -> tuple[RecordedOutage, ...]:
        """Return the outages that have changed since the last call."""
        unsaved, self._unsaved = tuple(self._unsaved), []
        return unsaved

    def record_loss(self) -> None:
        """Give up the claim that the past is on record, because stored outages may be lost. It is then estimated."""
        self.watched = WatchedTime(estimated_until=max((end for _, end in self.watched.running), default=0.0))
        self._unsaved = [outage for by_id in self.outages.values() for outage in by_id.values()]

    def retract(self, cut_off: CutOff) -> None:
        """Take back the downtime that began with failures of a centre that was cut off."""
        for outage in [outage for by_id in self.outages.values() for outage in by_id.values()]:
            if any(cut_off.covers(host, outage.started_at) for host in outage.hosts):
                real = tuple(stretch for stretch in outage.stretches if stretch.start >= cut_off.until)
                self.record_outage(msgspec.structs.replace(outage, stretches=real))

    def prune(self) -> None:
        """Forget what is old. Only running time ages it, so a clock that jumps ahead loses nothing."""
        self.watched.keep(self._running_for(RETENTION_SECONDS), inf)
        oldest = self._running_for(MEMORY_SECONDS)
        for by_id in self.outages.values():
            for name in [name for name, outage in by_id.items() if outage.ended_at < oldest]:
                del by_id[name]

    def _running_for(self, seconds: float) -> float:
        """Return the time since which canaries have run for so long, or 0."""
        for start, end in reversed(self.watched.running):
            if end - start >= seconds:
                return end - seconds
            seconds -= end - start
        return 0.0
