"""The end of a silence or a window is doubted if it may be meant in another zone, or to include its day."""

from zoneinfo import ZoneInfo

import pytest

from fivenines.commands.shared.flag_kinds import Time
from fivenines.commands.shared.options_operators import parse_time_span


@pytest.mark.parametrize(
    ("start", "end", "hours", "doubt"),
    [
        ("2027-01-09 02:00 UTC", "04:00", 7, "is read in America/New_York"),
        ("2027-01-09 02:00 UTC", "2027-01-09 04:00", 7, "is read in America/New_York"),
        ("2027-01-09", "2027-01-10", 24, "the start of that day"),
        ("2027-01-09 02:00 UTC", "04:00 UTC", 2, ""),
        ("2027-01-09 02:00", "04:00", 2, ""),
    ],
)
def test_a_doubtful_end_keeps_its_meaning_and_warns(capsys, start, end, hours, doubt):
    span = parse_time_span(None, Time("--start", start), Time("--end", end), ZoneInfo("America/New_York"))
    assert span["ends_at"] - span["starts_at"] == hours * 3600
    warning = capsys.readouterr().err
    assert doubt in warning
    assert bool(warning) == bool(doubt)
