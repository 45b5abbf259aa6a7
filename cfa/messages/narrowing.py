"""Narrow an incident to the services that one destination is told about (pure)."""

from collections.abc import Collection, Sequence
from dataclasses import replace

from cfa.incidents.incident import CENTRE_CUT_OFF, Incident
from cfa.incidents.lifecycle import close_incident
from cfa.statistics.objective import jeffreys_interval
from fivenines_core.wire.incident import AffectedService, IncidentEvidence


def narrowed(incident: Incident, services: Collection[str], at: float) -> Incident:
    """Return the incident as if only these services were in it. If all of them have ended, it is closed by ``at``."""
    parts = tuple(part for part in incident.affected if part.service in services)
    if len(parts) in (0, len(incident.affected)):
        return incident
    current = [part for part in parts if part.state != "recovered"]
    subjects, names = current or parts, tuple(part.service for part in parts)
    checks = tuple(sorted({check for part in parts for check in part.checks}))
    summary = "; ".join(f"{part.service}: {part.summary}" for part in subjects[:20])
    view = replace(
        incident,
        scope=subjects[0].scope if all(part.scope == subjects[0].scope for part in subjects) else incident.scope,
        first_failure_at=min(part.since or incident.first_failure_at for part in parts),
        summary=incident.summary if incident.is_retracted else summary,
        evidence=_evidence(incident.evidence, parts),
        examples=tuple(example for example in incident.examples if example.endpoint in checks),
        blast_radius=replace(incident.blast_radius, endpoints=checks, tables=tuple(sorted(names))),
        services=names,
        checks=checks,
        affected=parts,
        cause=incident.cause if incident.cause in names and len(subjects) > 1 else None,
    )
    reason = next((part.end_reason for part in parts if not part.has_recovered), "recovered")
    if current or (view.state == "closed" and view.closed_reason in (reason, CENTRE_CUT_OFF)):
        return view
    return close_incident(view, at, reason).incident


def _evidence(whole: IncidentEvidence, parts: Sequence[AffectedService]) -> IncidentEvidence:
    failures, attempts = sum(part.failures for part in parts), sum(part.attempts for part in parts)
    low, high = jeffreys_interval(failures, attempts) if attempts else (0.0, 0.0)
    share, burned = failures / max(1, attempts), max(part.budget_burned or 0.0 for part in parts)
    return replace(
        whole, failures=failures, attempts=attempts, share=share, share_low=low, share_high=high, budget_burned=burned
    )
