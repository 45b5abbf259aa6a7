"""Setting the clock back neither hides an outage nor splits it in two."""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np
import pytest
from msgspec import structs

from cfa.config import CfaConfig
from cfa.delivery.planning.planner import Planner
from cfa.engine.evaluator import Evaluator
from cfa.statistics.windows import RollingWindows
from fivenines_core.wire.series import FeedEntry
from tests.cfa.world import HTTP_500, START, World

AHEAD = 3600.0


def region(*, fails_from: float, seconds: float = 20.0) -> World:
    """Every request fails from then on, for so long."""
    world = World(scraping=False)
    world.during(fails_from, seconds, lambda _world, _attempt: HTTP_500)
    return world


def corrected(entries: Iterator[FeedEntry], *, after: float) -> Iterator[FeedEntry]:
    """The clocks of all machines are an hour ahead for the first seconds, and right from then on."""
    for entry in entries:
        yield entry if entry.received_at >= START + after else moved(entry, AHEAD)


def moved(entry: FeedEntry, seconds: float) -> FeedEntry:
    """The same entry by a clock that is so far ahead."""
    readings = tuple(
        replace(
            reading,
            at=reading.at + int(seconds),
            failures=tuple(structs.replace(failure, at=failure.at + seconds) for failure in reading.failures),
        )
        for reading in entry.readings
    )
    health = tuple(structs.replace(one, at=one.at + seconds) for one in entry.health)
    return structs.replace(entry, received_at=entry.received_at + seconds, readings=readings, health=health)


@pytest.mark.slow
def test_an_outage_after_the_clock_was_set_back_pages_as_soon_as_any_other() -> None:
    evaluator = Evaluator(CfaConfig())
    entries = corrected(region(fails_from=12).run(20), after=8)
    pages = [event.at - START for entry in entries for event in evaluator.step(entry) if event.event == "paged"]
    assert pages == [pytest.approx(15, abs=2)]


@pytest.mark.slow
def test_an_outage_in_which_the_clock_is_set_back_is_one_incident() -> None:
    evaluator = Evaluator(CfaConfig())
    entries = corrected(region(fails_from=8).run(50), after=18)
    planner = Planner(("log",), "local")
    kinds = [sent.notify for entry in entries for event in evaluator.step(entry) for sent in planner.plan(event)]
    assert [notify for notify in kinds if notify in ("trigger", "resolve")] == ["trigger", "resolve"]
    (incident,) = evaluator.incidents()
    assert START + 7 < incident.opened_at < (incident.closed_at or 0) < START + 50


@pytest.mark.parametrize("seconds", [7, 600, 3600, 100_000])
def test_windows_keep_their_counts_when_the_clock_is_set_back(seconds: int) -> None:
    """Counts expire at most one bucket early."""
    windows, one = RollingWindows(), np.ones((1, 2, 3), np.int64)
    windows.advance(START)
    windows.add(START, one)
    windows.set_back(seconds)
    windows.advance(START - seconds)
    assert (windows.sums[:, 0] == 1).all()
    windows.advance(START - seconds + 310)
    assert not windows.sums[0].any()


@pytest.mark.slow
def test_a_clock_that_is_set_forward_does_not_report_canaries_as_silent() -> None:
    """The skipped hour never happened, so nothing is sent."""
    entries = (moved(one, AHEAD) if one.received_at >= START + 20 else one for one in World().run(60))
    evaluator = Evaluator(CfaConfig())
    assert [event for entry in entries for event in evaluator.step(entry)] == []
