"""A further healthy check, faster or slower than the others, leaves a service's downtime as it is."""

from dataclasses import replace
from random import Random

from tests.worlds.playing.play import play
from tests.worlds.record import Record
from tests.worlds.rules.downtime import tolerance, wrong_downtime
from tests.worlds.rules.truth import Truth, Violation
from tests.worlds.world import OUTAGES, Destination, Event, Service, World

INTERVALS = {"faster": lambda every: max(1, min(10, every // 5)), "slower": lambda every: 5 * every}


def flapping_world(seed: int) -> World:
    """Return a small world in which one service fails several times, while fivenines is reloaded, killed or restarted."""
    rng = Random(f"flapping {seed}")
    every, within = rng.choice([(2, 2), (5, 2), (5, 2), (10, 5)])
    page_after, retries = rng.choice([None, 3, 10, 45]), rng.choice([None, None, None, 2, 0])
    service = Service("oak", every=every, within=within, page_after=page_after, retries=retries)
    locations, events, at = rng.choice([1, 1, 2, 3]), [], rng.uniform(10, 20)
    for _ in range(rng.randint(2, 4)):
        kind = rng.choice(["error", "error", "hang", "cut" if locations > 1 else "error"])
        events.append(Event(round(at, 1), kind, "oak", rng.choice([0.5, 3, 3, 5]) * (every + within)))
        at = events[-1].end + rng.choice([0.5, 3, 4]) * (every + within)
    absences = [(kind, process) for kind in ("kill", "restart") for process in ("", "centre", f"az{locations}")]
    kind, subject = rng.choice([*absences, ("change", "oak"), ("resolve", "oak")])
    seconds = 0 if subject == "oak" else rng.choice([1, 8, 40, 70])
    events.append(Event(round(rng.uniform(5, events[-1].end), 1), kind, subject, seconds))
    end = round(max(event.end for event in events)) + 30
    return World((service,), (Destination("chat"),), tuple(sorted(events)), end, locations, seed=seed)


def changed_downtime(record: Record) -> list[Violation]:
    """Play the world again with each further check, and return where its downtime is wrong or has changed too much."""
    truth, world = Truth(record), record.world
    violations = list(wrong_downtime(truth))
    for pace in INTERVALS:
        twin = play(with_healthy_checks(world, pace))
        found = [Violation(world.seconds, "no_exception", error) for error in twin.errors[:1]]
        found += wrong_downtime(Truth(twin))
        for name in twin.downtime.keys() & record.downtime.keys():
            expected, got = record.downtime[name].seconds, twin.downtime[name].seconds
            if abs(got - expected) > tolerance(truth, truth.services[name]):
                found.append(Violation(world.seconds, "twin_downtime", f"{name} has {got:g} s, not {expected:g} s"))
        violations += [each._replace(text=f"with a {pace} healthy check, {each.text}") for each in found]
    return sorted(violations)


def with_healthy_checks(world: World, pace: str) -> World:
    """Return the world with a further check for each service that ever fails a request."""
    failing = {event.subject for event in world.events if event.kind in (*OUTAGES, "cut")}
    services = (
        replace(each, healthy_every=INTERVALS[pace](each.every)) if each.name in failing else each
        for each in world.services
    )
    return replace(world, services=tuple(services))
