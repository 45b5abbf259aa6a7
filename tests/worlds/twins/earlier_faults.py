"""An earlier, unrelated fault hides nothing: what pages alone also pages behind it. This needs no threshold."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import product

from tests.worlds.playing.play import play
from tests.worlds.record import Record
from tests.worlds.rules.truth import PAGE_AGAIN, Violation
from tests.worlds.traffic.downtime import allowed_error, failed_shares, shown_for_part
from tests.worlds.traffic.draft import MAIN, Draft
from tests.worlds.traffic.model import (
    CLIENTS,
    PARTS,
)
from tests.worlds.traffic.truth import TrafficTruth
from tests.worlds.world import Event, World

EARLIER = (
    *product(("tenant", "check"), ("acknowledged", "silenced")),
    *product(("tenant", "everybody"), ("standing",)),
)
PAIRS = (
    *product(EARLIER, ("tenant", "everybody", "balancer", "check")),
    *product(product(("everybody", "balancer"), ("acknowledged",)), ("tenant", "check")),
)
"""What fails first and what becomes of that, with what fails later."""
LATER_SECONDS = 200


def world_with_two_faults(seed: int) -> World:
    """Return a seed's world. Consecutive seeds take the ``PAIRS`` in turn."""
    (earlier, state), later = PAIRS[seed % len(PAIRS)]
    draft = Draft(seed)
    draft.scrape_often()
    draft.divide()
    if "balancer" in (earlier, later) or draft.chance(0.2):
        draft.put_behind_balancer()
    if "check" in (earlier, later):
        draft.change(has_checks=True, has_extra_check=True)
    later_at = draft.start + draft.pick(draft.long, 200)
    if state == "standing":  # its ticket must have time to open
        draft.change_traffic(rate=1000)
        later_at = draft.start + 220
    _add_earlier(draft, earlier, state, later_at)
    _add_later(draft, later, later_at)
    seconds = draft.end + 60
    draft.add_background(seconds)
    return draft.world(seconds)


def _add_earlier(draft: Draft, what: str, state: str, later_at: int) -> None:
    seconds = later_at + LATER_SECONDS - draft.start
    is_standing = state == "standing"
    scope = {}
    match what:
        case "tenant":
            scope = {"part": "initech" if is_standing else draft.pick("globex", "initech")}
            draft.fail(draft.start, seconds, 0.05 if is_standing else 1.0, **scope)
        case "check":
            scope = {"only": "check"}
            draft.add(draft.start, "error", seconds=seconds, spares_extra_check=True)
        case "everybody":
            draft.fail(draft.start, seconds, 0.002 if is_standing else 0.05)
        case "balancer":
            draft.fail(draft.start, seconds, 0.05, sources=(CLIENTS,))
    if state == "acknowledged":
        draft.add(later_at - 10, "acknowledge")
    elif state == "silenced":
        at = draft.pick(draft.start - 5, later_at - 10)
        draft.add(at, "silence", seconds=draft.end + 10 - at, **scope)


def _add_later(draft: Draft, what: str, at: int) -> None:
    match what:
        case "tenant":
            draft.fail(at, LATER_SECONDS, draft.pick(0.3, 1.0), part=draft.pick("acme", "hooli"))
        case "check":
            draft.add(at, "error", seconds=LATER_SECONDS, spares_first_check=True)
        case "everybody":
            draft.fail(at, LATER_SECONDS, draft.pick(0.05, 0.3))
        case "balancer":
            draft.fail(at, LATER_SECONDS, draft.pick(0.1, 0.3, 1.0), sources=(CLIENTS,))


def hidden_by_earlier_fault(record: Record) -> list[Violation]:
    """Play the world's later fault alone, and return what the earlier one has changed although it must not."""
    world = record.world
    faults = world.happenings(("error", "requests_fail"), MAIN)
    if len(faults) != 2:  # a story is being shrunk
        return []
    earlier, later = faults
    twin = play(replace(world, events=(*world.happenings(("background",), MAIN), later)))
    behind, alone = TrafficTruth(record), TrafficTruth(twin)
    violations = [Violation(world.seconds, "no_exception", error) for error in (record.errors + twin.errors)[:1]]
    violations += _lost_pages(behind, alone, later)
    if later.end < world.seconds:
        violations += _changed_figures(behind, alone, earlier)
    return sorted(violations)


def _lost_pages(behind: TrafficTruth, alone: TrafficTruth, later: Event) -> Iterator[Violation]:
    for destination in behind.world.destinations:
        for page in alone.pages_about(MAIN, destination, later.at)[:1]:
            due = page.at + PAGE_AGAIN
            if due < min(later.end, behind.world.seconds) and not behind.pages_about(MAIN, destination, later.at, due):
                text = f"alone, the later fault pages {destination.name} at {page.at:.0f} s"
                yield Violation(due, "hidden_page", text, MAIN, destination.name)


def _changed_figures(behind: TrafficTruth, alone: TrafficTruth, earlier: Event) -> Iterator[Violation]:
    """Other parts' figures differ only by what really failed: by chance, or because the earlier fault hit them too."""
    service = behind.services[MAIN]
    for part in sorted(PARTS.keys() - {earlier.part}):
        really_more = sum(failed_shares(behind, service, part)) - sum(failed_shares(alone, service, part))
        expected = shown_for_part(alone, service, part) + really_more
        shown = shown_for_part(behind, service, part)
        if abs(shown - expected) > allowed_error(behind, service, expected):
            text = f"behind the earlier fault, {part} is charged {shown:.1f} s instead of {expected:.1f} s"
            yield Violation(behind.world.seconds, "changed_part_downtime", text, MAIN)
