"""Worlds in which services fail again and again, so that what one outage leaves behind meets the next."""

from dataclasses import replace
from random import Random

from tests.worlds.world import Event, Service, World


def with_repeats(rng: Random, world: World) -> World:
    """Return the world with two services and new events: one has several blips, and the other several outages."""
    for service in world.services[2:]:
        world = world.without_service(service.name)
    teams = {service.team for service in world.services}
    for destination in [each for each in world.destinations if each.team not in (*teams, "all", None)]:
        world = world.without_destination(destination.name)
    first, second = (replace(each, is_job=False, needs=None, writes=False, retries=None) for each in world.services)
    (blipping, blips), (failing, outages) = _blips(rng, first), _outages(rng, second)
    events = blips + outages
    if rng.random() < 0.25:
        events.append(Event(rng.uniform(outages[0].at, outages[1].at), rng.choice(["kill", "restart"]), "centre", 1))
    seconds = round(max(event.end for event in events)) + 20
    locations = rng.choice([1, 1, 1, 1, 2])
    return replace(world, services=(blipping, failing), events=tuple(events), seconds=seconds, locations=locations)


def _blips(rng: Random, service: Service) -> tuple[Service, list[Event]]:
    """Blips come a few probes apart. Together they may last for ``page_after``, or fall short of it."""
    every, page_after = rng.choice([(2, 10), (5, 10), (5, 10), (5, 20), (10, 20), (10, 45)])
    events, at = [], rng.uniform(10, 30)
    for _ in range(rng.choice([2, 2, 3, 4, 6])):
        seconds = min(every * rng.uniform(0.8, 1.8), 0.9 * page_after)
        events.append(Event(at, rng.choice(["error", "error", "error", "hang"]), service.name, seconds))
        at += seconds + every * rng.choice([1.2, 1.5, 2, 2, 6])
    return replace(service, every=every, within=2, page_after=page_after), events


def _outages(rng: Random, service: Service) -> tuple[Service, list[Event]]:
    """A slow check has a second long outage, for which it needs its retries again."""
    writes, retries = rng.choice([(False, None), (True, None), (True, None), (True, 3), (False, 2), (False, 3)])
    every, within, page_after = rng.choice([30, 60, 60, 90]), rng.choice([2, 5]), rng.choice([None, 3, 10, 20])
    service = replace(service, every=every, within=within, page_after=page_after, writes=writes, retries=retries)
    events, at = [], rng.uniform(5, 20)
    for extra in (5, 25):
        seconds = every + 2 * within + (page_after or 30) + extra
        events.append(Event(at, rng.choice(["error", "error", "hang"]), service.name, seconds))
        at += seconds + every + rng.uniform(0, 25)
    return service, events
