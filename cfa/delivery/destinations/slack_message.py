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

HEADER_MOST, SECTION_MOST, SUMMARY_MOST = 150, 2900, 200
MARKS = {"trigger": ":red_circle:", "update": ":large_orange_circle:", "ticket": ":ticket:"}


def escaped(text: str, most: int = SECTION_MOST) -> str:
    """Escape the three characters that Slack treats as markup, and truncate without splitting an entity."""
    safe = text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    return re.sub(r"&\w*$", "", safe[:most])


def _mark(notification: Notification) -> str:
    return ":large_green_circle:" if notification.is_end else MARKS[notification.notify]


def message(notification: Notification, console_url: str) -> dict[str, Any]:
    """Build the message for one notification: a headline, the page text and a button to the console."""
    first, *lines = page_text(notification, console_url).splitlines()
    body = escaped("\n".join(lines))
    return {
        "text": escaped(f"{headline(notification)}\n{notification.incident.summary}"),
        "blocks": [
            {"type": "header", "text": {"type": "plain_text", "text": first[:HEADER_MOST], "emoji": False}},
            _section(f"{_mark(notification)} *{escaped(notification.incident.summary, 1000)}*"),
            _section(f"```{body}```"),
            _button(notification, console_url),
        ],
    }


def together(notifications: Sequence[Notification], console_url: str) -> dict[str, Any]:
    """Build one message for several notifications: a line for each, pages first."""
    title = title_of(*ordered(notifications))[:HEADER_MOST]
    lines = [
        f"{_mark(notification)} <{incident_url(console_url, notification.incident)}|{escaped(notification.key)}> {escaped(notification.incident.summary, SUMMARY_MOST)}"
        for notification in ordered(notifications)
    ]
    sections = [""]
    for line in lines:
        if len(sections[-1]) + len(line) >= SECTION_MOST:
            sections.append("")
        sections[-1] += f"{line}\n"
    header = {"type": "header", "text": {"type": "plain_text", "text": title}}
    return {"text": escaped(title), "blocks": [header, *map(_section, sections)]}


def _section(text: str) -> dict[str, Any]:
    """Build a text block. ``verbatim`` stops an @here in a service's response from becoming a mention."""
    return {"type": "section", "text": {"type": "mrkdwn", "text": text, "verbatim": True}}


def title_of(first: Notification, *more: Notification) -> str:
    """Return a title with severity, service and failure. For several notifications, it describes the first."""
    urgency = "RESOLVED" if more and first.is_end else first.labels["severity"].upper()
    others = f" (+{len(more)} more)" if more else ""
    return f"{'TEST ' if first.incident.is_test else ''}{urgency}{others} {first.title or first.incident.summary}"


def ordered(notifications: Sequence[Notification]) -> list[Notification]:
    """Sort notifications: new pages, then resolves, then updates and tickets, each group by time."""
    rank = {"trigger": 0, "resolve": 1, "update": 2, "ticket": 3}
    return sorted(notifications, key=lambda notification: (rank[notification.notify], notification.at))


def _button(notification: Notification, console_url: str) -> dict[str, Any]:
    url = incident_url(console_url, notification.incident)
    button = {"type": "button", "text": {"type": "plain_text", "text": "Open the incident"}, "url": url}
    return {"type": "actions", "elements": [button]}
