"""Make the world of a seed: an installation, and a few plots that overlap."""

from dataclasses import replace
from random import Random

from tests.worlds.plots.covering import COVERING_PLOTS
from tests.worlds.plots.long_outages import MONITORING_PLOTS, SERVICE_PLOTS, WITH_OWN_ABSENCES
from tests.worlds.plots.mishaps import ABSENT_PROCESSES, FOREVER, OTHER_PLOTS, add_mishap
from tests.worlds.plots.partial_troubles import PARTIAL_PLOTS, WITH_LOST_PINGS
from tests.worlds.plots.repeats import with_repeats
from tests.worlds.plots.small_worlds import small_world
from tests.worlds.plots.teams import with_teams
from tests.worlds.world import ABSENCES, CLOCK_STEPS, CONDITIONS, KINDS, OUTAGES, Destination, Event, Service, World

NAMES = (
    *("alder", "aspen", "beech", "birch", "cedar", "cherry", "cypress", "elm", "fir", "hazel"),
    *("holly", "larch", "lime", "maple", "oak", "pine", "rowan", "spruce", "willow", "yew"),
)
"""No message has these words for another reason, so a search of its text finds the services that it names."""
TIMINGS = {(1, 1): 1, (2, 2): 1, (5, 2): 4, (10, 5): 6, (30, 10): 4, (60, 30): 6, (300, 10): 1, (3600, 30): 1}
"""Intervals with their timeouts, and how common each is."""


def generate(seed: int) -> World:
    """Return the world of a seed. Two in five use ``teams``, which changes none of their events."""
    world, rng = _without_teams(seed), Random(f"teams {seed}")
    world = _with_group_intervals(Random(f"Alertmanager {seed}"), world)
    if Random(f"PagerDuty {seed}").random() < 0.5:
        world = _with_api_keys(world)
    return with_teams(rng, world) if rng.random() < 0.4 and not world.teams else world


def _with_api_keys(world: World) -> World:
    destinations = (replace(each, has_api_key=each.kind == "pagerduty") for each in world.destinations)
    return replace(world, destinations=tuple(destinations))


def _with_group_intervals(rng: Random, world: World) -> World:
    destinations = (
        replace(each, group_interval=rng.choice([10, 30, 300])) if each.kind == "alertmanager" else each
        for each in world.destinations
    )
    return replace(world, destinations=tuple(destinations))


def _without_teams(seed: int) -> World:
    """Return a seed's plain world.

    Of twenty, five have long outages, two a plot of ``covering.py``, two partial troubles, and two repeats.
    In half of the others, something happens to fivenines itself.
    """
    if seed % 10 == 9:
        world = small_world(seed, PARTIAL_PLOTS, WITH_LOST_PINGS)
        return replace(world, events=_possible(world, world.events))
    if seed % 10 == 3:
        world = small_world(seed, COVERING_PLOTS, ())
        return replace(world, events=_possible(world, world.events))
    if seed % 10 in (1, 7) or seed % 20 == 0:
        world = small_world(seed, SERVICE_PLOTS if seed % 20 else MONITORING_PLOTS, WITH_OWN_ABSENCES)
        return replace(world, events=_possible(world, world.events))
    if seed % 10 == 5:
        world = with_repeats(Random(f"repeats {seed}"), _with_plots(seed))
        return replace(world, events=_possible(world, world.events))
    world, rng = _with_plots(seed), Random(f"mishaps {seed}")
    if world.seconds >= 1000 or len(world.services) > 8 or rng.random() < 0.42:
        return world
    # Few plots stay, or hardly any rule would be free of excuses.
    keeps_plots = rng.random() < 0.2
    world = (
        world if keeps_plots else replace(world, services=world.services[:3], locations=rng.choice([*[1] * 6, 2, 3]))
    )
    plots = rng.choice([[ABSENT_PROCESSES], [OTHER_PLOTS] * 2, *[[ABSENT_PROCESSES, OTHER_PLOTS]] * 3])
    services = rng.sample(world.services, len(plots))
    names = {service.name for service in services}
    events = [event for event in world.events if keeps_plots and event.subject not in names]
    teams = {service.team for service in world.services}
    for destination in [each for each in world.destinations if each.team not in (*teams, "all", None)]:
        world = world.without_destination(destination.name)
    world = replace(world, events=tuple(events), seconds=world.seconds if keeps_plots else 0)
    for service, choices in zip(services, plots, strict=True):
        world = add_mishap(rng, world, service, choices)
    added = world.events[len(events) :]
    if any(event.kind in CLOCK_STEPS for event in added):  # a step would move the windows
        world = replace(world, events=tuple(event for event in world.events if event.kind != "maintenance"))
    calm_at = max(event.at + event.delay + event.seconds % FOREVER for event in added)
    world = replace(world, seconds=max(world.seconds, round(calm_at) + rng.choice([20, 60, 100])))
    return replace(world, events=_possible(world, world.events))


