"""The second promise: an all-clear follows real recovery, and reaches everyone who was paged."""

from collections.abc import Iterator

from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.evidence import unproven_recovery
from tests.worlds.rules.failures import SPANS, is_chronic, span_seconds
from tests.worlds.rules.messages import Message
from tests.worlds.rules.truth import HOLD, RETURN, SLACK, Belief, Truth, Violation
from tests.worlds.world import CLOCK_STEPS, RELOADS, Destination, Event, Service

ALERT_LIFETIME = 240.0
"""Alertmanager drops an alert that it is not sent again for this long."""
PARTIAL_RECOVERY = 60.0
"""A partial failure ends after this time without a failure, and at least three spans."""
CHRONIC_RECOVERY = 3600.0


def wrong_all_clears(truth: Truth, destination: Destination) -> Iterator[Violation]:
    """Yield a violation for each all-clear that a destination gets too early, too late or never."""
    for belief in truth.beliefs[destination.name]:
        if is_paged_for(truth, destination, belief):
            yield from _false_all_clear(truth, destination, belief)
            yield from unproven_recovery(truth, destination, belief)
            yield from _return_not_held(truth, destination, belief)
            yield from _partial_failure_not_held(truth, destination, belief)
            yield from _missing_all_clear(truth, destination, belief)
            yield from _missing_end_by_hand(truth, destination, belief)


def is_paged_for(truth: Truth, destination: Destination, belief: Belief) -> bool:
    """Return whether a service concerns a destination, and was not merely named to it as the cause of others."""
    service, first = truth.services[belief.service], belief.first
    is_cause = any(service in truth.needed_by(truth.services[name]) for name in first.failing)
    is_own = destination.serves(service) or (len(first.failing) == 1 and not is_cause)
    return is_own and not first.is_vague


def was_due(truth: Truth, belief: Belief, outage: Event, by: float) -> bool:
    """Return whether a service has paged by then. One that is only named early, beside others, may never do so."""
    service = truth.services[belief.service]
    if belief.first.kind == "page" and len(belief.first.failing) == 1:
        return True
    due_at = truth.page_due(service, outage.at)
    is_held_back = truth.mutes(service, outage.at, due_at) or (service.is_job and service.needs)
    return not truth.allows(Allowance.NAMED_EARLY, due_at >= min(by, outage.end) or is_held_back)


def _false_all_clear(truth: Truth, destination: Destination, belief: Belief) -> Iterator[Violation]:
    service, ending = truth.services[belief.service], belief.ending
    if ending is None or ending.is_vague:
        return
    if truth.allows(Allowance.EXPIRED_ALERT, ending.kind == "expired" and _was_away(truth, destination, ending.at)):
        return
    decided_at = truth.decided_from(ending)
    for outage in truth.outages(service, belief.last.at)[-1:]:
        is_seen = truth.page_due(service, outage.at) < decided_at or outage is truth.outages(service)[0]
        if not (is_seen and was_due(truth, belief, outage, decided_at)):
            continue
        is_down = ending.at < outage.end
        if is_down and truth.allows(
            Allowance.RESOLVED_BY_HAND, truth.acts_on(service, "resolve", outage.at, ending.at)
        ):
            continue
        if is_down and destination.is_pager and _may_end_early(truth, destination, service, outage, ending):
            continue
        text = f"{destination.name} is told that {service.name} is back"
        yield from truth.check(
            not is_down, Violation(ending.at, "false_all_clear", text, service.name, destination.name)
        )


