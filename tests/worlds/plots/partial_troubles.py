"""Plots in which only a part is there: of a service's probes or addresses, of a mute, of a job's pings, or of routes."""

from dataclasses import replace
from random import Random

from tests.worlds.plots.small_worlds import Plot, lasting_outage, mute_for, seconds_to_page, with_events, with_service
from tests.worlds.rules.failures import seconds_to_page_when_flaky
from tests.worlds.world import KINDS, UNOWNED, Destination, Event, Service, World


def _flaky_outage(rng: Random, world: World, service: Service, at: float, seconds_after_page: float) -> Event:
    """Return a steady share of failures. Each location has its own share, with a failure in every span."""
    one_in = rng.sample([2, 3, 4], world.locations)
    flaky = Event(at, "flaky", service.name, one_in=tuple(one_in))
    return replace(flaky, seconds=seconds_to_page_when_flaky(service, flaky) + seconds_after_page)


def _flaky(rng: Random, world: World, at: float) -> World:
    """A service fails a steady share of its probes. Somebody may acknowledge or mute that."""
    service = replace(world.services[0], every=2, within=2, page_after=rng.choice([10, 10, 30]))
    world = replace(world, locations=rng.choice([1, 2, 3, 3]))
    flaky = _flaky_outage(rng, world, service, at, rng.choice([20, 70]))
    events = [flaky]
    match rng.choice(["nothing", "nothing", "nothing", "acknowledge", "mute"]):
        case "acknowledge":
            events.append(Event(flaky.end - 15, "acknowledge", service.name))
        case "mute":
            events += mute_for(rng, service, at - 5, flaky.seconds)
            events[0] = replace(flaky, seconds=2 * flaky.seconds)
    return replace(with_events(with_service(world, service), *events), seconds=round(events[0].end) + 140)


def _chronic(rng: Random, world: World, at: float) -> World:
    """About a tenth of a service's probes fail, which is too rare for a partial failure."""
    service = replace(world.services[0], every=2, within=2, page_after=3)
    world = replace(with_service(world, service), locations=rng.choice([1, 1, 2]))
    flaky = Event(at, "flaky", service.name, rng.choice([160, 240]), one_in=(10, 8)[: world.locations])
    return replace(with_events(world, flaky), seconds=round(flaky.end) + 140)


def _flaky_return(rng: Random, world: World, at: float) -> World:
    """An outage returns as a steady share of failures, and then the service works for more than ten minutes."""
    service = replace(world.services[0], every=2, within=2, page_after=10)
    world = replace(with_service(world, service), locations=1)
    first = lasting_outage(rng, service, at, 10)
    second = _flaky_outage(rng, world, service, first.end + 60, rng.choice([10, 150]))
    return replace(with_events(world, first, second), seconds=round(second.end) + 660)


def _some_addresses(rng: Random, world: World, at: float) -> World:
    """Some of a service's addresses fail. Then more of them may, or fewer."""
    service = replace(world.services[0], addresses=rng.choice([2, 3, 3, 4]))
    events = []
    for spared in rng.sample(range(service.addresses), rng.choice([1, 2, 2])):
        events.append(Event(at, "error", service.name, seconds_to_page(service) + 50, spared_addresses=spared))
        at = events[-1].end
    return with_events(with_service(world, service), *events)


def _gets_worse(rng: Random, world: World, at: float) -> World:
    """One check or address of a service fails, and somebody may acknowledge that. Then all of them fail."""
    if rng.random() < 0.5:
        service = replace(world.services[0], has_extra_check=True)
        narrow = Event(at, "error", service.name, spares_extra_check=True)
    else:
        service = replace(world.services[0], addresses=rng.choice([2, 3]))
        narrow = Event(at, "error", service.name, spared_addresses=service.addresses - 1)
    lead = seconds_to_page(service)
    narrow = replace(narrow, seconds=lead + service.every + 30)
    events = [narrow, Event(narrow.end, "error", service.name, lead + service.every + 130)]
    if rng.random() < 0.6:
        events.append(Event(at + lead + 15, "acknowledge", service.name))
    return with_events(with_service(world, service), *events)


