"""Decide whether the outages of several services have a common cause, so that they can share an incident (pure).

This is only the first step. :mod:`cfa.delivery.planning.facts` then decides for each destination whether a service that
has joined an incident gets an update there, or a page of its own.
"""

from collections.abc import Sequence

from cfa.alerts.model.alert import Alert
from cfa.incidents.needs import Needs
from cfa.incidents.triaged import TriagedIncident
from fivenines_core.model.inventory import Inventory

SAME_TIME_SECONDS = 10.0
"""Outages that begin this close together are taken to have one cause."""
FIRST_PROBE_SECONDS = 120.0
"""How soon after a page another service's first probe must fail, for that page to stand for it.

For example, shop pages at 12:00:00. blog is probed once a minute: it worked at 11:59:40, and fails at 12:00:40. Its
outage may have begun before the page, so it may join.
"""


class CommonCause:
    """The services, addresses and start of some failing alerts, with which further alerts are compared."""

    def __init__(self, alerts: Sequence[Alert], inventory: Inventory) -> None:
        self._inventory = inventory
        self._services = {alert.service for alert in alerts}
        self._needed = {name for service in self._services for name in inventory.dependencies_of(service)}
        self._addresses = {address for alert in alerts for address in alert.counts.addresses}
        self._started_at = min(alert.started_at for alert in alerts)

    def is_related(self, alert: Alert) -> bool:
        """Return whether an alert seems to have the same cause as the failing ones.

        It does if it began at the same time, fails at the same address, or if either service needs the other.
        """
        began_together = abs(alert.started_at - self._started_at) <= SAME_TIME_SECONDS
        shares_address = not self._addresses.isdisjoint(alert.counts.addresses)
        is_needed = alert.service in self._needed
        return began_together or shares_address or is_needed or self._is_follower(alert)

    def may_join(self, alert: Alert, paged: TriagedIncident, last_healthy_at: float, needs: Needs) -> bool:
        """Return whether an alert may join ``paged``, the incident of the failing ones, which has already paged.

        ``last_healthy_at`` is when the alert's service was last seen to work.

        Somebody may have acknowledged that page in a pager, where updates then wake nobody. So an outage that began
        after the page needs a new incident.
        """
        # A follower may join after the page, if a failing service that it needs explains its failure. It still gets its
        # own page at a destination that was not paged for that service, or if it goes on failing after that recovers.
        for needed in self._services & self._inventory.dependencies_of(alert.service):
            if needs.is_in_reach(paged.incident, needed, alert.service, alert.started_at):
                return True
        if not self.is_related(alert):
            return False
        # Later messages of the incident may have been mere updates, so only the time of the first one counts.
        paged_at = paged.incident.opened_at
        if last_healthy_at > paged_at:
            return False
        # The first failed probe must come soon after the page, and no later than the first acknowledgement.
        acknowledgements = [status.acknowledged_at for status in paged.alerts if status.acknowledged_at]
        return alert.started_at <= min([paged_at + FIRST_PROBE_SECONDS, *acknowledgements])

    def _is_follower(self, alert: Alert) -> bool:
        """Return whether an alert's service needs one of the failing ones."""
        return not self._services.isdisjoint(self._inventory.dependencies_of(alert.service))
