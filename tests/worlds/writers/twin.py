"""Compare a world with its *twin*, in which one punctual writer delivers the same requests. This needs no threshold."""

from collections.abc import Iterator
from dataclasses import replace
from math import inf

from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.truth import TICK
from tests.worlds.world import Service, World
from tests.worlds.writers.load import FAILURES
from tests.worlds.writers.model import SHIPPERS, Writer
from tests.worlds.writers.pages import known_to_last
from tests.worlds.writers.truth import WritersTruth


def punctual_twin(world: World) -> World:
    """Return the twin. Only its pages matter, so it ends soon after the last failure, and has only the chats."""
    last_failure = max(each.end for each in world.events if each.kind in FAILURES)
    return replace(
        world,
        services=tuple(map(_punctual, world.services)),
        destinations=tuple(each for each in world.destinations if not each.is_pager),
        events=tuple(each for each in world.events if each.kind not in ("writer_stalls", "file_is_lost")),
        seconds=min(world.seconds, last_failure + 2 * TICK),
    )


def _punctual(service: Service) -> Service:
    """A lone client is only one among others, so those callers stay apart."""
    fleet = service.fleet
    writers = tuple(Writer(each.name, each.weight, gives_up=each.gives_up) for each in fleet.writers)
    kind = SHIPPERS if fleet.is_log else fleet.kind
    is_merged = not any(each.gives_up for each in writers)
    return replace(service, fleet=replace(fleet, kind=kind, writers=writers, is_merged=is_merged))


def differences_from_twin(truth: WritersTruth, twin: WritersTruth) -> Iterator[Violation]:
    """Each of the twin's pages comes here too, at most the failing writers' delay later, and no other does."""
    for page in truth.pages[len(twin.pages) :]:
        yield truth.violation(page.at, "more_pages_than_twin", f"{page}, but the twin has {len(twin.pages)}")

    delay = 0.0
    for number, model in enumerate(twin.pages):
        delay = max(delay, _delay(truth, model.at))  # a page may have to wait for the one before it
        deadline = truth.sent_by(model.at - TICK, model.at + delay + TICK)
        if deadline > truth.world.seconds:
            return
        text = f"in the twin at {model.at:.0f} s, {model}"
        if number >= len(truth.pages):
            yield truth.violation(deadline, "lost_page_of_twin", f"only {text}")
        elif (late := truth.pages[number].at - deadline) > 0:
            yield truth.violation(deadline, "late_page_of_twin", f"the page is {late:.0f} s late; {text}")


def _delay(truth: WritersTruth, paged_at: float) -> float:
    """Return how much later the failing writers show what the twin has seen, or infinity if that is over by then."""
    delays = []
    for failure in (cause.first for cause in truth.causes):
        since = max([failure.at, *(mute.end for mute in truth.mutes_of(failure))])
        if since <= paged_at < failure.end:
            delays.append(known_to_last(truth, failure, paged_at - since) - paged_at)
    return max(delays, default=inf)
