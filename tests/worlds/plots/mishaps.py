"""Plots in which something happens to fivenines itself, or to its evidence, while a service fails.

Each takes a world and one of its services, and returns the world with its events. It may give the service other timings.
"""

from dataclasses import replace
from random import Random

from tests.worlds.world import JOB_GRACE_SECONDS, Event, Service, World

USERS_TIMINGS = ((5, 20), (10, 5), (20, 20), (30, 10), (60, 10), (60, 10), (60, 20), (60, 30), (3600, 10), (3600, 30))
FOREVER = 10_000.0


def add_mishap(rng: Random, world: World, service: Service, plots: dict) -> World:
    """Return the world with one more of these plots, about this service."""
    plot = rng.choices(list(plots), list(plots.values()))[0]
    is_job = plot is _job_runs
    every, within = rng.choice(USERS_TIMINGS)
    # A planned probe soon repairs a stale vote or a lost retry, unless it is an hour away.
    every = 3600 if plot in (_dying, _minority, _retrying, _pausing) and rng.random() < 0.45 else every
    writes = rng.random() < {_retrying: 0.8, _pausing: 0.5}.get(plot, 0.2)
    service = replace(
        service,
        every=every,
        within=within,
        page_after=rng.choice([None, 3, 10, 20, 20, 45]),
        is_job=is_job,
        writes=writes,
        retries=rng.choice([None, None, None, None, 0, 1, 3] if writes else [*[None] * 12, 0, 2]),
        has_extra_check=not is_job and rng.random() < 0.2,
    )
    # An hourly check is seen to fail only by its first probe.
    return plot(rng, _with_service(world, service), service, 0.0 if every == 3600 else rng.uniform(5, 30))


def with_reloads(rng: Random, world: World, names: tuple[str, str], at: float, cue: str = "") -> World:
    """Return the world with reloads that add, change or remove two healthy services: one, a few, or a burst."""
    for name in names:
        model, place = rng.choice(world.services), rng.randint(0, len(world.services))
        bystander = Service(name, model.team, rng.choice([model.address, "192.0.2.99"]), max(10, model.every))
        world = replace(world, services=(*world.services[:place], bystander, *world.services[place:]))
    count, gap = rng.choice([(1, 0), (2, 5), (3, 20), (8, rng.choice([4, 8, 15]))])
    edits = [("add", names[0]), ("remove", names[1]), *[("change", names[0])] * 6][:count]
    edits = (
        rng.sample(edits[:2], len(edits[:2])) + edits[2:] if count > 1 else [rng.choice([*edits, ("remove", names[1])])]
    )
    return _with(world, *(_after(at, cue, 1 + gap * n, kind, name) for n, (kind, name) in enumerate(edits)))


def _with(world: World, *events: Event) -> World:
    return replace(world, events=(*world.events, *events))


def _with_service(world: World, service: Service) -> World:
    return replace(world, services=tuple(service if each.name == service.name else each for each in world.services))


def _after(at: float, cue: str, delay: float, kind: str, subject: str, *, seconds: float = 0.0) -> Event:
    """Return an event that comes ``delay`` after ``at``, or after the next failure of the service ``cue``."""
    delay = round(delay, 1)
    return Event(at, kind, subject, seconds, cue, delay) if cue else Event(at + delay, kind, subject, seconds)


def _seconds_to_page(service: Service) -> float:
    return service.every % 3600 + 2 * service.within + (service.page_after or 30 * service.writes or 3)


def _outage(rng, service, at, extra=0.0, kinds=("error", "hang")) -> Event:
    seconds = _seconds_to_page(service) + extra + rng.uniform(12, 30)
    return Event(
        at, rng.choice(kinds), service.name, seconds, spares_extra_check=service.has_extra_check and rng.random() < 0.5
    )


def _target(rng, world) -> str:
    return rng.choice(["centre", "centre", f"az{rng.randint(1, world.locations)}"])


