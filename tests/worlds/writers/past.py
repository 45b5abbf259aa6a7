"""The week before a world, for a fleet that has one. It stands in the ledger as if it had been read from a log."""

from collector.ingest.submission import ScrapeSubmission
from fivenines_core.wire.categories import OperationClass, Outcome
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.series import Series, TrafficTimes
from fivenines_core.wire.traffic import SOURCE_BY_NAME
from tests.worlds.world import Service, World
from tests.worlds.writers.load import Load

PAST_SECONDS = 7 * 86_400 + 3 * 3_600
SAMPLED_SECONDS = 60
"""The past has the rate of so many seconds at the world's start."""


def past_rows(world: World) -> list[IntervalRow]:
    """Return the five-minute sums."""
    rows = []
    for service in _with_past(world):
        rate = Load(world, service).good[:SAMPLED_SECONDS].sum() / SAMPLED_SECONDS
        source = SOURCE_BY_NAME[service.fleet.source]
        series = Series(source=source, host="past", zone="", operation=OperationClass.CHECK, resource=service.name)
        for start in range(interval_of(world.epoch - PAST_SECONDS), int(world.epoch), INTERVAL_SECONDS):
            requests = round(rate * min(INTERVAL_SECONDS, world.epoch - start))
            rows.append(IntervalRow(series=series, start=start, version=1, counts={Outcome.SUCCESS: requests}))
    return rows


def past_submissions(world: World) -> list[ScrapeSubmission]:
    """Return what tells the engine that this time was watched."""
    week = ((world.epoch - PAST_SECONDS, world.epoch),)
    submissions = []
    for service in _with_past(world):
        times = TrafficTimes(service=service.name, source=service.fleet.source, watched=week, read_back=week)
        submissions.append(ScrapeSubmission(zone="", traffic_times=times))
    return submissions


def _with_past(world: World) -> list[Service]:
    return [each for each in world.services if each.fleet and each.fleet.has_past]
