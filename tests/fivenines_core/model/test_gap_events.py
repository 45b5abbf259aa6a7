"""Which gaps of several services are one event."""

import pytest

from fivenines_core.model.gap_events import gap_events

DEAD = (36_720, 40_020)


@pytest.mark.parametrize(
    ("earlier", "later", "rows"), [(0, 0, 1), (600, 600, 1), (-600, -600, 1), (601, 0, 2), (0, 601, 2), (0, -601, 2)]
)
def test_both_edges_must_agree_within_ten_minutes(earlier, later, rows):
    assert len(gap_events({"api": [DEAD], "app": [(DEAD[0] - earlier, DEAD[1] + later)]})) == rows


def test_a_holiday_that_overlaps_an_outage_is_a_row_of_its_own_and_rows_are_in_order_of_time():
    events = gap_events({"api": [DEAD, (90_000, 90_900)], "app": [(DEAD[0] - 30, 64_800)], "web": [DEAD]})
    assert [event.services for event in events] == [["app"], ["api", "web"], ["api"]]


def test_a_chain_of_similar_gaps_does_not_make_one_row_of_its_ends():
    events = gap_events({name: [(shift, 5_000 + shift)] for name, shift in (("a", 0), ("b", 500), ("c", 1_000))})
    assert [event.services for event in events] == [["a", "b"], ["c"]]


def test_two_short_gaps_of_one_service_stay_apart():
    assert [event.span for event in gap_events({"api": [(0, 300), (500, 800)]})] == [(0, 300), (500, 800)]


def test_a_quiet_service_keeps_its_own_time_and_does_not_stretch_the_row():
    wider = (DEAD[0] - 411.5, DEAD[1] + 380)
    (event,) = gap_events({"exports": [wider], "api": [DEAD], "app": [DEAD]})
    assert (event.span, event.own_times) == (DEAD, {"exports": wider})