def _with_plots(seed: int) -> World:
    """Return a world with outages. One in thirty lasts long enough for a return to be over, or for hourly checks."""
    rng = Random(seed)
    seconds = rng.choices([rng.randint(180, 420), 1000, 4000], [96.5, 3.25, 0.25])[0]
    teams = ("red", "green", "blue")[: rng.choice([1, 2, 2, 3])]
    services = _services(rng, teams, seconds)
    escalation = rng.choice([None, 30, 90])
    is_shorthand = rng.random() < 0.3
    destinations = _destinations(rng, sorted({service.team for service in services}), is_shorthand)
    destinations += [Destination("manager", rng.choice(KINDS), None, takes_tickets=False)] if escalation else []
    locations = rng.choice([1, 1, 1, 1, 2, 3]) if seconds < 4000 else 1
    world = World(services, tuple(destinations), (), seconds, locations, escalation, is_shorthand, seed)
    events = []
    plots = rng.choices(list(PLOTS), list(PLOTS.values()), k=rng.randint(1, 3))
    world = _with_quick_follower(world) if _outlasting in plots else world
    for plot in plots:
        events += plot(rng, world, rng.choice(services), rng.uniform(10, seconds / 4))
    for _ in range(rng.randint(0, 3)):
        outage = rng.choice([event for event in events if event.kind in (*OUTAGES, "cut")])
        events.append(_disturbance(rng, world, outage))
    events += _unseen(rng, rng.choice(services), rng.uniform(10, seconds / 2)) if rng.random() < 0.06 else []
    events = _possible(world, _with_windows(Random(f"windows {seed}"), events))
    calm_at = max((event.end for event in events if event.kind in (*OUTAGES, *ABSENCES, "cut")), default=0.0)
    return replace(world, events=events, seconds=min(seconds, round(calm_at) + (150 if seconds < 1000 else 800)))


def _with_windows(rng: Random, events: list[Event]) -> list[Event]:
    """Turn half of the silences into maintenance windows, unless the clock or a restore would move or lose them."""
    if any(event.kind in ("clock", "restore") for event in events):
        return events
    return [
        replace(event, kind="maintenance", is_excluded=rng.random() < 0.5)
        if event.kind == "silence" and rng.random() < 0.5
        else event
        for event in events
    ]


def _services(rng, teams, seconds) -> tuple[Service, ...]:
    count = rng.choice([2, 3, 3, 4, 4, 5, 6, 8, rng.randint(9, 20)])
    timings = {timing: weight for timing, weight in TIMINGS.items() if timing[0] >= min(60, count * seconds / 1000)}
    services = []
    for name in NAMES[:count]:
        every, within = rng.choices(list(timings), list(timings.values()))[0]
        is_job = bool(services) and rng.random() < 0.15
        service = Service(
            name,
            team=rng.choice(teams),
            address=f"192.0.2.{rng.randint(1, max(2, count // 2))}",
            every=rng.choice([30, 60, 3600]) if is_job else every,
            within=within,
            page_after=rng.choice([None, 3, 3, 10, 45]),
            remind=rng.choice([60, 120, 3600, 3600]),
            needs=rng.choice(services).name if services and rng.random() < 0.2 else None,
            is_job=is_job,
            writes=rng.random() < 0.12,
            retries=None if rng.random() > 0.06 else 0,
        )
        services.append(service)
    return tuple(services)


def _destinations(rng, teams, is_shorthand) -> list[Destination]:
    destinations = []
    for team in [*teams, *(["all"] if rng.random() < 0.3 else [])]:
        for kind in rng.sample(KINDS, 1 if team == "all" else rng.choice([1, 2, 2])):
            fallbacks = [None, None, "spare", *([] if is_shorthand else [each.name for each in destinations[-1:]])]
            group_seconds = rng.choice([0, 0, 5, 30]) if kind == "slack" else 0
            destinations.append(
                Destination(f"{team}-{kind}", kind, team, rng.random() < 0.7, rng.choice(fallbacks), group_seconds)
            )
    if any(each.fallback == "spare" for each in destinations):
        destinations.append(Destination("spare", rng.choice(KINDS), None, takes_tickets=False))
    return destinations


