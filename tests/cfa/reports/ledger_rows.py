"""Sample ledger rows and terms for reports."""

from typing import Any

from cfa.reports.generating.build import ReportTerms
from cfa.reports.model.period import Period
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.series import Series

WEEK = Period.parse("2026-W46")
TERMS = ReportTerms(region="local", objective=0.9999, resources={"orders": 0.99999}, sla="dynamodb")
NOW = WEEK.end + 1000.0


def row(number: int, counts: dict[Outcome, int], source: Source = Source.CANARY, **changes: Any) -> IntervalRow:
    """One ledger row of the week's interval ``number``."""
    untrusted, version = changes.pop("untrusted", False), changes.pop("version", 1)
    known: dict[str, Any] = {
        "host": "",
        "zone": "az1",
        "operation": OperationClass.WRITE,
        "resource": "canary",
        "check": "standard",
    }
    series = Series(source=source, **{**known, **changes})
    return IntervalRow(
        series=series, start=WEEK.start + 300 * number, version=version, counts=counts, untrusted=untrusted
    )


SUCCESS, FAULT, TIMEOUT, UNREACHABLE = Outcome.SUCCESS, Outcome.SERVER_FAULT, Outcome.TIMEOUT, Outcome.UNREACHABLE
