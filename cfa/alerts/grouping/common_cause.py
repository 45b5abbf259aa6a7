"""Decide whether the outages of several services have a common cause, so that they can share an incident (pure).

This is only the first step. :mod:`cfa.delivery.planning.facts` then decides for each destination whether a service that
has joined an incident gets an update there, or a page of its own.
"""

from collections.abc import Callable, Sequence

from cfa.alerts.model.alert import Alert
from cfa.incidents.needs import Needs
from cfa.incidents.triaged import TriagedIncident
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import Span

SAME_TIME_SECONDS = 10.0
"""Outages that may have begun this close together are taken to have one cause."""
FIRST_PROBE_SECONDS = 120.0
"""The longest that an outage is assumed to have gone on before its first failed probe.

For example, shop pages at 12:00:00. blog is probed once a minute: it worked at 11:59:40, and fails at 12:00:40. Its
outage may have begun before the page, so it may join. Without a limit, a daily check would fail together with every
outage of the day.
"""

type HealthyAt = Callable[[Alert], float]
"""A function that returns when an alert's service was last seen to work."""


class CommonCause:
    """The services, addresses and start of some failing alerts, with which further alerts are compared."""

    def __init__(self, alerts: Sequence[Alert], inventory: Inventory, healthy_at: HealthyAt) -> None:
        self._inventory = inventory
        self._healthy_at = healthy_at
        self._services = {alert.service for alert in alerts}
        self._needed = {name for service in self._services for name in inventory.dependencies_of(service)}
        # The hosts of a cluster all have the address of its ingress controller, whichever backend fails.
        written = [alert for alert in alerts if not inventory.is_discovered(alert.service)]
        self._addresses = {address for alert in written for address in alert.counts.addresses}
        self._start = self._possible_start(min(alerts, key=lambda alert: alert.started_at))

    def is_related(self, alert: Alert) -> bool:
        """Return whether an alert seems to have the same cause as the failing ones.

        It does if it may have begun at the same time, fails at the same address, or if either service needs the other.
        """
        began_together = _seconds_between(self._start, self._possible_start(alert)) <= SAME_TIME_SECONDS
        is_written = not self._inventory.is_discovered(alert.service)
        shares_address = is_written and not self._addresses.isdisjoint(alert.counts.addresses)
        is_needed = alert.service in self._needed
        return began_together or shares_address or is_needed or self._is_follower(alert)

    def may_join(self, alert: Alert, paged: TriagedIncident, needs: Needs) -> bool:
        """Return whether an alert may join ``paged``, the incident of the failing ones, which has already paged.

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
        if self._healthy_at(alert) > paged_at:
            return False
        # An acknowledgement is no obstacle. Delivery pages its own destination again, and leaves other teams alone.
        return alert.started_at <= paged_at + FIRST_PROBE_SECONDS

    def _possible_start(self, alert: Alert) -> Span:
        """Return the time within which an outage began: from its last good probe to its first failed one."""
        earliest = max(self._healthy_at(alert), alert.started_at - FIRST_PROBE_SECONDS)
        return earliest, alert.started_at

    def _is_follower(self, alert: Alert) -> bool:
        """Return whether an alert's service needs one of the failing ones."""
        return not self._services.isdisjoint(self._inventory.dependencies_of(alert.service))


def _seconds_between(one: Span, other: Span) -> float:
    """Return the gap between two spans. It is negative if they overlap."""
    starts, ends = zip(one, other, strict=True)
    return max(starts) - min(ends)
