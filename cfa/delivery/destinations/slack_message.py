"""Format notifications as a Slack message: a plain fallback text, and blocks that are readable on a phone (pure).

API limits: 50 blocks, 150 characters in a header and 3,000 in a section
(https://docs.slack.dev/reference/block-kit/blocks).
"""

import re
from collections.abc import Sequence
from typing import Any

from cfa.delivery.destinations.alert import incident_url
from cfa.delivery.destinations.page_text import headline, page_text
from cfa.incidents.notification import Notification

MAX_HEADER_CHARS, MAX_SECTION_CHARS, MAX_SUMMARY_CHARS = 150, 2900, 200
EMOJI = {"trigger": ":red_circle:", "update": ":large_orange_circle:", "ticket": ":ticket:"}


def escape(text: str, limit: int = MAX_SECTION_CHARS) -> str:
    """Escape the three characters that Slack treats as markup, and truncate without splitting an entity."""
    safe = text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    return re.sub(r"&\w*$", "", safe[:limit])


def _emoji(notification: Notification) -> str:
    return ":large_green_circle:" if notification.is_end else EMOJI[notification.notify]


def build_message(notification: Notification, console_url: str) -> dict[str, Any]:
    """Build the message for one notification: a headline, the page text and a button to the console."""
    first, *lines = page_text(notification, console_url).splitlines()
    body = escape("\n".join(lines))
    return {
        "text": escape(f"{headline(notification)}\n{notification.incident.summary}"),
        "blocks": [
            {"type": "header", "text": {"type": "plain_text", "text": first[:MAX_HEADER_CHARS], "emoji": False}},
            _section(f"{_emoji(notification)} *{escape(notification.incident.summary, 1000)}*"),
            _section(f"```{body}```"),
            _button(notification, console_url),
        ],
    }


def build_digest(notifications: Sequence[Notification], console_url: str) -> dict[str, Any]:
    """Build one message for several notifications: a line for each, pages first."""
    title = title_of(*sort_by_urgency(notifications))[:MAX_HEADER_CHARS]
    lines = [
        f"{_emoji(notification)} <{incident_url(console_url, notification.incident)}|{escape(notification.key)}> {escape(notification.incident.summary, MAX_SUMMARY_CHARS)}"
        for notification in sort_by_urgency(notifications)
    ]
    sections = [""]
    for line in lines:
        if len(sections[-1]) + len(line) >= MAX_SECTION_CHARS:
            sections.append("")
        sections[-1] += f"{line}\n"
    header = {"type": "header", "text": {"type": "plain_text", "text": title}}
    return {"text": escape(title), "blocks": [header, *map(_section, sections)]}


def _section(text: str) -> dict[str, Any]:
    """Build a text block. ``verbatim`` stops an @here in a service's response from becoming a mention."""
    return {"type": "section", "text": {"type": "mrkdwn", "text": text, "verbatim": True}}


def title_of(first: Notification, *more: Notification) -> str:
    """Return a title with severity, service and failure. For several notifications, it describes the first."""
    urgency = "RESOLVED" if more and first.is_end else first.labels["severity"].upper()
    others = f" (+{len(more)} more)" if more else ""
    return f"{'TEST ' if first.incident.is_test else ''}{urgency}{others} {first.title or first.incident.summary}"


def sort_by_urgency(notifications: Sequence[Notification]) -> list[Notification]:
    """Sort notifications: new pages, then resolves, then updates and tickets, each group by time."""
    rank = {"trigger": 0, "resolve": 1, "update": 2, "ticket": 3}
    return sorted(notifications, key=lambda notification: (rank[notification.notify], notification.at))


def _button(notification: Notification, console_url: str) -> dict[str, Any]:
    url = incident_url(console_url, notification.incident)
    button = {"type": "button", "text": {"type": "plain_text", "text": "Open the incident"}, "url": url}
    return {"type": "actions", "elements": [button]}
