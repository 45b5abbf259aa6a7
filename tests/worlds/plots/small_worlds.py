"""Small worlds with one plot, and the pieces from which plots are made.

Little else happens in them, so the oracle has few excuses and can demand each message to within seconds.
"""

from collections.abc import Callable, Collection
from dataclasses import replace
from random import Random

from tests.worlds.world import JOB_GRACE_SECONDS, KINDS, Destination, Event, Service, World

CHATS = ("webhook", "slack")
Plot = Callable[[Random, World, float], World]
"""Adds events to a world, from a time on. They are about its first service, and may involve the second."""


def small_world(seed: int, plots: dict[Plot, float], never_interrupted: Collection[Plot]) -> World:
    """Return a world of three services: two for a plot, and one that may fail meanwhile for a reason of its own.

    The engine may be away for a moment, unless the plot is one of ``never_interrupted``.
    """
    rng = Random(f"long outages {seed}")
    plot = rng.choices(list(plots), list(plots.values()))[0]
    world = plot(rng, _installation(rng, seed), rng.uniform(15, 30))
    calm_at = max(event.end for event in world.events)
    if rng.random() < 0.4:
        bystander = world.services[2]
        start = rng.uniform(10, min(calm_at, 200))
        world = with_events(
            world, Event(start, "error", bystander.name, seconds_to_page(bystander) + rng.uniform(10, 100))
        )
    if plot not in never_interrupted and rng.random() < 0.45:
        world = with_events(world, _short_absence(rng, world, rng.uniform(30, calm_at)))
    calm_at = max(event.end for event in world.events)
    return _without_idle_parts(replace(world, seconds=max(world.seconds, round(calm_at) + 55)))


def _installation(rng: Random, seed: int) -> World:
    services = []
    for number, name in enumerate(("alder", "beech", "cedar"), start=1):
        every, within = rng.choice([(5, 2), (10, 2), (10, 5), (20, 5)])
        service = Service(
            name,
            team="red" if number == 1 else rng.choice(["red", "blue"]),
            address=f"192.0.2.{number}",
            every=every,
            within=within,
            page_after=rng.choice([None, 3, 10, 20]),
            remind=rng.choice([30, 45, 60, 60, 3600, None]),
        )
        services.append(service)
    destinations = []
    for team in sorted({service.team for service in services}):
        kinds = [rng.choice(CHATS), *rng.choice([[], ["pagerduty"], ["pagerduty"], ["alertmanager"]])]
        destinations += [Destination(f"{team}-{kind}", kind, team, takes_tickets=rng.random() < 0.7) for kind in kinds]
    escalation = rng.choice([None, 30, 50, 90])
    if escalation:
        destinations.append(Destination("manager", rng.choice(KINDS), None, takes_tickets=False))
    locations = rng.choice([1, 1, 1, 1, 1, 2])
    return World(tuple(services), tuple(destinations), (), 0, locations, escalation, seed=seed)


def _without_idle_parts(world: World) -> World:
    """Drop the services to which nothing happens, and the destinations that are left without one.

    The first service always stays, because the plot may be that it works all along.
    """
    involved = {event.subject for event in world.events} | {service.needs for service in world.services}
    for service in world.services[1:]:
        if service.name not in involved:
            world = world.without_service(service.name)
    teams = {service.team for service in world.services}
    for destination in world.destinations:
        if destination.team not in (*teams, "all", None):
            world = world.without_destination(destination.name)
    return world


def with_events(world: World, *events: Event) -> World:
    """Return the world with further events."""
    return replace(world, events=(*world.events, *events))


def with_service(world: World, service: Service) -> World:
    """Return the world with this service in place of the one with its name."""
    return replace(world, services=tuple(service if each.name == service.name else each for each in world.services))


def seconds_to_page(service: Service) -> float:
    """Return about how long a failure takes to page."""
    if service.is_job:
        return service.every + JOB_GRACE_SECONDS + service.run_seconds
    return service.every + 2 * service.within + (service.page_after or 3)


def lasting_outage(rng: Random, service: Service, at: float, seconds_after_page: float) -> Event:
    """Return an outage that goes on for so long after its page."""
    kind = rng.choice(["error", "error", "error", "hang"])
    return Event(at, kind, service.name, seconds_to_page(service) + seconds_after_page)


def _short_absence(rng: Random, world: World, at: float) -> Event:
    """Return a restart or a reload, after which every wait must go on where it was."""
    if rng.random() < 0.3:
        return Event(at, "change", world.services[2].name)
    return Event(at, rng.choice(["kill", "restart"]), rng.choice(["", "", "centre"]), rng.choice([1, 1, 5]))


def mute_for(rng: Random, service: Service, at: float, seconds: float) -> list[Event]:
    """Return a silence or a window that is over after these seconds, by itself or because somebody ends it."""
    mute = Event(at, "silence", service.name, seconds) if rng.random() < 0.35 else _window(rng, service, at, seconds)
    mute = replace(mute, covers_team=rng.random() < 0.2)
    if rng.random() < 0.25:
        return [replace(mute, seconds=seconds + 60), Event(at + seconds, "end_mute", service.name)]
    return [mute]


def _window(rng: Random, service: Service, at: float, seconds: float) -> Event:
    """Return a maintenance window. Some that repeat have no occurrence today."""
    repeat = rng.choice(["", "", "", "daily", "daily", "weekdays", "weekly"])
    return Event(
        at,
        "maintenance",
        service.name,
        seconds,
        notice=round(rng.choice([0, at - 5, at - 5])),
        repeat=repeat,
        days_ago=rng.choice([0, 1, 3, 7, 14]) if repeat else 0,
        is_excluded=rng.random() < 0.55,
    )
