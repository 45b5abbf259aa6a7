"""Keep an open incident up to date with its alerts, and close it after the last (pure).

The events go to :mod:`cfa.incidents.triage`, and then to delivery. A ``group`` is an open incident with its ended
alerts.
"""

from collections.abc import Iterable
from dataclasses import replace

from cfa.alerts.grouping.group import Group
from cfa.alerts.grouping.registry import GroupRegistry
from cfa.alerts.model.affected import affected_service
from cfa.alerts.model.alert import Alert
from cfa.detectors.slow.rules import TRIPLE
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.recovery_reasons import RECOVERED, RECOVERY_REASONS, SLOWER, STANDING_ERRORS
from fivenines_core.wire.flapping import STAYS_DOWN
from fivenines_core.wire.incident import AffectedService


def update_or_close(registry: GroupRegistry, group: Group, alerts: list[Alert], at: float) -> list[IncidentEvent]:
    """Compare an open incident with its open alerts, and return the event that brings it up to date, if any."""
    if not alerts:
        # ``follows`` may name another incident that holds this one's alert. Both close together.
        if group.follows in registry.state.open:
            return []
        return [registry.close(group, at, _end_reason(registry, group))]

    # Standing errors spend the error budget without paging. Their ticket has only this alert, and reports its figures.
    if alerts[0].kind == "standing":
        has_new_figures = alerts[0].traffic != group.incident.affected[0].traffic
        return [registry.update(group, alerts, STANDING_ERRORS, at)] if has_new_figures else []

    # A ticket for slow responses is updated when their share has tripled.
    if alerts[0].severity == "ticket" and (slowness := alerts[0].slowness):
        share = slowness.finding.first_share
        if share >= TRIPLE * alerts[0].announced_share:
            alerts[0].announced_share = share
            return [registry.update(group, alerts, SLOWER, at)]

    before = {each.service: each for each in group.incident.affected if each.state != "recovered"}
    after = {alert.service: affected_service(alert) for alert in alerts}
    # ``before`` has every service of ``after``, because the incident is described anew whenever an alert joins it
    # (:mod:`cfa.alerts.grouping.assigning`). Here, services can only change or leave.

    # A return has lasted long enough to page.
    if any(_lasting_return(each) > _lasting_return(before[service]) for service, each in after.items()):
        return [registry.update(group, alerts, STAYS_DOWN, at, "paged")]
    # A chronic failure, which is the only alert of its incident, has grown from a ticket into a page.
    if alerts[0].severity == "page" and group.incident.severity != "page":
        # The ticket may have been about one small client that failed alone, which is no outage. The alert then starts
        # with the failure that pages, and so must the incident.
        group.incident = replace(group.incident, first_failure_at=alerts[0].started_at)
        return [registry.update(group, alerts, alerts[0].reason, at, "paged")]
    # A service that has fired (``was_due``) has now recovered, or fails in another scope or at other checks.
    if any(each.was_due and _has_moved_or_ended(each, after.get(service)) for service, each in before.items()):
        return [registry.update(group, alerts, "changed", at)]
    # Triage and delivery must learn of any other change too, but it is not worth an entry in the timeline.
    if _outline(before.values()) != _outline(after.values()):
        group.incident = registry.described(group, alerts)
        return [IncidentEvent(incident=group.incident, event="updated", at=at, reason="changed")]
    return []


def _end_reason(registry: GroupRegistry, group: Group) -> str:
    """Return why an incident closes. It counts as recovered only if all of its services have."""
    for alert in reversed(group.ended):
        if alert.end_reason not in RECOVERY_REASONS:
            return alert.end_reason
    awaited = registry.state.closed.get(group.follows)
    if awaited and awaited.closed_reason:
        return awaited.closed_reason
    return RECOVERED


def _lasting_return(affected: AffectedService) -> int:
    """Return which of a service's returns was the latest to last long enough to page: 1 for the first, 0 for none."""
    return affected.returns.lasting if affected.returns else 0


def _has_moved_or_ended(before: AffectedService, after: AffectedService | None) -> bool:
    if after is None or after.scope != before.scope or after.checks != before.checks:
        return True
    # Requests that had stopped are back and fail, or the errors have given way to silence or to refusals.
    return bool(before.traffic and after.traffic and before.traffic.has_stopped != after.traffic.has_stopped)


def _outline(affected_services: Iterable[AffectedService]) -> dict[str, object]:
    """Return what triage and delivery must know of each affected service as soon as it changes."""
    return {
        each.service: (each.state, each.scope, each.failing, each.returns, each.traffic_sources, each.further_parts)
        for each in affected_services
    }
