"""The first and fourth promise: failing traffic pages in time, whatever happens to other services."""

from collections.abc import Iterator

from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.truth import PAGE_AGAIN, STAYS_DOWN, Violation
from tests.worlds.traffic.all_clears import recovery_deadline
from tests.worlds.traffic.model import WHOLE
from tests.worlds.traffic.truth import OUTLASTS_AFTER, TICK, TICKET_WAIT, Failure, TrafficTruth
from tests.worlds.world import Destination

CLEARLY = 1.2
"""Requests fail at random, so a rule about a threshold applies only to a share that is this far beyond it."""
FAILURES_TO_BE_WORSE = 75
"""The manual asks for 50, and chance needs a margin."""


def missing_messages(truth: TrafficTruth, destination: Destination, failure: Failure) -> Iterator[Violation]:
    """Yield the pages and tickets that one of the service's destinations was owed for a failure, and did not get."""
    if failure.is_lone_client:
        yield from _ticket(truth, destination, failure)
    if not failure.is_serious:
        return
    yield from _named(truth, destination, failure)
    name = failure.service.name
    ongoing = truth.ongoing_faults(failure)
    pages = truth.pages_about(name, destination, until=failure.at)
    due = truth.page_deadline(failure)
    if truth.allows(Allowance.SHARED_PAGE, not ongoing and _may_share_a_page(truth, destination, failure)):
        return
    if truth.causes_of(failure):
        yield from _woken(truth, destination, failure, "outlasts_cause", _deadline_after_cause(truth, failure))
    elif truth.is_recurrence(failure):
        rule = _rule_for_recurrence(truth, failure)
        due = max(due, truth.deadline(failure, failure.at, STAYS_DOWN + failure.wait, truth.possible_mutes(failure)))
        yield from _woken(truth, destination, failure, rule, due)
    elif ongoing and pages:
        yield from _woken_again(truth, destination, failure, pages[-1].at)
    else:
        yield from _woken(truth, destination, failure, _rule_for_first_page(truth, failure), due)


def _deadline_after_cause(truth: TrafficTruth, failure: Failure) -> float:
    causes = truth.causes_of(failure)
    over_at = max(max(each.end + OUTLASTS_AFTER, recovery_deadline(truth, each)) for each in causes)
    return truth.page_deadline(failure, over_at)


def _rule_for_first_page(truth: TrafficTruth, failure: Failure) -> str:
    """Name the circumstances, so that each of them is counted."""
    if any(act.part not in ("", failure.part) for act in truth.acts_about(failure.service.name, "silence")):
        return "paged_beside_silenced_part"
    if any(mute.at < failure.at + failure.wait < mute.end for mute in truth.own_mutes(failure)):
        return "paged_after_mute"
    if truth.earlier_faults(failure):
        return "paged_for_another_failure"
    if any(truth.faults(name) for name in truth.services if name != failure.service.name):
        return "paged_beside_another_service"
    return "paged_by_checks" if failure.is_of_checks else "paged_by_traffic"


def _rule_for_recurrence(truth: TrafficTruth, failure: Failure) -> str:
    if not truth.is_relapse(failure):
        return "stays_down"
    return "relapse_of_check" if failure.is_of_checks else "relapse_of_traffic"


def _lasts_until(truth: TrafficTruth, failure: Failure, due: float) -> bool:
    return due < min(failure.end, truth.world.seconds)


def _named(truth: TrafficTruth, destination: Destination, failure: Failure) -> Iterator[Violation]:
    """Whether or not it wakes somebody again, the destination must know of the failure."""
    name = failure.service.name
    due = truth.page_deadline(failure)
    if any(cause.end < due for cause in truth.causes_of(failure)):  # it is given time to recover too
        due = _deadline_after_cause(truth, failure)
    if not _lasts_until(truth, failure, due):
        return
    has_cause = truth.causes_of(failure) and truth.is_held_for_failing(failure.service.needs, destination, due)
    if truth.allows(Allowance.FOLLOWER, has_cause and destination.is_pager):
        return
    violation = Violation(due, "named", f"{destination.name} does not know of {failure}", name, destination.name)
    yield from truth.check(truth.is_held_for_failing(name, destination, due), violation)


