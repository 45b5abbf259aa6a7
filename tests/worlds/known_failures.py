"""The promises that fivenines is known to break, each recognised by its own circumstances.

A world that breaks only these is an expected failure. Each has a saved world of the same name, whose test fails once
the fault is gone. Then delete its function here.
"""

from collections.abc import Callable

from tests.worlds.truth import SLACK, Truth, Violation


def alertmanager_misses_a_second_page(truth: Truth, violation: Violation) -> bool:
    """A later page of an incident has the labels of the first, so Alertmanager takes it for the same alert."""
    if violation.rule != "alertmanager_page":
        return False
    pages = [each for each in truth.messages[violation.destination] if each.kind == "page" and each.at <= violation.at]
    return any(page.incident == pages[-1].incident for page in pages[:-1])


def alertmanager_misses_a_further_service(truth: Truth, violation: Violation) -> bool:
    """A service that joins an incident changes only the alert's text, which Alertmanager does not look at."""
    if violation.rule != "alertmanager_service":
        return False
    messages = [each for each in truth.messages[violation.destination] if each.at <= violation.at]
    update = next(each for each in reversed(messages) if violation.service in each.failing)
    return any(each.kind == "page" and each.incident == update.incident for each in messages)


def a_pager_stays_quiet_after_a_mute(truth: Truth, violation: Violation) -> bool:
    """The page after a silence or a window is added to the pager's open alert, where it wakes nobody."""
    if violation.rule not in ("paged_after_silence", "paged_after_maintenance"):
        return False
    pager, service = truth.destinations[violation.destination], truth.services[violation.service]
    ended_at = max(act.end for act in truth.mutes(service) if act.end <= violation.at)
    return pager.is_pager and bool(truth.naming(pager, service, ended_at - 1, violation.at))


def one_cause_pages_twice_after_a_mute(truth: Truth, violation: Violation) -> bool:
    """When a window or a silence ends, a service and those that need it page one by one."""
    if violation.rule != "needless_separate":
        return False
    return any(act.end < violation.at for act in truth.mutes(truth.services[violation.service]))


def a_silenced_follower_holds_its_causes_alert(truth: Truth, violation: Violation) -> bool:
    """A pager's alert stays open for a muted follower that the pager was never told about."""
    if violation.rule != "all_clear" or not truth.destinations[violation.destination].is_pager:
        return False
    pager, cause = truth.destinations[violation.destination], truth.services[violation.service]
    return any(
        cause in truth.needed_by(follower)
        and truth.may_concern(pager, follower, violation.at)
        and not truth.naming(pager, follower, 0.0, violation.at)
        and truth.mutes(follower, until=violation.at)
        and any(
            violation.at < truth.recovered_by(follower, each, is_held=True) + SLACK
            for each in truth.outages(follower, violation.at)
        )
        for follower in truth.world.services
    )


def one_share_of_failures_pages_twice(truth: Truth, violation: Violation) -> bool:
    """A steady share of failures pages as a chronic failure, and then again as a partial one."""
    if violation.rule != "needless_repeated" or not truth.is_flaky(truth.services[violation.service]):
        return False
    pages = [each for each in truth.messages[violation.destination] if each.kind == "page" and each.at < violation.at]
    return any("chronic" in page.incident for page in pages)


KNOWN_FAILURES: dict[str, Callable[[Truth, Violation], bool]] = {
    each.__name__: each
    for each in (
        alertmanager_misses_a_second_page,
        alertmanager_misses_a_further_service,
        a_pager_stays_quiet_after_a_mute,
        one_cause_pages_twice_after_a_mute,
        a_silenced_follower_holds_its_causes_alert,
        one_share_of_failures_pages_twice,
    )
}


def with_known_failure(truth: Truth, violation: Violation) -> Violation:
    """Return a violation with the name of the known failure that explains it, if there is one."""
    name = next((name for name, explains in KNOWN_FAILURES.items() if explains(truth, violation)), "")
    return violation._replace(known_failure=name)
