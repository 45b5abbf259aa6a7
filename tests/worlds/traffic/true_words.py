"""The fifth promise: what a message says about failing traffic is what happened."""

import re
from collections.abc import Iterator

from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.messages import Message
from tests.worlds.rules.statements import DURATION, Cost, Lasted, Recovered, Since, seconds_in, statements_in
from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.downtime import failed_shares
from tests.worlds.traffic.evidence import UNLUCKY_FAILURES
from tests.worlds.traffic.model import CHECKS, CLIENTS, RARE_PART, SERVERS, zone_of
from tests.worlds.traffic.truth import TICK, Failure, TrafficTruth
from tests.worlds.world import Service

FAINT_SHARE = 0.01
COST_TOLERANCE, SMALL_COST = 0.2, 2.0
MANY_FAILURES = 50
"""With so many failures in a tick, chance hardly moves their share."""

SHARE_OF_ALL = re.compile(r"([\d.]+) % of (?:all|requests(?! fail for))")
SHARE_OF_PARTS = re.compile(r"([\d.]+) % of (?:its|their) requests")
STATUS = re.compile(r"mostly HTTP (\d+)")
SEEN_BY = re.compile(r"Seen by ([a-z, ]+)")
PART_COST = re.compile(rf"(?P<part>\w+) (?P<length>{DURATION}) \(30-day budget")
SEE_NOTHING = re.compile(r"; ([a-z, ]+) see nothing")
SEVERAL_PARTS = re.compile(r"(\d+) (?:tenants|routes)")
NAMED_PARTS = re.compile(r"(?:tenant|route)s? ((?:\w+(?:, | and ))*\w+)")
ZONE = re.compile(r"Concentrated in\W+zone (\w+)")


def untrue_words(truth: TrafficTruth, message: Message) -> Iterator[Violation]:
    """Yield what is untrue in a message."""
    if message.incident in truth.standing_tickets:  # it is about no failure with a start and an end
        return
    if not truth.allows(Allowance.TIMES_OF_TWO_CLOCKS, truth.has_clock_step):
        yield from _untrue_times(truth, message)
        yield from _untrue_cost(truth, message)
    failures = [each for name in message.failing for each in truth.faults(name) if each.at < message.at]
    is_about_one_fault = len(message.failing) == 1 and len({each.at for each in failures}) == 1
    if message.kind == "page" and is_about_one_fault:
        yield from _untrue_healthy_sources(truth, message, failures)
        if not any(each.is_of_checks for each in failures):
            yield from _untrue_diagnosis(truth, message, failures[0])
            yield from _untrue_parts(truth, message, failures)
            yield from _untrue_shares(truth, message, failures)


def _untrue_healthy_sources(truth: TrafficTruth, page: Message, failures: list[Failure]) -> Iterator[Violation]:
    if found := SEE_NOTHING.search(page.text):
        is_true = not any(source in found[1] for each in failures for source in each.sources)
        yield from truth.check(is_true, Violation(page.at, "true_healthy_source", f"{page}{found[0]}"))


def _untrue_diagnosis(truth: TrafficTruth, page: Message, failure: Failure) -> Iterator[Violation]:
    """A page from traffic says who sees it and with which status, and names the zone if only one fails."""
    service, traffic = failure.service, failure.service.traffic
    sources = {each for each in (CHECKS, SERVERS, CLIENTS) if each in " ".join(SEEN_BY.findall(page.text))}
    text = f"{page}, seen by {sorted(sources)}"
    yield from truth.check(sources and sources <= failure.sources, Violation(page.at, "true_source", text))

    if found := STATUS.search(page.text):
        commonest = "503" if traffic.has_mixed_statuses else "500"
        yield from truth.check(found[1] == commonest, Violation(page.at, "true_status", f"{page}, {found[0]}"))

    zones = {zone_of(failure.host)} if failure.host in traffic.hosts(SERVERS) else set()
    named = set(ZONE.findall(page.text))
    knows_zones = SERVERS in sources and not traffic.prometheus_every and not truth.gaps(service)
    if failure.part == RARE_PART:  # all of its requests go to the first server, but they may be too few to show that
        zones = {zone_of("server1")}
        knows_zones = False
    is_true = named == zones if knows_zones else named <= zones
    yield from truth.check(is_true, Violation(page.at, "true_zone", f"{page}, which names the zones {sorted(named)}"))


