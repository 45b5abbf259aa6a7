"""Decide which outages share an incident while a silence or a maintenance window holds back their pages (pure).

When the mute ends, they page as if they had all just fired, and so one cause must be one page. For that, they are put
into one incident from the start.
"""

from collections.abc import Sequence

from cfa.alerts.grouping.common_cause import CommonCause, HealthyAt
from cfa.alerts.model.affected import affected_service
from cfa.alerts.model.alert import Alert
from cfa.incidents.triage import Triage
from fivenines_core.model.inventory import Inventory


class HeldBack:
    """The mutes that hold back the pages of outages."""

    def __init__(self, inventory: Inventory, triage: Triage, healthy_at: HealthyAt) -> None:
        self._healthy_at = healthy_at
        self._inventory = inventory
        self._triage = triage

    def own_mutes(self, alert: Alert, at: float) -> set[str]:
        """Return the ids of the silences and windows that cover an alert itself."""
        if not self._triage.mutes:
            return set()
        return set(self._triage.mutes_covering(affected_service(alert), alert.severity, at))

    def may_join(self, alert: Alert, incident_id: str, members: Sequence[Alert], at: float) -> bool:
        """Return whether an outage belongs with an incident's open ``members``, whose pages wait for the same mute."""
        if not self._triage.mutes:
            return False
        triaged = self._triage.incidents.get(incident_id)
        # Once a page has gone out, the rules for joining a page apply, because its reader cannot know of this outage.
        if triaged and triaged.paged_at is not None:
            return False

        failing = [member for member in members if member.kind == "outage" and member.is_failing]
        if triaged:
            mutes_by_service = {status.service: set(status.muted_by) for status in triaged.alerts}
        else:
            # The incident has opened on this very batch of results, so triage has yet to apply the mutes.
            mutes_by_service = {member.service: self._possible_mutes(member, at) for member in failing}

        def muted_by_any(mute_ids: set[str]) -> list[Alert]:
            return [member for member in failing if mute_ids & mutes_by_service.get(member.service, set())]

        # The shop and the blog have the same cause if both need a database that is under maintenance.
        for window, needed in self._triage.needs.windows_of_needed(alert.service, self._triage.mutes, at):
            if any(self._is_or_needs(member.service, needed) for member in muted_by_any({window.id})):
                return True

        under_same_mute = muted_by_any(self.own_mutes(alert, at))
        if not under_same_mute:
            return False
        return CommonCause(under_same_mute, self._inventory, self._healthy_at).is_related(alert)

    def _possible_mutes(self, alert: Alert, at: float) -> set[str]:
        windows = self._triage.needs.windows_of_needed(alert.service, self._triage.mutes, at)
        return self.own_mutes(alert, at) | {window.id for window, _ in windows}

    def _is_or_needs(self, service: str, needed: str) -> bool:
        return service == needed or needed in self._inventory.dependencies_of(service)
