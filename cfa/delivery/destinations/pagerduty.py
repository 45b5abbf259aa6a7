"""Send notifications to PagerDuty through its Events API v2 (shell).

Status 429 and 5xx are temporary failures; a rejected event (400) can succeed only after a configuration change. The
``dedup_key`` is made from the incident's id, so PagerDuty opens only one incident if an event is sent twice, or by both alarm
engines of a redundant pair.

API limits: 1,024 characters of summary, 255 of dedup_key, and 512 kB for the event.
"""

from typing import Any

from cfa.config import CfaConfig
from cfa.config.destinations import NO_CREDENTIALS, PAGERDUTY_URL, Access, Destination
from cfa.delivery.destinations.alert import rfc3339
from cfa.delivery.destinations.http import JsonPoster, SecretSource, SecretText, read_secret
from cfa.delivery.destinations.layout import shorten_before_links
from cfa.incidents.notification import Notification, PagerEvent
from cfa.messages.compose import compose
from cfa.messages.message import Message, MessageContext
from fivenines_core.model.plain_text import shorten

MAX_SUMMARY_CHARS = 1024
MAX_KEY_CHARS = 255
MAX_TEXT_CHARS = 20_000
SEVERITIES = {"page": "critical", "ticket": "warning", "watch": "info"}


class PagerDutyDestination:
    """A destination that keeps one PagerDuty alert for each page, and one for each ticket."""

    refresh_seconds: float | None = None
    """None, because an open incident need not be sent again periodically."""

    def __init__(
        self,
        name: str,
        routing_key: SecretSource,
        context: MessageContext,
        url: str = "",
        access: Access = NO_CREDENTIALS,
        *,
        dedup_prefix: str = "",
    ) -> None:
        self.name = name
        self._key = routing_key
        self._context = context
        self._dedup_prefix = dedup_prefix
        self._poster = JsonPoster(url or PAGERDUTY_URL, access)

    async def send(self, notification: Notification, now: float) -> None:  # noqa: ARG002 -- part of the interface
        """Send the notification's events in order. Raises ``DeliveryFailed``."""
        for event in build_events(notification, self._context, read_secret(self._key), self._dedup_prefix):
            await self._poster.post(event)

    async def close(self) -> None:
        """Close the HTTP connections."""
        await self._poster.close()


def build_events(
    notification: Notification, context: MessageContext, routing_key: str, dedup_prefix: str = ""
) -> list[dict[str, Any]]:
    """Build the bodies for ``POST /v2/enqueue``."""
    message = compose(notification, context)
    bodies = (_build_event(notification, event, message, dedup_prefix) for event in notification.events)
    return [{"routing_key": routing_key, **body} for body in bodies]


def dedup_key(prefix: str, incident_id: str, suffix: str) -> str:
    """Return the key by which PagerDuty knows a page or a ticket."""
    # The suffix tells an incident's ticket and pages apart, so a key that is too long is cut before the suffix.
    chars_before_suffix = MAX_KEY_CHARS - len(suffix)
    return (prefix + incident_id)[:chars_before_suffix] + suffix


def _build_event(notification: Notification, event: PagerEvent, message: Message, dedup_prefix: str) -> dict[str, Any]:
    incident = notification.incident
    action: str = event.action
    # PagerDuty has no update. A trigger for an open alert adds to it, and wakes nobody. Once somebody has
    # acknowledged the incident here, the update passes that on, so that PagerDuty stops escalating.
    if action == "update":
        action = "trigger" if incident.acknowledged_at is None else "acknowledge"
    body: dict[str, Any] = {
        "event_action": action,
        "dedup_key": dedup_key(dedup_prefix, incident.id, event.suffix),
        "client": "fivenines",
        "client_url": message.link.url,
    }
    if action == "trigger":
        body["payload"] = _payload(notification, message)
        body["links"] = [{"href": link.url, "text": link.label} for link in message.links]
    return body


def _payload(notification: Notification, message: Message) -> dict[str, Any]:
    incident = notification.incident
    region = notification.labels["region"]
    # Only a test needs its heading, so that nobody takes it for an outage.
    summary = f"{message.heading} {message.title}" if incident.is_test else message.title
    scope = ", ".join(f"{kind} {name}" for kind, name in incident.scope.items())
    return {
        "summary": shorten(summary, MAX_SUMMARY_CHARS),
        "source": scope or region,
        # An incident that is over is sent only for the record, so it gets the lowest severity.
        "severity": SEVERITIES[incident.severity] if incident.state == "open" else "info",
        "timestamp": rfc3339(incident.first_failure_at),
        "component": ", ".join(incident.operations) or incident.category,
        "group": region,
        "class": notification.labels["alertname"],
        # ``cfa.pagerduty`` reads the destination back, to tell apart two teams' alerts that have the same key.
        "custom_details": {**_details(message), **notification.labels, "sent_to": notification.destination},
    }


def _details(message: Message) -> dict[str, Any]:
    """Return a field for each part of the message, and the whole text in ``page`` for PagerDuty's rules to match."""
    details: dict[str, Any] = {"Status": message.lead}
    if message.services:
        details["Services"] = [f"{row.service}: {row.text}" for row in message.services]
    for label, text, _is_quote in message.facts:
        # Facts with the same label share one field, with a line for each.
        field_text = f"{details[label]}\n{text}" if label in details else text
        details[label] = shorten(field_text, MAX_TEXT_CHARS)
    return details | {"page": shorten_before_links(message.text, message.links, MAX_TEXT_CHARS)}


def build(name: str, settings: Destination, config: CfaConfig, context: MessageContext) -> PagerDutyDestination:
    """Return the client for these settings."""
    key = settings.routing_key_file or SecretText(settings.routing_key or "")
    return PagerDutyDestination(name, key, context, settings.url, access=settings, dedup_prefix=config.dedup_prefix)
