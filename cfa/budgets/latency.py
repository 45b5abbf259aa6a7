"""Keep the account of a service's latency objective: its slow responses among the successful ones (pure)."""

from copy import replace
from math import ceil, inf

from cfa.budgets.availability import span_of
from cfa.budgets.burning import recent_time, with_outlook
from cfa.budgets.durations import Durations
from cfa.budgets.responses import Responses, counted_responses
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.timeline import budget_remaining, verdict_of
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.spans import Span, length, subtract, union
from fivenines_core.wire.api_accounts import Account
from fivenines_core.wire.interval import interval_of, whole_intervals

LEAST_ALLOWED = 20
"""Without this, the first slow response of a new or quiet service would spend its budget."""


def latency_account(calculator: UptimeCalculator, durations: Durations, service: MonitoredService) -> Account:
    """Return the account of a service's window, with its burn rates. The service must have a latency objective."""
    span = span_of(calculator, service.name)
    account, sources = account_with_sources(calculator, durations, service, span)
    return with_outlook(account, [each.between for each in sources], ceil(calculator.at))


def latency_of_period(
    calculator: UptimeCalculator, durations: Durations, service: MonitoredService, period: Span
) -> Account:
    """Return the account of any period, as for a report. ``durations`` must hold all of :func:`needed_time`."""
    account, _ = account_with_sources(calculator, durations, service, period)
    return account


def needed_time(period: Span, at: float) -> tuple[int, int]:
    """Return the intervals behind an account. While a period goes on, its allowance comes from as long a time before."""
    start, end = period
    until = min(end, at)
    return whole_intervals(until - (end - start), until)


def account_with_sources(
    calculator: UptimeCalculator, durations: Durations, service: MonitoredService, period: Span
) -> tuple[Account, list[Responses]]:
    """Return the account by the source that leaves least, and all sources that count, with that one first."""
    latency = service.latency
    assert latency is not None
    start, end = period
    empty = Account(
        objective=latency.objective,
        window=service.window,
        start=start,
        end=end,
        unit="requests" if service.part_labels else "probes",
        limit_ms=latency.limit_ms,
    )
    since, until = needed_time(period, calculator.at)
    # The interval in which the limit changed has counts by both limits.
    _, valid_from = whole_intervals(latency.since, latency.since)
    sources = counted_responses(durations, calculator, service, min(max(since, valid_from), until), until)
    if not sources:
        return replace(empty, counted_since=valid_from if valid_from > calculator.at else None), []
    accounts = {each: _with_counts(empty, each, calculator.at) for each in sources}
    sources.sort(key=lambda each: accounts[each].remaining or 0.0)
    return _with_verdict(accounts[sources[0]], sources[0], calculator, service), sources


def _with_counts(empty: Account, responses: Responses, at: float) -> Account:
    since, until = needed_time((empty.start, empty.end), at)
    slow, successes = responses.between(interval_of(empty.start), until)
    allowed = max(LEAST_ALLOWED, round((1 - empty.objective) * responses.between(since, until).measured, 6))
    return replace(
        empty,
        unit="probes" if responses.source == "checks" else "requests",
        source=responses.source,
        allowed=allowed,
        spent=slow,
        successes=int(successes),
        remaining=budget_remaining(slow, allowed),
        attainment=1 - slow / successes if successes else None,
    )


def _with_verdict(
    account: Account, responses: Responses, calculator: UptimeCalculator, service: MonitoredService
) -> Account:
    """Add what depends on the *known* time, in which the source was read and its successes had durations."""
    evidence = calculator.evidence(service.name, [responses.source])
    of_requests = calculator.counts_of_requests(service.name, [responses.source])
    with_successes = union(span for counts in of_requests for span in counts.requests.worked)
    timed = responses.timed()
    first_timed_at, _ = timed[0]
    first_watched_at, _ = next(iter(evidence.watched_time), timed[0])
    untimed = [(-inf, first_timed_at), *subtract(with_successes, timed)]

    def known_seconds(span: Span) -> float:
        return length(subtract([span], union([*untimed, *evidence.unknown_in([span]).spans])))

    slow = account.spent or 0.0
    most_slow = inf
    is_over = account.end <= ceil(calculator.at)
    if is_over and account.successes and (known := known_seconds((account.start, account.end))):
        # At worst, the unknown time was as busy as the rest, and all of it was slow.
        most_slow = slow + account.successes * (account.end - account.start - known) / known
    return replace(
        account,
        verdict=verdict_of(slow, most_slow, account.allowed or 0.0, is_over=is_over),
        counted_since=max(account.start, first_timed_at, first_watched_at),
        is_measured=known_seconds(recent_time(service, calculator.at)) > 0,
    )
