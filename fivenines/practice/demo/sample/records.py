"""Make up what the alarm engine would have recorded of a sample outage: its times and its incident (pure).

There are five kinds of outage, by which the tables below are keyed. ``zone`` is the loss of one of the bundled store's
zones. Three hit the demo's shop: one ``tenant`` fails, a ``balancer`` drops requests, or a ``deployment`` breaks the
login. ``search`` is a failure of the shop's search.
"""

from collections.abc import Iterator
from dataclasses import replace

from cfa.incidents.incident import Incident
from cfa.incidents.recovery_reasons import RECOVERED
from cfa.incidents.source import DetectorKind
from cfa.services.budget import full_budgets
from cfa.uptime.record import FailingTime, RecordedOutage
from fivenines.config import Config
from fivenines.practice.demo.sample.counts import SampleCounts
from fivenines.practice.demo.sample.story import SampleOutage
from fivenines.practice.demo.shop.faults import BROKEN_TENANT, DROPPED_ONE_IN
from fivenines.practice.demo.shop.names import SERVICE, TENANTS
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.resources import WHOLE_STORE
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.categories import Source
from fivenines_core.wire.incident import AffectedService, IncidentEvidence, RecoveryEvidence, TimelineEntry
from fivenines_core.wire.incident_id import incident_id
from fivenines_core.wire.part import Part
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource, FailedShare, FailingTraffic

VANTAGES = {"checks": Source.CANARY, "servers": Source.SERVER, "clients": Source.CUSTOMER}
SEEN_BY: dict[str, tuple[EvidenceSource, ...]] = {
    "zone": ("checks",),
    "tenant": ("servers", "clients"),
    "balancer": ("clients",),
    "deployment": ("checks",),
    "search": ("checks",),
}
SUMMARIES = {
    "zone": "the zone fails reads and writes",
    "tenant": f"tenant {BROKEN_TENANT} is down",
    "balancer": "33 % of requests fail",
    "deployment": "HTTP 500 on POST /login",
    "search": "HTTP 500 on GET /find",
}
SHARES_DOWN = {
    "zone": 1.0,
    "tenant": TENANTS[BROKEN_TENANT] / sum(TENANTS.values()),
    "balancer": 1 / DROPPED_ONE_IN,
    "deployment": 1.0,
    "search": 1.0,
}
"""The share of the zone, or of the service, that is down."""
SECONDS_TO_PAGE = {"zone": 3, "tenant": 35, "balancer": 40, "deployment": 16, "search": 30}
SECONDS_TO_CLOSE = 30


