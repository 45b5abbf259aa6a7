"""The fifth promise: what a message says about failing traffic is what happened."""

import re
from collections.abc import Iterator

from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.messages import Message
from tests.worlds.rules.statements import Cost, Lasted, Recovered, Since, statements_in
from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.downtime import TOLERANCE
from tests.worlds.traffic.model import SERVERS, zone_of
from tests.worlds.traffic.truth import TICK, Failure, TrafficTruth

FAINT_SHARE = 0.01
UNLUCKY_FAILURES = 7
"""Once in a thousand times, so many expected failures do not come."""
MANY_FAILURES = 50
"""With so many failures in a tick, chance hardly moves their share."""

SHARE_AT = re.compile(r"(?P<percent>[\d.]+) % (?:of all requests fail )?at the (?P<source>servers|clients)")
SEE_NOTHING = re.compile(r"; ([a-z, ]+) see nothing")
PART = re.compile(r"fail for (?:tenant|route) (\w+)")
ZONE = re.compile(r"Concentrated in\W+zone (\w+)")


def untrue_words(truth: TrafficTruth, message: Message) -> Iterator[Violation]:
    """Yield what is untrue in a message."""
    if not truth.allows(Allowance.TIMES_OF_TWO_CLOCKS, truth.has_clock_step):
        yield from _untrue_times(truth, message)
        yield from _untrue_cost(truth, message)
    failures = [each for name in message.failing for each in truth.faults(name) if each.at < message.at]
    is_about_one_fault = len(message.failing) == 1 and len({each.at for each in failures}) == 1
    if message.kind == "page" and is_about_one_fault:
        yield from _untrue_healthy_sources(truth, message, failures)
        if not any(each.is_of_checks for each in failures):
            yield from _untrue_diagnosis(truth, message, failures[0])


def _untrue_healthy_sources(truth: TrafficTruth, page: Message, failures: list[Failure]) -> Iterator[Violation]:
    if found := SEE_NOTHING.search(page.text):
        is_true = not any(source in found[1] for each in failures for source in each.sources)
        yield from truth.check(is_true, Violation(page.at, "true_healthy_source", f"{page}{found[0]}"))


def _untrue_diagnosis(truth: TrafficTruth, page: Message, failure: Failure) -> Iterator[Violation]:
    """A page from traffic says who sees how much of it, and names the part or the zone if only one fails."""
    service, traffic = failure.service, failure.service.traffic
    shares = {found["source"]: float(found["percent"]) / 100 for found in SHARE_AT.finditer(page.text)}
    text = f"{page}, with the shares {shares}"
    yield from truth.check(shares and shares.keys() <= failure.sources, Violation(page.at, "true_source", text))

    has_whole_counts = truth.blur(service, failure.at) <= 2 * TICK and not truth.gaps(service)
    if shares and has_whole_counts and page.at < failure.end and failure.seconds_for(MANY_FAILURES) <= TICK:
        is_true = 2 / 3 <= max(shares.values()) / failure.share <= 3 / 2
        yield from truth.check(is_true, Violation(page.at, "true_share", text))

    parts = {traffic.part_name(service.name, failure.part)} if failure.part else set()
    yield from truth.check(set(PART.findall(page.text)) == parts, Violation(page.at, "true_part", str(page)))

    zones = {zone_of(failure.host)} if failure.host in traffic.hosts(SERVERS) else set()
    named = set(ZONE.findall(page.text))
    knows_zones = SERVERS in shares and not traffic.prometheus_every and not truth.gaps(service)
    is_true = named == zones if knows_zones else named <= zones
    yield from truth.check(is_true, Violation(page.at, "true_zone", f"{page}, which names the zones {sorted(named)}"))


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
            margin = max(TOLERANCE * shown.seconds, Allowance.SMALL_DOWNTIME.seconds)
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
            is_true = abs(statement.end - statement.start - statement.seconds) <= Allowance.PRINTED_TIME.seconds
            yield from truth.check(is_true, Violation(message.at, "true_duration", text))


def _is_near(truth: TrafficTruth, failure: Failure, stated: float, true: float) -> bool:
    margin = truth.blur(failure.service, true) + failure.seconds_for(UNLUCKY_FAILURES)
    return abs(stated - true) <= margin + Allowance.PRINTED_TIME.seconds
