"""Judge a record by the promises of paging. Nothing here knows how fivenines works inside.

1. A service that is down and not muted is paged at each of its destinations in time (``owed.py``, ``tickets.py``).
2. An all-clear follows real recovery, and reaches everyone who was paged (``all_clears.py``, ``evidence.py``).
3. No page is needless, and news is repeated only after a crash or a lost response (``needless.py``).
4. Nothing about one service prevents or delays a message about another. So every rule looks at one service.
5. The downtime that fivenines shows is what the requests saw (``downtime.py``), and so are the times in its messages
   (``true_words.py``).

``probes.py`` has the rules about the requests that services get, and ``receivers.py`` those about the requests that
destinations get. ``allowances.py`` lists what passes all the same.
"""

from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from tests.worlds.record import Record
from tests.worlds.rules.all_clears import wrong_all_clears
from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.asking_pagerduty import ignored_acknowledgements
from tests.worlds.rules.blips import missing_pages_for_blips
from tests.worlds.rules.broken_destinations import wrong_news_of_broken_destinations
from tests.worlds.rules.downtime import wrong_downtime
from tests.worlds.rules.hours import ticket_out_of_hours
from tests.worlds.rules.needless import (
    count_withheld_pages,
    duplicate,
    needless_page,
    not_escalated,
    unexplained_escalation,
)
from tests.worlds.rules.owed import missing_messages
from tests.worlds.rules.probes import wrong_probes
from tests.worlds.rules.receivers import ignored_retry_after, unnoticed_by_alertmanager, wrong_for_pager
from tests.worlds.rules.released import pages_after_mutes
from tests.worlds.rules.tickets import missing_tickets, needless_ticket
from tests.worlds.rules.true_words import untrue_words
from tests.worlds.rules.truth import Truth, Violation
from tests.worlds.world import Destination


class Verdict(NamedTuple):
    """The broken promises of a world, earliest first, and how often each rule and each allowance applied in it."""

    violations: list[Violation]
    tested: Counter[str]
    allowed: Counter[Allowance]


def judge(record: Record) -> list[Violation]:
    """Return the broken promises, earliest first."""
    return examine(record).violations


def examine(record: Record) -> Verdict:
    """Apply every rule."""
    truth = Truth(record)
    violations = [Violation(record.world.seconds, "no_exception", error) for error in record.errors[:1]]
    violations += missing_messages(truth)
    violations += missing_pages_for_blips(truth)
    violations += missing_tickets(truth)
    violations += wrong_news_of_broken_destinations(truth)
    violations += ignored_acknowledgements(truth)
    violations += wrong_probes(truth)
    violations += wrong_downtime(truth)
    for destination in record.world.destinations:
        violations += _wrong_at(truth, destination)
    count_withheld_pages(truth)
    return Verdict(sorted(set(violations)), truth.tested, truth.allowed)


def _wrong_at(truth: Truth, destination: Destination) -> Iterator[Violation]:
    """Yield what is wrong with the messages that one destination got."""
    yield from wrong_all_clears(truth, destination)
    yield from pages_after_mutes(truth, destination)
    yield from untrue_words(truth, destination)
    yield from ignored_retry_after(truth, destination)
    if destination.kind == "alertmanager":
        yield from unnoticed_by_alertmanager(truth, destination)
    messages = truth.messages[destination.name]
    for number, message in enumerate(messages):
        yield from needless_page(truth, destination, message)
        yield from needless_ticket(truth, destination, message)
        yield from unexplained_escalation(truth, destination, message)
        yield from not_escalated(truth, destination, message)
        yield from ticket_out_of_hours(truth, destination, message)
        yield from duplicate(truth, message, messages[:number])
        if destination.is_pager:
            yield from wrong_for_pager(truth, destination, message, messages[:number])
