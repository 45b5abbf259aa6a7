"""``--from`` and ``--to``."""

from datetime import datetime

import pytest

from cfa.reports.model.period import Period
from fivenines.commands.reporting.period_options import parse_period

ZONE = "Europe/Berlin"


def at(text):
    return datetime.fromisoformat(text).timestamp()


@pytest.fixture(autouse=True)
def _just_after_local_midnight(monkeypatch):
    monkeypatch.setattr("time.time", lambda: at("2026-12-20T00:30+01:00"))


@pytest.mark.parametrize(
    ("first", "last", "name"),
    [
        ("2026-11-15", "2026/12/14", "2026-11-15-to-2026-12-14"),
        ("15.11.2026", "Dec 14th, 2026", "2026-11-15-to-2026-12-14"),
        ("1 Dec 2026", None, "2026-12-01-to-2026-12-20"),
        ("2026-11-01", "2026-11-30", "2026-11"),
        ("Yesterday", "yesterday", "2026-12-19"),
        ("2025-12-20", "today", "2025-12-20-to-2026-12-20"),
    ],
)
def test_days_as_people_type_them_give_a_name_that_the_engine_understands(first, last, name):
    period = parse_period({}, first, last, ZONE)
    assert period.name == name
    assert period == Period.parse(name, ZONE)


def test_both_days_count_by_the_local_clocks():
    period = parse_period({}, "2026-10-20", "2027-01-05", ZONE)
    assert (period.start, period.end) == (at("2026-10-20T00:00+02:00"), at("2027-01-06T00:00+01:00"))
    assert str(period) == "Tue 20 Oct 2026 to Tue 05 Jan 2027 (Europe/Berlin)"


@pytest.mark.parametrize(
    ("month", "first", "last", "message"),
    [
        ("2026-11", "2026-11-15", None, "either --month, or --from"),
        (None, None, "2026-11-15", "add the first"),
        (None, "2026-11-15", "2026-11-14", "swap them"),
        (None, "2025-12-19", None, "has 367 days"),
        (None, "2026-12-21", None, "has not begun"),
        (None, "2026-11-01", "2026-12-01 00:00", "--to: a report covers whole days"),
        (None, "2026-11-01", "2026-W47", "--to: a report covers whole days"),
        (None, "2026-11", None, "--from: '2026-11' is not a date"),
        (None, "01/11/2026", None, "ambiguous"),
    ],
)
def test_a_refusal_names_its_cause(month, first, last, message):
    with pytest.raises(ValueError, match=message):
        parse_period({"month": month}, first, last, ZONE)
