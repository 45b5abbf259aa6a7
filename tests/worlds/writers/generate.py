"""Make a world with several writers from a seed. Consecutive seeds take the plots in turn."""

from collections.abc import Callable

from tests.worlds.traffic.draft import MAIN, NEIGHBOUR
from tests.worlds.world import EPOCH, Destination, Event, Service, Team, World
from tests.worlds.writers import second_causes, single_causes
from tests.worlds.writers.draft import Draft
from tests.worlds.writers.load import FAILURES
from tests.worlds.writers.model import SHIPPERS, Fleet, Writer

PLOTS = (*single_causes.PLOTS, *second_causes.PLOTS)


def world_with_writers(seed: int) -> World:
    """Return a seed's world."""
    turn, number = divmod(seed, len(PLOTS))
    return world_of(PLOTS[number], Draft(seed, turn), seed)


def world_of(plot: Callable, draft: Draft, seed: int) -> World:
    """Return a plot's world, with what may happen in any. Each service has a team of its own, with a chat and a pager."""
    plot(draft)
    for event in draft.events:
        if event.kind in FAILURES:
            draft.last_until(event.end + draft.long(event.host) + 20)
    seconds = draft.least_seconds

    usual = {"every": 60, "remind": None, "objective": draft.objective}
    services = [Service(MAIN, has_checks=draft.chance(0.05) or draft.has_checks, fleet=draft.fleet, **usual)]
    if draft.chance(0.6):
        draft.add(0, "background", seconds, share=draft.pick(0.0001, 0.0005))
    if draft.chance(0.2):
        services.append(Service(NEIGHBOUR, "blue", "192.0.2.2", has_checks=False, fleet=_neighbour(draft), **usual))
    if draft.chance(0.35):
        _interrupt(draft)

    teams = [each.team for each in services]
    destinations = [Destination(f"{team}-chat", "webhook", team) for team in teams]
    destinations += [Destination(f"{team}-pager", "pagerduty", team, takes_tickets=False) for team in teams]
    return World(
        tuple(services),
        tuple(destinations),
        tuple(sorted(draft.events)),
        seconds,
        seed=seed,
        teams=(Team(teams[0], hours=draft.ticket_hours), *map(Team, teams[1:])),
        epoch=EPOCH + draft.random.randrange(300),
        script=plot.__name__,
    )


def _neighbour(draft: Draft) -> Fleet:
    """Let another team's service fail or be silenced, and return its writer, which has a name in common."""
    at = draft.random.randint(40, max(40, draft.least_seconds - 150))
    if draft.chance(0.7):
        draft.events.append(Event(at, "requests_fail", NEIGHBOUR, 90, share=1.0))
        draft.events.append(Event(at + 70, "acknowledge_own", NEIGHBOUR))
    else:
        draft.events.append(Event(at, "silence", NEIGHBOUR, 300))
    return Fleet(SHIPPERS, (Writer("web1", every=10),), rate=5, has_tenants=False)


def _interrupt(draft: Draft) -> None:
    """Reload, restart or kill fivenines, but not while somebody needs it."""
    at = draft.random.randint(30, draft.least_seconds - 60)
    seconds = draft.pick(1, 5, 20)
    needed = [each.at for each in draft.events if each.kind in ("acknowledge", "resolve", "silence", "maintenance")]
    if any(at - 1 <= each <= at + seconds + 30 for each in needed):
        return
    if draft.chance(0.3) and not draft.fleet.next_part_pattern:
        draft.add(at, "change")
    else:
        draft.events.append(Event(at, draft.pick("kill", "kill", "restart"), draft.pick("", "centre"), seconds))
