"""A route for one part or one check matches whenever that one fails, whatever else does, and never otherwise."""

from collections.abc import Iterator
from dataclasses import replace

from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.all_clears import recovery_deadline
from tests.worlds.traffic.model import WHOLE
from tests.worlds.traffic.truth import Failure, TrafficTruth
from tests.worlds.world import FIRST_TARGET, Destination


def wrong_on_narrow_route(truth: TrafficTruth, destination: Destination) -> Iterator[Violation]:
    """Yield what a destination with such a route has missed, or should not have got."""
    name, end = destination.service, truth.world.seconds
    own = _own_failures(truth, destination)
    pages = truth.pages_about(name, destination)
    if not own:
        yield from truth.check(not pages, Violation(end, "needless_route", f"{destination.name} is paged for others"))
    for failure in own:
        due = truth.page_deadline(failure)
        if due < min(failure.end, end):
            rule = "route_for_part" if destination.part else "route_for_check"
            text = f"{destination.name} does not know of {failure}"
            yield from truth.check(truth.is_held_for_failing(name, destination, due), Violation(due, rule, text))
    due = max((recovery_deadline(truth, each) for each in truth.faults(name)), default=end)
    if pages and due < end:
        violation = Violation(due, "all_clear", f"{destination.name} has no all-clear for {name}")
        yield from truth.check(not truth.is_held_for_failing(name, destination, due), violation)


def _own_failures(truth: TrafficTruth, destination: Destination) -> list[Failure]:
    failures, part = truth.faults(destination.service), destination.part
    if not part:
        return [each for each in failures if FIRST_TARGET in each.checks]
    return [replace(each, part=part) for each in failures if each.is_counted_by_part and each.part in (WHOLE, part)]