def _may_end_early(truth: Truth, pager: Destination, service: Service, outage: Event, ending: Message) -> bool:
    """Return whether the end of a pager's alert says nothing about this outage."""
    # The messages that have waited for a pager may arrive in another order.
    paged_by = truth.delivered_by(pager, ending.at)
    has_other_page = (
        truth.believes(pager, service, paged_by)
        or truth.naming(pager, service, ending.at, paged_by)
        or paged_by > min(outage.end, truth.world.seconds)
    )
    return (
        truth.allows(Allowance.IN_ANOTHER_PAGE, has_other_page)
        or truth.allows(Allowance.RESTORE_FORGETS, truth.acts(("restore",), outage.at, ending.at))
        or truth.allows(Allowance.NEVER_IN_THE_ALERT, truth.is_surely_muted(service, outage.at, ending.at))
    )


def _was_away(truth: Truth, destination: Destination, at: float) -> bool:
    return truth.after(at - ALERT_LIFETIME, ALERT_LIFETIME, destination) > at + SLACK + 0.01


def _return_not_held(truth: Truth, destination: Destination, belief: Belief) -> list[Violation]:
    """A service that has failed again after its all-clear gets the next one only after ten healthy minutes."""
    service, first = truth.services[belief.service], belief.first
    is_return = any(
        each.service == service.name
        and each.first.kind == "page"
        and each.first.failing == {service.name}
        and each.until < first.at < truth.decided_from(each.ending) + RETURN - SLACK
        for each in truth.beliefs[destination.name]
    )
    if destination.is_pager or not is_return or first.failing != {service.name}:
        return []
    if truth.acts(("restore", *CLOCK_STEPS)) or truth.acts_on(service, "resolve"):
        return []
    if "intermittent" in first.text and not truth.is_flaky(service):  # it may be chronic, which has its own rule
        return []
    if any(truth.edits(service, kind) for kind in RELOADS) or truth.world.happenings(("cut",), service.name):
        return []
    until = min(belief.until, truth.world.seconds)
    seen = [
        each
        for each in truth.outages(service)
        if each.at < first.at or truth.page_due(service, each.at) < min(each.end, until)
    ]
    if not seen or until < seen[-1].end:
        return []
    # The last failure may have been a whole interval before the end, or several if the service is flaky.
    intervals = max(seen[-1].one_in, default=1)
    earliest = seen[-1].end - intervals * service.every - service.within + HOLD - SLACK
    is_held = belief.ending is None or belief.ending.kind != "resolved" or belief.until >= earliest
    text = f"{destination.name} is told that {service.name} is back, less than ten minutes after its return"
    return truth.check(is_held, Violation(until, "return_held", text, service.name, destination.name))


def _partial_failure_not_held(truth: Truth, destination: Destination, belief: Belief) -> list[Violation]:
    """A few good results are normal in a partial failure, so its all-clear waits for a minute and for three spans."""
    service, ending = truth.services[belief.service], belief.ending
    if ending is None or ending.kind != "resolved" or destination.is_pager:
        return []
    latest = truth.outages(service, belief.last.at)[-1:]
    is_partial = any(each.kind == "flaky" and truth.page_due(service, each.at) < each.end for each in latest)
    if not is_partial or truth.acts_on(service, "resolve"):
        return []
    # The time counts from when too few locations are left for a quorum.
    last_failures = {hit.location: hit.at for hit in truth.hits(service) if hit.answer != "ok" and hit.at < ending.at}
    failed_at = sorted(last_failures.values())[-truth.world.quorum(service)]
    healthy_seconds = max(PARTIAL_RECOVERY, SPANS * span_seconds(service))
    if is_chronic(service, latest[0]):
        healthy_seconds = CHRONIC_RECOVERY
    is_held = ending.at >= failed_at + healthy_seconds - Allowance.ROUNDING.seconds
    text = f"{destination.name} is told that {service.name} is back, {ending.at - failed_at:.0f} s after a failure"
    return truth.check(is_held, Violation(ending.at, "partial_failure_held", text, service.name, destination.name))


