"""Plots for checks: a host with many services dies, and an overload grows. A plot has been played ``turn`` times."""

from collections.abc import Sequence
from dataclasses import replace
from random import Random

from tests.worlds.plots.small_worlds import seconds_to_page
from tests.worlds.world import Destination, Event, Service, World

MINUTE = 60
MIXED_INTERVALS = (5, 10, 20, 30, 30, 60, 60, 60)
FIRST_PORT = 8001


def _host(rng: Random, number: int, intervals: Sequence[int], waits: Sequence[int | None], teams: Sequence[str]):
    """Return a service for each interval. They share an address, and each has its own port."""
    return [
        Service(
            f"host{number}app{index:02}",
            team=teams[index % len(teams)],
            address=f"192.0.2.{number}",
            port=FIRST_PORT + index,
            every=every,
            page_after=rng.choice(waits),
            remind=None,
        )
        for index, every in enumerate(intervals)
    ]


def _mixed_intervals(rng: Random, count: int) -> list[int]:
    """Only one is 2 s, because those cost most of a world's time."""
    return [2, MINUTE, *rng.choices(MIXED_INTERVALS, k=count - 2)]


def _teams(rng: Random) -> tuple[str, ...]:
    return rng.choice([("red",), ("red", "blue")])


def _death(rng: Random, services: list[Service], at: float, least_seconds: float = 0.0) -> list[Event]:
    """Return an outage of each service. All begin and end together, and last until the slowest has paged."""
    kind = rng.choice(["error", "hang"])
    seconds = max(least_seconds, *map(seconds_to_page, services)) + rng.uniform(30, 60)
    return [Event(at, kind, each.name, seconds) for each in services]


def _world(services: list[Service], events: list[Event], seconds_after: int = 110) -> World:
    teams = sorted({each.team for each in services})
    destinations = [Destination(f"{team}-chat", "webhook", team) for team in teams]
    destinations += [Destination(f"{team}-pager", "pagerduty", team, takes_tickets=False) for team in teams]
    seconds = round(max(each.end for each in events)) + seconds_after
    return World(tuple(services), tuple(destinations), tuple(sorted(events)), seconds)


def _start(rng: Random) -> float:
    """Return a time by which each check has succeeded."""
    return rng.uniform(MINUTE + 10, 2 * MINUTE + 10)


def a_host_dies(rng: Random, turn: int) -> World:
    """All of its services may be seen to fail before the first page is due, or only some. That may be acknowledged."""
    is_mixed, waits = [
        (False, [120]),
        (True, [90]),
        (True, [75, 120, 180]),
        (False, [None]),
        (True, [None, 10, 30, 120]),
        (True, [30]),
    ][turn % 6]
    count = rng.choice([10, 20, 30, 50])
    intervals = _mixed_intervals(rng, count) if is_mixed else [MINUTE] * count
    services = _host(rng, 1, intervals, waits, _teams(rng))
    start = _start(rng)
    events = _death(rng, services, start)
    if rng.random() < 0.5:
        first = min(services, key=seconds_to_page)
        events.append(Event(start + seconds_to_page(first) + rng.uniform(5, 25), "acknowledge", first.name))
    return _world(services, events)


def another_host_dies_later(rng: Random, turn: int) -> World:
    """That is five minutes later, or so soon that only its frequent probes show that it has outlived the first."""
    teams, start = _teams(rng), _start(rng)
    is_soon = turn % 2 == 1
    wait = 90 if is_soon else rng.choice([None, 30, 90])
    first = _host(rng, 1, _mixed_intervals(rng, 10), [wait], teams)
    if is_soon:
        second = _host(rng, 2, [5] * rng.choice([1, 4]), [wait], teams)
        later = _death(rng, second, start + rng.uniform(35, 50))
    else:
        second = _host(rng, 2, [MINUTE] * rng.choice([1, 10]), [wait], teams)
        later = _death(rng, second, start + 5 * MINUTE)
    events = _death(rng, first, start, later[0].end - start - rng.choice([0, MINUTE]))
    if not is_soon and rng.random() < 0.5:
        events.append(Event(start + 3 * MINUTE, "acknowledge", first[0].name))
    return _world(first + second, events + later)


def an_overload_grows(rng: Random, turn: int) -> World:
    """About one probe in eight times out, for a short time or for minutes. Then more do, and then most or all."""
    every, within = rng.choice([(1, 1), (2, 2), (2, 2), (2, 5), (5, 2)])
    service = Service("shop", every=every, within=within, page_after=rng.choice([None, None, 10, 30]), remind=None)
    phases = [
        (rng.uniform(0.1, 0.15), [40, 90, 30, 360][turn % 4]),
        (rng.uniform(0.25, 0.45), rng.uniform(20, 60)),
        (rng.choice([0.8, 1.0, 1.0]), rng.uniform(140, 200)),
    ]
    events = []
    at = _start(rng)
    for share, seconds in phases:
        events.append(Event(at, "overload", service.name, seconds, share=round(share, 2)))
        at = events[-1].end
    if rng.random() < 0.4:
        events.append(Event(events[-1].at - rng.uniform(0, 15), "acknowledge", service.name))
    return replace(_world([service], events, seconds_after=200), locations=rng.choice([1, 1, 1, 2]))


PLOTS = (a_host_dies, another_host_dies_later, an_overload_grows)
