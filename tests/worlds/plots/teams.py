"""Give a world ``teams``, with their escalations and their hours for tickets."""

from dataclasses import replace
from datetime import datetime
from random import Random

from tests.worlds.world import ABSENCES, CLOCK_STEPS, KINDS, UNOWNED, Destination, Event, Service, Team, World

OFFICE_HOURS = ("mon-fri 09:00-18:00", "mon 09:00-09:01", "mon-fri 06:00-09:00", "tue-sun 08:00-18:00")
MOMENTS = (
    ("Pacific/Auckland", "2026-11-23 09:00+13:00", OFFICE_HOURS),  # still Sunday in UTC
    ("Asia/Kathmandu", "2026-11-23 09:00+05:45", OFFICE_HOURS),
    ("Europe/Berlin", "2027-03-29 09:00+02:00", OFFICE_HOURS),  # the first working day of summer time
    ("Asia/Tokyo", "2026-11-28 09:00+09:00", ("sat 09:00-18:00", "mon-fri 08:00-18:00")),  # a Saturday
    # 02:00 becomes 03:00.
    ("Europe/Berlin", "2027-03-28 03:00+02:00", ("sun 03:00-09:00", "sat-sun 02:30-09:00", "sun 00:00-02:30")),
    # 02:00 becomes 01:00.
    ("America/New_York", "2027-11-07 01:00-05:00", ("sun 00:00-01:30", "sun 01:30-09:00", "sat-sun 02:00-09:00")),
)
"""Each has a time zone, a moment, and hours that begin or end then, or would if they were misread."""


def with_teams(rng: Random, world: World) -> World:
    """Return the world with the same events, and teams that escalate after different times. One team has no part."""
    zone, moment, hours = rng.choice(MOMENTS)
    owners = sorted({service.team for service in world.services} - {UNOWNED})
    teams = []
    for name, seconds in zip(owners, rng.sample([15, 40, 70], len(owners)), strict=True):
        steps = (seconds, f"{name}-leads"), (seconds + 25, "directors")
        teams.append(Team(name, steps[: rng.choice([0, 1, 1, 1, 2, 2])], rng.choice([None, *hours, *hours])))
    others = sorted({to for team in teams for _, to in team.escalate} | {"idle"})
    return replace(
        world,
        teams=(*teams, *(Team(name, hours=rng.choice([None, *hours])) for name in others)),
        destinations=(*world.destinations, *(Destination(name, rng.choice(KINDS), name) for name in others)),
        time_zone=zone,
        epoch=datetime.fromisoformat(moment).timestamp() - round(rng.uniform(0.2, 0.7) * world.seconds),
    )


def world_of_teams(seed: int) -> World:
    """Return a world in which each of two teams has a ticket and a page. In the other worlds, tickets are rare."""
    rng = Random(f"world of teams {seed}")
    services, destinations, events = [], [], []
    for team, cut_off, failing in (("red", "alder", "aspen"), ("blue", "beech", "birch")):
        services += [Service(name, team, f"192.0.2.{rng.randint(1, 3)}", every=10) for name in (cut_off, failing)]
        destinations += [Destination(f"{team}-{kind}", kind, team) for kind in rng.sample(KINDS, 2)]
        cut = Event(rng.choice([10, 10, 40, 100]), "cut", cut_off, rng.choice([70, 300, 300]))
        outage = Event(rng.choice([20, 20, 50, 80]), "error", failing, rng.choice([60, 140]))
        events += [cut, outage]
        events += [Event(cut.end, "error", cut_off, 50)] if cut.seconds < 300 and rng.random() < 0.5 else []
        events += [Event(outage.at + rng.choice([20, 45]), "acknowledge", failing)] if rng.random() < 0.4 else []
    disturbances = (
        Event(rng.randint(60, 180), rng.choice(CLOCK_STEPS), "", rng.choice([30, 90, 600, 3600])),
        Event(rng.randint(40, 180), rng.choice(["kill", "restart"]), "", rng.choice([1, 20])),
        Event(rng.randint(40, 150), rng.choice(ABSENCES), rng.choice(destinations).name, 15),
    )
    events += [event for event in disturbances if rng.random() < 0.4]
    return with_teams(rng, World(tuple(services), tuple(destinations), tuple(sorted(events)), 230, 2, seed=seed))
