"""Formatting percentages for pages and summaries."""

import pytest

from fivenines_core.model.formatting import percent


@pytest.mark.parametrize(
    ("ratio", "text"),
    [
        (0.0, "0"),
        (3e-7, "3e-05"),
        (0.348, "34.8"),
        (0.9999, "99.99"),
        (0.9999999, "99.9999"),
        (1.0, "100"),
        (2.5, "250"),
    ],
)
def test_only_exactly_all_is_shown_as_100_percent(ratio: float, text: str) -> None:
    """Three digits are used, or more if the remainder would vanish."""
    assert percent(ratio) == f"{text} %"
