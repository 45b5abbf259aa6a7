"""The long steps of real requests do not misdate an outage."""

from dashboards.console import graphs
from fivenines_core.wire.api_history import IncidentSpan, Series

TWO_STEPS = Series(
    start=3_600,
    step=300,
    source="clients",
    good=[300, 10],
    bad=[100, 90],
    requests_per_second=[1.7, 1.7],
    refused=[None, None],
    counted_since=3_660,
    counted_until=3_960,
    incidents=[IncidentSpan(start=3_840, end=3_930)],
)


def test_the_axis_runs_from_the_start_of_counting_to_the_present():
    assert graphs.ticks(TWO_STEPS, "UTC")[::4] == ["01:01:00", "01:06:00"]
    assert graphs.requests(TWO_STEPS).view == "10 0 50 100"
    assert graphs.availability(TWO_STEPS, None).view == "10 0 50 100"


def test_an_incident_is_shaded_for_its_own_time():
    assert graphs.requests(TWO_STEPS).bands == [graphs.Band("failing", 40, 15)]