def _narrow_mute(rng: Random, world: World, at: float) -> World:
    """One check, address or zone of a service fails and is muted, perhaps after its page. The outage may spread."""
    only = rng.choice(["check", "check", "address", "zone"])
    if only == "check":
        service = replace(world.services[0], has_extra_check=True)
        narrow = Event(at, "error", service.name, spares_extra_check=True)
    else:
        service = replace(world.services[0], addresses=2, has_zones=only == "zone")
        narrow = Event(at, "error", service.name, spared_addresses=1)
        world = replace(world, locations=2)
    lead = seconds_to_page(service)
    events = [replace(narrow, seconds=2 * lead + 40)]
    if rng.random() < 0.75:
        events.append(Event(events[0].end, "error", service.name, lead + rng.choice([30, 120])))
    over_at = events[-1].end + 30
    muted_at = rng.choice([at - 5, at + lead + 15])
    if muted_at > at and rng.random() < 0.7:
        events.append(Event(muted_at - 5, "acknowledge", service.name))
    kind = rng.choice(["silence", "maintenance", "maintenance"])
    is_excluded = kind == "maintenance" and rng.random() < 0.8
    events.append(Event(muted_at, kind, service.name, over_at - muted_at, only=only, is_excluded=is_excluded))
    return with_events(with_service(world, service), *events)


def _lost_pings(rng: Random, world: World, at: float) -> World:
    """Again and again, the engine is off when a job's ping is due. The job works all along, or it has stopped."""
    job = replace(world.services[0], is_job=True, every=60, gives_up=True)
    has_stopped = rng.random() < 0.4
    seconds_off = 20
    due_at = 1 + job.every  # its first run is after a second
    events = []
    for _ in range(6 if has_stopped else 4):
        events.append(Event(due_at - 10, rng.choice(["kill", "restart"]), "", seconds_off))
        # An excused job has a whole interval from the engine's return. One that works has a good run in between.
        due_at = events[-1].end + job.every if has_stopped else due_at + 2 * job.every
    if has_stopped:
        events.append(Event(at, "hang", job.name, due_at - at))
    return with_events(with_service(world, job), *events)


def _unrouted(rng: Random, world: World, at: float) -> World:
    """A service that no route names fails. Its page goes to everybody who is more than a step of an escalation."""
    unowned = replace(world.services[0], team=UNOWNED)
    owned = replace(world.services[1], team="red")
    destinations = [replace(each, takes_unrouted=True) for each in world.destinations if each.team == "red"]
    manager_has_route = rng.random() < 0.6
    manager = Destination("manager", rng.choice(KINDS), "blue" if manager_has_route else None, takes_tickets=False)
    destinations.append(replace(manager, takes_unrouted=manager_has_route))
    managers_own = replace(world.services[2], team="blue" if manager_has_route else "red")
    first = lasting_outage(rng, unowned, at, 70)
    # The other two have a blip, so that they and their routes stay in the world.
    later = [Event(first.end + 40 * number, "error", each.name, 1) for number, each in enumerate([owned, managers_own])]
    services = (unowned, owned, managers_own)
    return with_events(
        replace(world, services=services, destinations=tuple(destinations), escalation=30), first, *later
    )


PARTIAL_PLOTS: dict[Plot, float] = {
    _flaky: 3,
    _chronic: 1,
    _flaky_return: 1,
    _some_addresses: 2.5,
    _gets_worse: 2.5,
    _narrow_mute: 4,
    _lost_pings: 1.5,
    _unrouted: 1.5,
}
WITH_LOST_PINGS = (_lost_pings,)
"""These plots must not be interrupted, because a short absence of the engine would lose a ping without an excuse."""
