"""Send notifications to Prometheus Alertmanager (API v2), to use its grouping, routing and silences (shell)."""

from pathlib import Path

from cfa.config import CfaConfig
from cfa.config.destinations import NO_CREDENTIALS, Access, Destination
from cfa.delivery.destinations.alert import build_alert
from cfa.delivery.destinations.http import JsonPoster
from cfa.incidents.notification import Notification
from cfa.messages.message import MessageContext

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
        """Open, extend or end the notification's alert. Raises ``DeliveryFailed``.

        A notification lists the ``events`` that it causes in a pager, such as "resolve, then trigger" for a second
        page. Each becomes one request, which sets the alert's end: in the past to resolve it, or else in the future.
        """
        ended_at = min(now, notification.incident.closed_at or now)
        # An all-clear may have two "resolve" events, one for the incident's page and one for its earlier ticket. Both
        # would be the same request here, so it is sent once. The ticket's alert expires, as it is no longer resent.
        ends = [ended_at if event.action == "resolve" else now + ENDS_AHEAD_SECONDS for event in notification.events]
        for ends_at in dict.fromkeys(ends):
            await self._poster.post([build_alert(notification, self._context, ends_at)])

    async def close(self) -> None:
        """Close the HTTP connections."""
        await self._poster.close()


def build(name: str, settings: Destination, _config: CfaConfig, context: MessageContext) -> AlertmanagerDestination:
    """Return the client for these settings."""
    return AlertmanagerDestination(name, settings.url_file or settings.url, context, settings)
