"""PagerDuty, by its Events API v2 (shell). 429 and 5xx are tried again, a refused event (400) only after a change.

The incident's id is the ``dedup_key``: whatever is sent twice, by whichever engine, is one incident there. Bounds of the API:
summary 1,024 characters, dedup_key 255, the whole event 512 kB.
"""

from pathlib import Path
from typing import Any

from cfa.config.destinations import OPEN, PAGERDUTY_URL, Access
from cfa.delivery.destinations.alert import incident_url, rfc3339
from cfa.delivery.destinations.http import JsonPoster, secret
from cfa.delivery.destinations.page_text import page_text
from cfa.incidents.notification import Notification


class PagerDutyDestination:
    """One event for each notification; the integration key comes from a file."""

    refresh_seconds: float | None = None

    def __init__(
        self,
        name: str,
        routing_key_file: Path,
        console_url: str,
        url: str = "",
        access: Access = OPEN,
        *,
        dedup_prefix: str = "",
    ) -> None:
        self.name = name
        self._key_file = routing_key_file
        self._console_url = console_url
        self._dedup_prefix = dedup_prefix
        self._poster = JsonPoster(url or PAGERDUTY_URL, access)

    async def send(self, notification: Notification, now: float) -> None:  # noqa: ARG002 -- the port's signature
        """One event; raises ``DeliveryFailed``."""
        await self._poster.post(event(notification, self._console_url, secret(self._key_file), self._dedup_prefix))

    async def close(self) -> None:
        """Closes the connections."""
        await self._poster.close()


SUMMARY_MOST, KEY_MOST, TEXT_MOST = 1024, 255, 20_000
SEVERITIES = {"page": "critical", "ticket": "warning", "watch": "info"}


def action(notification: Notification) -> str:
    """``trigger``, ``acknowledge`` or ``resolve``."""
    incident = notification.incident
    if notification.is_end:
        return "resolve"
    if notification.notify == "update" and incident.acknowledged_at is not None:
        return "acknowledge"
    return "trigger"


def event(notification: Notification, console_url: str, routing_key: str, dedup_prefix: str = "") -> dict[str, Any]:
    """The body of ``POST /v2/enqueue``."""
    incident = notification.incident
    found: dict[str, Any] = {
        "routing_key": routing_key,
        "event_action": action(notification),
        "dedup_key": (dedup_prefix + incident.id)[:KEY_MOST],
        "client": "fivenines",
        "client_url": incident_url(console_url, incident),
    }
    if found["event_action"] == "trigger":
        found["payload"] = {
            "summary": incident.summary[:SUMMARY_MOST],
            "source": ", ".join(f"{kind} {name}" for kind, name in incident.scope.items())
            or notification.labels["region"],
            "severity": SEVERITIES[incident.severity],
            "timestamp": rfc3339(incident.first_failure_at),
            "component": ", ".join(incident.operations) or incident.category,
            "group": notification.labels["region"],
            "class": notification.labels["alertname"],
            "custom_details": {"page": page_text(notification, console_url)[:TEXT_MOST], **notification.labels},
        }
        found["links"] = [{"href": incident_url(console_url, incident), "text": "the incident in the console"}]
    return found
