"""The third promise for an acknowledgement in PagerDuty: fivenines asks there before it wakes somebody else.

Once it must have been read (``Truth.known_by``), the other rules treat it like any acknowledgement.
"""

from collections.abc import Iterator

from tests.worlds.record import Act
from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.truth import Truth, Violation
from tests.worlds.world import Service


def ignored_acknowledgements(truth: Truth) -> Iterator[Violation]:
    """Yield a violation for an escalation or a reminder that comes although PagerDuty would have said who has the page."""
    for act in truth.acts(("acknowledge",)):
        if act.pager:
            for name in sorted(act.services):
                yield from _calls_before_it_is_read(truth, truth.services[name], act)


def _calls_before_it_is_read(truth: Truth, service: Service, act: Act) -> list[Violation]:
    until = truth.known_by(act)
    outages = truth.outages(service, until)
    if len(outages) != 1 or not truth.is_surely_acknowledged(service, outages[0], until):
        return []
    if truth.acts_on(service, "resolve", until=until):
        return []
    has_failed = any(since < until and act.at < end for since, end in truth.api_failures(act.pager))
    if truth.allows(Allowance.PAGERDUTY_DOES_NOT_ANSWER, has_failed):
        return []
    escalations = truth.world.escalations(service)
    calls = [
        message
        for destination in truth.world.destinations
        for message in truth.naming(destination, service, act.at, until)
        if message.kind == "reminder" or (message.kind == "page" and destination.name in escalations)
        if message.failing <= act.services and act.at < truth.decided_from(message)
    ]
    text = f"{service.name} is acknowledged in {act.pager}, but {', '.join(map(str, calls))}"
    return truth.check(not calls, Violation(until, "pagerduty_is_asked", text, service.name))
