"""Date the growth on a metrics page by the timestamps of its samples, where they have any (pure).

An OpenTelemetry Collector's page changes only when a program pushes to it, by default once a minute. That growth is of
the whole minute, and not of the two seconds since the last scrape.
"""

from collections.abc import Mapping
from typing import NamedTuple

DELAY_SECONDS_MAX = 60.0
"""A sample shows on the page within this time. If it seems older, or is from the future, its clock is wrong."""
PERIOD_SECONDS_MAX = 120.0
"""A period may be this much longer than the time between the scrapes.

Some exporters give the time of a counter's last change. A longer step between two such times means that the counter was
idle, and does not say when its new requests were made.
"""


class Period(NamedTuple):
    """The time in which some requests were made."""

    since: float
    until: float


def periods_by_sample(before: Mapping[str, float], now: Mapping[str, float], scraped: Period) -> dict[str, Period]:
    """Return the period of each sample that has a usable timestamp.

    ``before`` and ``now`` are the timestamps of two pages by sample, and ``scraped`` is the time between those pages.
    """
    # Samples with one timestamp were reported together. So a series that is new, such as that of the first failures,
    # has the period of the others.
    previous_reports: dict[float, float] = {}  # for each timestamp on the new page, that of the report before it
    for sample in before.keys() & now.keys():
        previous_reports[now[sample]] = max(before[sample], previous_reports.get(now[sample], 0.0))

    periods = {}
    for reported_at, previous_at in previous_reports.items():
        seconds = reported_at - previous_at
        if 0 < seconds <= scraped.until - scraped.since + PERIOD_SECONDS_MAX:
            is_clock_right = scraped.since - DELAY_SECONDS_MAX <= reported_at <= scraped.until
            until = reported_at if is_clock_right else scraped.until
            periods[reported_at] = Period(until - seconds, until)
    return {sample: periods[reported_at] for sample, reported_at in now.items() if reported_at in periods}
