"""Plots in which an outage outlasts what follows its page.

That is an escalation, a fallback, a reminder, a maintenance window, or the ten minutes for which a return is held open.
"""

from dataclasses import replace
from random import Random

from tests.worlds.plots.small_worlds import Plot, lasting_outage, mute_for, seconds_to_page, with_events, with_service
from tests.worlds.world import ABSENCES, JOB_GRACE_SECONDS, KINDS, Destination, Event, World


def _unanswered(rng: Random, world: World, at: float) -> World:
    """Nobody answers a page for minutes. Meanwhile the outage may spread to another check, or be muted or taken."""
    service = replace(world.services[0], has_extra_check=rng.random() < 0.3)
    outage = lasting_outage(rng, service, at, rng.choice([110, 140, 200]))
    later = at + seconds_to_page(service) + rng.choice([5, 15, 40, 70])
    events = [outage]
    if service.has_extra_check:
        first_part = replace(outage, seconds=round(later - at), spares_extra_check=True)
        events = [first_part, replace(outage, at=first_part.end)]
    match rng.choice(["nothing", "nothing", "acknowledge", "acknowledge", "mute", "both", "resolve", "tickets"]):
        case "acknowledge":
            events.append(Event(later, "acknowledge", service.name))
        case "mute":
            events += mute_for(rng, service, later, rng.choice([30, 70]))
        case "both":
            events += [Event(later, "acknowledge", service.name), *mute_for(rng, service, later + 10, 30)]
        case "resolve":
            events.append(Event(later, "resolve", service.name))
        case "tickets":
            events.append(Event(at - 5, "silence_tickets", service.name, outage.seconds))
    return with_events(with_service(world, service), *events)


def _maintained(rng: Random, world: World, at: float) -> World:
    """A service fails in its window, and perhaps before it or beyond its end."""
    service = world.services[0]
    lead = seconds_to_page(service) + 15
    inside = lead + rng.choice([10, 40])
    starts_early, overruns = rng.random() < 0.3, rng.random() < 0.7
    window_at = at + lead if starts_early else at - 5
    window_end = window_at + inside + 5
    outage_end = window_end + lead + rng.choice([10, 70]) if overruns else window_end - 5
    mute = mute_for(rng, service, window_at, window_end - window_at)
    return with_events(world, Event(at, "error", service.name, outage_end - at), *mute)


def _maintained_cause(rng: Random, world: World, at: float) -> World:
    """A service or a job needs one that is muted. It fails with that one, outlasts it, or fails alone."""
    cause = world.services[0]
    follower = replace(world.services[1], needs=cause.name)
    if rng.random() < 0.2:
        follower = replace(follower, is_job=True, every=30)
    lead = seconds_to_page(cause) + seconds_to_page(follower)
    cause_outage = Event(at, "error", cause.name, lead + 20)
    follower_outage = Event(at + rng.uniform(0, 5), "error", follower.name, cause_outage.seconds)
    seconds = cause_outage.seconds + 25
    match rng.choice(["together", "overrun", "overrun", "outlasts", "alone"]):
        case "together":
            events = [cause_outage, follower_outage]
        case "overrun":
            events = [replace(each, seconds=seconds + lead + 15) for each in (cause_outage, follower_outage)]
        case "outlasts":
            events = [cause_outage, replace(follower_outage, seconds=seconds + lead + 15)]
            seconds += lead + 25
        case _:
            events = [follower_outage]
    return with_events(with_service(world, follower), *events, *mute_for(rng, cause, at - 5, seconds))


def _with_fallback(rng: Random, world: World) -> tuple[World, Destination]:
    """Return the world with a fallback for one destination of the first service, and that destination."""
    chosen = rng.choice([each for each in world.destinations if each.serves(world.services[0])])
    destinations = [replace(each, fallback="spare") if each is chosen else each for each in world.destinations]
    spare = Destination("spare", rng.choice(KINDS), None, takes_tickets=False)
    return replace(world, destinations=(*destinations, spare)), chosen