def _untrue_parts(truth: TrafficTruth, page: Message, failures: list[Failure]) -> Iterator[Violation]:
    """The title names parts if only they fail, and no others. A part's cost is what it has lost by then."""
    service = failures[0].service
    parts = {service.traffic.part_name(service.name, each.part): each for each in failures if each.part}
    title = page.text.partition("\n")[0]
    named = set(re.findall(r"\w+", " ".join(NAMED_PARTS.findall(title)))) - {"and"}
    if found := SEVERAL_PARTS.search(title):
        is_true = int(found[1]) <= len(parts)
    else:
        is_true = named <= parts.keys() and bool(named) == bool(parts)
    yield from truth.check(is_true, Violation(page.at, "true_part", str(page)))

    found = PART_COST.search(page.text)
    if (
        found
        and found["part"] in parts
        and not truth.gaps(service)
        and not truth.acts_about(service.name, "maintenance")
    ):
        failure = parts[found["part"]]
        lost = sum(failed_shares(truth, service, failure.part)[int(failure.at) : int(page.at)])
        margin = failure.part_share * truth.seconds_to_notice(failure) + failure.seconds_for(2)
        is_true = service.traffic.uptime_from or abs(seconds_in(found["length"]) - lost) <= margin
        yield from truth.check(is_true, Violation(page.at, "true_part_cost", f"{page}: {found[0]}, not {lost:.0f} s"))


def _untrue_shares(truth: TrafficTruth, page: Message, failures: list[Failure]) -> Iterator[Violation]:
    """A share counts from the failure's start."""
    failure, *others = failures
    has_whole_counts = truth.blur(failure.service, failure.at) <= 2 * TICK and not truth.gaps(failure.service)
    if others or not has_whole_counts or failure.end <= page.at or failure.seconds_for(MANY_FAILURES) > TICK:
        return
    shares = {SHARE_OF_ALL: failure.share}
    if failure.part:
        shares[SHARE_OF_PARTS] = failure.part_share
    for pattern, share in shares.items():
        stated = [float(percent) / 100 for percent in pattern.findall(page.text)]
        is_true = stated and 2 / 3 <= stated[0] / share <= 3 / 2
        yield from truth.check(is_true, Violation(page.at, "true_share", f"{page}, with {stated} for {share:.3f}"))


def _cost_of_background(truth: TrafficTruth, service: Service) -> float:
    background = truth.background(service)
    return sum(each.seconds * each.share * service.traffic.weight(each.part, each.host) for each in background)


def _untrue_cost(truth: TrafficTruth, message: Message) -> Iterator[Violation]:
    """The all-clear for a service's only failure gives the downtime that its uptime has."""
    if message.kind != "resolved" or len(message.recovered) != 1:
        return
    (name,) = message.recovered
    shown = truth.record.downtime.get(name)
    has_excluded_time = any(act.is_excluded for act in truth.record.acts)  # a cost includes planned work
    if shown is None or has_excluded_time or len({each.at for each in truth.faults(name)}) != 1:
        return
    for statement in statements_in(truth.world, message):
        if isinstance(statement, Cost):
            margin = max(COST_TOLERANCE * shown.seconds, SMALL_COST) + _cost_of_background(truth, truth.services[name])
            text = f"{message.destination} reads: {statement.words}, but {name} is charged {shown.seconds:.0f} s"
            is_true = abs(statement.seconds - shown.seconds) <= margin
            yield from truth.check(is_true, Violation(message.at, "true_cost", text))


def _untrue_times(truth: TrafficTruth, message: Message) -> Iterator[Violation]:
    for statement in statements_in(truth.world, message):
        failures = [each for name in statement.services for each in truth.faults(name) if each.at < message.at]
        if not failures or truth.allows(Allowance.FAINT_FAILURE, any(each.share < FAINT_SHARE for each in failures)):
            continue
        text = f"{message.destination} reads: {statement.words}"
        if isinstance(statement, Since | Lasted):
            is_true = any(_is_near(truth, each, statement.start, each.at) for each in failures)
            yield from truth.check(
                is_true, Violation(message.at, "true_start", f"{text} (from {statement.start:.0f} s)")
            )
        if isinstance(statement, Lasted | Recovered):
            is_true = any(_is_near(truth, each, statement.end, each.end) for each in failures)
            yield from truth.check(is_true, Violation(message.at, "true_end", f"{text} (to {statement.end:.0f} s)"))
        if isinstance(statement, Lasted) and statement.seconds is not None:
            margin = Allowance.PRINTED_TIME.seconds if statement.seconds < 3600 else 60  # hours come without seconds
            is_true = abs(statement.end - statement.start - statement.seconds) <= margin
            yield from truth.check(is_true, Violation(message.at, "true_duration", text))


def _is_near(truth: TrafficTruth, failure: Failure, stated: float, true: float) -> bool:
    margin = truth.blur(failure.service, true) + failure.seconds_for(UNLUCKY_FAILURES)
    return abs(stated - true) <= margin + Allowance.PRINTED_TIME.seconds
