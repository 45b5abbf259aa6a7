"""Turn a notification into requests to Opsgenie's Alert API, which Jira Service Management shares (pure).

Every request names the alert by an alias made from the incident's id. Opsgenie keeps one open alert for each alias, so a
repeated request opens no second alert, and closing one needs no memory (https://docs.opsgenie.com/docs/alert-api).
A ticket has its own alias: if its incident later pages, that must be a new alert, or nobody would be notified.
"""

import html
from typing import Literal, NamedTuple

from cfa.delivery.destinations.layout import Entry
from cfa.incidents.notification import Notification
from fivenines_core.model.plain_text import shorten

MAX_MESSAGE_CHARS, MAX_DESCRIPTION_CHARS = 130, 15_000
TICKET_PRIORITY = 4


class AlertRequest(NamedTuple):
    """One request. ``text`` is the description of a new alert and otherwise a note."""

    action: Literal["create", "notes", "acknowledge", "close"]
    alias: str
    text: str
    message: str = ""


def alert_aliases(notification: Notification, dedup_prefix: str) -> list[str]:
    """Return the aliases of the alerts that a notification concerns. A resolution also ends an earlier ticket."""
    page_alias = dedup_prefix + notification.incident.id
    ticket_alias = f"{page_alias}.ticket"
    if notification.notify == "ticket":
        return [ticket_alias]
    return [page_alias, ticket_alias] if notification.is_end else [page_alias]


def alert_requests(entry: Entry, dedup_prefix: str) -> list[AlertRequest]:
    """Return the requests for one notification. Only a trigger or a new ticket opens an alert."""
    notification, message = entry.notification, entry.message
    aliases, text = alert_aliases(notification, dedup_prefix), _escape(message.text, MAX_DESCRIPTION_CHARS)
    if notification.is_end:
        return [AlertRequest("close", alias, text) for alias in aliases]
    (alias,) = aliases
    if notification.notify == "update":
        note = AlertRequest("notes", alias, text)
        is_acknowledged = notification.incident.acknowledged_at is not None
        return [note, AlertRequest("acknowledge", alias, "")] if is_acknowledged else [note]
    description = _escape(message.body, MAX_DESCRIPTION_CHARS)
    return [AlertRequest("create", alias, description, _escape(message.first_line, MAX_MESSAGE_CHARS))]


def _escape(text: str, max_chars: int) -> str:
    """Escape text for fields that Opsgenie reads as HTML, and shorten it without cutting an entity."""
    while (excess := len(escaped := html.escape(text, quote=False)) - max_chars) > 0:
        text = shorten(text, len(text) - max(1, excess // len("&amp;")))
    return escaped