def _missing_all_clear(truth: Truth, destination: Destination, belief: Belief) -> list[Violation]:
    """A chat hears of each recovery, and a pager's alert ends with the last of the services that concern it."""
    service, first = truth.services[belief.service], belief.first
    services = _services_in_alert(truth, destination, belief) if destination.is_pager else [service]
    services = [each for each in services if truth.may_concern(destination, each, belief.until)]
    seems_chronic = "chronic" in first.incident and any(map(truth.may_be_intermittent, services))
    if truth.allows(Allowance.INTERMITTENT, seems_chronic):
        return []
    over_at = _over_at(truth, destination, belief, services)
    merging = 0.0 if destination.is_pager else Allowance.MERGED_RECOVERIES.seconds
    by = truth.delivered_by(destination, truth.after(over_at, merging))
    is_forgotten = truth.acts(("restore",), first.at, by) and truth.acts(("backup",), until=first.at + SLACK)
    if by >= truth.world.seconds or truth.allows(Allowance.RESTORE_FORGETS, is_forgotten):
        return []
    latest = truth.outages(service, first.at)[-1:]
    if not destination.is_pager and not any(was_due(truth, belief, each, by) for each in latest):
        return []
    text = f"{service.name} has recovered, and {destination.name} does not know"
    return truth.check(belief.until <= by, Violation(by, "all_clear", text, service.name, destination.name))


def _missing_end_by_hand(truth: Truth, destination: Destination, belief: Belief) -> Iterator[Violation]:
    """Whoever was paged hears at once that an operator has resolved the service, or all in a pager's alert."""
    service, first = truth.services[belief.service], belief.first
    for act in truth.acts_on(service, "resolve", first.at, belief.until):
        by = truth.delivered_by(destination, act.at)
        together = _services_in_alert(truth, destination, belief) if destination.is_pager else [service]
        is_ended = act.incident == first.incident and all(each.name in act.services for each in together)
        # If it pages again meanwhile, the destination may get only that.
        is_overtaken = any(each.kind == "page" for each in truth.naming(destination, service, act.at, by))
        if is_ended and not is_overtaken and by < truth.world.seconds and not truth.acts(("restore",), until=by):
            text = f"{service.name} was resolved by hand, and {destination.name} does not know"
            yield from truth.check(belief.until <= by, Violation(by, "all_clear", text, service.name, destination.name))


def _over_at(truth: Truth, destination: Destination, belief: Belief, services: list[Service]) -> float:
    """Return the time by which all of these services are known to have recovered."""
    over_at = belief.first.at
    if truth.acts(("restore",), over_at - SLACK, over_at):
        # A backup brings back an alert without the results that ended it, so its recovery must be seen again.
        over_at = truth.after(over_at, truth.seconds_to_recover(truth.services[belief.service]))
    failures = [
        (failure, service)
        for service in services
        for failure in truth.outages(service) + truth.world.happenings(("cut",), service.name)
    ]
    for failure, service in sorted(failures, key=lambda pair: pair[0].at):
        if failure.at <= truth.delivered_by(destination, over_at):
            over_at = max(over_at, truth.recovered_by(service, failure, is_held=True))
            if truth.allows(Allowance.INTERMITTENT, truth.may_be_intermittent(service, failure.end)):
                spans = SPANS * span_seconds(service)
                over_at = max(
                    over_at, truth.after(failure.end, truth.seconds_to_recover(service) + max(PARTIAL_RECOVERY, spans))
                )
    return over_at


def _services_in_alert(truth: Truth, pager: Destination, belief: Belief) -> list[Service]:
    """Return the services that a pager's alert has named as failing, and those that it says it is watching."""
    key = belief.first.key
    beliefs = [each for each in truth.beliefs[pager.name] if each.first.key == key and each.until == belief.until]
    messages = [each for each in truth.messages[pager.name] if belief.first.at <= each.at < belief.until]
    text = "\n".join(each.text for each in messages if each.key == key)
    watched = [each for each in truth.world.services if f"\n{each.name}  recovered; watching" in text]
    truth.allows(Allowance.WATCHED_RETURN, watched)
    return [truth.services[each.service] for each in beliefs] + watched
