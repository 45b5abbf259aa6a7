"""Make worlds in which two teams share an incident, and each acts on some of its own services."""

from random import Random

from tests.worlds.plots.teams import with_teams
from tests.worlds.world import KINDS, Destination, Event, Service, World

SERVICES = {"red": ("alder", "aspen", "ash"), "blue": ("beech", "birch", "box")}
HOST = "192.0.2.1"


def world_with_shared_incident(seed: int) -> World:
    """Return a world in which the host of all services dies. Most come back with it, and some later."""
    rng = Random(f"shared incident {seed}")
    services, destinations = [], []
    for team, names in SERVICES.items():
        remind = rng.choice([3600, 60])
        services += [Service(name, team, HOST, every=10, remind=remind) for name in names[: rng.randint(2, 3)]]
        destinations += [Destination(f"{team}-{kind}", kind, team) for kind in rng.sample(KINDS, 2)]
    if rng.random() < 0.3:
        destinations.append(Destination("everybody", rng.choice(KINDS), "all"))

    dies_at, seconds = rng.randint(10, 30), rng.choice([90, 140])
    events = [Event(dies_at, "error", each.name, seconds + rng.choice([0, 0, 0, 45])) for each in services]
    for service in rng.sample(services, rng.randint(1, 4)):
        events += _action(rng, service, dies_at + rng.randint(25, seconds))
    if rng.random() < 0.25:
        events.append(Event(dies_at + rng.randint(30, seconds), rng.choice(["kill", "restart"]), "", 1))
    world = World(tuple(services), tuple(destinations), tuple(sorted(events)), dies_at + seconds + 130, seed=seed)
    return with_teams(rng, world)


def _action(rng: Random, service: Service, at: float) -> list[Event]:
    """Return what somebody does about a service, or about all services of its team."""
    covers_team = rng.random() < 0.5
    kind = rng.choice(["acknowledge_own", "resolve_own", "resolve_own", "silence"])
    if kind != "silence":
        return [Event(at, kind, service.name, covers_team=covers_team)]
    silence = Event(at, kind, service.name, rng.choice([30, 3600]), covers_team=covers_team)
    return [silence, Event(at + 20, "end_mute", service.name)] if rng.random() < 0.3 else [silence]
