"""Evaluate latency objectives for the report: the fraction of good responses within each limit (pure).

Latency is reported beside availability and does not affect it. A service's figures are those of its account
(:mod:`cfa.budgets.latency`) for the report's period. Only tables and parts are counted here.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace

import numpy as np

from cfa.config.slow import SlowObjective
from cfa.reports.model.report import LatencyLine, Report
from cfa.reports.model.sla import Verdict, request_availability, verdict
from fivenines_core.model.resources import service_of_key
from fivenines_core.wire.api_accounts import Account
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import Source
from fivenines_core.wire.latency_limit import buckets_within
from fivenines_core.wire.totals import TotalKey

_SOURCES = {"checks": Source.CANARY, "servers": Source.SERVER, "clients": Source.CUSTOMER}
_VERDICTS: dict[str, Verdict] = {"met": "ok", "missed": "breach", "not_enough_watched": "not_enough_evidence"}
"""An account's source and verdict, as a report's lines spell them."""


def latency_lines(sums: Mapping[TotalKey, Ints], objectives: Mapping[str, SlowObjective]) -> Iterable[LatencyLine]:
    """Yield a line per source for each table or part with a latency limit. ``sums`` holds latency histograms."""
    for scope, slow_objective in sorted(objectives.items()):
        by_source: dict[tuple[str, str], Ints] = {}
        for key, buckets in sums.items():
            if scope in (key.resource, service_of_key(key)):
                source_and_level = key.source.value, key.level.value
                by_source[source_and_level] = by_source.get(source_and_level, np.int64(0)) + buckets
        if not by_source:  # a scope without any response still gets its line
            by_source["canary", "attempt"] = np.zeros(1, np.int64)
        for (source, level), buckets in sorted(by_source.items()):
            fast = int(buckets[: buckets_within(slow_objective.limit_ms)].sum())
            measured = request_availability(fast, int(buckets.sum()) - fast)
            yield LatencyLine(
                vantage=source,
                level=level,
                scope=scope,
                limit_ms=int(slow_objective.limit_ms),
                n=measured.good + measured.bad,
                slow=measured.bad,
                ratio=measured.ratio,
                low=measured.low,
                high=measured.high,
                objective=slow_objective.objective,
                verdict=verdict(measured, slow_objective.objective),
            )


def with_latency_accounts(report: Report, accounts: Mapping[str, Account]) -> Report:
    """Return the report with the latency accounts of its services, also in their lines of uptime."""
    lines = {service: _line_of(service, account) for service, account in accounts.items()}
    uptime = []
    for line in report.uptime:
        own = lines.get(line.service)
        uptime.append(replace(line, latency_attainment=own.ratio, latency_verdict=own.verdict) if own else line)
    latency = sorted([*lines.values(), *report.latency], key=lambda line: line.scope)
    return replace(report, uptime=tuple(uptime), latency=tuple(latency))


def _line_of(service: str, account: Account) -> LatencyLine:
    successes = account.successes or 0
    slow = int(account.spent or 0)
    measured = request_availability(successes - slow, slow)
    return LatencyLine(
        vantage=_SOURCES[account.source or "checks"].value,
        level="attempt",
        scope=service,
        limit_ms=int(account.limit_ms or 0),
        n=successes,
        slow=slow,
        ratio=account.attainment,
        low=measured.low,
        high=measured.high,
        objective=account.objective,
        verdict=_VERDICTS[account.verdict] if successes else "unobserved",
    )
