"""Keep the data behind the running engine's uptime figures up to date, whenever they are asked for (shell).

The figures come from an ``UptimeCalculator``, which combines the engine's record, the maintenance windows in the journal of
operators' actions, and the ledgers' counts and exclusions.

The counts of 90 days are read once and kept. After that, only the latest intervals are read, unless older ones may have
changed, or a new *mask* needs more detail. A mask is a time in which some failed requests do not count. If it is
limited to some parts or hosts, their failures must be read separately for that time.
"""

import logging
import time
from collections.abc import Sequence
from copy import deepcopy
from math import ceil, inf
from typing import NamedTuple

import msgspec

from cfa.engine.engine import Engine
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedUnavailable
from cfa.incidents.maintenance import MaintenanceLog
from cfa.migrations.readers.traffic_outages import recorded_traffic
from cfa.services.duration_reading import LiveDurations
from cfa.services.ledgers import CombinedLedgers
from cfa.services.reading import read_intervals, read_surroundings
from cfa.state.database import EngineDatabase
from cfa.uptime.calculator import KeptTraffic, UptimeCalculator, UptimeRecord
from cfa.uptime.excuses import excluded_windows
from cfa.uptime.ledger.estimate import LedgerShares
from cfa.uptime.masks import Mask
from cfa.uptime.record import MEMORY_SECONDS
from cfa.uptime.requests.runs import REACH_SECONDS
from fivenines_core.io.background_refresh import BackgroundRefresh
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import service_of
from fivenines_core.model.spans import Span, clip, subtract, union
from fivenines_core.wire.exclusion import IncidentExclusion, LedgerExclusion
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.recorded_times import RecordedTime

logger = logging.getLogger("cfa.api")

REFRESH_SECONDS = 5.0
"""The ledger's exclusions are read at most this often."""
COUNTS_REFRESH_SECONDS = 30.0
"""The ledger's counts are read at most this often, unless requests fail or their ``_ReadingBasis`` has changed."""
WAIT_SECONDS = 1.0
"""A request waits at most this long for a read. After that it gets the figures of the read before."""
UNSEALED_SECONDS = 3 * INTERVAL_SECONDS
"""The ledger's latest intervals may still change, so they are read again each time."""
LOOK_BACK_SECONDS = 86_400
LOOK_BACK_EVERY_SECONDS = 3_600.0
"""Counts of requests may be delivered later still, so the last day is read again once an hour."""
Corrections = tuple[LedgerExclusion | IncidentExclusion | RecordedTime, ...]
"""What operators have taken out of the figures or added to them."""


class _ReadingBasis(NamedTuple):
    """The conditions under which the ledger's counts were read. If they change, all counts are read again."""

    exclusions: list[LedgerExclusion]
    has_counted_services: bool
    """True if any service has real traffic, whose failures are only in the ledger."""


