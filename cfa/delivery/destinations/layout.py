"""Layout shared by the destinations: the colour of a message, its links, and the order of a digest (pure).

A notification's kind (``notify``) is "trigger" for a page, "update", "resolve" for the end of an incident, or "ticket"
for a problem that can wait.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import takewhile
from typing import Literal

from cfa.incidents.notification import Notification, by_incident
from cfa.messages.compose import compose
from cfa.messages.message import Link, Message, MessageContext
from fivenines_core.model.plain_text import shorten

Tone = Literal["failure", "warning", "info", "success"]
"""The colour of a message. The names are the notification types of the Apprise library."""

SYMBOLS: dict[Tone, str] = {"failure": "🔴", "warning": "🟠", "info": "🔵", "success": "🟢"}

_TONES: dict[str, Tone] = {"trigger": "failure", "update": "warning", "ticket": "info"}
_URGENCY = {"trigger": 0, "resolve": 1, "update": 2, "ticket": 3}


@dataclass(frozen=True, slots=True)
class WordedNotification:
    """A notification with its message.

    ``shorter_links`` can stand in for the message's link where that is too long. The best comes first.
    """

    notification: Notification
    message: Message
    shorter_links: tuple[Link, ...] = ()

    @property
    def tone(self) -> Tone:
        """The colour of the message. An end is green only if the recovery was measured, not merely declared."""
        if self.notification.is_end:
            return "success" if self.message.is_all_clear else "info"
        return _TONES[self.notification.notify]


def digest_entries(notifications: Sequence[Notification], context: MessageContext) -> list[WordedNotification]:
    """Return the entries of a digest: the most urgent incident first, and within an incident in the given order."""
    groups = sorted(by_incident(notifications).values(), key=lambda group: _urgency(_most_urgent_current(group)))
    return [_entry(notification, context) for group in groups for notification in group]


def digest_headline(entries: Sequence[WordedNotification]) -> WordedNotification:
    """Return the most urgent entry as the headline of a digest, with a count such as "(+2 more)" in its heading."""
    groups = list(by_incident(entry.notification for entry in entries).values())
    first = min(map(_most_urgent_current, groups), key=_urgency)
    message = next(entry.message for entry in entries if entry.notification is first)
    others = f" (+{len(entries) - 1} more)" if len(entries) > 1 else ""
    return WordedNotification(first, replace(message, heading=message.heading + others))


def shorten_before_links(text: str, links: Sequence[Link], max_chars: int) -> str:
    """Shorten a message's plain text, which ends with a line for each of these links, without cutting a link."""
    if len(text) <= max_chars:
        return text
    link_lines = [f"\n{link.label}: {link.url}" for link in links]
    words = text.removesuffix("".join(link_lines))
    # A link that would crowd out the words is left out.
    fair_share = max_chars // (len(links) + 1)
    ending = "".join(line for line in link_lines if len(line) <= fair_share)
    return shorten(words, max_chars - len(ending)) + ending


def _entry(notification: Notification, context: MessageContext) -> WordedNotification:
    incident_id = notification.incident.folded_into or notification.incident.id
    to_own_services = context.link("Details", incident_id, notification.services)
    to_whole_incident = context.link("Details", incident_id)
    return WordedNotification(notification, compose(notification, context), (to_own_services, to_whole_incident))


def _most_urgent_current(group: Sequence[Notification]) -> Notification:
    """Return the most urgent of an incident's notifications since it last ended or reopened.

    For a page and then a resolve, this is the resolve, because the page is out of date. For a page and then an update,
    it is the page.
    """
    has_ended = group[-1].is_end
    current = takewhile(lambda notification: notification.is_end == has_ended, reversed(group))
    return min(current, key=_urgency)


def _urgency(notification: Notification) -> tuple[int, float]:
    return _URGENCY[notification.notify], notification.at
