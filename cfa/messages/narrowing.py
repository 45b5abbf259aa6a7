"""Narrow an incident to the services that one destination is told about (pure)."""

from collections.abc import Collection, Sequence
from copy import replace

from cfa.incidents.incident import CENTRE_CUT_OFF, Incident
from cfa.incidents.lifecycle import close_incident
from cfa.statistics.objective import jeffreys_interval
from fivenines_core.wire.incident import AffectedService, IncidentEvidence


def narrowed(incident: Incident, services: Collection[str], at: float) -> Incident:
    """Return the incident as if only these services were in it. If all of them have ended, it is shown as closed.

    ``at`` is then the time of closing. An incident that has all or none of its services among these is returned as is.
    """
    affected_services = tuple(each for each in incident.affected if each.service in services)
    if len(affected_services) in (0, len(incident.affected)):
        return incident
    still_failing = [each for each in affected_services if each.state != "recovered"]
    # The scope and the summary describe the services that still fail, or all of them once none does.
    headlined = still_failing or affected_services
    names = tuple(each.service for each in affected_services)
    checks = tuple(sorted({check for each in affected_services for check in each.checks}))
    summary = "; ".join(f"{each.service}: {each.summary}" for each in headlined[:20])
    began_at = min(each.since or incident.first_failure_at for each in affected_services)
    view = replace(
        incident,
        scope=headlined[0].scope if all(each.scope == headlined[0].scope for each in headlined) else incident.scope,
        first_failure_at=began_at,
        faults=tuple(each for each in incident.faults if each.service in names and each.since >= began_at),
        summary=incident.summary if incident.is_retracted else summary,
        evidence=_evidence(incident.evidence, affected_services),
        examples=tuple(example for example in incident.examples if example.check in checks),
        blast_radius=replace(incident.blast_radius, checks=checks, resources=tuple(sorted(names))),
        deployments=tuple(each for each in incident.deployments if each.service in names),
        timeline=tuple(entry for entry in incident.timeline if entry.is_about(names)),
        services=names,
        checks=checks,
        affected=affected_services,
        cause=incident.cause if incident.cause in names and len(headlined) > 1 else None,
    )
    if still_failing:
        return view
    # The state "recovered" stands for any end, and ``has_recovered`` only for a confirmed recovery. One service that
    # ended in another way gives its reason to all. A false alarm (``CENTRE_CUT_OFF``) keeps its own reason.
    reason = next((each.end_reason for each in affected_services if not each.has_recovered), "recovered")
    if view.state == "closed" and view.closed_reason in (reason, CENTRE_CUT_OFF):
        return view
    return close_incident(view, at, reason).incident


def _evidence(whole: IncidentEvidence, affected_services: Sequence[AffectedService]) -> IncidentEvidence:
    failures = sum(each.failures for each in affected_services)
    attempts = sum(each.attempts for each in affected_services)
    low, high = jeffreys_interval(failures, attempts) if attempts else (0.0, 0.0)
    share = failures / max(1, attempts)
    burned = max(each.budget_burned or 0.0 for each in affected_services)
    return replace(
        whole, failures=failures, attempts=attempts, share=share, share_low=low, share_high=high, budget_burned=burned
    )