class LiveUptime:
    """The source of the uptime calculator for the API and for reports. A slow ledger delays no request for long."""

    def __init__(
        self,
        engine: Engine,
        database: EngineDatabase,
        ledgers: Sequence[CollectorClient] = (),
        inventory: Inventory | None = None,
    ) -> None:
        """``inventory`` is the engine's, with the dates of its latency limits."""
        self._engine = engine
        self._inventory = inventory or engine.config.inventory
        self.latency = LiveDurations()
        self._database = database
        self._ledgers = CombinedLedgers(ledgers) if ledgers else None
        self.maintenance = MaintenanceLog()
        self._exclusions: list[LedgerExclusion] = []
        self._shares: LedgerShares | None = None
        self._traffic: KeptTraffic = {}
        self._masks: set[tuple[str, Mask]] = set()
        """The masks whose parts and hosts were read with the counts, each with its service."""
        self._read: list[Span] = []
        """The times whose counts have been read, and will not change."""
        self._basis: _ReadingBasis | None = None
        self._calculator_read_at = -inf
        """When the latest read of counts began, by the engine's clock."""
        self._read_ended_at = -inf
        self._looked_back_at = -inf
        """When the latest read of counts ended, and the latest that included the last day, by the monotonic clock."""
        self._durations_looked_back_at = -inf
        self._refresh = BackgroundRefresh(WAIT_SECONDS)

    def calculator(self) -> UptimeCalculator:
        """Return the calculator of the last 90 days, with the maintenance and counts that :meth:`refresh` last read."""
        evaluated_until = self._engine.evaluator.at
        at = max(self._engine.now(), evaluated_until)
        record = self._record(interval_of(at - MEMORY_SECONDS), at)
        return UptimeCalculator(self._inventory, record, at, self._exclusions, self._shares, kept=self._traffic)

    async def record(self, since: float) -> UptimeRecord:
        """Return a copy of the record from ``since`` on, for a report. Older outages are read from the database."""
        await self._read_journal()
        needed_from = since - REACH_SECONDS  # an excluded incident ends a run, which may have begun that much earlier
        terms = await self._database.run(self._database.terms)
        if needed_from >= self._engine.now() - MEMORY_SECONDS:
            record = self._record(since, self._engine.now())
        else:
            record = await self._record_with_stored(since, needed_from)
        # The engine goes on changing its outages and watched times, so the report gets copies.
        outages = {service: dict(by_id) for service, by_id in record.outages.items()}
        return msgspec.structs.replace(record, outages=outages, watched=deepcopy(record.watched), terms=terms)

    async def _record_with_stored(self, since: float, needed_from: float) -> UptimeRecord:
        """Return the record from ``since`` on, with the stored failures that ended after ``needed_from``."""
        outages = await self._database.run(self._database.outages, needed_from)
        times = await self._database.run(self._database.failing_times, needed_from)
        of_traffic = await self._database.run(self._database.traffic_outages, needed_from)
        record = self._record(since, self._engine.now()).with_outages(outages).with_failing_times(times)
        renames = self._engine.config.inventory.renames
        return msgspec.structs.replace(record, recorded_traffic=recorded_traffic(of_traffic, renames))

    def _record(self, since: float, at: float) -> UptimeRecord:
        """Return the engine's record from ``since`` on, with the windows and incidents that do not count."""
        maintenance = self.maintenance.windows(since - REACH_SECONDS, at)
        windows = excluded_windows(maintenance, self._engine.config.region)
        record = self._engine.evaluator.uptime_record(since, windows)
        return msgspec.structs.replace(
            record, excluded=self.maintenance.exclusions, recorded_times=self.maintenance.recorded_times
        )

    async def ledger_exclusions(self) -> list[LedgerExclusion]:
        """Return the ledgers' exclusions as they are this moment. Raises ``FeedUnavailable``."""
        return await self._ledgers.excluded_times() if self._ledgers else []

    async def incident_exclusions(self) -> list[IncidentExclusion]:
        """Return the exclusions of incidents that are in force."""
        await self._read_journal()
        return self.maintenance.exclusions

    async def recorded_times(self) -> list[RecordedTime]:
        """Return the times that operators have recorded as downtime or as idle."""
        await self._read_journal()
        return self.maintenance.recorded_times

    @property
    def known_corrections(self) -> Corrections:
        """The corrections as :meth:`refresh` last read them. Figures that were computed with others are out of date."""
        return (*self._exclusions, *self.maintenance.exclusions, *self.maintenance.recorded_times)

    @property
    def counted_at(self) -> float | None:
        """When the calculator's requests were read. None before the first read, and if no service has real traffic."""
        if self._basis is None or not self._basis.has_counted_services:
            return None
        return self._calculator_read_at

    async def refresh(self) -> None:
        """Read new maintenance, start a read of the ledgers if one is due, and wait briefly for that read."""
        await self._read_journal()
        if self._ledgers and self._refresh.is_due:
            self._refresh.start(self._read_ledgers(self._ledgers))
            self._refresh.rest(REFRESH_SECONDS)
        await self._refresh.wait_briefly()

    async def read_ledger(self) -> CombinedLedgers:
        """Wait until the calculator has the ledgers' counts, and return the ledgers. Raises ``FeedUnavailable``."""
        await self.refresh()
        await self._refresh.wait()
        if self._ledgers is None or self._shares is None:
            raise FeedUnavailable("the ledger has not been read")
        return self._ledgers

    def counts_valid_until(self, read_at: float) -> float:
        """Return the time before which no counts have been added to the ledger since it was read at ``read_at``."""
        return self._engine.evaluator.recorder.counts_valid_until(read_at)

    def reading_past(self) -> frozenset[str]:
        """Return the services whose past is still being read, so that their figures are incomplete."""
        evaluator = self._engine.evaluator
        states = evaluator.servers.targets.values()
        reading = {state.service for state in states if state.is_reading_past}
        # A new source's first counts of the past arrive a few seconds before its first state. A service that has such
        # counts and no state is therefore included, for as long as the ledger is still taking in old counts.
        with_sources = {name for name, each in self._engine.config.inventory.services.items() if each.part_labels}
        with_past = with_sources.intersection(evaluator.recorder.watched.read_back)
        unreported = with_past - {state.service for state in states}
        if self.counts_valid_until(self._engine.now()) < inf:
            reading |= unreported
        return frozenset(reading)

    async def close(self) -> None:
        """Cancel a read that is in progress."""
        await self._refresh.close()

    async def _read_journal(self) -> None:
        """Add the operators' latest actions to the maintenance log.

        Actions are numbered. The log and the engine each keep the number of the last one that they have ``applied``.
        """
        is_log_behind = self.maintenance.applied != self._engine.evaluator.triage.applied
        if is_log_behind:
            journal = await self._database.run(self._database.actions_after, self.maintenance.applied)
            # Another request may have added some of these actions while this one waited for the database.
            self.maintenance.extend([each for each in journal if each.number > self.maintenance.applied])
            self._refresh.rest(0.0)  # an exclusion may need further counts

    async def _read_ledgers(self, ledgers: CombinedLedgers) -> None:
        try:
            self._exclusions = await ledgers.excluded_times()
            await self._read_counts(ledgers)
            await self._read_durations(ledgers)
        except FeedUnavailable as error:
            logger.info("cannot read the ledger for the services' uptime: %s", error)

    async def _read_durations(self, ledgers: CombinedLedgers) -> None:
        read_at = self.latency.read_at
        valid_until = min(read_at - UNSEALED_SECONDS, self.counts_valid_until(read_at))
        if self._looked_back_at != self._durations_looked_back_at:  # late counts may have late durations
            valid_until = min(valid_until, read_at - LOOK_BACK_SECONDS)
        await self.latency.read(self.calculator(), ledgers, valid_until)
        if self.latency.read_at != read_at:
            self._durations_looked_back_at = self._looked_back_at

    def _start_of_new(self, masks: set[tuple[str, Mask]]) -> float:
        """Return the first interval that a new mask covers, or infinity if the last read knew all of these masks.

        The mask of a running window grows all the time, which does not make it new. So masks are compared only up to
        the time after which the counts are read again anyway.
        """
        final_until = self._calculator_read_at - UNSEALED_SECONDS
        known = {(service, mask.until(final_until)) for service, mask in self._masks}
        new = (mask for service, mask in masks if (service, mask.until(final_until)) not in known)
        return min((interval_of(mask.start) for mask in new), default=inf)

    def _have_requests_failed(self, calculator: UptimeCalculator) -> bool:
        """Return whether an incident has had failed requests that the last read may lack."""
        times = (each for by_id in calculator.record.failing_times.values() for each in by_id.values())
        return any(each.ended_at > self._calculator_read_at - COUNTS_REFRESH_SECONDS for each in times)

    def _still_valid(
        self, calculator: UptimeCalculator, end: float, masked_from: float, *, looks_back: bool
    ) -> list[Span]:
        """Return the times that have been read and need no further read, if the ``_ReadingBasis`` is the same.

        ``end`` is the end of the current interval, and ``masked_from`` is the start of the earliest new mask. With
        ``looks_back``, the last day is to be read again.
        """
        start = calculator.record.since
        valid = clip(self._read, start, end - LOOK_BACK_SECONDS) if looks_back else self._read
        # A count that ends after the valid time may have begun in it, and then changes intervals that had seemed final.
        # Those are read again, but for at most a day back.
        read_until = max((until for _, until in valid), default=start)
        for spans in calculator.record.watched.late.values():
            for since, until in spans:
                if until > read_until:
                    valid = clip(valid, start, max(interval_of(since), end - LOOK_BACK_SECONDS))
        return clip(valid, start, min(masked_from, self.counts_valid_until(self._calculator_read_at)))

    def _services_with_checks(self) -> set[str]:
        """Return the services that have checks now, or of which the engine has recorded some in the past."""
        services = {name for name, service in self._engine.config.inventory.services.items() if service.checks}
        services |= self._engine.evaluator.recorder.watched.services.keys()
        return services

    def _services_with_traffic(self) -> set[str]:
        """Return the services whose real requests are counted now, are configured to be, or were in the past."""
        evaluator = self._engine.evaluator
        services = {service for table in evaluator.counted_tables if (service := service_of(table))}
        services |= evaluator.requests.rows.keys()
        services |= {name for name, service in self._engine.config.inventory.services.items() if service.part_labels}
        services |= evaluator.recorder.watched.traffic.keys()
        return services

    async def _read_counts(self, ledgers: CombinedLedgers) -> None:
        """Read the ledger's intervals that are new or may have changed.

        A service with real traffic needs every interval. Services with only checks need only the intervals that the
        engine has not recorded.
        """
        evaluator = self._engine.evaluator
        inventory = self._engine.config.inventory
        with_checks = self._services_with_checks()
        basis = _ReadingBasis(self._exclusions, has_counted_services=bool(self._services_with_traffic()))
        # These are the past times whose requests were read afterwards from a log or Prometheus. New ones force a read.
        read_back = deepcopy(evaluator.recorder.watched.read_back)
        is_unchanged = basis == self._basis and self._shares is not None and read_back == self._shares.read_back
        calculator = self.calculator()
        masks = {(service, mask) for service, own in calculator.limited_masks.items() for mask in own}
        masked_from = self._start_of_new(masks)
        is_recent = time.monotonic() - self._read_ended_at < COUNTS_REFRESH_SECONDS
        if is_unchanged and is_recent and masked_from == inf and not self._have_requests_failed(calculator):
            return

        start = calculator.record.since
        end = interval_of(calculator.at) + INTERVAL_SECONDS
        looks_back = basis.has_counted_services and time.monotonic() - self._looked_back_at >= LOOK_BACK_EVERY_SECONDS
        already_read = (
            self._still_valid(calculator, end, masked_from, looks_back=looks_back) if basis == self._basis else []
        )
        needed: list[Span] = []
        if basis.has_counted_services:
            needed = [(start, end)]
        elif with_checks:
            needed = calculator.unrecorded(start, end)

        # read_intervals adds the new counts to ``calculator.shares``. No request sees this calculator, so none gets
        # half-read counts.
        calculator.shares = LedgerShares(inventory)
        for since, until in subtract(needed, already_read):
            await read_intervals(calculator, ledgers, int(since), int(until))
        if basis.has_counted_services and not already_read:
            await read_surroundings(calculator, ledgers, int(start), end)  # a run may reach into the oldest days
        if self._shares is None or not already_read:
            self._shares = LedgerShares(inventory)
        # Drop the counts that are too old, and those after ``final_until``, which have just been read again.
        final_until = max((until for _, until in already_read), default=start)
        self._shares.keep(start - REACH_SECONDS, final_until)
        self._shares.merge(calculator.shares)
        self._shares.read_back = read_back
        self._shares.read_at = ceil(calculator.at)
        self._shares.parts_counted_until = calculator.record.parts_counted_until
        self._masks = masks

        self._read = clip(union([*already_read, *needed]), start, end - UNSEALED_SECONDS)
        self._basis = basis
        self._calculator_read_at = calculator.at
        self._read_ended_at = time.monotonic()
        if looks_back:
            self._looked_back_at = self._read_ended_at
