"""Send notifications to PagerDuty through its Events API v2 (shell).

Status 429 and 5xx are temporary failures; a rejected event (400) can succeed only after a configuration change. The
incident id is the ``dedup_key``, so an event that is sent twice, by either engine of a pair, makes one incident there.
API limits: 1,024 characters of summary, 255 of dedup_key, and 512 kB for the event.
"""

from pathlib import Path
from typing import Any

from cfa.config.destinations import NO_CREDENTIALS, PAGERDUTY_URL, Access
from cfa.delivery.destinations.alert import incident_url, rfc3339
from cfa.delivery.destinations.http import JsonPoster, read_secret
from cfa.delivery.destinations.page_text import page_text
from cfa.incidents.notification import Notification


class PagerDutyDestination:
    """A destination that sends one PagerDuty event per notification. The integration key is read from a file."""

    refresh_seconds: float | None = None

    def __init__(
        self,
        name: str,
        routing_key_file: Path,
        console_url: str,
        url: str = "",
        access: Access = NO_CREDENTIALS,
        *,
        dedup_prefix: str = "",
    ) -> None:
        self.name = name
        self._key_file = routing_key_file
        self._console_url = console_url
        self._dedup_prefix = dedup_prefix
        self._poster = JsonPoster(url or PAGERDUTY_URL, access)

    async def send(self, notification: Notification, now: float) -> None:  # noqa: ARG002 -- the port's signature
        """Send one event. Raises ``DeliveryFailed``."""
        await self._poster.post(
            build_event(notification, self._console_url, read_secret(self._key_file), self._dedup_prefix)
        )

    async def close(self) -> None:
        """Close the HTTP connections."""
        await self._poster.close()


MAX_SUMMARY_CHARS, MAX_KEY_CHARS, MAX_TEXT_CHARS = 1024, 255, 20_000
SEVERITIES = {"page": "critical", "ticket": "warning", "watch": "info"}


def event_action(notification: Notification) -> str:
    """Return the PagerDuty action for a notification: ``trigger``, ``acknowledge`` or ``resolve``."""
    incident = notification.incident
    if notification.is_end:
        return "resolve"
    if notification.notify == "update" and incident.acknowledged_at is not None:
        return "acknowledge"
    return "trigger"


def build_event(
    notification: Notification, console_url: str, routing_key: str, dedup_prefix: str = ""
) -> dict[str, Any]:
    """Build the body of ``POST /v2/enqueue``."""
    incident = notification.incident
    body: dict[str, Any] = {
        "routing_key": routing_key,
        "event_action": event_action(notification),
        "dedup_key": (dedup_prefix + incident.id)[:MAX_KEY_CHARS],
        "client": "fivenines",
        "client_url": incident_url(console_url, incident),
    }
    if body["event_action"] == "trigger":
        body["payload"] = {
            "summary": incident.summary[:MAX_SUMMARY_CHARS],
            "source": ", ".join(f"{kind} {name}" for kind, name in incident.scope.items())
            or notification.labels["region"],
            "severity": SEVERITIES[incident.severity],
            "timestamp": rfc3339(incident.first_failure_at),
            "component": ", ".join(incident.operations) or incident.category,
            "group": notification.labels["region"],
            "class": notification.labels["alertname"],
            "custom_details": {"page": page_text(notification, console_url)[:MAX_TEXT_CHARS], **notification.labels},
        }
        body["links"] = [{"href": incident_url(console_url, incident), "text": "the incident in the console"}]
    return body