def _seconds_to_page(service) -> float:
    return min(service.every, 300) + 2 * service.within + (service.page_after or 3)


def _outage(rng, service, at, at_least=0.0) -> Event:
    """Return an outage that usually lasts long enough to page."""
    seconds = at_least + _seconds_to_page(service) * rng.uniform(0.6, 1.3) + rng.choice([10, 30, 60, 120])
    return Event(at, rng.choice(["error", "error", "hang"]), service.name, seconds)


def _alone(rng, world, service, at):
    return [_outage(rng, service, at)]


def _blip(rng, world, service, at):
    return [Event(at, rng.choice(["error", "hang"]), service.name, rng.uniform(0.3, 1.0) * (service.page_after or 3))]


def _together(rng, world, service, at):
    """An address fails with all that is behind it, or a few services fail within seconds."""
    behind = [each for each in world.services if each.address == service.address or each.needs == service.name]
    failing = behind if rng.random() < 0.5 else rng.sample(world.services, 2)
    spread = rng.choice([0, 4, 15])
    return [_outage(rng, each, at + rng.uniform(0, spread)) for each in failing]


def _joining(rng, world, service, at):
    """A related service fails during an old outage, which somebody may have acknowledged."""
    others = [each for each in world.services if each is not service]
    related = [each for each in others if each.address == service.address or each.needs == service.name]
    first, later = _outage(rng, service, at, 100), at + rng.uniform(40, 100)
    action = Event(later - 5, rng.choice(["acknowledge", "acknowledge_in_pager"]), service.name)
    return [first, _outage(rng, rng.choice(related or others), later), *([action] if rng.random() < 0.6 else [])]


def _quickest_pair(world) -> list[Service]:
    """Return the two services that page soonest, in their order. A service needs only earlier ones."""
    return sorted(sorted(world.services, key=_seconds_to_page)[:2], key=world.services.index)


def _with_quick_follower(world) -> World:
    """Let one quick service need another, so that the world lasts until the follower's page and its escalation."""
    cause, follower = _quickest_pair(world)
    services = (replace(each, needs=cause.name) if each is follower else each for each in world.services)
    return replace(world, services=tuple(services))


def _outlasting(rng, world, _service, at):
    """A service fails after one that it needs has paged, and stays down when that one is back."""
    cause, follower = _quickest_pair(world)
    paged_at = at + _seconds_to_page(cause)
    first = Event(at, "error", cause.name, _seconds_to_page(cause) + _seconds_to_page(follower) + rng.uniform(20, 35))
    action = Event(paged_at + 2, rng.choice(["acknowledge", "acknowledge", "acknowledge_in_pager"]), cause.name)
    second = _outage(rng, follower, paged_at + 10, first.seconds + (world.escalation or 0))
    return [first, second, *([action] if rng.random() < 0.7 else [])]


def _relapsing(rng, world, _service, at):
    """The quickest service is resolved, returns and stays down. A destination may go away in between."""
    service = min(world.services, key=_seconds_to_page)
    first = Event(at, "error", service.name, _seconds_to_page(service) + 5)
    later = first.end + _seconds_to_page(service) + rng.uniform(20, 30)
    own = [each for each in world.destinations if each.serves(service)]
    destination = rng.choice([each for each in own if each.fallback] or own)
    absence = Event(later - 1, rng.choice(ABSENCES), destination.name, _seconds_to_page(service) + rng.choice([45, 90]))
    return [first, _outage(rng, service, later, 120), *([absence] if destination.fallback else [])]


def _flapping(rng, world, service, at):
    events, is_quick = [], rng.random() < 0.4
    for _ in range(rng.randint(4, 10) if is_quick else rng.randint(2, 3)):
        events.append(Event(at, "error", service.name, rng.choice([2, 6, 15] if is_quick else [20, 45, 160])))
        at = events[-1].end + rng.choice([2, 5, 15] if is_quick else [15, 30, 60, world.seconds / 2])
    return events


