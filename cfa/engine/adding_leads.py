"""Add leads to the description of a service's failing traffic. A fault in finding them only leaves them out (pure).

Leads are found in the *tallies*: the latest requests, counted by route, server, version and the like.
"""

from collections.abc import Iterator, Sequence
from copy import replace

from cfa.detectors.leads.recent import ENOUGH_FAILURES, KEPT_SECONDS, RecentTallies
from cfa.detectors.traffic.model.report import WHOLE, StandingReport, TrafficFailure, TrafficReport, most_relevant
from cfa.engine.evaluator_state import EvaluatorState
from fivenines_core.wire.leads import Leads
from fivenines_core.wire.traffic import SOURCE_BY_NAME, FailingTraffic

ARRIVAL_SECONDS = 6
"""A count arrives within so long after its end."""
SETTLED_FAILURES = 30
"""With this many failed requests after a failure's first count, that partly healthy count may be left out."""


def with_leads(state: EvaluatorState, service: str, report: TrafficReport, at: float) -> TrafficReport:
    """Return a report of failures with their leads."""
    if report.description.has_stopped:
        return report
    by_source = state.lead_faults.run("leads", _of_failures, state.tallies, service, report.failures, at)
    return replace(report, description=_with_best(report.description, by_source))


def with_standing_leads(state: EvaluatorState, service: str, report: StandingReport, at: float) -> StandingReport:
    """Return a report of standing errors with the leads of their last minutes."""
    if report.description is None:
        return report
    by_source = state.lead_faults.run("leads", _of_last_minutes, state.tallies, service, at)
    return report._replace(description=_with_best(report.description, by_source))


def _with_best(description: FailingTraffic, by_source: Sequence[Leads]) -> FailingTraffic:
    """Take the source that has a lead. Only the servers may know the version, and only a balancer the upstream."""
    return replace(description, leads=max(by_source, key=lambda each: (bool(each.found), each.failures), default=None))


def _of_failures(
    tallies: RecentTallies, service: str, failures: Sequence[TrafficFailure], at: float
) -> Iterator[Leads]:
    shown = most_relevant(failures)
    for source in SOURCE_BY_NAME:
        own = [each for each in shown if each.source == source and not each.is_stop]
        other_parts = {each.part for each in failures if each.source == source} - {each.part for each in own}
        leads = _of_one_source(tallies, service, own, other_parts, at) if own else None
        # Tallies end when leads are turned off, while the failure goes on.
        if leads and all(leads.hold_at(each.failed_after) for each in own):
            yield leads


def _of_one_source(
    tallies: RecentTallies, service: str, failures: Sequence[TrafficFailure], other_parts: set[str], at: float
) -> Leads | None:
    """Return the leads of some failures at one source. ``other_parts`` fail there too, but are not to be described."""
    parts = {each.part for each in failures}

    def is_wanted(part: str) -> bool:
        if WHOLE in parts:
            return part not in other_parts
        return part in parts

    # Only the newest failure's time is compared. Over the longer time of an older failure, the newest would have too
    # few of the failed requests to be a lead.
    newest = max(failures, key=lambda each: each.shown_time)
    source = SOURCE_BY_NAME[newest.source]
    shown_since, _ = newest.shown_time
    # The failure has *settled* once its first count, which is still partly healthy, has arrived.
    settled_at = max(shown_since, newest.began_by) + ARRIVAL_SECONDS
    # Servers are scraped in turn, so it takes a whole round until each has delivered its first count. Skip that round
    # too, as far as a whole round is left after it.
    round_seconds = tallies.covered_seconds(service, source)
    after_first_round = settled_at + round_seconds
    start_of_latest_round = at - round_seconds
    settled_at = max(settled_at, min(after_first_round, start_of_latest_round))
    settled = tallies.leads(service, source, (settled_at, at), is_wanted, newest.began_by)
    if settled and settled.failures >= ENOUGH_FAILURES:
        return settled
    # The first counts blur the shares, but a quiet service may need them to show a lead at all.
    with_first = tallies.leads(service, source, (shown_since, at), is_wanted, newest.began_by)
    if settled and with_first and settled.failures >= SETTLED_FAILURES and len(settled.found) >= len(with_first.found):
        return settled
    return with_first


def _of_last_minutes(tallies: RecentTallies, service: str, at: float) -> Iterator[Leads]:
    for source in SOURCE_BY_NAME.values():
        if leads := tallies.leads(service, source, (at - KEPT_SECONDS, at), lambda _part: True):
            yield leads
