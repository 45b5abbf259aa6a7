"""What people were woken for already, as far as it accounts for what tables suffer (pure).

Canaries find an outage of a zone within seconds and name it; ten seconds later tables fail by their own counters. That is one fault,
and one page. The incident of the tables is kept, and it is muted by the other one for as long as that explains it.
"""

from collections.abc import Iterable

from cfa.detectors.counters.inputs import Cause
from cfa.incidents.incident import Incident

AFTER_SECONDS = 60.0
"""A cause accounts for tables for so long after its end: their own end takes two ticks and the calm before a close."""


def causes_of(incidents: Iterable[Incident], at: float) -> tuple[Cause, ...]:
    """Those of ``incidents`` that account for tables at ``at`` (UTC seconds), by id."""
    found = (_cause(one) for one in incidents if _is_cause(one, at))
    return tuple(sorted(found, key=lambda cause: cause.id))


def _is_cause(incident: Incident, at: float) -> bool:
    is_over = incident.closed_at is not None and at - incident.closed_at >= AFTER_SECONDS
    return incident.paged_at is not None and not is_over and incident.category == "availability"


def _cause(incident: Incident) -> Cause:
    tables = incident.blast_radius.tables if incident.is_of_services else ()
    service = incident.scope.get("service") or (tables[0] if len(tables) == 1 else None)
    # All partitions of a small table may be led by one node.
    share = 1.0 if "node" in incident.scope else incident.evidence.share * incident.blast_radius.share_of_region
    return Cause(
        id=incident.id,
        began_at=incident.first_failure_at,
        operations=incident.operations,
        share=float(f"{share:.2g}"),  # not news at every tick
        table=incident.scope.get("table") or service,
    )
