"""A dead host is one page and one all-clear for each team, and another host's outage is another page.

The general rules say that each service is named in time, so that no page waits for one that might fail too.
"""

from collections import defaultdict
from collections.abc import Iterator

from tests.worlds.rules.messages import Message
from tests.worlds.rules.truth import SLACK, Truth, Violation
from tests.worlds.world import Destination, Service


def wrong_pages_for_hosts(truth: Truth) -> Iterator[Violation]:
    """Judge what each destination hears of each host."""
    for destination in truth.world.destinations:
        hosts = defaultdict(list)
        for service in filter(destination.serves, truth.world.services):
            hosts[service.address].append(service)
        for services in hosts.values():
            pages = _pages_for(truth, destination, services)
            yield from _swallowed(truth, destination, services, pages)
            yield from _further_pages(truth, services, pages)
        yield from _further_all_clears(truth, destination)


def _pages_for(truth: Truth, destination: Destination, services: list[Service]) -> list[Message]:
    """Return the pages that are about these services, and about no others."""
    names = {each.name for each in services}
    pages = [each for each in truth.messages[destination.name] if each.kind == "page"]
    return [each for each in pages if each.failing and each.failing <= names]


def _swallowed(
    truth: Truth, destination: Destination, services: list[Service], pages: list[Message]
) -> Iterator[Violation]:
    """The plots let a second host work for a good while after the first was seen to fail. So it is no part of that."""
    due_at = min(truth.page_due(each, truth.outages(each)[0].at) for each in services)
    deadline = truth.delivered_by(destination, due_at)
    if not any(each.at <= deadline for each in pages):
        text = f"{destination.name} has no page of its own for the host {services[0].address}"
        yield Violation(deadline, "lost_page_for_host", text)


def _further_pages(truth: Truth, services: list[Service], pages: list[Message]) -> Iterator[Violation]:
    """A service may page by itself only if the first page could not know of it, and has been acknowledged."""
    known_at = {each.name: _known_down_at(truth, each) for each in services}
    for number, page in enumerate(pages[1:], start=1):
        first = pages[0]
        listed = set().union(*(each.failing for each in pages[:number]))
        has_news = any(known_at[name] > first.at for name in page.failing - listed)
        if not has_news or not truth.acts(("acknowledge",), until=page.at):
            yield Violation(page.at, "needless_page_for_host", f"{page}, after a page at {first.at:.0f} s")


def _known_down_at(truth: Truth, service: Service) -> float:
    return next(truth.ended_by(hit) for hit in truth.hits(service) if hit.answer != "ok") + SLACK


def _further_all_clears(truth: Truth, destination: Destination) -> Iterator[Violation]:
    messages = truth.messages[destination.name]
    pages = sum(each.kind == "page" for each in messages)
    for ending in [each for each in messages if each.kind == "resolved"][pages:]:
        yield Violation(ending.at, "needless_all_clear", f"{ending}, but it has had only {pages} page(s)")
