"""Our own probes come off a service's requests, under whichever tenant its servers count them."""

import pytest

from fivenines_core.model.contracts import Counting
from tests.cfa.contracts.support import figure
from tests.cfa.uptime.logged import DAY, downtime, good, steady
from tests.cfa.uptime.uptime_support import END, START, row, servers, timeline_of

PROBED = {"probed_parts": {"shop": "health"}}
ACME = servers(0, 90, 10)


@pytest.mark.parametrize(
    ("probes", "counted", "label", "seconds"),
    [
        pytest.param((300, 0), [servers(0, 300, 0, "shop/anonymous")], "tenant", 30, id="a tenant of their own"),
        pytest.param((300, 0), [servers(0, 400, 0, "shop/anonymous")], "tenant", 15, id="with real requests"),
        pytest.param((300, 0), [servers(0, 298, 0, "shop/anonymous")], "tenant", 30, id="a few are counted later"),
        pytest.param((280, 20), [servers(0, 280, 20, "shop/anonymous")], "tenant", 30, id="some have failed"),
        pytest.param((300, 0), [servers(0, 100, 0, "shop/elm")], "tenant", 15, id="no tenant has so many"),
        pytest.param((300, 0), [servers(0, 298, 0, "shop/other")], "tenant", 30, id="they name no tenant"),
        pytest.param((300, 0), [servers(0, 400, 0, "shop/cart")], "route", 6, id="their route is not counted"),
    ],
)
async def test_a_services_failures_are_a_share_of_its_real_requests(probes, counted, label, seconds):
    timeline = await timeline_of([row(0, *probes), ACME, *counted], part_labels={"servers": label}, **PROBED)
    assert timeline.uptime(START, END, 0.999).downtime_seconds == seconds


async def test_no_tenant_loses_its_requests_to_the_probes():
    lines = good("anonymous", range(300)) + steady("acme", range(300), range(100, 200, 2))
    seconds = await downtime(lines, rows=[row(0, 300, 0)], settings=PROBED)
    assert seconds == {"shop": 50, "acme": 50, "anonymous": 0}


async def test_a_contract_by_the_period_counts_no_probes_in_healthy_intervals():
    lines = good("anonymous", range(600)) + steady("acme", range(600), range(6))
    rows = [row(interval, 300, 0) for interval in range(2)]
    own = await figure(Counting(interval="period"), lines, name="shop", rows=rows, settings=PROBED)
    assert own.uptime(START, START + DAY, 0.999).uptime == pytest.approx(0.99)
