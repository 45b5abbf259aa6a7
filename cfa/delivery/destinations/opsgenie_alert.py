"""Turn a notification into requests to Opsgenie's Alert API, which Jira Service Management shares (pure).

Every request names the alert by an alias made from the incident's id. Opsgenie keeps one open alert for each alias, so
a repeated request opens no second alert, and no id of Opsgenie's has to be stored in order to close the alert
(https://docs.opsgenie.com/docs/alert-api).

An incident's ticket and each of its pages have their own aliases, which differ in a suffix. Each must be a new alert,
or nobody would be notified.
"""

import html
from collections.abc import Sequence
from typing import Literal, NamedTuple

from cfa.delivery.destinations.layout import WordedNotification, shorten_before_links
from cfa.incidents.notification import TICKET_SUFFIX
from cfa.messages.message import Link

MAX_MESSAGE_CHARS = 130
MAX_DESCRIPTION_CHARS = 15_000
TICKET_PRIORITY = 4
"""Opsgenie's priority P4 (low), which :mod:`cfa.delivery.destinations.apprise_plugin` gives to non-urgent alerts."""


class AlertRequest(NamedTuple):
    """One request, which :mod:`cfa.delivery.destinations.apprise_plugin` sends.

    ``text`` is the description of a new alert, or a note to add to an existing one. Only "create" uses ``message``,
    which is the alert's title, and ``is_urgent``, which is true for a page.
    """

    action: Literal["create", "notes", "acknowledge", "close"]
    alias: str
    text: str
    message: str = ""
    is_urgent: bool = False


def alert_requests(entry: WordedNotification, dedup_prefix: str) -> list[AlertRequest]:
    """Return the requests for one notification.

    The notification's ``events`` each say whether to open ("trigger"), update or resolve an alert, and give the suffix
    of that alert's alias. ``dedup_prefix`` keeps apart the aliases of regions that share an Opsgenie account.
    """
    notification = entry.notification
    # A message's ``text`` is all of it: its ``first_line`` and its ``body``.
    note = _escape(entry.message.text, MAX_DESCRIPTION_CHARS, entry.message.links)
    requests = []
    for action, suffix in notification.events:
        alias = dedup_prefix + notification.incident.id + suffix
        if action == "trigger":
            title = _escape(entry.message.first_line, MAX_MESSAGE_CHARS)
            description = _escape(entry.message.body, MAX_DESCRIPTION_CHARS, entry.message.links)
            # An outage that is already over must wake nobody.
            is_urgent = suffix != TICKET_SUFFIX and not notification.is_end
            requests.append(AlertRequest("create", alias, description, title, is_urgent))
        elif action == "resolve":
            requests.append(AlertRequest("close", alias, note))
        else:  # "update"
            requests.append(AlertRequest("notes", alias, note))
            if notification.incident.acknowledged_at is not None:
                requests.append(AlertRequest("acknowledge", alias, text=""))
    return requests


def _escape(text: str, max_chars: int, links: Sequence[Link] = ()) -> str:
    """Escape text for fields that Opsgenie reads as HTML, and shorten it without cutting an entity or a link."""
    shortened = text
    while True:
        escaped = html.escape(shortened, quote=False)
        excess = len(escaped) - max_chars
        if excess <= 0:
            return escaped
        # Escaping turns one character into at most five, so removing a fifth of the excess never removes too much. The
        # loop repeats until the text fits.
        chars_to_remove = max(1, excess // len("&amp;"))
        shortened = shorten_before_links(text, links, len(shortened) - chars_to_remove)
