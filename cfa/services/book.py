"""Bring the engine's record, the ledger's counts and planned work together as each service's timeline (pure)."""

from collections.abc import Iterable, Sequence
from math import ceil, inf

import msgspec

from cfa.detectors.checks.record import RecordedOutage, WatchedTime
from cfa.detectors.jobs.tally import RunTally
from cfa.engine.evaluator_state import EvaluatorState
from cfa.engine.snapshot_schedule import REST_SECONDS
from cfa.incidents.silence import matches
from cfa.services.estimate import CHECKS, TABLE_PROBES, IntervalShares, LedgerShares
from cfa.services.planned import PlannedWork, planned_work
from cfa.services.uptime import Timeline
from cfa.statistics.spans import Span, Stretch, clip, intersect, length, subtract, union
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of

_NO_SHARES = IntervalShares()
DOWN_SHARE = 0.5
"""A needed service with fewer failures than this share excuses no downtime of others."""


class UptimeRecord(msgspec.Struct, frozen=True, kw_only=True):
    """The alarm engine's records from ``since`` on. Without an engine it is empty, and everything is estimated.

    ``outages`` are by service and id, and ``windows`` are the excluded maintenance. Services may have former names.
    """

    since: float = 0.0
    watched: WatchedTime = msgspec.field(default_factory=WatchedTime)
    outages: dict[str, dict[str, RecordedOutage]] = {}
    windows: Sequence[PlannedWork] = ()
    job_runs: dict[str, RunTally] = {}

    @classmethod
    def of(cls, evaluator: EvaluatorState, since: float, windows: Sequence[PlannedWork] = ()) -> "UptimeRecord":
        """Return a view of what an evaluator has in memory."""
        recorder = evaluator.checks.recorder
        runs = {name: job.state.tally for name, job in evaluator.jobs.jobs.items()}
        record = cls(since=since, watched=recorder.watched, outages=recorder.outages, windows=windows, job_runs=runs)
        return record.with_outages(evaluator.checks.open_outages())

    def runs_between(self, job: str, start: float, end: float) -> tuple[int, int] | None:
        """Return a job's runs on time and all its runs in these whole days, or None if none is recorded."""
        return self.job_runs[job].between(start, end) if job in self.job_runs else None

    def with_outages(self, outages: Iterable[RecordedOutage]) -> "UptimeRecord":
        """Return it with further outages. Those that it has already stay as they are."""
        added: dict[str, dict[str, RecordedOutage]] = {}
        for outage in outages:
            added.setdefault(outage.service, {})[outage.id] = outage
        changed = {service: by_id | self.outages.get(service, {}) for service, by_id in added.items()}
        return msgspec.structs.replace(self, outages=self.outages | changed)


