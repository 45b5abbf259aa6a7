"""Lay out messages as Slack blocks (pure).

A message has a first line, a first paragraph (``lead``), a row for each service, *facts* (labelled lines, some of which
quote what a service sent) and links.

Slack's ``mrkdwn`` has no way to escape ``*``, ``_`` or a backtick, so text from users and services goes only into
``plain_text`` and ``rich_text`` elements, which Slack does not parse. Slack rejects a message in which any text is
empty or too long (https://docs.slack.dev/reference/block-kit/blocks).
"""

import re
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any

from cfa.delivery.destinations.layout import SYMBOLS, WordedNotification, digest_headline
from cfa.messages.message import Fact, Link
from fivenines_core.model.plain_text import shorten

MAX_SECTION_CHARS = 3000
MAX_FIELD_CHARS = 2000
MAX_URL_CHARS = 3000
ROWS_PER_SECTION = 5
"""A section holds ten fields, and a row takes two."""

# These three keep a message within Slack's 50 blocks.
MAX_SERVICES = 100
MAX_FACTS = 25
MAX_DIGEST_ENTRIES = 20

_SAFE_LABEL = re.compile(r"[^\W_](?:[^\W_]|[ -]){0,99}(?<! )")
r"""Up to 100 letters, digits, hyphens and inner spaces. ``[^\W_]`` is a letter or a digit, in any script."""

type Block = dict[str, Any]


def build_message(entry: WordedNotification) -> dict[str, Any]:
    """Build the message of one notification: header, lead, services, facts and links."""
    message = entry.message
    blocks = [_header(entry)]
    if message.lead:
        blocks.append({"type": "section", "text": _plain(message.lead, MAX_SECTION_CHARS)})
    services: list[tuple[str, str]] = list(message.services[:MAX_SERVICES])
    if len(message.services) > MAX_SERVICES:
        services.append(("…", f"+{len(message.services) - MAX_SERVICES}"))
    blocks += _table(services)
    blocks += _facts(message.facts[:MAX_FACTS])
    links = [link for link in (message.link, message.runbook) if link and len(link.url) <= MAX_URL_CHARS]
    if links:
        blocks.append(_links(links))
    return _payload(message.first_line, blocks)


def build_digest(entries: Sequence[WordedNotification]) -> dict[str, Any]:
    """Build one message for several notifications: each one's first line as a link to its incident, and its lead."""
    blocks: list[Block] = []
    for entry in entries:
        message = entry.message
        line = [
            {"type": "text", "text": f"{SYMBOLS[entry.tone]} "},
            {"type": "link", "url": message.link.url, "text": message.first_line, "style": {"bold": True}},
        ]
        blocks.append({"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": line}]})
        if message.lead:
            # ``brief`` is the lead, followed by the services that the first line does not name.
            blocks.append({"type": "context", "elements": [_plain(message.brief, MAX_FIELD_CHARS)]})
    # The headline is the most urgent entry, with a count of the others such as "(+2 more)".
    headline = digest_headline(entries)
    return _payload(headline.message.first_line, blocks)


def _payload(first_line: str, blocks: list[Block]) -> dict[str, Any]:
    """Return the request's body: the blocks, and the first line as the ``text`` that push notifications show."""
    # Slack would read an unescaped ``<...>`` in that text as a mention or a link.
    text = first_line.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    return {"text": text, "mrkdwn": False, "unfurl_links": False, "blocks": blocks}


def _plain(text: str, max_chars: int) -> Block:
    return {"type": "plain_text", "text": shorten(text, max_chars) or "-", "emoji": False}


def _header(entry: WordedNotification) -> Block:
    """Return the first line, after a symbol for the message's tone, such as failure or success."""
    text = f"{SYMBOLS[entry.tone]} {entry.message.first_line}"
    return {"type": "header", "text": {"type": "plain_text", "text": text, "emoji": False}}


def _facts(facts: Sequence[Fact]) -> Iterator[Block]:
    """Yield a block for each quote, and a table for each run of other facts."""
    # Slack would reject an empty quote, so it goes into the table, which shows a dash for it.
    for is_quote, group in groupby(facts, key=lambda fact: fact.is_quote and bool(fact.text)):
        if is_quote:
            yield from (_quote(fact) for fact in group)
        else:
            yield from _table([(fact.label, fact.text) for fact in group])


def _table(rows: Sequence[tuple[str, str]]) -> Iterator[Block]:
    """Yield sections of fields, which Slack shows in two columns: labels on the left, texts on the right."""
    for start in range(0, len(rows), ROWS_PER_SECTION):
        fields = []
        for label, text in rows[start : start + ROWS_PER_SECTION]:
            fields += [_label(label), _plain(text, MAX_FIELD_CHARS)]
        yield {"type": "section", "fields": fields}


def _label(text: str) -> Block:
    """Return a label in bold, unless it has a character that could be markup."""
    if _SAFE_LABEL.fullmatch(text):
        return {"type": "mrkdwn", "text": f"*{text}*", "verbatim": True}
    return _plain(text, MAX_FIELD_CHARS)


def _quote(fact: Fact) -> Block:
    label = {"type": "text", "text": fact.label, "style": {"bold": True}}
    text = {"type": "text", "text": shorten(fact.text, MAX_SECTION_CHARS)}
    elements = [{"type": "rich_text_section", "elements": [label]}, {"type": "rich_text_quote", "elements": [text]}]
    return {"type": "rich_text", "elements": elements}


def _links(links: Sequence[Link]) -> Block:
    """Return a line of links. They are not buttons, because Slack shows a warning if no server responds to a click."""
    line: list[Block] = []
    for link in links:
        if line:
            line.append({"type": "text", "text": "  ·  "})
        line.append({"type": "link", "url": link.url, "text": link.label, "style": {"bold": True}})
    return {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": line}]}
