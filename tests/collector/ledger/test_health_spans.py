"""Health statements become spans."""

from collector.ledger.health_spans import GAP_SECONDS, HealthSpanRow, merge_report
from tests.collector.samples import make_health

OK = HealthSpanRow(100.0, 110.0, recused=False, reasons=())


def test_the_same_word_makes_the_span_longer() -> None:
    """A host that repeats itself costs no new row."""
    assert merge_report(OK, make_health(111.0)) == HealthSpanRow(100.0, 111.0, recused=False, reasons=())


def test_another_word_begins_a_new_span() -> None:
    """Recusal, or another reason for it, is a span of its own."""
    assert merge_report(OK, make_health(111.0, recused=True, reasons=("clock",))) == HealthSpanRow(
        111.0, 111.0, recused=True, reasons=("clock",)
    )


def test_a_long_silence_ends_a_span() -> None:
    """Nobody vouched for the host in the gap."""
    later = OK.until + GAP_SECONDS + 1
    assert merge_report(OK, make_health(later)) == HealthSpanRow(later, later, recused=False, reasons=())


def test_a_late_word_that_is_known_changes_nothing() -> None:
    """What lies within the span is already told."""
    assert merge_report(OK, make_health(105.0)) is None
