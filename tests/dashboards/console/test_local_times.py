"""The local times in the form that records downtime."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from dashboards.console.local_times import field_text, parse_field

BERLIN = ZoneInfo("Europe/Berlin")


@pytest.mark.parametrize("day", ["2026-03-29", "2026-10-25"])
def test_a_time_that_is_filled_in_means_the_same_across_a_change_of_clocks(day):
    midnight = int(datetime.fromisoformat(day).replace(tzinfo=BERLIN).timestamp())
    for at in range(midnight, midnight + 5 * 3_600, 450):
        assert parse_field(field_text(at, BERLIN.key), BERLIN) == at


@pytest.mark.parametrize(
    ("text", "hint"),
    [
        ("2026-10-25 02:30", r"write 2026-10-25 02:30\+02:00 for the first time, or 2026-10-25 02:30\+01:00 for"),
        ("2026-03-29 02:30", "skip 02:30"),
        ("yesterday", "write it like"),
        ("0001-01-01 00:00", "write it like"),
    ],
)
def test_a_time_that_is_unclear_is_refused_with_a_hint(text, hint):
    with pytest.raises(ValueError, match=hint):
        parse_field(text, BERLIN)
