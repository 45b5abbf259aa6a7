"""Compare the uptime in a release's state folder with the outages that the fixture staged."""

from pathlib import Path

import pytest

from fivenines import analysis

DOWNTIME = {
    "bb358b5-state": {"books": 0, "music": 0, "shop": 67},
    "5dc1857-services": {"books": 0, "music": 11, "shop": 58},
    "7a433890-services": {"books": 0, "music": 4, "shop": 61},
    "7a433890-outage": {"blog": 59, "books": 16, "music": 43, "shop": 59, "wiki": 0},
}
"""Each service's seconds of downtime until the release stopped."""
SPREAD = {("bb358b5-state", "shop"): (50, 250), ("5dc1857-services", "shop"): (51, 58)}
"""The bounds for outages that were open then, because an estimate spreads failures evenly over their interval.

The folder of bb358b5 does not say how often a check ran, so that interval may count from its start.
"""


def assert_past_uptime(folder: Path, fixture: str, stopped_at: float) -> dict[str, float]:
    """Assert that every probed service has an estimated uptime, with the downtime of its outages; return that."""
    data = analysis.from_files(next(folder.rglob("cfa.sqlite")).parents[1])
    uptime, rows = data.uptime(end=stopped_at), data.downtime(end=stopped_at)
    assert set(uptime["service"]) == DOWNTIME[fixture].keys()
    for row in uptime.itertuples():
        seconds = DOWNTIME[fixture][row.service]
        low, high = SPREAD.get((fixture, row.service), (seconds, seconds))
        assert low - 2 <= row.downtime_seconds <= high + 2, row
        assert (row.uptime == 1, row.uptime_estimated) == (not seconds, True), row
        own = rows[rows["service"] == row.service]
        assert own["downtime_seconds"].sum() == pytest.approx(row.downtime_seconds, abs=0.01)
    return dict(zip(uptime["service"], uptime["downtime_seconds"], strict=True))
