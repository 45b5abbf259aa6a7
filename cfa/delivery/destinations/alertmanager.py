"""Prometheus' Alertmanager, API v2: grouping, routing and silencing as people already have it (shell)."""

from pathlib import Path

from cfa.config.destinations import OPEN, Access
from cfa.delivery.destinations.alert import alert
from cfa.delivery.destinations.http import JsonPoster
from cfa.incidents.notification import Notification

ALERTS = "/api/v2/alerts"
RESEND_SECONDS = 60.0
"""Prometheus sends a firing alert every minute; so do we."""
ENDS_AHEAD_SECONDS = 4 * RESEND_SECONDS
"""If we fall silent, the alert ends by itself after four missed sends, as Prometheus' does."""


class AlertmanagerDestination:
    """Posts to ``URL/api/v2/alerts``; one URL each for every member of a cluster."""

    refresh_seconds: float | None = RESEND_SECONDS

    def __init__(self, name: str, url: str | Path, console_url: str, access: Access = OPEN) -> None:
        self.name = name
        self._console_url = console_url
        self._poster = JsonPoster(url, access, ALERTS)

    async def send(self, notification: Notification, now: float) -> None:
        """One POST: an end ends the alert when the incident ended, anything else keeps it alive; raises ``DeliveryFailed``."""
        over_at = min(now, notification.incident.closed_at or now)
        ends_at = over_at if notification.is_end else now + ENDS_AHEAD_SECONDS
        await self._poster.post([alert(notification, self._console_url, ends_at)])

    async def close(self) -> None:
        """Closes the connections."""
        await self._poster.close()
