"""Compare the uptime in a release's state folder with the outages that the fixture staged."""

from pathlib import Path

import pytest

from fivenines import analysis

DOWNTIME = {
    "bb358b5-state": {"books": 0, "music": 0, "shop": 67},
    "5dc1857-services": {"books": 0, "music": 11, "shop": 58},
    "7a433890-services": {"books": 0, "music": 4, "shop": 61},
    "7a433890-outage": {"blog": 59, "books": 16, "music": 43, "shop": 59, "wiki": 0},
    "85ce5e7f-services": {"books": 0, "music": 4, "shop": 56},
    "85ce5e7f-outage": {"blog": 71, "books": 17, "music": 52, "shop": 71, "wiki": 0},
    "85ce5e7f-teams": {"billing": 93, "blog": 9, "books": 22, "forum": 0, "music": 0, "shop": 62, "wiki": 42},
    "86820ba9-tenants": {"api": 14.5, "files": 23.4, "search": 0.04},
    "2a55aea3-contracts": {"api": 512.5, "files": 0},
    "a50135cf-minutes": {"api": 539.4, "portal": 1350},
    "177161be-statements": {"api": 3615, "portal": 480},
    "5a8cf96e-groups": {
        "api": 1020,
        "portal": 1000,
        "blog.example.org": 0,
        "old.example.org": 0,
        "shop.example.org": 5,
    },
}
"""Each service's seconds of downtime until the release stopped."""
MOVED = {
    # Excluding cedar now takes its failures out of the service too: a quarter of the requests, for 27 s.
    ("86820ba9-tenants", "files"): 16.65,
    # The open outage's last failures were counted, but not yet recorded. The release dropped them.
    ("2a55aea3-contracts", "api"): 515.0,
}
"""The seconds by today's rules, where they differ from what the release reported."""
WITHOUT_SLOTS = {("85ce5e7f-teams", "billing"), ("2a55aea3-contracts", "api")}
"""Services with failed requests that have neither slots nor a recorded outage, so that their downtime is an estimate.

85ce5e7f did not call it one.
"""
SPREAD = {("bb358b5-state", "shop"): (61, 250), ("5dc1857-services", "shop"): (51, 58)}
"""The bounds for outages that were open then, because an estimate spreads failures evenly over their interval.

The folder of bb358b5 does not say how often a check ran, so that interval may count from its start.
"""
RELEASES_WITHOUT_OUTAGE_RECORDS = ("bb358b5", "5dc1857", "7a433890")
"""Their uptime is estimated from the ledger."""


def is_estimated(release: str) -> bool:
    """Return whether the uptime of the time in which this release ran is an estimate."""
    return release in RELEASES_WITHOUT_OUTAGE_RECORDS


def assert_past_uptime(folder: Path, fixture: str, stopped_at: float, run_seconds: float = 0) -> dict[str, float]:
    """Assert that every probed service has an uptime, with the downtime of its outages; return that.

    An estimate is the interval's failed probes less the recorded outage. The time in which canaries start is recorded
    but has no probes, so the estimate may be lower by up to the ``run_seconds`` for which today's code ran.
    """
    release = fixture.partition("-")[0]
    data = analysis.from_files(next(folder.rglob("cfa.sqlite")).parents[1])
    uptime, rows = data.uptime(end=stopped_at), data.downtime(end=stopped_at)
    assert set(uptime["service"]) == DOWNTIME[fixture].keys()
    for row in uptime.itertuples():
        seconds = MOVED.get((fixture, row.service), DOWNTIME[fixture][row.service])
        has_estimate = is_estimated(release) or (fixture, row.service) in WITHOUT_SLOTS
        low, high = SPREAD.get((fixture, row.service), (seconds, seconds))
        assert low - run_seconds - 2 <= row.downtime_seconds <= high + 2, row
        assert (row.uptime == 1, row.uptime_estimated) == (not seconds, has_estimate), row
        own = rows[rows["service"] == row.service]
        assert own["downtime_seconds"].sum() == pytest.approx(row.downtime_seconds, abs=0.01)
    return dict(zip(uptime["service"], uptime["downtime_seconds"], strict=True))
