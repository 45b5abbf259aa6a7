"""Turn the alerts of single services into incidents, so that alerts with a common cause share one (pure).

Services that share an incident may share a page, but do not always. :mod:`cfa.delivery.planning.facts` decides for
each destination whether an alert needs a page of its own.

An alert joins an open incident only if that incident's page can stand for the alert's own page
(:mod:`cfa.alerts.grouping.common_cause`), or if both pages wait for the end of one mute
(:mod:`cfa.alerts.grouping.held_back`). Otherwise the alert gets a new incident, which a pager shows separately. If
grouping or describing an alert raises an exception, the alert still gets an incident, with fewer details if need be.

A *group* is an open incident with its ended alerts, and the incident's *members* are its open alerts. A return pages
only if it lasts (:mod:`fivenines_core.wire.flapping`).
"""

from collections.abc import Iterable, Sequence

from cfa.alerts.grouping.assigning import Assigner
from cfa.alerts.grouping.common_cause import HealthyAt
from cfa.alerts.grouping.describe import IncidentWriter
from cfa.alerts.grouping.ending import record_end
from cfa.alerts.grouping.group import by_incident
from cfa.alerts.grouping.registry import GroupRegistry
from cfa.alerts.grouping.updating import update_or_close
from cfa.alerts.model.alert import Alert, AlertState
from cfa.alerts.model.summary import record_fault_of_checks
from cfa.config.policy import KEEP_CLOSED_SECONDS
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.triage import Triage
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.flapping import RETURN_SECONDS
from fivenines_core.wire.marks import NEVER


class IncidentGroups:
    """Assigns alerts to incidents, and emits the incidents' events.

    ``triage`` knows which alerts have paged or are muted.
    """

    def __init__(self, inventory: Inventory, triage: Triage, writer: IncidentWriter, healthy_at: HealthyAt) -> None:
        self._triage = triage
        self._writer = writer
        self.registry = GroupRegistry(triage, writer)
        self._assigner = Assigner(self.registry, inventory, triage, healthy_at)

    def incidents(self, alerts: Iterable[Alert]) -> list[Incident]:
        """Return the open incidents with their current counts, and those that closed recently."""
        members = by_incident(alerts)
        current = [
            self.registry.described(group, members.get(name, [])) for name, group in self.registry.state.open.items()
        ]
        return [*current, *self.registry.state.closed.values()]

    def last_reported(self) -> list[Incident]:
        """Return the open and the recently closed incidents, each as it was in its latest event."""
        return [*(group.incident for group in self.registry.state.open.values()), *self.registry.state.closed.values()]

    def evaluate(self, alerts: Sequence[Alert], ended: Iterable[Alert], at: float) -> list[IncidentEvent]:
        """Return the events that follow from the open ``alerts`` and from those that have just ``ended``."""
        # ``run`` calls a function and returns its events. If the function raises, ``run`` reports the exception under
        # the given name and returns no events.
        run = self._triage.faults.run
        events = []
        for alert in ended:
            events += run(f"service {alert.service}", record_end, self.registry, self._triage, alert, at)
        for alert in alerts:
            if alert.kind == "outage" and alert.traffic is None:  # a joint alert keeps its own log
                run(f"service {alert.service}", record_fault_of_checks, alert, alert, at)

        members = by_incident(alerts)
        down = {alert.service for alert in alerts if alert.kind == "outage"}
        for name, group in list(self.registry.state.open.items()):
            if name not in members:
                # The incident has no open alerts, so it is about to close. Leave out any service that never fired in it
                # and is failing again, or the closing message would call that service recovered.
                group.leave_out_blips_of(down)
            events += run(f"incident {name}", update_or_close, self.registry, group, members.get(name, []), at)

        unassigned = [alert for alert in alerts if alert.incident_id is None]
        unassigned.sort(key=lambda alert: (alert.started_at, alert.service))
        for alert in unassigned:
            # An earlier alert of this loop may have taken this one along into its incident.
            if alert.state is not AlertState.FIRING or alert.incident_id is not None:
                continue
            events += run(f"service {alert.service}", self._assigner.assign, alert, unassigned, members, at)
            has_grouping_failed = alert.incident_id is None
            if has_grouping_failed:
                events += self.registry.open([alert], members, at)
        return events

    def prune(self, at: float) -> None:
        """Forget what closed long ago."""
        state = self.registry.state
        state.resolved = {
            service: resolution
            for service, resolution in state.resolved.items()
            if at - resolution.at <= RETURN_SECONDS
        }
        state.closed = {
            name: old for name, old in state.closed.items() if at - (old.closed_at or NEVER) < KEEP_CLOSED_SECONDS
        }

    def resolve(self, incident_id: str, reason: str, at: float) -> list[IncidentEvent]:
        """Close an incident that has no alert of its own, for an operator."""
        if incident_id not in self.registry.state.open:
            return []
        return [self.registry.close(self.registry.state.open[incident_id], at, reason)]
