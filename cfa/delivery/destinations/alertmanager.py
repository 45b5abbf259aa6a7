"""Send notifications to Prometheus Alertmanager (API v2), to use its grouping, routing and silences (shell).

Alertmanager gets one alert for each service and page, so that it can route by service and notices every page.

A ``PagerEntry`` holds such an alert's service and labels, and a ``suffix`` that says which page or ticket it is for.
A notification has the open entries in ``told``, and those that it closes in ``ended``.
"""

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any

from cfa.config import CfaConfig
from cfa.config.destinations import NO_CREDENTIALS, Access, Destination
from cfa.delivery.destinations.alert import build_alert, fingerprint, rfc3339
from cfa.delivery.destinations.http import JsonPoster
from cfa.incidents.notification import Notification, PagerEntry
from cfa.messages.labels import CAUSE_LABEL
from cfa.messages.message import MessageContext
from cfa.messages.narrowing import narrowed
from fivenines_core.model.grouping import group_by

ALERTS = "/api/v2/alerts"
RESEND_SECONDS = 60.0
"""Interval at which a firing alert is resent, the same as in Prometheus."""
ENDS_AHEAD_SECONDS = 4 * RESEND_SECONDS
"""If the engine stops sending, the alert expires after four missed sends, as one from Prometheus does."""


class AlertmanagerDestination:
    """A destination that posts to ``URL/api/v2/alerts``. Each member of an Alertmanager cluster needs its own."""

    refresh_seconds: float | None = RESEND_SECONDS

    def __init__(self, name: str, url: str | Path, context: MessageContext, access: Access = NO_CREDENTIALS) -> None:
        self.name = name
        self._context = context
        self._poster = JsonPoster(url, access, ALERTS)

    async def send(self, notification: Notification, now: float) -> None:
        """Send the incident's open alerts, and end those that are over. Raises ``DeliveryFailed``.

        An alert's end is in the future while it is open, and in the past to resolve it.
        """
        open_until = now + ENDS_AHEAD_SECONDS
        ended_at = min(now, notification.incident.closed_at or now)
        # Alertmanager has not heard of an alert that opens and ends in one message. It gets both, to leave a trace.
        opened = {event.suffix for event in notification.events if event.action == "trigger"}
        if unheard := [entry for entry in notification.ended if entry.suffix in opened and notification.is_end]:
            await self._poster.post(self._alerts(notification, unheard, open_until))

        open_entries = [entry for told in notification.told for entry in told.entries]
        alerts = self._alerts(notification, open_entries, open_until)
        for alert in alerts:
            # Alertmanager passes on an alert with an old start at once, perhaps before its cause can inhibit it.
            if CAUSE_LABEL in alert["labels"]:
                alert["startsAt"] = rfc3339(now)
        alerts += self._alerts(notification, notification.ended, ended_at)
        if alerts:
            await self._poster.post(alerts)

    def _alerts(
        self, notification: Notification, entries: Iterable[PagerEntry], ends_at: float
    ) -> list[dict[str, Any]]:
        """Return one alert for each set of labels. The services of a ticket, for example, share theirs."""
        entries_by_labels = group_by(entries, lambda entry: fingerprint(entry.labels))
        return [build_alert(_about(notification, own), self._context, ends_at) for own in entries_by_labels.values()]

    async def close(self) -> None:
        """Close the HTTP connections."""
        await self._poster.close()


def _about(notification: Notification, entries: list[PagerEntry]) -> Notification:
    """Return the notification with the labels of these entries, and with only their services and the cause."""
    incident = notification.incident
    services = {entry.service for entry in entries}
    is_failing = any(each.service in services and each.state != "recovered" for each in incident.affected)
    shown = services | {incident.cause} if incident.cause and is_failing else services
    # An entry has no labels if its page was planned while this name stood for another kind of destination.
    labels = entries[0].labels or notification.labels
    own = replace(notification, incident=narrowed(incident, shown, notification.at), labels=labels)
    # The reason for one service's page, such as the end of its silence, is not true of the others.
    is_about_others = notification.announces and services.isdisjoint(notification.announces)
    if is_about_others:
        return replace(own, notify="update", reason=incident.reason)
    return own


def build(name: str, settings: Destination, _config: CfaConfig, context: MessageContext) -> AlertmanagerDestination:
    """Return the client for these settings."""
    return AlertmanagerDestination(name, settings.url_file or settings.url, context, settings)
