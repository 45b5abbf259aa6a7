"""Find incidents that have already paged and may explain failing tables, so that one fault pages once (pure).

For example, canaries detect a zone outage within seconds and page. Ten seconds later, the request counts of many tables
show failures too. The zone incident is then a "cause": the tables' incident is still recorded, but it is muted for as
long as the cause explains it.
"""

from collections.abc import Iterable

from cfa.incidents.counter_inputs import PossibleCause
from cfa.incidents.incident import Incident
from cfa.incidents.source import DetectorKind

CAUSE_LINGER_SECONDS = 60.0
"""The time for which a closed incident still counts as a cause.

A table incident closes later than its cause, because it needs two ten-second evaluations and a quiet period.
"""


def causes_of(incidents: Iterable[Incident], at: float) -> tuple[PossibleCause, ...]:
    """Return the ``incidents`` that count as causes at ``at`` (UTC seconds), sorted by id."""
    causes = (
        _to_cause(incident, table)
        for incident in incidents
        if _is_cause(incident, at)
        for table in _tables_of(incident)
    )
    return tuple(sorted(causes, key=lambda cause: cause.id))


def as_cause(incident: Incident) -> PossibleCause:
    """Return the cause that an incident of probes would be if it paged."""
    (table,) = _tables_of(incident)
    return _to_cause(incident, table)


def _is_cause(incident: Incident, at: float) -> bool:
    is_over = incident.closed_at is not None and at - incident.closed_at >= CAUSE_LINGER_SECONDS
    return incident.paged_at is not None and not is_over and incident.category == "availability"


def _tables_of(incident: Incident) -> tuple[str | None, ...]:
    """Return the tables or services whose failures an incident can explain; None stands for any."""
    if incident.source is DetectorKind.CHECKS:
        # ``was_due`` is false for a service that was not down for long enough to page. A service that has recovered is
        # no cause while the incident goes on for others, but all of them linger after the incident has closed.
        return tuple(
            each.service
            for each in incident.affected
            if each.was_due and (each.state != "recovered" or incident.state == "closed")
        )
    return (incident.scope.get("table") or incident.scope.get("service"),)


def _to_cause(incident: Incident, table: str | None) -> PossibleCause:
    """Return the incident as a cause, with the highest share of a table's requests that it can explain as failing."""
    radius = incident.blast_radius
    # ``extent`` is the fraction of the requests that pass through what fails, such as a third for one of three zones.
    extent = radius.share_of_operations or radius.share_of_region  # older stored incidents have only the latter
    # A failing storage node may lead all partitions of a small table, and so get all of that table's requests.
    if "node" in incident.scope:
        extent = 1.0
    # Take the upper confidence bound, or a table would page whenever the probes happen to fail less than their share.
    failure_ratio = incident.evidence.share_high * extent
    return PossibleCause(
        id=incident.id,
        began_at=incident.first_failure_at,
        operations=incident.operations,
        share=float(f"{failure_ratio:.2g}"),  # rounded so that it does not change at every tick
        resource=table,
    )