def _undelivered(rng: Random, world: World, at: float) -> World:
    """A destination is away when a page is due: for a moment, for a part of the outage, or beyond its end."""
    world, destination = _with_fallback(rng, world)
    service = world.services[0]
    outage = lasting_outage(rng, service, at, rng.choice([60, 130]))
    absence = Event(at - 2, rng.choice(ABSENCES), destination.name, seconds_to_page(service) + rng.choice([40, 115]))
    if rng.random() < 0.25:
        absence = replace(absence, kind="503", seconds=seconds_to_page(service) - 2 * service.within + 3)
    return with_events(world, outage, absence)


def _queued(rng: Random, world: World, at: float) -> World:
    """A destination goes away after a page, so the next page waits behind an update, a reminder or an all-clear."""
    world, destination = _with_fallback(rng, world)
    service, other = world.services[0], replace(world.services[1], team="red")
    lead = seconds_to_page(service)
    away_at = at + lead + 6
    match rng.choice(["return", "mute", "other", "follower"]):
        case "return":
            first = Event(at, "error", service.name, lead + 10)
            events = [first, lasting_outage(rng, service, first.end + lead + 25, 60)]
        case "mute":
            service = replace(service, remind=30)
            events = [lasting_outage(rng, service, at, 125 + lead), *mute_for(rng, service, away_at + 35, 20)]
        case story:
            other = replace(other, needs=service.name if story == "follower" else None)
            second = lasting_outage(rng, other, away_at + 15, 50)
            first = Event(at, "error", service.name, second.end - at)
            events = [first, Event(away_at + 3, "acknowledge", service.name), second]
    seconds = max(event.end for event in events) - away_at
    absence = Event(away_at, rng.choice(ABSENCES), destination.name, seconds)
    return with_events(with_service(with_service(world, service), other), *events, absence)


def _returning(rng: Random, world: World, at: float) -> World:
    """A service returns after its all-clear and stays down, until that is escalated and reminded of.

    It may have returned once before, for a short time.
    """
    service = world.services[0]
    first = lasting_outage(rng, service, at, 10)
    gap = seconds_to_page(service) + rng.uniform(25, 60)
    lasting = lasting_outage(rng, service, first.end + gap, rng.choice([150, 230]))
    events = [Event(first.end - 3, "acknowledge", service.name)] if rng.random() < 0.5 else []
    if rng.random() < 0.4:
        short = lasting_outage(rng, service, lasting.at, 10)
        events.append(short)
        lasting = replace(lasting, at=short.end + gap)
    return with_events(world, first, lasting, *events)


def _held_open(rng: Random, world: World, at: float) -> World:
    """A service or a job returns once or twice for a short time, and then works for more than ten minutes."""
    service = replace(world.services[0], every=30, is_job=rng.random() < 0.3)
    events = [lasting_outage(rng, service, at, 10)]
    for gap in rng.choice([[70], [70], [200], [70, 60]]):
        events.append(lasting_outage(rng, service, events[-1].end + gap, 10))
    return replace(with_events(with_service(world, service), *events), seconds=round(events[-1].end) + 690, locations=1)


def _much_later(rng: Random, world: World, at: float) -> World:
    """A service fails again shortly before or after the half hour in which that would be a return."""
    service = replace(world.services[0], every=60)
    first = lasting_outage(rng, service, at, 10)
    second = lasting_outage(rng, service, first.end + rng.choice([1500, 1950]), 50)
    return replace(with_events(with_service(world, service), first, second), locations=1)


def _shared(rng: Random, world: World, at: float) -> World:
    """Two services fail together, or one after the other that it needs. One may be acknowledged or recover first."""
    first, second = world.services[:2]
    is_follower = rng.random() < 0.5
    second = replace(second, needs=first.name) if is_follower else replace(second, address=first.address)
    lead = max(seconds_to_page(first), seconds_to_page(second))
    later = rng.choice([0, lead + 5]) if is_follower else 0
    events = [
        Event(at, "error", first.name, later + lead + rng.choice([30, 110])),
        Event(at + later, "error", second.name, lead + rng.choice([30, 110, 150])),
    ]
    if rng.random() < 0.6:
        kind = rng.choice(["acknowledge", "acknowledge_own", "acknowledge_own"])
        events.append(Event(at + later + lead + 8, kind, rng.choice([first, second]).name))
    return with_events(with_service(world, second), *events)


