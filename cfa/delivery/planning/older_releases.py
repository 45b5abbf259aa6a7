"""Fit what release 0.1.0 told a destination to today's alerts (pure).

That release notified whole incidents. Today each service of an incident is an alert of its own.
"""

from msgspec.structs import replace

from cfa.delivery.planning.record import Record
from cfa.delivery.planning.tracked import TrackedIncident
from cfa.incidents.alert_status import WHOLE_INCIDENT


def divide_by_service(record: Record, tracked: TrackedIncident) -> None:
    """Replace a record's one entry for the whole incident with an entry for each service.

    This applies only if an older release told the destination of the whole incident, and the incident now has an alert
    for each service. The destination then counts as told of each of those alerts.
    """
    if WHOLE_INCIDENT not in record.told or WHOLE_INCIDENT in tracked.alerts:
        return
    whole = record.told[WHOLE_INCIDENT]
    record.told = {
        service: replace(whole, service=service, where_it_fails=tracked.where_it_fails(service))
        for service in tracked.alerts
    }


def assume_up_to_date(record: Record, tracked: TrackedIncident, destination: str) -> None:
    """Count a destination as told everything about its own services, so that an upgrade pages nobody again."""
    own_services = set(tracked.routed.get(destination) or record.told)
    record.told = {
        service: replace(
            record.told[service],
            pages=alert.pages,
            changes=alert.changes,
            where_it_fails=tracked.where_it_fails(service),
        )
        for service in record.told
        if service in own_services and (alert := tracked.alerts.get(service))
    }
