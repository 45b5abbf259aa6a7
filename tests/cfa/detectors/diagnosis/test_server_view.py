"""Comparing the canaries' results with the servers' counts."""

import pytest

from cfa.detectors.diagnosis.server_view import ServersView, side_of
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.incident import ServerAssessment
from fivenines_core.wire.series import FeedEntry, Reading, ScrapeState, Series

T = 1_764_000_000.0


def scrape(at: float, router: str, *, up: bool = True, bad: int = 0, good: int = 100) -> FeedEntry:
    """One scrape of a router."""
    zone = router[:3]
    series = Series(
        source=Source.SERVER,
        host=router,
        zone=zone,
        operation=OperationClass.WRITE,
        resource="canary",
        check="standard",
        address=router,
        address_zone=zone,
    )
    counts = {o: n for o, n in ((Outcome.SUCCESS, good), (Outcome.SERVER_FAULT, bad)) if n}
    return FeedEntry(
        cursor=1,
        received_at=T + at,
        host="collector",
        zone=zone,
        source=Source.SERVER,
        readings=(Reading(series=series, at=int(T + at), counts=counts),) if up else (),
        targets=(ScrapeState(target=router, zone=zone, role="router", up=up, at=T + at),),
    )


def view(*entries: FeedEntry) -> ServersView:
    """All that was scraped."""
    servers = ServersView()
    for entry in entries:
        servers.ingest(entry)
    return servers


@pytest.mark.parametrize(
    ("entries", "scope", "verdict"),
    [
        ([scrape(-1, "az1-router-1")], {"zone": "az1"}, "unknown"),
        ([scrape(1, "az1-router-1")], {"zone": "az1"}, "unknown"),
        ([scrape(3, "az1-router-1")], {"zone": "az1"}, "ok"),
        ([scrape(1, "az1-router-1", up=False)], {"zone": "az1"}, "silent"),
        ([scrape(1, "az1-router-1", bad=50)], {"zone": "az1"}, "bad"),
        ([scrape(3, "az1-router-1"), scrape(3, "az2-router-1", up=False)], {"router": "az1-router-1"}, "ok"),
        ([scrape(3, "az1-router-1", bad=50)], {"endpoint": "fips"}, "ok"),
        ([scrape(3, "az1-router-1", bad=50)], {"endpoint": "standard"}, "bad"),
        ([scrape(3, "az1-router-1", bad=2)], {"region": "local"}, "ok"),
        ([scrape(3, "az1-router-1", bad=50)], {"table": "orders"}, "ok"),
    ],
)
def test_the_verdict_uses_only_later_reports_of_servers_within_the_scope(
    entries: list[FeedEntry], scope: dict[str, str], verdict: str
) -> None:
    assert view(*entries).assess(scope, T, 40).verdict == verdict


def test_counts_prove_that_a_server_is_up_unless_it_was_reported_down_since() -> None:
    known = view(scrape(-20, "az1-router-1"))
    later = scrape(5, "az1-router-1")
    known.ingest(FeedEntry(**{f: getattr(later, f) for f in later.__struct_fields__ if f != "targets"}))
    assert known.assess({"zone": "az1"}, T, 40).verdict == "ok"
    known.ingest(scrape(6, "az1-router-1", up=False))
    assert known.assess({"zone": "az1"}, T, 40).verdict == "silent"


@pytest.mark.parametrize(
    ("verdict", "phases", "side"),
    [
        ("ok", {"http": 9}, "client"),
        ("bad", {"http": 9}, "both"),
        ("silent", {"tcp": 9}, "both"),
        ("unknown", {"dns": 9}, "client"),
        ("unknown", {"tls": 9, "http": 0}, "client"),
        ("unknown", {"http": 9}, "both"),
        ("unknown", {}, "both"),
    ],
)
def test_the_side_follows_the_servers_health_or_else_the_failed_phase(
    verdict: str, phases: dict[str | None, int], side: str
) -> None:
    """If the servers are healthy, the fault is on the client's side."""
    assert side_of(ServerAssessment(verdict=verdict), phases) == side  # type: ignore[arg-type]
