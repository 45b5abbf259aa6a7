"""Shrink a world that breaks a promise, and tell what happened in it."""

from collections.abc import Callable, Iterator
from dataclasses import replace

from tests.worlds.playing.play import play
from tests.worlds.record import Hit, Record
from tests.worlds.rules.hours import local_time
from tests.worlds.rules.messages import read_messages
from tests.worlds.rules.truth import Violation
from tests.worlds.world import Service, World

MAX_MESSAGES = 14
Judge = Callable[[Record], list[Violation]]


def shrink(world: World, violation: Violation, judge: Judge) -> tuple[Record, Violation]:
    """Drop events, services and destinations for as long as the same rule is broken."""
    if world.script:  # its expected messages hold only for the whole story
        return play(world), violation
    record, has_shrunk = play(world), True
    while has_shrunk:
        has_shrunk = False
        for simplify in _simplifications(record.world, violation):
            smaller = simplify(record.world)
            if smaller == record.world or not _is_valid(smaller):
                continue
            tried = play(smaller)
            if same := [each for each in judge(tried) if each.rule == violation.rule]:
                record, violation, has_shrunk = tried, same[0], True
    return record, violation


def _simplifications(world: World, violation: Violation) -> Iterator:
    yield lambda world: replace(world, seconds=min(world.seconds, int(violation.at) + 20))
    for service in world.services:
        yield lambda world, name=service.name: world.without_service(name)
    for event in world.events:
        yield lambda world, event=event: replace(world, events=tuple(each for each in world.events if each != event))
    for destination in world.destinations:
        yield lambda world, name=destination.name: world.without_destination(name)
    yield lambda world: replace(world, is_shorthand=False)
    yield _with_one_location


def _with_one_location(world: World) -> World:
    needs_more = any(event.kind == "cut" or event.subject in ("az2", "az3") for event in world.events)
    needs_more = needs_more or any(service.has_zones for service in world.services)
    return world if needs_more else replace(world, locations=1)


def _is_valid(world: World) -> bool:
    """Return whether every service has a destination. Otherwise its pages would go to everybody.

    Each team must also keep a service through all reloads, or its destinations would go.
    """
    is_routed = all(any(each.serves(service) for each in world.destinations) for service in world.services)
    edited = {event.subject for event in world.events if event.kind in ("add", "remove")}
    teams = {service.team for service in world.services if service.name not in edited}
    return bool(teams) and is_routed and all(service.team in teams for service in world.services)


def tell(record: Record, violations: list[Violation], most: int | None = MAX_MESSAGES) -> str:
    """Return the world, what happened in it with the last ``most`` messages, and the promises that were broken."""
    world = record.world
    lines = [f"  {_describe(service)}" for service in world.services]
    for each in world.destinations:
        details = [each.kind, f"for {each.team}" if each.team else "", each.fallback and f"fallback {each.fallback}"]
        details += [each.group_seconds and f"groups for {each.group_seconds} s", each.takes_tickets and "tickets too"]
        details += [each.service and f"only for {each.part or 'the first check'} of {each.service}"]
        details += [each.has_api_key and "with an API key"]
        details += [each.kind == "alertmanager" and f"group_interval {each.group_interval} s"]
        lines.append(f"  {each.name}: {', '.join(filter(None, details))}")
    for team in world.teams:
        details = [f"escalates to {to} after {seconds} s" for seconds, to in team.escalate]
        lines.append(f"  team {team.name}: {', '.join([*details, 'tickets'])} {team.hours or 'at any time'}")
    lines += [f"  starts on {local_time(world, 0):%a %F %T %z} in {world.time_zone}"] if world.teams else []
    settings = [f"{world.locations} location(s)", world.escalation and f"escalation after {world.escalation} s"]
    settings += [(world.has_traffic or world.has_scraped_writers) and f"scrapes every {world.scrape_every} s"]
    lines.append("  " + ", ".join(filter(None, [*settings, world.is_shorthand and "notify under each service"])))
    until = max((each.at for each in violations), default=world.seconds) if most else world.seconds
    messages = [(each.at, f"    {each}") for each in read_messages(record) if each.at <= until]
    timeline = [(event.at, str(event)) for event in world.events] + (messages[-most:] if most else messages)
    timeline += [] if most else [(hit.at, f"        {_describe_hit(hit)}") for hit in _changes(record.hits)]
    timeline += [(each.at, f"BROKEN {each.rule}: {each.text}") for each in violations]
    return "\n".join([*lines, *(f"{at:7.1f} s  {text}" for at, text in sorted(timeline, key=lambda line: line[0]))])


def _changes(hits: list[Hit]) -> Iterator[Hit]:
    """Yield the failed requests, and the two good ones that follow them."""
    good = {}
    for hit in hits:
        check = hit.service, hit.location, hit.target
        good[check] = good.get(check, 2) + 1 if hit.answer == "ok" else 0
        if good[check] <= 2:
            yield hit


def _describe_hit(hit: Hit) -> str:
    return f"{hit.service}{hit.target and f' {hit.target}'}{hit.location and f' from {hit.location}'}: {hit.answer}"


def _describe(service: Service) -> str:
    probing = (
        f"at {service.hosts_and_ports[0]}, within {service.within} s, page_after {service.page_after or 'default'}"
    )
    details = [f"team {service.team}", f"every {service.every} s", "a job" if service.is_job else probing]
    details += [
        service.needs and f"needs {service.needs}",
        f"remind {service.remind} s" if service.remind else "remind off",
    ]
    details += [] if service.is_job else [service.writes and "writes", service.has_extra_check and "an extra check"]
    details += [] if service.is_job or service.retries is None else [f"retries {service.retries}"]
    details += [service.addresses > 1 and f"{service.addresses} addresses", service.gives_up and "repeats no ping"]
    details += [service.objective and f"objective {service.objective}"]
    details += [service.quorum and f"quorum {service.quorum}"]
    details += [service.run_seconds and f"runs for {service.run_seconds} s", service.has_run_ids and "with run ids"]
    details += [service.traffic and str(service.traffic), not service.has_checks and "no checks"]
    if service.fleet:
        details.append("\n    ".join(map(str, [service.fleet, *service.fleet.writers])))
    return f"{service.name}: {', '.join(filter(None, details))}"
