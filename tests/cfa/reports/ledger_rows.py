"""Sample ledger rows and terms for reports."""

from typing import Any

from cfa.reports.generating.build import ReportTerms
from cfa.reports.model.period import Period
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.observation import OperationClass, Outcome, Vantage
from fivenines_core.wire.series import Series

WEEK = Period.parse("2026-W46")
TERMS = ReportTerms(region="local", objective=0.9999, tables={"orders": 0.99999}, sla="dynamodb")
NOW = WEEK.end + 1000.0


def row(number: int, counts: dict[Outcome, int], vantage: Vantage = Vantage.CANARY, **changes: Any) -> IntervalRow:
    """One ledger row of the week's interval ``number``."""
    recused, version = changes.pop("recused", False), changes.pop("version", 1)
    known: dict[str, Any] = {
        "host": "",
        "zone": "az1",
        "operation": OperationClass.WRITE,
        "table": "canary",
        "endpoint": "standard",
    }
    series = Series(vantage=vantage, **{**known, **changes})
    return IntervalRow(series=series, start=WEEK.start + 300 * number, version=version, counts=counts, recused=recused)


SUCCESS, FAULT, TIMEOUT, UNREACHABLE = Outcome.SUCCESS, Outcome.SERVER_FAULT, Outcome.TIMEOUT, Outcome.UNREACHABLE
