"""The second promise: an all-clear follows a recovery that the counts have shown, and reaches all who were paged."""

from collections.abc import Iterator

from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.truth import HOLD, Belief, Violation
from tests.worlds.traffic.model import PARTS
from tests.worlds.traffic.truth import Failure, TrafficTruth
from tests.worlds.world import Destination

EXPECTED_FAILURES = 10
"""A partial failure is over once so many failures have not come."""
GOOD_REQUESTS = 140
"""So many show that not even one in thirty still fails."""
IDLE_SECONDS = 300.0
"""A part's failure ends, without an all-clear, after so long without a request. The service's own does not."""


def recovery_deadline(truth: TrafficTruth, failure: Failure) -> float:
    """Return when fivenines must know that a failure is over."""
    service = failure.service
    pauses = truth.world.happenings(("idle",), service.name)
    if failure.part and any(each.at == failure.end and each.seconds > IDLE_SECONDS for each in pauses):
        return truth.deadline(failure, failure.end, IDLE_SECONDS + truth.sample_seconds(service), mutes=[])
    since = max([failure.end, *(each.end for each in pauses)])
    seconds = Allowance.HEALTHY_COUNTS.seconds
    if truth.allows(Allowance.SMALL_PART_RECOVERS, _seconds_to_show_recovery(failure) > seconds):
        seconds = _seconds_to_show_recovery(failure)
    # The count in which the failure ends shows no recovery yet.
    seconds += truth.sample_seconds(service)
    if truth.allows(Allowance.WATCHED_RETURN, truth.is_recurrence(failure)):
        seconds += HOLD
    return truth.deadline(failure, since, seconds, mutes=[])


def _seconds_to_show_recovery(failure: Failure) -> float:
    """Return how long the smallest part that must show its own recovery takes to make enough requests."""
    if failure.is_of_checks:
        return 0.0
    traffic = failure.service.traffic
    weight = traffic.parts.get(failure.part, 1.0)
    if traffic.label and not failure.part and not failure.is_wide:  # by chance, any part may stand out
        weight = min(PARTS.values())
    requests = max(GOOD_REQUESTS, EXPECTED_FAILURES / failure.part_share)
    return requests / (weight * traffic.rate)


def wrong_all_clears(truth: TrafficTruth, destination: Destination) -> Iterator[Violation]:
    """Yield the all-clears that a destination got too early or too late."""
    for belief in truth.beliefs[destination.name]:
        if not destination.serves(truth.services[belief.service]):
            continue
        yield from _missing(truth, destination, belief)
        if belief.ending and not truth.is_held_for_failing(belief.service, destination, belief.until):
            yield from _false(truth, destination, belief)
            yield from _unproven(truth, destination, belief)


def _missing(truth: TrafficTruth, destination: Destination, belief: Belief) -> Iterator[Violation]:
    names = {belief.service}
    if destination.is_pager:  # its alert may stand for several of its services
        sharing = {each.service for each in truth.beliefs[destination.name] if each.first.key == belief.first.key}
        names = {name for name in sharing if destination.serves(truth.services[name])}
    due = belief.first.at + Allowance.HEALTHY_COUNTS.seconds
    rule = "all_clear"
    for failure in sorted((each for name in names for each in truth.faults(name)), key=lambda each: each.at):
        if truth.is_part_muted(failure, failure.at, failure.end):
            rule = "all_clear_beside_silenced_part"
        elif failure.at < due:
            due = max(due, recovery_deadline(truth, failure))
    if due < truth.world.seconds:
        text = f"{destination.name} has no all-clear for {belief.service}"
        yield from truth.check(belief.until <= due, Violation(due, rule, text, belief.service, destination.name))


def _false(truth: TrafficTruth, destination: Destination, belief: Belief) -> Iterator[Violation]:
    at = belief.until
    ongoing = [each for each in truth.faults(belief.service) if each.is_serious and each.at < at < each.end]
    ongoing = [each for each in ongoing if not truth.is_part_muted(each, at, at)]
    known = [each for each in ongoing if each.at < belief.first.at or truth.page_deadline(each) < at]
    text = f"{destination.name} gets an all-clear while {belief.service} fails"
    yield from truth.check(not known, Violation(at, "false_all_clear", text, belief.service, destination.name))


def _unproven(truth: TrafficTruth, destination: Destination, belief: Belief) -> Iterator[Violation]:
    """Counters that cannot be read show no recovery, and neither do counters without requests."""
    service = truth.services[belief.service]
    for silence in truth.world.happenings(("unreadable", "idle"), service.name):
        hidden = [each for each in truth.faults(service.name) if each.at < silence.at <= each.end]
        if silence.kind == "unreadable":
            hidden = [each for each in hidden if each.sources <= set(silence.sources) and not silence.host]
        if not hidden or belief.first.at > silence.at or any(each.is_of_checks for each in truth.faults(service.name)):
            continue
        is_right = not silence.at < belief.until < silence.end
        if silence.kind == "idle" and not is_right and all(each.part for each in hidden):
            has_waited = belief.until >= silence.at + IDLE_SECONDS - truth.blur(service, silence.at)
            claims_recovery = "back after" in belief.ending.text or belief.ending.text.startswith("RESOLVED")
            is_right = (has_waited or truth.has_clock_step) and not claims_recovery
        text = f"{destination.name} gets an all-clear while {service.name} is {silence.kind}"
        yield from truth.check(is_right, Violation(belief.until, f"no_all_clear_while_{silence.kind}", text))