def _woken(
    truth: TrafficTruth, destination: Destination, failure: Failure, rule: str, due: float
) -> Iterator[Violation]:
    name = failure.service.name
    pages = truth.pages_about(name, destination, failure.at, due)
    is_taken = any(failure.at < act.at < due for act in truth.acts_about(name, "acknowledge"))
    if _lasts_until(truth, failure, due) and not is_taken:
        text = f"{destination.name} has no page for {failure}"
        yield from truth.check(pages, Violation(due, rule, text, name, destination.name))


def _rule_for_news(failure: Failure, ongoing: list[Failure]) -> str | None:
    """Return the rule by which a failure pages although these others have, or None if their page may cover it."""
    if failure.is_of_checks:
        return "paged_for_further_check"
    counted = [each for each in ongoing if not each.is_of_checks]
    if failure.is_counted_by_part:
        before = sum(each.part_share for each in counted if each.part in (WHOLE, failure.part))
    else:
        before = sum(each.share for each in counted)
    if not before:
        return "paged_for_further_part" if failure.part else "paged_for_the_rest"
    after = before + failure.part_share * (1 - before)
    return "paged_when_worse" if after / CLEARLY >= min(3 * before, before + 0.3) else None


def _woken_again(
    truth: TrafficTruth, destination: Destination, failure: Failure, paged_at: float
) -> Iterator[Violation]:
    rule = _rule_for_news(failure, truth.ongoing_faults(failure))
    seen_healthy_at = paged_at + TICK + 2 * truth.sample_seconds(failure.service)
    follows_only_parts = rule == "paged_for_the_rest" and all(each.part for each in truth.ongoing_faults(failure))
    may_be_covered = rule != "paged_when_worse" and not follows_only_parts
    if not rule or truth.allows(Allowance.LATE_TO_SHOW, may_be_covered and failure.at < seen_healthy_at):
        return
    seconds = failure.seconds_to_page
    if rule == "paged_when_worse":
        seconds = max(seconds, failure.seconds_for(FAILURES_TO_BE_WORSE))
    due = truth.deadline(failure, failure.at, seconds, truth.possible_mutes(failure))
    if not any(paged_at < act.at <= failure.at for act in truth.acts_about(failure.service.name, "acknowledge")):
        due = max(due, truth.deadline(failure, paged_at, PAGE_AGAIN, truth.possible_mutes(failure)))
    yield from _woken(truth, destination, failure, rule, due)


def _may_share_a_page(truth: TrafficTruth, destination: Destination, failure: Failure) -> bool:
    """Return whether the destination was paged for another failure that, by the counts, began at about the same time."""
    if truth.causes_of(failure):  # the page of a needed service stands for what had begun by then
        pages = truth.pages_about(failure.service.needs, destination)
        is_own = destination.serves(truth.services[failure.service.needs])
        # It pages again when its silence ends.
        pages = [each for each in pages if each.at <= truth.page_deadline(failure)] or pages[:1]
        if is_own and pages and failure.at <= pages[-1].at + truth.blur(failure.service, failure.at):
            return True
    others = [each for name in truth.services if name != failure.service.name for each in truth.faults(name)]
    return any(
        abs(other.at - failure.at) <= truth.blur(other.service, other.at) + truth.blur(failure.service, failure.at)
        and truth.pages_about(other.service.name, destination, other.at, truth.page_deadline(failure))
        for other in others
    )


def _ticket(truth: TrafficTruth, destination: Destination, failure: Failure) -> Iterator[Violation]:
    name = failure.service.name
    due = truth.deadline(failure, failure.at, max(TICKET_WAIT, failure.wait), truth.possible_mutes(failure))
    if _lasts_until(truth, failure, due):
        has_ticket = any(
            each.is_ticket and name in each.failing and each.at <= due for each in truth.messages[destination.name]
        )
        text = f"{destination.name} has no ticket for {failure}"
        yield from truth.check(has_ticket, Violation(due, "lone_client_ticket", text, name, destination.name))


def foreign_acknowledgements(truth: TrafficTruth, pager: Destination) -> Iterator[Violation]:
    """An acknowledgement reaches a pager only if it is about one of that pager's services."""
    own = [service.name for service in truth.world.services if pager.serves(service)]
    given_at = [act.at for name in own for act in truth.acts_about(name, "acknowledge")]
    for message in truth.messages[pager.name]:
        if message.kind == "acknowledge":
            violation = Violation(message.at, "own_acknowledgement", f"nobody has taken the page at {pager.name}")
            yield from truth.check(any(at <= message.at for at in given_at), violation)