def _silent_job(rng: Random, world: World, at: float) -> World:
    """A job stops, fails or gets stuck. Around its deadline the engine may be away, and later somebody may act."""
    job = replace(world.services[0], is_job=True, every=rng.choice([30, 60]), run_seconds=rng.choice([0, 0, 3]))
    kind = rng.choice(["hang", "hang", "hang", "error", "stuck"])
    job = replace(job, run_seconds=3, has_run_ids=rng.random() < 0.5) if kind == "stuck" else job
    trouble = Event(at, kind, job.name, seconds_to_page(job) + rng.choice([40, 110]))
    due_at = 1 + job.every + job.run_seconds  # its first run starts after a second
    later = at + seconds_to_page(job) + 8
    events = []
    match rng.choice(["nothing", "restart", "restart", "restart", "off", "mute", "acknowledge", "resolve"]):
        case "restart":
            events = [Event(due_at + rng.uniform(-8, 6), rng.choice(["kill", "restart"]), "", rng.choice([1, 3]))]
        case "off":
            events = [Event(due_at - 12, rng.choice(["kill", "restart"]), "", 30)]
            trouble = replace(trouble, seconds=4 * job.every + 40)
        case "mute":
            events = mute_for(rng, job, at - 5, later - at + 10)
            trouble = replace(trouble, seconds=2 * seconds_to_page(job) + 35)
        case "acknowledge":
            events = [Event(later, "acknowledge", job.name)]
        case "resolve":
            events = [Event(later, "resolve", job.name)]
            trouble = replace(trouble, seconds=2 * seconds_to_page(job) + 30)
    return with_events(with_service(world, job), trouble, *events)


def _late_job(rng: Random, world: World, at: float) -> World:
    """A job's run is late within its grace, or falls into a time in which the engine is off. Neither may page."""
    job = replace(world.services[0], is_job=True, every=30)
    due_at = 1 + job.every
    if rng.random() < 0.5:
        events = [Event(due_at - 1, "hang", job.name, JOB_GRACE_SECONDS - 2)]
    else:
        events = [Event(due_at - 5, "kill", "", 25), Event(due_at - 1, "hang", job.name, job.every)]
    return with_events(with_service(world, job), *events)


def _cut_off(rng: Random, world: World, at: float) -> World:
    """One of two locations cannot reach a service for minutes, which is a ticket."""
    return with_events(replace(world, locations=2), Event(at, "cut", world.services[0].name, rng.choice([130, 200])))


def _unseen(rng: Random, world: World, at: float) -> World:
    """An outage comes and goes while the engine is away."""
    outage = Event(at + 2, "error", world.services[0].name, seconds_to_page(world.services[0]) + 10)
    absence = Event(at, rng.choice(["kill", "restart"]), "", outage.seconds + rng.choice([15, 40]))
    return replace(with_events(world, outage, absence), seconds=round(absence.end) + 90)


def _restored(rng: Random, world: World, at: float) -> World:
    """A backup of an acknowledged outage is restored while that goes on."""
    service = world.services[0]
    paged_at = at + seconds_to_page(service)
    events = [
        lasting_outage(rng, service, at, seconds_to_page(service) + 70),
        Event(paged_at + 5, "acknowledge", service.name),
        Event(paged_at + 15, "backup"),
        Event(paged_at + 30, "restore", "", 3),
    ]
    return with_events(world, *events)


def _blind(rng: Random, world: World, at: float) -> World:
    """The only canary is away for a minute, in which a service begins to fail."""
    absence = Event(at, rng.choice(["kill", "restart", "pause"]), "az1", 60)
    return with_events(replace(world, locations=1), absence, lasting_outage(rng, world.services[0], at + 30, 60))


MONITORING_PLOTS: dict[Plot, float] = {_cut_off: 2.5, _unseen: 1, _restored: 1, _blind: 1}
"""In these, it is a location or fivenines itself that fails for long."""
SERVICE_PLOTS: dict[Plot, float] = {
    _unanswered: 5,
    _maintained: 4,
    _maintained_cause: 3,
    _undelivered: 2.5,
    _queued: 2.5,
    _returning: 1.5,
    _held_open: 1.2,
    _much_later: 0.3,
    _shared: 3,
    _silent_job: 4,
    _late_job: 0.7,
}
WITH_OWN_ABSENCES = (_silent_job, _unseen, _restored, _blind)
"""The plots that decide for themselves when fivenines is away."""
