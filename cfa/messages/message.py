"""Define a message: what people are told about an incident, independent of any channel (pure).

Every field is one printable line of plain text that may come from a user or a monitored service. Each channel escapes it in its own way.
"""

from dataclasses import dataclass
from typing import NamedTuple
from urllib.parse import quote

from fivenines_core.model.inventory import Inventory
from fivenines_core.model.plain_text import shorten

MAX_FIRST_LINE_CHARS = 100
MAX_QUOTE_WORDS, MAX_QUOTE_CHARS = 14, 120
MAX_QUERY_CHARS = 1_000
"""Channels cut or drop a long link, so one with more services than fit leads to the whole incident."""


@dataclass(frozen=True, slots=True)
class MessageContext:
    """The settings that messages need besides the incident.

    ``is_stored`` is False for a test page that bypasses the alarm engine, so that the console does not know it.
    """

    console_url: str
    inventory: Inventory = Inventory()  # noqa: RUF009 -- immutable
    is_stored: bool = True

    def incident_url(self, incident_id: str, services: tuple[str, ...] = ()) -> str:
        """Return the address of an incident in the console, or that of the console if the incident is not stored."""
        home = f"{self.console_url.rstrip('/')}/"
        names = quote(",".join(services), safe=",")
        query = f"?services={names}" if 0 < len(names) <= MAX_QUERY_CHARS else ""
        return f"{home}incidents/{incident_id}{query}" if self.is_stored else home

    def link(self, label: str, incident_id: str, services: tuple[str, ...] = ()) -> Link:
        """Return the link to :meth:`incident_url`."""
        return Link(label if self.is_stored else "Console", self.incident_url(incident_id, services))


class Fact(NamedTuple):
    """A labelled line, such as ``Error budget: 12 % used``. ``is_quote`` marks text that a service sent."""

    label: str
    text: str
    is_quote: bool = False


class Link(NamedTuple):
    """A labelled http(s) address."""

    label: str
    url: str


class ServiceRow(NamedTuple):
    """One of several services in an incident, and how it fails."""

    service: str
    text: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Message:
    """One message, in reading order.

    ``heading`` is its kind, such as ``PAGE``, and ``title`` says what happened. ``lead`` says since when and how bad it
    is. ``link`` leads to the incident in the console. ``is_all_clear`` is true only for an end that was measured.
    ``change`` says in a word or two what is new since the last message.
    """

    heading: str
    title: str
    change: str = ""
    lead: str
    services: tuple[ServiceRow, ...] = ()
    facts: tuple[Fact, ...] = ()
    link: Link
    runbook: Link | None = None
    is_all_clear: bool = False

    @property
    def first_line(self) -> str:
        """The heading and the title, shortened to fit a lock screen. An update adds what has changed."""
        change = f" ({self.change})" if self.change and self.heading == "UPDATE" else ""
        return shorten(f"{self.heading} {self.title}", MAX_FIRST_LINE_CHARS - len(change)) + change

    @property
    def brief(self) -> str:
        """The lead and the services that the title leaves out, on one line, for a message that combines several."""
        # With a space on both sides of every name, "api" is not found within "api-v2".
        spaced_first_line = self.first_line.replace(",", " ").replace(":", " ") + " "
        rows = (row for row in self.services if f" {row.service} " not in spaced_first_line)
        return " ".join((self.lead, *(f"{row.service}: {row.text}." for row in rows)))

    @property
    def links(self) -> tuple[Link, ...]:
        """The runbook, if there is one, and the incident."""
        return (self.runbook, self.link) if self.runbook else (self.link,)

    @property
    def body(self) -> str:
        """Everything after the first line, as plain text."""
        width = max((len(row.service) for row in self.services), default=0)
        rows = [f"{row.service:<{width}}  {row.text}" for row in self.services]
        facts = [
            f'{fact.label}: "{fact.text}"' if fact.is_quote else f"{fact.label}: {fact.text}" for fact in self.facts
        ]
        return "\n".join([self.lead, *rows, *facts, *(f"{link.label}: {link.url}" for link in self.links)])

    @property
    def text(self) -> str:
        """The whole message as plain text."""
        return f"{self.first_line}\n\n{self.body}"
