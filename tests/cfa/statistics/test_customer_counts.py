"""Customers' attempts and calls are counted separately in the evaluator and the report."""

import pytest

from cfa.config import CfaConfig
from cfa.dynamodb.tables.table_index import VANTAGES
from cfa.engine.evaluator import Evaluator
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome, Source
from fivenines_core.wire.codec import UnobservedRow
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.cfa.reports.as_read import render
from tests.cfa.reports.from_rows import build_report
from tests.cfa.reports.ledger_rows import FAULT, NOW, SUCCESS, TERMS, TIMEOUT, WEEK, row
from tests.cfa.reports.picking import pick


def entry(
    at: float, level: Level, *, good: int, bad: int, table: str = "orders", source: Source = Source.CUSTOMER
) -> FeedEntry:
    series = Series(
        source=source,
        host="shop",
        zone="az1",
        operation=OperationClass.WRITE,
        resource=table,
        check="standard",
        connection=Connection.POOLED,
        level=level,
    )
    reading = Reading(series=series, at=int(at), counts={Outcome.SUCCESS: good, Outcome.SERVER_FAULT: bad})
    return FeedEntry(cursor=1, received_at=at, host="shop", zone="az1", source=source, readings=(reading,))


def test_the_report_has_a_figure_of_attempts_and_one_of_calls() -> None:
    """A customer's failed attempts that were retried with success are in the attempts' figure only, and nothing is added up."""
    rows = [
        row(0, {SUCCESS: 90, FAULT: 8, TIMEOUT: 2}, Source.CUSTOMER, resource="orders"),
        row(0, {SUCCESS: 90}, Source.CUSTOMER, resource="orders", level=Level.CALL),
    ]
    report = build_report(TERMS, WEEK, rows, now=NOW)
    for kind, scope in (("region", ""), ("table", "orders")):
        (attempts,) = pick(report, source="customer", view="customer", scope_kind=kind)
        (calls,) = pick(report, source="customer", view="customer", scope_kind=kind, level="call")
        assert (attempts.scope, attempts.n, attempts.bad, attempts.ratio) == (scope, 100, 10, 0.9)
        assert (calls.scope, calls.n, calls.bad, calls.ratio) == (scope, 90, 0, 1.0)
    assert [(line.source, line.good) for line in report.timeline] == [("customer", 90), ("customer_call", 90)]
    page = render(report)
    assert "SDKs, attempts" in page
    assert "SDKs, calls with retries" in page


@pytest.mark.parametrize("source", [Source.CUSTOMER, Source.CANARY])
def test_calls_and_customers_are_not_mistaken_for_attempts_or_servers(source: Source) -> None:
    evaluator = Evaluator(CfaConfig())
    evaluator.step(entry(1000.0, Level.CALL, good=3, bad=7, source=source))
    assert not evaluator.servers.recent_counts
    assert "server" not in {str(VANTAGES[one]) for one in evaluator.require_counters().counter_set.table_index.vantage}
    assert len(evaluator.statistics.attempts.rows()) == 0


def test_dropped_customer_events_are_reported_but_are_no_unobserved_time() -> None:
    """The coverage gives their count."""
    lost = UnobservedRow(
        host="csm", zone="", check="csm", connection=Connection.POOLED, operation=OperationClass.CHECK,
        start=WEEK.start, reason="csm_dropped", count=7,
    )  # fmt: skip
    (line,) = build_report(TERMS, WEEK, [], [lost], now=NOW).coverage
    assert (line.unobserved, line.reasons, line.unobserved_minutes) == (7, {"csm_dropped": 7}, 0)