def _spreading(rng, world, service, at):
    """One location loses the service, and then perhaps all do."""
    cut = replace(_outage(rng, service, at, 30), kind="cut")
    return [cut, *([_outage(rng, service, cut.end)] if rng.random() < 0.7 else [])]


def _restoring(rng, world, service, at):
    """A backup is taken in an outage, and restored in the same one, after it, or in the next."""
    first = Event(at, "error", service.name, _seconds_to_page(service) + 15)
    later = first.end + rng.choice([-2, 30, 30, 45])
    events = [first, Event(first.end - 5, "backup"), Event(later, "restore", "", 3)]
    events += [Event(first.end - 10, "acknowledge", service.name)] if rng.random() < 0.7 else []
    return events + ([_outage(rng, service, max(first.end, later - 2), 20)] if rng.random() < 0.8 else [])


def _silencing(rng, world, service, at):
    """Two services fail together. One is silenced early or both by the button, and a third fails meanwhile."""
    second, third = (rng.choice([each for each in world.services if each is not service]) for _ in range(2))
    events = [_outage(rng, service, at, 20), _outage(rng, second, at, 20)]
    paged_at = at + rng.uniform(0.4, 1.1) * min(map(_seconds_to_page, (service, second)))
    silence = Event(paged_at, rng.choice(["silence", "silence_button"]), second.name, rng.choice([30, 90, 3600]))
    return [*events, silence, _outage(rng, third, paged_at + 15)]


def _unreachable(rng, world, service, at):
    """A page waits for its destination, perhaps beside an older one, and the clock may be set back meanwhile."""
    destination = rng.choice([each for each in world.destinations if each.serves(service)])
    related = [each for each in world.services if each.address == service.address and each is not service]
    events = [_outage(rng, rng.choice(related), at, 150)] if related and rng.random() < 0.5 else []
    outage = _outage(rng, service, at + 40 * len(events), rng.choice([20, 100]))
    absence = Event(outage.at - 1, rng.choice(ABSENCES), destination.name, outage.seconds * rng.uniform(0.2, 1.2))
    step = Event(absence.end - 2, "clock", "", rng.choice([600, 3600]))
    return [*events, outage, absence, *([step] if rng.random() < 0.3 else [])]


PLOTS = {_alone: 1, _blip: 2, _together: 3, _joining: 2, _flapping: 3}
PLOTS |= {_spreading: 1, _restoring: 1.5, _silencing: 2, _unreachable: 3, _outlasting: 2.5, _relapsing: 1.5}


def _unseen(rng, service, at):
    """An outage comes and goes while the engine is away."""
    outage = Event(at + 2, "error", service.name, min(60, _seconds_to_page(service) + rng.uniform(0, 10)))
    return [Event(at, "kill", "", outage.seconds + 40), outage]


def _disturbance(rng, world, outage) -> Event:
    """Return something that a person, a destination or the engine does around an outage."""
    at = max(5.0, rng.choice([rng.uniform(-10, 15) + outage.at, rng.uniform(outage.at, outage.end + 15)]))
    match rng.choice(["person", "person", "silence", "silence", "destination", "engine"]):
        case "person":
            return Event(
                at, rng.choice(["acknowledge", "acknowledge", "acknowledge_in_pager", "resolve"]), outage.subject
            )
        case "silence":
            return Event(at, rng.choice(["silence", "silence_button"]), outage.subject, rng.choice([30, 90, 3600]))
        case "destination":
            return Event(at, rng.choice(ABSENCES), rng.choice(world.destinations).name, rng.choice([10, 45, 150]))
    return Event(at, rng.choice(["kill", "kill_in_delivery"]), "", rng.choice([1, 1, 8, 40]))


def _possible(world, events) -> tuple[Event, ...]:
    """Drop the events that overlap another of their sort, and those that cannot happen in this world."""
    services, kept, free_at = {service.name: service for service in world.services}, [], {}
    for event in sorted(replace(each, at=round(each.at, 1), seconds=round(each.seconds, 1)) for each in events):
        service, previous = services.get(event.subject), free_at.get(event.subject, -1e9)
        if event.at >= world.seconds or (event.kind == "cut" and (world.locations == 1 or service.is_job)):
            continue
        if event.kind in CONDITIONS:
            if event.at < previous - 0.2:
                continue
            free_at[event.subject] = event.end
        kept.append(event)
    return tuple(kept)
