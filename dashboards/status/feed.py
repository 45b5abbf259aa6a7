"""Write the status page's incidents, notices and maintenance as an Atom feed (RFC 4287) (pure).

Links are relative to the feed's own address, because only the reader knows under which host and path it is published.
"""

import uuid
from collections.abc import Iterator, Sequence
from datetime import datetime
from html import escape
from typing import NamedTuple
from xml.etree.ElementTree import Element, SubElement, tostring

from dashboards.status.wording import STATES, Wording, printable
from fivenines_core.model.status_page import MAIN_PAGE, StatusPage
from fivenines_core.wire.public_status import Summary

FILE_NAME = "feed.atom"


class _Entry(NamedTuple):
    updated: datetime
    published: datetime
    id: str
    title: str
    paragraphs: Sequence[str]


def feed_id(page: StatusPage, region: str | None) -> str:
    """Return the id of a page's feed. Customers' pages may share a title, so their ids follow their paths."""
    key = page.title if page.name == MAIN_PAGE else page.path
    return uuid.uuid5(uuid.NAMESPACE_URL, f"fivenines:{region or ''}:{key}").urn


def atom_feed(summary: Summary, own_id: str) -> bytes:
    """Return the feed. It changes only when an entry does; an empty one is dated at the start of the day."""
    entries = sorted(_entries(summary), reverse=True)
    feed = Element("feed", xmlns="http://www.w3.org/2005/Atom")
    _add(feed, "id", own_id)
    _add(feed, "title", summary.title)
    _add(
        feed, "updated", (entries[0].updated if entries else summary.at.replace(hour=0, minute=0, second=0)).isoformat()
    )
    _add(SubElement(feed, "author"), "name", summary.title)
    SubElement(feed, "link", rel="self", type="application/atom+xml", href=FILE_NAME)
    SubElement(feed, "link", rel="alternate", type="text/html", href="./")
    for entry in entries:
        element = SubElement(feed, "entry")
        _add(element, "id", f"urn:uuid:{entry.id}")
        _add(element, "title", entry.title)
        _add(element, "published", entry.published.isoformat())
        _add(element, "updated", entry.updated.isoformat())
        SubElement(element, "link", rel="alternate", type="text/html", href=f"./#{entry.id}")
        html = "".join(f"<p>{'<br>'.join(escape(text).splitlines())}</p>" for text in entry.paragraphs)
        _add(element, "content", html, type="html")
    document: bytes = tostring(feed, encoding="utf-8", xml_declaration=True)
    return document


def _entries(summary: Summary) -> Iterator[_Entry]:
    wording = Wording(summary)
    for incident in summary.incidents:
        updates = [f"{wording.time(update.at)}: {update.text}" for update in incident.updates]
        title = f"{wording.incident_title(incident)} ({STATES[incident.state].lower()})"
        paragraphs = [*wording.outage_lines(incident), *updates]
        yield _Entry(incident.updated_at, incident.started_at, incident.id, title, paragraphs)
    for notice in summary.notices:
        title = wording.notice_title(notice) + (" (ended)" if notice.ended_at else "")
        yield _Entry(notice.ended_at or notice.posted_at, notice.posted_at, notice.id, title, [notice.text])
    for window in summary.maintenance:
        title = f"{wording.maintenance_title(window)} ({STATES[window.state].lower()})"
        paragraphs = [wording.maintenance_line(window), *filter(None, [window.message])]
        yield _Entry(window.updated_at, window.announced_at, window.id, title, paragraphs)


def _add(parent: Element, tag: str, text: str, **attributes: str) -> None:
    SubElement(parent, tag, attributes).text = printable(text)
