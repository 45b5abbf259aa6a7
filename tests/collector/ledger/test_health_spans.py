"""Health statements become spans."""

from collector.ledger.health_spans import GAP_SECONDS, HealthSpanRow, merge_report
from tests.collector.samples import make_health

OK = HealthSpanRow(100.0, 110.0, untrusted=False, reasons=())


def test_the_same_statement_extends_the_span() -> None:
    assert merge_report(OK, make_health(111.0)) == HealthSpanRow(100.0, 111.0, untrusted=False, reasons=())


def test_a_different_statement_begins_a_new_span() -> None:
    """Becoming untrusted, or a new reason for it, is such a statement."""
    assert merge_report(OK, make_health(111.0, untrusted=True, reasons=("clock",))) == HealthSpanRow(
        111.0, 111.0, untrusted=True, reasons=("clock",)
    )


def test_a_long_silence_ends_a_span() -> None:
    """The host's health during the gap is unknown."""
    later = OK.until + GAP_SECONDS + 1
    assert merge_report(OK, make_health(later)) == HealthSpanRow(later, later, untrusted=False, reasons=())


def test_a_late_statement_within_the_span_changes_nothing() -> None:
    assert merge_report(OK, make_health(105.0)) is None