def _reloading(rng, world, service, at):
    """Other services are reloaded while this one fails or recovers."""
    outage, names = _outage(rng, service, at, 10), ("poplar", "walnut")
    if any(each.name in names for each in world.services):
        return _with(world, outage)
    start, cue = rng.choice([(at, service.name), (at, service.name), (max(1.0, at - 8), ""), (outage.end, "")])
    return with_reloads(rng, _with(world, outage), names, start, cue)


def _editing(rng, world, service, at):
    """The failing service itself is added, changed or removed."""
    others = [each for each in world.services if each.name != service.name]
    edited = {event.subject for event in world.events if event.kind in ("add", "remove")}
    may_be_absent = any(each.team == service.team and each.name not in edited for each in others)
    may_be_absent = may_be_absent and not any(each.needs == service.name for each in others)
    kind, delay = rng.choice(["add", "remove", "change"]) if may_be_absent else "change", rng.uniform(1, 40)
    return _with(world, _outage(rng, service, at, delay), Event(at + delay, kind, service.name))


def _retrying(rng, world, service, at):
    """A canary or the centre restarts, perhaps several times, before the retries are spent or afterwards."""
    events, delay = [], rng.choice([0.1, 1, 2, 2, rng.uniform(0, service.page_after or 30)])
    for _ in range(rng.choice([1, 1, 1, 4])):
        seconds = rng.choice([1, 1, 3, 12])
        events.append(
            _after(at, service.name, delay, rng.choice(["kill", "restart"]), _target(rng, world), seconds=seconds)
        )
        delay += seconds + rng.choice([2, 6, 12])
    return _with(world, _outage(rng, service, at, delay + 10, ("error", "error", "hang")), *events)


def _dying(rng, world, service, at):
    """Canaries die for long or for good: before the outage with a good vote, or in it with a failing one."""
    world = replace(world, locations=max(world.locations, rng.choice([2, 2, 2, 3])))
    world = _with_service(world, replace(service, quorum=rng.choice([None, None, None, 1])))
    if rng.random() < 0.6:
        at = max(at, 6.0)
        died_at, outage = rng.uniform(max(2.0, at - 25), at - 1), _outage(rng, service, at, 25)
    else:
        outage = _outage(rng, service, at)
        died_at = rng.uniform(at + 1, outage.end)
    dead = rng.sample(range(1, world.locations + 1), rng.choice([1, world.locations - 1]))
    kind, seconds = rng.choice(["kill", "kill", "restart", "pause"]), rng.choice([40, 90, FOREVER, FOREVER])
    events = [Event(died_at, kind, f"az{number}", seconds) for number in dead]
    # A change has an hourly check probed, after the dead have voted.
    return _with(
        world, outage, *events, *([Event(at + 1, "change", service.name)] if service.every == 3600 and at else [])
    )


def _agreeing(rng, world, service, at):
    """Several locations must agree, each with its own phase and retries."""
    return _with(replace(world, locations=rng.choice([2, 2, 3])), _outage(rng, service, at))


def _minority(rng, world, service, at):
    """One location cannot reach the service. It may die with that vote before another cannot, or another is away."""
    world = replace(world, locations=rng.choice([max(2, world.locations), 3]))
    cut = _outage(rng, service, max(at, 6.0), kinds=("cut",))
    # A change has an hourly check probed.
    events = [cut, *([Event(cut.at + 1, "change", service.name)] if service.every == 3600 else [])]
    if world.locations == 3 and rng.random() < 0.6:
        second = replace(_outage(rng, service, cut.end + 5, kinds=("cut",)), location="az2")
        death = Event(cut.end - rng.uniform(1, 12), "kill", "az1", FOREVER)
        return _with(world, *events, death, second, Event(second.at + 20, "change", service.name))
    seconds = rng.choice([3, 8, FOREVER] if world.locations == 3 else [3, 8])
    return _with(world, *events, Event(rng.uniform(cut.at, cut.end), rng.choice(["kill", "pause"]), "az2", seconds))


