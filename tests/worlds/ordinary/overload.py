"""An overload that grows is one incident. It pages again only to say that it is worse, and ends with one all-clear."""

import re
from collections.abc import Iterator
from itertools import pairwise

from tests.worlds.record import Record
from tests.worlds.rules.messages import Message, read_messages
from tests.worlds.rules.truth import SLACK, Violation
from tests.worlds.world import Event, Service

SPANS = 3
"""A partial failure is found, and found to be over, in so many spans."""
HEALTHY_SECONDS = 60
CLEARLY_WORSE = 1.5
"""A share must have grown by this factor."""
SHARE = re.compile(r"([\d.]+) % of probes")


def wrong_messages_for_overload(record: Record) -> Iterator[Violation]:
    """Judge what each destination hears of the world's one service."""
    (service,) = record.world.services
    phases = record.world.happenings(("overload",), service.name)
    everything = read_messages(record)
    for destination in record.world.destinations:
        messages = [each for each in everything if each.destination == destination.name]
        pages = [each for each in messages if each.kind == "page"]
        deadline = phases[-1].at + _seconds_to_notice(service)
        if not any(each.at <= deadline for each in pages):
            yield Violation(deadline, "lost_page", f"{destination.name} is not paged although {phases[-1]}")
        yield from _wrong_endings(service, phases[-1], messages)
        if not destination.is_pager:
            yield from _further_incidents(messages)
            yield from _pages_without_news(pages)


def _span(service: Service) -> float:
    return max(service.page_after or 3, service.every)


def _seconds_to_notice(service: Service) -> float:
    return SPANS * _span(service) + service.every + 2 * service.within + SLACK


def _further_incidents(chat: list[Message]) -> Iterator[Violation]:
    others = [each for each in chat if each.incident != chat[0].incident]
    if others:
        yield Violation(others[0].at, "second_incident", f"{others[0]}, beside {chat[0].incident}")


def _pages_without_news(pages: list[Message]) -> Iterator[Violation]:
    for earlier, page in pairwise(pages):
        before, now = _stated_share(earlier), _stated_share(page)
        is_worse = before < now and now >= min(1.0, CLEARLY_WORSE * before)
        if not is_worse:
            yield Violation(page.at, "needless_second_page", f"{page}, which is no worse than: {earlier}")


def _stated_share(page: Message) -> float:
    """Return the share of failed probes in a page. Without one, it says that the service is down."""
    found = SHARE.search(page.text)
    return float(found[1]) / 100 if found else 1.0


def _wrong_endings(service: Service, last: Event, messages: list[Message]) -> Iterator[Violation]:
    """Whatever a destination has heard of ends after the repair, once and soon."""
    healthy_seconds = max(HEALTHY_SECONDS, SPANS * _span(service))
    deadline = last.end + healthy_seconds + _span(service) + service.every + 2 * service.within + SLACK
    endings = [each for each in messages if each.kind == "resolved"]
    for ending in endings:
        if ending.at < last.end:
            yield Violation(ending.at, "false_all_clear", f"{ending}, before the repair at {last.end:.0f} s")

    ended = {each.key for each in endings if each.at <= deadline}
    for opening in messages:
        if opening.kind in ("page", "ticket") and opening.key not in ended:
            yield Violation(deadline, "missing_all_clear", f"this is still open: {opening}")

    # A pager has an alert for each page, and each of those must end.
    for ending in [each for each in endings if each.text][1:]:
        yield Violation(ending.at, "needless_all_clear", str(ending))
