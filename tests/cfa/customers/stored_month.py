"""Write the state folder of an installation that has watched the tenants of ``api``, and the service ``shop``.

Each tenant makes ten requests a second. Outside the outages, one request in 100,000 fails, which is about 26 s a month.
"""

import contextlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from cfa.state.database import Commit, EngineDatabase, Snapshot
from cfa.uptime.record import FailedRequests, RecordedOutage, WatchedTime
from cfa.uptime.terms import TermsHistory
from collector.ledger import columns
from collector.ledger.ledger import Ledger
from collector.ledger.series_numbers import SeriesRegistry
from fivenines.config import Config
from fivenines_core.model.spans import Stretch, seconds_between
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.observation import OperationClass, Outcome, Vantage
from fivenines_core.wire.series import Series
from tests.cfa.sample_report import outage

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

    def failed_requests(self, tenant: str) -> tuple[FailedRequests, ...]:
        """Return a tenant's failed requests in each interval."""
        end = self.start + self.tenants[tenant]
        failed = []
        for at in range(interval_of(self.start), end, INTERVAL_SECONDS):
            seconds = seconds_between([Stretch(self.start, end)], at, at + INTERVAL_SECONDS)
            failed.append(FailedRequests(at, at + INTERVAL_SECONDS, REQUESTS_PER_SECOND * seconds))
        return tuple(failed)

    def records(self, tenant_count: int) -> list[RecordedOutage]:
        """Return one record for the checks, and one for each tenant."""
        common = {"service": self.service, "started_at": self.start, "incident": self.id}
        records = []
        if self.check_seconds:
            down = Stretch(self.start, self.start + self.check_seconds)
            records.append(RecordedOutage(id=self.id, stretches=(down,), summary="HTTP 500 on GET /health", **common))
        for tenant, seconds in self.tenants.items():
            down = Stretch(self.start, self.start + seconds)
            records.append(
                RecordedOutage(
                    id=f"{self.id} {tenant}",
                    source="servers",
                    scope={"table": f"api/{tenant}"},
                    stretches=(down._replace(share=1 / tenant_count),),
                    parts={tenant: (down,)},
                    is_limited_to_parts=True,
                    failed=self.failed_requests(tenant),
                    failed_by_part={tenant: self.failed_requests(tenant)},
                    **common,
                )
            )
        return records


def write_state(config: Config, tenants: Sequence[str], faults: Sequence[Fault], starts: range) -> None:
    """Write the counts, the incidents and the watched time. The customers have been configured throughout.

    Only the intervals in ``starts`` and those of the faults get counts. Fewer are quicker to read, and each has more failures.
    """
    since = starts.start
    until = starts.stop
    _write_counts(config, tenants, faults, range(since, interval_of(until), starts.step))
    incidents = [fault.incident() for fault in faults]
    commit = Commit(
        incidents=tuple((incident.closed_at or until, incident) for incident in incidents),
        outages=tuple(record for fault in faults for record in fault.records(len(tenants))),
        snapshot=_snapshot(config.cfa, since, until),
    )
    with EngineDatabase(config.cfa.data_dir / "cfa.sqlite") as database:
        database.apply(commit, until)
        database.add_terms(list(TermsHistory((), config.cfa.inventory.renames).changes(config.cfa, since)))


def _snapshot(config: CfaConfig, since: int, until: float) -> Snapshot:
    evaluator = Evaluator(config)
    checked = {name: [(float(since), until)] for name in config.inventory.services}
    evaluator.recorder.watched = WatchedTime([(since, until)], checked, {"api": [(since, until)]})
    return Snapshot(cursor=0, received_at=until, judgement=evaluator.snapshot(), answered=b"[]")


def _write_counts(config: Config, tenants: Sequence[str], faults: Sequence[Fault], starts: range) -> None:
    dice = np.random.default_rng(0)
    usual = dice.poisson(USUAL_SHARE * REQUESTS_PER_SECOND * starts.step, (DIFFERENT_INTERVALS, len(tenants)))
    in_outages: dict[float, np.ndarray] = {}
    for fault in faults:
        for tenant in fault.tenants:
            for start, _, requests in fault.failed_requests(tenant):
                in_outages.setdefault(start, np.zeros(len(tenants)))[tenants.index(tenant)] += requests

    with contextlib.closing(Ledger(config.collector.data_dir)) as ledger, ledger.transaction() as database:
        registry = SeriesRegistry(database)
        registry.intern_all(
            Series(vantage=Vantage.SERVER, host="api/0", zone="", operation=OperationClass.CHECK, table=f"api/{tenant}")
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
            bodies = packed(in_outages[at]) if at in in_outages else usual_bodies[number % DIFFERENT_INTERVALS]
            database.execute("INSERT INTO sealed VALUES (?, 1, ?, ?, ?, 'first')", (at, at + 900, *bodies))
