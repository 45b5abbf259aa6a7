"""Plots about how much is covered by a needed service's page, by a mute, and by an acknowledgement in PagerDuty."""

from dataclasses import replace
from random import Random

from tests.worlds.plots.small_worlds import Plot, lasting_outage, mute_for, seconds_to_page, with_events, with_service
from tests.worlds.rules.reach import FOLLOW_SECONDS
from tests.worlds.world import API_TROUBLES, KINDS, Destination, Event, Service, Team, World


def _with_follower(world: World, cause: Service) -> tuple[World, Service]:
    """Return the world in which the second service needs ``cause`` and has its team, and that service."""
    follower = replace(world.services[1], needs=cause.name, team=cause.team)
    return with_service(with_service(world, cause), follower), follower


def _perhaps_acknowledged(rng: Random, service: Service, at: float) -> list[Event]:
    return [Event(at, "acknowledge", service.name)] if rng.random() < 0.5 else []


def _narrow_cause(rng: Random, world: World, at: float) -> World:
    """A needed service is down at one or two of its three addresses, or zones. Later its follower fails."""
    cause = replace(world.services[0], addresses=3, has_zones=rng.random() < 0.3)
    world, follower = _with_follower(replace(world, locations=3 if cause.has_zones else 1), cause)
    second = lasting_outage(rng, follower, at + seconds_to_page(cause) + 40, rng.choice([20, 70]))
    first = Event(at, "error", cause.name, second.end - at, spared_addresses=rng.choice([2, 2, 2, 1]))
    return with_events(world, first, second, *_perhaps_acknowledged(rng, cause, second.at - 10))


def _old_cause(rng: Random, world: World, at: float) -> World:
    """A needed service has been down for a little more, or less, than five minutes when its follower fails."""
    cause = replace(world.services[0], remind=3600)
    world, follower = _with_follower(world, cause)
    too_late = cause.every + follower.every + 10
    second = lasting_outage(rng, follower, at + FOLLOW_SECONDS + rng.choice([too_late, too_late, -10]), 20)
    first = Event(at, "error", cause.name, second.end - at)
    return with_events(world, first, second, *_perhaps_acknowledged(rng, cause, at + 100))


def _narrowing_cause(rng: Random, world: World, at: float) -> World:
    """A needed service comes back at all addresses but one, and its follower stays down."""
    cause = replace(world.services[0], addresses=3)
    world, follower = _with_follower(world, cause)
    follows_at = at + seconds_to_page(cause) + 40
    wide = Event(at, "error", cause.name, round(follows_at - at + seconds_to_page(follower) + 10))
    narrow = Event(wide.end, "error", cause.name, cause.every + seconds_to_page(follower) + 50, spared_addresses=2)
    second = Event(follows_at, "error", follower.name, narrow.end - follows_at)
    return with_events(world, wide, narrow, second, *_perhaps_acknowledged(rng, cause, follows_at - 10))


def _released_together(rng: Random, world: World, at: float) -> World:
    """Several services fail for one cause in a mute, and outlast it. Those that need the first may be another team's."""
    first, second = world.services[:2]
    others = [
        replace(second, name=name, address=f"192.0.2.{number}", every=rng.choice([5, 10, 20, 60]))
        for number, name in enumerate([second.name, "elm", "fir"][: rng.choice([2, 3])], start=4)
    ]
    if rng.random() < 0.6:
        others = [replace(each, needs=first.name) for each in others]
    else:
        others = [replace(each, address=first.address, team=first.team) for each in others]
    lead = max(map(seconds_to_page, (first, *others))) + 15
    mute, *ending = mute_for(rng, first, at - 5, lead + rng.uniform(10, 30))
    mute = replace(mute, covers_team=True, repeat="", days_ago=0)
    outages = [Event(at, "error", each.name, 2 * lead + 45) for each in (first, *others)]
    services = (first, others[0], world.services[2], *others[1:])
    return with_events(replace(world, services=services), mute, *ending, *outages)


def _moved_in_a_mute(rng: Random, world: World, at: float) -> World:
    """A reload moves a service into a muted team or out of it, before its outage or in it.

    The destinations belong to no team, so that the same ones are owed its pages before and after.
    """
    moved = replace(world.services[0], team=rng.choice(["red", "blue"]))
    staying = replace(world.services[1], team="red")
    destinations = tuple(replace(each, team=each.team and "all") for each in world.destinations if each.team != "blue")
    world = replace(world, destinations=destinations, teams=(Team("red"), Team("blue")))
    lead = seconds_to_page(moved) + 15
    moved_at = at + rng.choice([0, lead])
    outage = Event(at + 5, "error", moved.name, 3 * lead + 20)
    mute = Event(at - 5, rng.choice(["silence", "maintenance"]), staying.name, 2 * lead + 20, covers_team=True)
    mute = replace(mute, is_excluded=mute.kind == "maintenance")
    move = Event(moved_at, "move", moved.name, team="blue" if moved.team == "red" else "red")
    return with_events(with_service(with_service(world, moved), staying), mute, outage, move)


def _taken_in_pagerduty(rng: Random, world: World, at: float) -> World:
    """Somebody acknowledges a page in PagerDuty before its escalation. The API may be slow or failing.

    Another team may share the incident, or the outage may get worse afterwards.
    """
    service, other = world.services[:2]
    world = _with_pagerduty_and_manager(rng, world)
    lead = seconds_to_page(service)
    taken_at = at + lead + rng.uniform(3, 20)
    outage = Event(at, "error", service.name, lead + world.escalation + 60)
    events = [outage]
    match rng.choice(["alone", "shared", "worse"]):
        case "shared":
            world = with_service(world, replace(other, address=service.address))
            events.append(replace(outage, subject=other.name))
        case "worse":
            world = with_service(world, replace(service, has_extra_check=True))
            narrow = replace(outage, seconds=round(taken_at - at) + rng.choice([5, 45]), spares_extra_check=True)
            events = [narrow, replace(outage, at=narrow.end, seconds=outage.seconds + 90)]
    if rng.random() < 0.5:
        seconds = rng.choice([15, outage.seconds])
        events.append(Event(taken_at - 5, rng.choice(API_TROUBLES), f"{service.team}-pagerduty", seconds))
    return with_events(world, *events, Event(taken_at, "acknowledge_in_pager", service.name))


def _with_pagerduty_and_manager(rng: Random, world: World) -> World:
    chats = [each for each in world.destinations if each.team and not each.is_pager]
    pagers = [Destination(f"{chat.team}-pagerduty", "pagerduty", chat.team, has_api_key=True) for chat in chats]
    manager = Destination("manager", rng.choice(KINDS), None, takes_tickets=False)
    return replace(world, destinations=(*chats, *pagers, manager), escalation=rng.choice([28, 50, 50]))


COVERING_PLOTS: dict[Plot, float] = {
    _narrow_cause: 1,
    _old_cause: 1,
    _narrowing_cause: 1,
    _released_together: 3,
    _moved_in_a_mute: 1.5,
    _taken_in_pagerduty: 3,
}
