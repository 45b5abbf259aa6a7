"""Write the state folder of an installation that has watched the tenants of ``api``, and the service ``shop``.

Each tenant makes ten requests a second. Outside the outages, one request in 100,000 fails, which is about 26 s a month.
"""

import contextlib
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from cfa.state.database import Commit, EngineDatabase, Snapshot
from cfa.uptime.record import FailingTime, RecordedOutage, WatchedTime
from cfa.uptime.terms import TermsHistory
from collector.ledger import columns
from collector.ledger.ledger import Ledger
from collector.ledger.series_numbers import SeriesRegistry
from fivenines.config import Config
from fivenines_core.model.spans import Span, Stretch, subtract
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.series import Series
from fivenines_core.wire.slots import SLOT_SECONDS, SLOTS_PER_INTERVAL
from tests.cfa.sample_report import outage
from tests.collector.stored_slots import kept_sheet, write_slots

REQUESTS_PER_SECOND = 10
REQUESTS_PER_INTERVAL = REQUESTS_PER_SECOND * INTERVAL_SECONDS
USUAL_SHARE = 0.00001
DIFFERENT_INTERVALS = 211
"""Packing an interval is slow, so the usual ones repeat."""


@dataclass(frozen=True)
class Fault:
    """An incident, in which all requests of some ``tenants`` fail for so many seconds each, or the checks fail."""

    start: int
    tenants: Mapping[str, int] = field(default_factory=dict)
    check_seconds: int = 0
    service: str = "api"

    @property
    def id(self) -> str:
        """The incident's id."""
        return f"i-{self.start}"

    def incident(self) -> Incident:
        """Return the closed incident."""
        seconds = max([self.check_seconds, *self.tenants.values()])
        incident = outage(self.start, seconds, seconds, "marker-note", service=self.service)
        return replace(incident, summary=f"{self.service} fails")

    def failed_requests(self, tenant: str) -> Iterator[tuple[int, np.ndarray]]:
        """Yield each interval in which a tenant fails, with the failed requests of its slots."""
        end = self.start + self.tenants[tenant]
        for at in range(interval_of(self.start), end, INTERVAL_SECONDS):
            edges = np.arange(at, at + INTERVAL_SECONDS + 1, SLOT_SECONDS)
            yield at, REQUESTS_PER_SECOND * np.diff(edges.clip(self.start, end))

    def outage_of_checks(self) -> RecordedOutage:
        """Return the record of the checks."""
        return RecordedOutage(
            id=self.id,
            service=self.service,
            started_at=self.start,
            incident=self.id,
            stretches=(Stretch(self.start, self.start + self.check_seconds),),
            summary="HTTP 500 on GET /health",
        )

    def failing_time(self, tenant_count: int) -> FailingTime:
        """Return what links the tenants' failed requests to the incident."""
        return FailingTime(
            id=f"{self.id} servers",
            service=self.service,
            source="servers",
            started_at=self.start,
            ended_at=self.start + max(self.tenants.values()),
            incident=self.id,
            share=len(self.tenants) / tenant_count,
            parts={tenant: (self.start, self.start + seconds) for tenant, seconds in self.tenants.items()},
        )


def write_state(
    config: Config,
    tenants: Sequence[str],
    faults: Sequence[Fault],
    starts: range,
    usual_share: float = USUAL_SHARE,
    *,
    off: Sequence[Span] = (),
) -> None:
    """Write the counts, the incidents and the watched time. The customers have been configured throughout.

    Only the intervals in ``starts`` and those of the faults get counts. Fewer are quicker to read, and each has more failures.
    Nothing was watched while fivenines was ``off``.
    """
    since = starts.start
    until = starts.stop
    _write_counts(config, tenants, faults, range(since, interval_of(until), starts.step), usual_share)
    incidents = [fault.incident() for fault in faults]
    commit = Commit(
        incidents=tuple((incident.closed_at or until, incident) for incident in incidents),
        outages=tuple(fault.outage_of_checks() for fault in faults if fault.check_seconds),
        failing_times=tuple(fault.failing_time(len(tenants)) for fault in faults if fault.tenants),
        snapshot=_snapshot(config.cfa, since, until, off),
    )
    with EngineDatabase(config.cfa.data_dir / "cfa.sqlite") as database:
        database.apply(commit, until)
        database.add_terms(list(TermsHistory((), config.cfa.inventory.renames).changes(config.cfa, since)))


def _snapshot(config: CfaConfig, since: int, until: float, off: Sequence[Span]) -> Snapshot:
    evaluator = Evaluator(config)
    running = subtract([(float(since), until)], off)
    checked = {name: list(running) for name in config.inventory.services}
    evaluator.recorder.watched = WatchedTime(list(running), checked, {"api": list(running)})
    return Snapshot(cursor=0, received_at=until, judgement=evaluator.snapshot(), answered=b"[]")


def _write_counts(
    config: Config, tenants: Sequence[str], faults: Sequence[Fault], starts: range, usual_share: float
) -> None:
    dice = np.random.default_rng(0)
    usual = dice.poisson(usual_share * REQUESTS_PER_SECOND * starts.step, (DIFFERENT_INTERVALS, len(tenants)))
    in_outages: dict[int, np.ndarray] = defaultdict(lambda: np.zeros((len(tenants), SLOTS_PER_INTERVAL), np.int64))
    for fault in faults:
        for tenant in fault.tenants:
            for start, requests in fault.failed_requests(tenant):
                in_outages[start][tenants.index(tenant)] += requests

    with contextlib.closing(Ledger(config.collector.data_dir)) as ledger, ledger.transaction() as database:
        registry = SeriesRegistry(database)
        registry.intern_all(
            Series(
                source=Source.SERVER, host="api/0", zone="", operation=OperationClass.CHECK, resource=f"api/{tenant}"
            )
            for tenant in tenants
        )

        def packed(failed: np.ndarray) -> tuple[bytes, bytes]:
            table = np.zeros((columns.COLUMNS, len(tenants)), np.int64)
            table[0] = np.arange(len(tenants)) + 1
            table[2 + OUTCOMES.index(Outcome.SUCCESS)] = REQUESTS_PER_INTERVAL - failed
            table[2 + OUTCOMES.index(Outcome.SERVER_FAULT)] = failed
            return columns.pack_table(columns.regroup(table, registry.map_to_summary_ids())), columns.pack_table(table)

        usual_bodies = [packed(failed) for failed in usual]
        for number, at in enumerate(sorted({*starts, *in_outages})):
            bodies = (
                packed(in_outages[at].sum(axis=1)) if at in in_outages else usual_bodies[number % DIFFERENT_INTERVALS]
            )
            database.execute("INSERT INTO sealed VALUES (?, 1, ?, ?, ?, 'first')", (at, at + 900, *bodies))
        # The usual failures are too few for a bad minute, so only the outages have slots.
        for at, failed in in_outages.items():
            sheet = kept_sheet(tenants, REQUESTS_PER_SECOND * SLOT_SECONDS - failed, failed)
            write_slots(database, at, Source.SERVER, {"api": sheet})
