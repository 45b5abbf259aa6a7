"""Keep the account of a service's latency objective: its slow responses among the successful ones (pure)."""

from copy import replace
from math import ceil, inf

from cfa.budgets.availability import span_of
from cfa.budgets.burning import is_recent, with_outlook
from cfa.budgets.durations import Durations
from cfa.budgets.responses import Responses, counted_responses
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.timeline import budget_remaining, verdict_of
from fivenines_core.model.inventory import LatencyObjective, MonitoredService
from fivenines_core.model.spans import Span, clip, length, subtract, union
from fivenines_core.wire.api_accounts import Account
from fivenines_core.wire.interval import interval_of, whole_intervals

LEAST_ALLOWED = 20
"""Without this, the first slow response of a new or quiet service would spend its budget."""


def latency_account(calculator: UptimeCalculator, durations: Durations, service: MonitoredService) -> Account:
    """Return the account of a service's window, with its burn rates. The service must have a latency objective."""
    span = span_of(calculator, service.name)
    account, sources = _account_with_sources(calculator, durations, service, span)
    return with_outlook(account, [each.between for each in sources], ceil(calculator.at))


def latency_of_period(
    calculator: UptimeCalculator, durations: Durations, service: MonitoredService, period: Span
) -> Account:
    """Return the account of any period, as for a report. ``durations`` must hold all of :func:`needed_time`."""
    account, _ = _account_with_sources(calculator, durations, service, period)
    return account


def needed_time(period: Span, at: float) -> tuple[int, int]:
    """Return the intervals behind an account. While a period goes on, its allowance comes from as long a time before."""
    start, end = period
    until = min(end, at)
    return whole_intervals(until - (end - start), until)


def _account_with_sources(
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
    sources = counted_responses(durations, calculator.inventory, service, min(max(since, valid_from), until), until)
    accounts = {each: _filled(empty, each, calculator, service, latency) for each in sources}
    sources.sort(key=lambda each: accounts[each].remaining or 0.0)
    return (accounts[sources[0]] if sources else empty), sources


def _filled(
    empty: Account,
    responses: Responses,
    calculator: UptimeCalculator,
    service: MonitoredService,
    latency: LatencyObjective,
) -> Account:
    period = (empty.start, empty.end)
    since, until = needed_time(period, calculator.at)
    slow, successes = responses.between(interval_of(empty.start), until)
    allowed = max(LEAST_ALLOWED, round((1 - latency.objective) * responses.between(since, until).measured, 6))

    timed = responses.timed()
    elapsed = (empty.start, min(empty.end, calculator.at))
    unknown = _unknown_time(calculator, service.name, responses, timed, elapsed)
    known = subtract([elapsed], unknown)
    # At worst, the unknown time was as busy as the rest, and all of it was slow.
    most_slow = slow + successes * length(unknown) / length(known) if known else inf
    return replace(
        empty,
        unit="probes" if responses.source == "checks" else "requests",
        source=responses.source,
        allowed=allowed,
        spent=slow,
        successes=int(successes),
        remaining=budget_remaining(slow, allowed),
        attainment=1 - slow / successes if successes else None,
        verdict=verdict_of(slow, most_slow, allowed, is_over=empty.end <= ceil(calculator.at)),
        counted_since=known[0][0] if known else None,
        is_measured=bool(known) and is_recent(known[-1][1], service, calculator.at),
    )


def _unknown_time(
    calculator: UptimeCalculator, service: str, responses: Responses, timed: list[Span], elapsed: Span
) -> list[Span]:
    """Return the time before the first duration, in which the source was not read, or whose successes had none."""
    first_timed_at, _ = timed[0]
    unread = calculator.evidence(service, [responses.source]).unknown_in([elapsed]).spans
    of_requests = calculator.counts_of_requests(service, [responses.source])
    with_successes = union(span for counts in of_requests for span in counts.requests.worked)
    return clip(union([(-inf, first_timed_at), *unread, *subtract(with_successes, timed)]), *elapsed)