def _faltering(rng, world, service, at):
    """Single probes fail during a recovery. Those that hang end after later ones have succeeded."""
    service = replace(service, every=rng.choice([2, 5]), within=rng.choice([10, 20]), page_after=3)
    first = _outage(rng, service, max(at, 10.0), -2 * service.within, ("error",))
    relapse = Event(first.end + rng.uniform(2, 8), rng.choice(["hang", "hang", "error"]), service.name, service.every)
    return _with(_with_service(world, service), first, relapse)


def _overloaded(rng, world, service, at):
    """The service asks for a pause, which a restart must not forget."""
    restart = _after(at, service.name, rng.uniform(1, 15), rng.choice(["kill", "restart"]), "centre", seconds=1)
    return _with(world, _outage(rng, service, at, 30, ("busy",)), *([restart] if rng.random() < 0.5 else []))


def _pausing(rng, world, service, at):
    """One long pause falls on a probe or between retries, or on a blip that must not page."""
    seconds = rng.choice([3, 6, 6, 12, 12, 40, 70])
    outage = _outage(rng, service, at, seconds + 10) if rng.random() < 0.85 else Event(at, "hang", service.name, 1)
    delay = rng.choice([0.0, 1, rng.uniform(0, service.page_after or 30)])
    return _with(world, outage, _after(at, service.name, delay, "pause", _target(rng, world), seconds=seconds))


def _throttling(rng, world, service, at):
    outage = _outage(rng, service, at, _seconds_to_page(service) * 0.7, ("error", "hang", "hang"))
    period = rng.choice([0.5, 0.5, 1.0, 3.0])
    return _with(
        world, outage, Event(max(0.5, at - 5), "throttle", _target(rng, world), outage.seconds + 20, period=period)
    )


def _turning(rng, world, service, at):
    """An outage turns into a hang: at once, after one good response, or within the seconds of its recovery."""
    first = _outage(rng, service, at, kinds=("error", "error", "hang"))
    first = replace(first, seconds=rng.uniform(1, first.seconds)) if rng.random() < 0.2 else first
    kind, gap = rng.choice([("hang", 0), ("last_gasp", 0), ("last_gasp", 0), ("hang", rng.uniform(2, 35))])
    return _with(world, first, _outage(rng, service, first.end + gap, kinds=(kind,)))


def _stepping(rng, world, service, at):
    """The clock steps before, in or after an outage, and the centre may restart then."""
    outage = _outage(rng, service, at, 20)
    step = Event(rng.uniform(max(1.0, at - 10), outage.end + 15), rng.choice(["clock", "clock_ahead"]))
    restart = [Event(step.at + 5, "restart", "centre", 1)] if rng.random() < 0.3 else []
    return _with(world, outage, replace(step, seconds=rng.choice([3, 30, 600, 3600])), *restart)


def _job_runs(rng, world, service, at):
    """A job reports its starts. A run gets stuck or fails, perhaps beside others, and fivenines is away meanwhile."""
    has_run_ids = rng.random() < 0.6
    every = rng.choice([5, 5, 30, 3600] if has_run_ids else [30, 60, 3600])
    job = replace(service, every=every, run_seconds=rng.choice([2, 7]), has_run_ids=has_run_ids)
    at, kind = max(at, 10.0), rng.choice(["stuck", "stuck", "stuck", "error", "hang"])
    trouble = [Event(at, kind, job.name, rng.uniform(60, 100))] if rng.random() < 0.85 else []
    kind, subject = rng.choice([("change", job.name), *((each, "centre") for each in ("kill", "restart", "pause"))])
    absence = Event(at + rng.uniform(-3, JOB_GRACE_SECONDS), kind, subject, rng.choice([1, 1, 8, 25]))
    return _with(_with_service(world, job), *trouble, absence)


ABSENT_PROCESSES = {_retrying: 4, _dying: 3, _pausing: 2, _throttling: 1.5, _minority: 2, _stepping: 1, _job_runs: 2.5}
"""A world has at most one of these, because each would excuse what the other is meant to show."""
OTHER_PLOTS = {_reloading: 3, _editing: 2, _turning: 2.5, _faltering: 1.5, _agreeing: 1, _overloaded: 1}
