"""The wait before the next attempt."""

import pytest

from fivenines_core.model.retrying import backoff_seconds, parse_retry_after


def test_the_wait_doubles_up_to_its_limit_and_stays_there():
    waits = [backoff_seconds(failures, 0.5, 3.0) for failures in (1, 2, 3, 4, 1_000_000)]
    assert waits == [0.5, 1.0, 2.0, 3.0, 3.0]


@pytest.mark.parametrize(
    ("header", "seconds"),
    [
        ("0", 0),
        (" 7 ", 7),
        ("1.5", 1.5),
        ("Thu, 01 Jan 1970 00:02:00 GMT", 20),
        ("Thu, 01 Jan 1970 01:02:00 +0100", 20),
        ("Thu, 01 Jan 1970 00:00:00 GMT", 0),
    ],
)
def test_retry_after_is_a_duration_or_a_date(header, seconds):
    assert parse_retry_after(header, now=100.0) == seconds


@pytest.mark.parametrize("header", ["", "soon", "-5", "nan", "Thu, 01 Jan 99999999999999999999 00:02:00 GMT"])
def test_any_other_retry_after_asks_for_nothing(header):
    assert parse_retry_after(header, now=100.0) is None