class SampleRecords:
    """The records of one outage. Their numbers of failures are those in the ledger."""

    def __init__(self, outage: SampleOutage, counts: SampleCounts, config: Config) -> None:
        self._outage = outage
        self._cfa = config.cfa
        self._sources = SEEN_BY[outage.kind]
        self._share = SHARES_DOWN[outage.kind]
        # The counts of different sources are never added together, so take the failures that the first one saw.
        is_of_source = [series.source is VANTAGES[self._sources[0]] for series in counts.series]
        self._failures = int(counts.failed_in(outage)[:, is_of_source].sum())
        self._attempts = round(self._failures / self._share)
        self._scope = _scope_of(outage)
        self._id = incident_id(outage.start, self._scope)

    def outages_of_checks(self) -> Iterator[RecordedOutage]:
        """Yield the record of a service's failed checks. The store has none, because it is judged by requests."""
        outage = self._outage
        if outage.fails_checks:
            yield RecordedOutage(
                id=f"{self._id} checks",
                service=outage.service,
                started_at=outage.start,
                stretches=(Stretch(outage.start, outage.end),),
                incident=self._id,
                summary=SUMMARIES[outage.kind],
                scope=self._scope,
            )

    def failing_times(self) -> Iterator[FailingTime]:
        """Yield the time in which each source saw the shop's requests fail."""
        outage = self._outage
        for source in self._sources:
            if source != "checks":
                yield FailingTime(
                    id=f"{self._id} {source}",
                    service=SERVICE,
                    source=source,
                    started_at=outage.start,
                    ended_at=outage.end,
                    incident=self._id,
                    share=self._share,
                    parts={BROKEN_TENANT: (outage.start, outage.end)} if outage.kind == "tenant" else {},
                )

    def incident(self) -> Incident:
        """Return the closed incident."""
        outage = self._outage
        paged_at = outage.start + SECONDS_TO_PAGE[outage.kind]
        acknowledged_at = paged_at + outage.seconds // 4
        closed_at = outage.end + SECONDS_TO_CLOSE
        paged = TimelineEntry(at=paged_at, event="paged", severity="page", reason="")
        timeline = (
            paged,
            replace(paged, at=acknowledged_at, event="acknowledged", by="demo"),
            replace(paged, at=outage.end, event="noted", by="demo", note=f"Sample: {outage.note}"),
            replace(paged, at=closed_at, event="closed", reason=RECOVERED),
        )
        successes = self._attempts * SECONDS_TO_CLOSE // outage.seconds
        incident = Incident(
            id=self._id,
            source=DetectorKind.TABLE_PROBES,
            state="closed",
            severity="page",
            scope=self._scope,
            finding="outage",
            operations=("read", "write"),
            side="both",
            first_failure_at=outage.start,
            opened_at=paged_at,
            paged_at=paged_at,
            acknowledged_at=acknowledged_at,
            acknowledged_by="demo",
            closed_at=closed_at,
            closed_reason=RECOVERED,
            reason=RECOVERED,
            summary=f"Sample: {SUMMARIES[outage.kind]}",
            evidence=self._evidence(),
            recovery=RecoveryEvidence(last_failure_at=outage.end, quiet_seconds=SECONDS_TO_CLOSE, successes=successes),
            timeline=timeline,
        )
        if outage.kind == "zone":
            return incident
        affected = self._affected_service()
        return replace(
            incident,
            source=DetectorKind.CHECKS,
            operations=("check",),
            services=(outage.service,),
            checks=affected.checks,
            affected=(affected,),
            deployments=outage.deployments[-1:],
        )

    def _evidence(self) -> IncidentEvidence:
        return IncidentEvidence(
            failures=self._failures,
            attempts=self._attempts,
            share=self._share,
            share_low=self._share,
            share_high=self._share,
            budget_burned=self._budget_burned(),
        )

    def _budget_burned(self) -> float:
        inventory = self._cfa.inventory
        if self._outage.kind == "zone":
            return self._failures / full_budgets(inventory, self._cfa.objectives.default)[WHOLE_STORE]
        allowed_seconds = (1 - inventory.services[self._outage.service].objective) * BUDGET_SECONDS
        return self._outage.seconds * self._share / allowed_seconds

    def _affected_service(self) -> AffectedService:
        outage = self._outage
        affected = AffectedService(
            service=outage.service,
            state="recovered",
            scope=self._scope,
            summary=SUMMARIES[outage.kind],
            since=outage.start,
            until=outage.end,
            downtime_seconds=outage.seconds * self._share,
            budget_burned=self._budget_burned(),
        )
        if not outage.fails_checks:
            return replace(affected, traffic=self._traffic())
        return replace(
            affected,
            checks=tuple(self._cfa.inventory.services[outage.service].checks),
            locations=self._cfa.inventory.locations,
            reason="unexpected_status",
            status=500,
            down_since=outage.start,
            failures=self._failures,
            attempts=self._attempts,
        )

    def _traffic(self) -> FailingTraffic:
        traffic = FailingTraffic(
            since=self._outage.start,
            sources=tuple(FailedShare(source, self._share) for source in self._sources),
            healthy_sources=tuple(source for source in ALL_SOURCES if source not in self._sources),
            failures=self._failures,
            requests=self._attempts,
            part_label="tenant",
        )
        if self._outage.kind != "tenant":
            return traffic
        return replace(
            traffic,
            worst_parts=(FailedShare(BROKEN_TENANT, 1.0, downtime_seconds=self._outage.seconds),),
            part_count=1,
            lowest_part_share=1.0,
            only_part=BROKEN_TENANT,
            is_limited_to_parts=True,
        )


def _scope_of(outage: SampleOutage) -> Scope:
    if outage.kind == "zone":
        return Scope(zone=outage.zone)
    if outage.kind == "tenant":
        return Scope(service=SERVICE, resource=str(Part(SERVICE, BROKEN_TENANT)))
    return Scope(service=outage.service)
