"""Layout shared by the destinations: a message that is safe to display, and the digest of several (pure)."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import takewhile
from typing import Literal

from cfa.incidents.notification import Notification
from cfa.messages.compose import compose
from cfa.messages.message import Fact, Link, Message, MessageContext, ServiceRow

Tone = Literal["failure", "warning", "info", "success"]
"""The colour of a message. The names are Apprise's notification types."""

SYMBOLS: dict[Tone, str] = {"failure": "🔴", "warning": "🟠", "info": "🔵", "success": "🟢"}

_TONES: dict[str, Tone] = {"trigger": "failure", "update": "warning", "resolve": "success", "ticket": "info"}
_URGENCY = {"trigger": 0, "resolve": 1, "update": 2, "ticket": 3}
_WHITESPACE = re.compile(r"[\t\n\r\u2028\u2029]+")
_UNPRINTABLE = re.compile(r"[\x00-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff]")
"""Control characters, overrides of the writing direction, and surrogates, which UTF-8 cannot encode."""


def printable(text: str) -> str:
    """Put text on one line and spell out its control characters, so that it cannot pass for other output."""
    return _UNPRINTABLE.sub(lambda match: ascii(match[0])[1:-1], _WHITESPACE.sub(" ", text))


def shorten(text: str, max_chars: int) -> str:
    """Cut text to ``max_chars``, with an ellipsis if anything is missing."""
    return text if len(text) <= max_chars else f"{text[: max_chars - 1].rstrip()}…"


def message_of(notification: Notification, context: MessageContext) -> Message:
    """Compose a notification's message, with every field :func:`printable`."""
    message = compose(notification, context)
    return replace(
        message,
        title=printable(message.title),
        lead=printable(message.lead),
        services=tuple(ServiceRow(*map(printable, row)) for row in message.services),
        facts=tuple(Fact(printable(label), printable(text), is_quote) for label, text, is_quote in message.facts),
        link=Link(*map(printable, message.link)),
        runbook=message.runbook and Link(*map(printable, message.runbook)),
    )


def tone_of(notification: Notification) -> Tone:
    """Return a notification's colour. Merging into another incident ends this one, but is no recovery."""
    if notification.is_end:
        return "info" if notification.incident.folded_into else "success"
    return _TONES[notification.notify]


@dataclass(frozen=True, slots=True)
class Entry:
    """A notification with its message."""

    notification: Notification
    message: Message

    @property
    def tone(self) -> Tone:
        """The colour of the message."""
        return tone_of(self.notification)


def digest_entries(notifications: Sequence[Notification], context: MessageContext) -> list[Entry]:
    """Order notifications for a digest: the most urgent incident first, and each incident's own in their order."""
    groups = sorted(_by_incident(notifications), key=lambda group: _urgency(_most_urgent_current(group)))
    return [Entry(notification, message_of(notification, context)) for group in groups for notification in group]


def digest_headline(entries: Sequence[Entry]) -> Entry:
    """Return the entry that stands for a digest, with the number of the others in its heading."""
    groups = _by_incident([entry.notification for entry in entries])
    first = min(map(_most_urgent_current, groups), key=_urgency)
    message = next(entry.message for entry in entries if entry.notification is first)
    others = f" (+{len(entries) - 1} more)" if len(entries) > 1 else ""
    return Entry(first, replace(message, heading=message.heading + others))


def _by_incident(notifications: Sequence[Notification]) -> list[list[Notification]]:
    groups: dict[str, list[Notification]] = {}
    for notification in notifications:
        groups.setdefault(notification.incident.id, []).append(notification)
    return list(groups.values())


def _most_urgent_current(group: Sequence[Notification]) -> Notification:
    """Return the most urgent of an incident's notifications since it last ended or reopened."""
    return min(takewhile(lambda earlier: earlier.is_end == group[-1].is_end, reversed(group)), key=_urgency)


def _urgency(notification: Notification) -> tuple[int, float]:
    return _URGENCY[notification.notify], notification.at
