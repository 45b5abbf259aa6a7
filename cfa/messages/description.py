"""Define the description of an incident, and the phrases that all kinds of incident share (pure)."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from cfa.incidents.incident import Incident
from cfa.messages.message import MAX_QUOTE_CHARS, MAX_QUOTE_WORDS, Fact, Link, ServiceRow
from cfa.phrases.failures import failure_phrase
from cfa.phrases.names import MAX_NAME_CHARS, MAX_NAMES
from fivenines_core.model.formatting import duration, join_names, local_time
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.plain_text import shorten
from fivenines_core.model.reasons import REASONS
from fivenines_core.wire.incident import AffectedService, FailureExample
from fivenines_core.wire.title import with_name

_ERRNO = re.compile(r"\[Errno -?\d+\] *| *\(_ssl\.c:\d+\)")
"""What Python adds to an error's text and a message does not need, such as ``[Errno -2]`` and ``(_ssl.c:1006)``."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Description:
    """The wording of an open incident.

    ``topic`` is what fails, and ``problem`` says how. ``services`` are those whose owners and runbooks apply, the most
    relevant first. ``facts`` are sorted by importance, and ``steps`` in the order in which to take them. ``recovery``
    is the word for its end, as in "back after 3 min". ``spends_budget`` is true if it costs a store's budget.

    ``lead`` is the first paragraph, and ``rows`` is the table that is shown if several services fail.
    """

    topic: str
    named: str | None = None
    """What the title names before its colon, if it has that form."""
    problem: str
    lead: str
    services: tuple[str, ...] = ()
    rows: tuple[ServiceRow, ...] = ()
    where: tuple[Fact, ...] = ()
    """The facts that say where the fault is. Every message about the open incident has them."""
    facts: tuple[Fact, ...] = ()
    steps: tuple[str, ...]
    recovery: str = "back"
    spends_budget: bool = False
    console_link: Link | None = None
    """A path in the console that is of more use than the incident's own page."""

    @property
    def title(self) -> str:
        """One line with the failing name and its problem."""
        return self.problem if self.named is None else with_name(self.named, self.problem)


@dataclass(frozen=True, slots=True)
class Situation:
    """An incident at the time ``at``, and the inventory that has its services' titles and the time zone."""

    incident: Incident
    inventory: Inventory
    at: float

    def time(self, at: float) -> str:
        """Format a time in the reader's time zone, with its date unless that is today."""
        return local_time(at, self.inventory.time_zone, self.at)

    @property
    def since(self) -> str:
        """The start and the duration so far: ``since 01:52:14 UTC (31 s)``."""
        return self.since_time(self.incident.first_failure_at)

    def since_time(self, began: float) -> str:
        """Format a start and the duration since then."""
        return f"since {self.time(began)} ({duration(self.at - began)})"

    def names(self, services: Sequence[str]) -> str:
        """List services by their titles, or count them if that would be long."""
        titles = [shorten(self.inventory.title_of(name), MAX_NAME_CHARS) for name in services]
        is_short = len(titles) == 1 or (len(titles) <= MAX_NAMES and len(join_names(titles)) <= MAX_NAME_CHARS)
        return join_names(titles) if is_short else f"{len(titles)} services"


def went_down_at(affected_services: Sequence[AffectedService]) -> float | None:
    """Return the start of a total outage that followed other failures, or None unless every service had one."""
    starts = [
        each.down_since for each in affected_services if each.down_since and each.since and each.down_since > each.since
    ]
    return min(starts) if starts and len(starts) == len(affected_services) else None


def latest_start(affected: AffectedService, incident: Incident) -> float:
    """Return when a service's latest outage began. If the service flaps, its alert has begun with an earlier one."""
    since = affected.since or incident.first_failure_at
    return max(since, affected.returns.since) if affected.returns else since


def response_facts(example: FailureExample | None) -> Iterator[Fact]:
    """Yield the facts about a failed response: where redirects led, what was wrong, and an excerpt of its body."""
    if example is None:
        return
    reason = REASONS.get(example.reason)
    if example.redirected_to:
        yield Fact("Redirected to", example.redirected_to, is_quote=True)
    is_in_title = example.detail == failure_phrase(example.reason, [example])
    needs_detail = reason is None or reason.has_detail
    has_harmless_status = example.status and example.status < 400  # such a status does not explain the failure
    if example.detail and not is_in_title and (needs_detail or has_harmless_status):
        yield Fact("Detail", _ERRNO.sub("", example.detail), is_quote=True)
    if example.body and example.reason == "command_failed":
        yield Fact("Output", last_words(example.body), is_quote=True)
    elif example.body:
        yield Fact("Response", example.body, is_quote=True)


def last_words(output: str) -> str:
    """Shorten a program's output to the length of a quote, keeping its end."""
    words = " ".join(output.split()[-MAX_QUOTE_WORDS:])
    room = MAX_QUOTE_CHARS - len("…")
    end = words[-room:].lstrip()
    return end if end == output else f"…{end}"