class UptimeBook:
    """The timelines of all services as of ``at``. :mod:`cfa.services.reading` fills ``shares`` from the ledger."""

    def __init__(
        self,
        inventory: Inventory,
        record: UptimeRecord,
        at: float,
        exclusions: Iterable[LedgerExclusion] = (),
        shares: LedgerShares | None = None,
    ) -> None:
        self.inventory, self.record, self.at = inventory, record, at
        self.shares = shares or LedgerShares(inventory)
        self.has_ledger = shares is not None
        """False if the caller has yet to read the ledger."""
        self.planned = planned_work(record.windows, exclusions, inventory.renames, at)
        self._planned: dict[str, list[PlannedWork]] = {}
        for work in self.planned:
            part = {key: value for key, value in work.scope.items() if key != "service"}
            self._planned.setdefault(work.scope.get("service", "*"), []).append(
                msgspec.structs.replace(work, scope=part)
            )
        self._running = clip(record.watched.running, record.since, ceil(at))
        last = record.watched.estimated_until
        self._known = union([*self._running, (last, interval_of(last) + INTERVAL_SECONDS)])
        """The times that need no estimate. The ledger's interval with an upgrade has no other results after it."""

    def services(self) -> list[str]:
        """Return the services that have an uptime, removed ones included. Those with a DynamoDB table have none."""
        counted = (name for name, sources in self.shares.services.items() if TABLE_PROBES not in sources)
        names = {
            *self.inventory.services,
            *self.shares.services,
            *map(self.inventory.renames.name, self.record.watched.services),
        }
        return sorted({*filter(self._has_checks, names), *counted})

    def services_with_failures(self) -> set[str]:
        """Return all services that may have any downtime."""
        failed = (name for name, own in self.shares.services.items() if any(c.failures.size for c in own.values()))
        return {*map(self.inventory.renames.name, self.record.outages), *failed}

    def _has_checks(self, service: str) -> bool:
        if known := self.inventory.services.get(service):
            return bool(known.checks)
        return service in self.record.watched.services or CHECKS in self.shares.services.get(service, ())

    def _outages(self, service: str) -> list[RecordedOutage]:
        names = self.inventory.renames.all_names(service)
        return [outage for name in names for outage in self.record.outages.get(name, {}).values()]

    def timeline(self, service: str) -> Timeline:
        """Return a service's timeline. Its checks count where it had any, and else its best request counters."""
        names, watched = self.inventory.renames.all_names(service), self.record.watched.services
        own = watched.get(service, []) if len(names) == 1 else union(s for name in names for s in watched.get(name, ()))
        recorded, shares = intersect(own, self._running), _NO_SHARES
        sources = self.shares.services.get(service, {})
        source = (
            CHECKS if self._has_checks(service) else min((each for each in sources if each > CHECKS), default=CHECKS)
        )
        if counts := sources.get(source):
            counted, taken = (
                clip(counts.watched, self.record.since, self.at),
                self._known if source == CHECKS else recorded,
            )
            shares = IntervalShares(subtract(counted, taken) if taken else counted, counts.failures, source == CHECKS)
        planned = [
            work
            for pattern, own in self._planned.items()
            if any(matches("service", pattern, name) for name in names)
            for work in own
        ]
        planned += [
            PlannedWork(*span, {})
            for work in self.planned
            for name in names
            if name in work.needs
            for span in self.down_spans(work.needs[name], work.start, work.end)
        ]
        return Timeline(service, recorded, self._outages(service), shares, planned)

    def down_spans(self, services: Iterable[str], start: float, end: float) -> list[Span]:
        """Return the times in a period in which any of these services was down by its checks, planned or not."""
        outages = (outage for name in services for outage in self._outages(self.inventory.renames.name(name)))
        down = union(each[:2] for outage in outages for each in outage.stretches if each.share >= DOWN_SHARE)
        return clip(down, start, end)

    def unexplained_share(self, service: str, counted: Stretch, probe_seconds: float) -> float:
        """Return the share of a ledger's interval that failed beyond its recorded outages, in its unrecorded part.

        Counts may differ from a recorded outage by a probe at each end, and its start is rounded.
        """
        start, end, _ = counted
        stretches = (each for outage in self._outages(service) if outage.started_at < end for each in outage.stretches)
        recorded = [
            (min(end, until) - max(start, since)) * share
            for since, until, share in stretches
            if since <= end and start < until
        ]
        rest, seconds = counted.seconds - sum(recorded), length(subtract([(start, min(end, self.at))], self._known))
        return min(1.0, rest / seconds) if seconds and rest > 2 * probe_seconds * len(recorded) else 0.0

    def unrecorded(self, start: float, end: float) -> list[Span]:
        """Return the ledger's intervals in this time whose results the engine has not recorded."""
        watched = self.record.watched
        lag = [(until, until + REST_SECONDS) for _, until in watched.running[-1:]]  # a stored record is a little behind
        running = clip(union([*clip(watched.running, start, end), *lag]), watched.estimated_until, inf)
        recorded = union(
            (interval_of(since), ceil(until / INTERVAL_SECONDS) * INTERVAL_SECONDS) for since, until in running
        )
        return subtract([(start, end)], clip(recorded, interval_of(watched.estimated_until) + INTERVAL_SECONDS, inf))
