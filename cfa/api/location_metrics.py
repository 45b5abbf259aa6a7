"""Export each location's state, availability and latency as Prometheus metrics (pure).

No metric here has a label for services or hosts, so there are at most nine series for each location.
"""

from collections.abc import Iterator

from prometheus_client.core import Metric

from cfa.statistics.metric_families import gauge, quantiles
from fivenines_core.wire.by_location import ByLocation
from fivenines_core.wire.fleet import Fleet

STATES = ("ok", "waiting", "problem", "silent")
_FIELDS = {
    "last_seen_at": ("cfa_location_last_seen_timestamp_seconds", "Unix time of the location's latest report"),
    "checks": ("cfa_location_checks", "Checks that the location runs"),
    "assigned_checks": ("cfa_location_assigned_checks", "Checks that the location is to run"),
    "up_to_date": ("cfa_location_up_to_date", "1 if the location runs the centre's configuration"),
    "clock_offset_seconds": ("cfa_location_clock_offset_seconds", "The location's clock minus the centre's"),
}


def location_metrics(fleet: Fleet, figures: ByLocation | None) -> Iterator[Metric]:
    """Yield the metrics of the fleet, and the last day's ``figures`` of all services. An unknown value has no sample."""
    locations = {location.name: location for location in fleet.locations}
    states = {name: STATES.index(location.state) for name, location in locations.items()}
    yield gauge("cfa_location_state", "0 ok, 1 waiting, 2 problem, 3 silent", states, "location")
    for field, (metric, text) in _FIELDS.items():
        yield gauge(metric, text, {name: getattr(location, field) for name, location in locations.items()}, "location")
    yield gauge("cfa_checks_unwatched", "Checks that no location runs", len(fleet.unwatched))
    rows = [row for row in figures.probing if row.location in locations] if figures else []
    ratios = {row.location: row.availability for row in rows}
    yield gauge("cfa_location_availability_ratio", "good / (good + bad) of all services in a day", ratios, "location")
    ms = {(row.location, q): value for row in rows for q, value in ((0.5, row.p50_ms), (0.99, row.p99_ms))}
    seconds = {key: value and value / 1000 for key, value in ms.items()}
    yield quantiles("cfa_location_latency_seconds", "Latency of all services in a day", seconds, "location", "quantile")
