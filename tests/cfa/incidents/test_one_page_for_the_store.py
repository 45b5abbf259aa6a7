"""One fault of the store is one page that names it, whichever source is quicker. No other fault loses its page."""

from itertools import permutations

import pytest

from fivenines_core.wire.categories import Source
from tests.cfa.detectors.checks.story import team
from tests.cfa.incidents.store_story import (
    FOREVER,
    SOURCES,
    Fault,
    StoreStory,
    bad_router,
    bad_table,
    bad_version,
    bad_zone,
    light_traffic,
)

pytestmark = pytest.mark.slow
PROOF = pytest.mark.proof(part="drills")
VERSION, ORDERS, SESSIONS, SHOP = "version 2", "table orders", "table sessions", "service shop"
EVERY_ORDER = pytest.mark.parametrize("order", list(permutations(SOURCES)), ids="-".join)


def paged_for_version(*faults: Fault, end: int = FOREVER) -> StoreStory:
    """Return a story at second 70, in which the version has paged in place of the tables."""
    story = StoreStory(bad_version(end=end), *faults)
    assert story.play(70) == [VERSION]
    assert story.pages()[0].reason == "evidence_and_tables_affected"
    return story


# --- A version that fails a fifth of one router's writes ---


def test_the_version_pages_once_and_resolves_across_a_restart():
    story = paged_for_version(end=150)
    story.restart()
    assert story.play(260) == [VERSION]
    assert [sent.incident.scope for sent in story.to() if sent.notify == "resolve"] == [{"version": "2"}]


@PROOF
@EVERY_ORDER
@pytest.mark.parametrize(("lag", "seed"), [(0, 2), (5, 3), (7, 4)])
def test_the_version_pages_once_in_every_order(order, lag, seed):
    assert StoreStory(bad_version(), order=order, lag=lag, seed=seed).play(230) == [VERSION]


def test_tables_page_if_the_probes_arrive_too_late_to_be_evidence():
    assert StoreStory(bad_version(), order=SOURCES[::-1], lag=10).play(70)[0] == ORDERS


def test_a_table_that_fails_by_itself_beside_the_version_pages_at_once():
    story = StoreStory(bad_version(), bad_table("orders", 0.5))
    assert story.play(51) == [ORDERS]


@pytest.mark.parametrize(
    "meanwhile",
    [
        StoreStory.acknowledge,
        pytest.param(StoreStory.restart, marks=PROOF),
        pytest.param(lambda story: story.silence(version="2"), marks=PROOF, id="silence"),
    ],
)
@pytest.mark.parametrize(
    ("fault", "page"), [(bad_table("orders", start=80), ORDERS), (bad_zone("az1", 80), "zone az1")]
)
def test_a_second_fault_pages_after_the_version(meanwhile, fault, page):
    story = paged_for_version(fault)
    meanwhile(story)
    assert story.play(115) == [VERSION, page]


@pytest.mark.parametrize(
    "fault",
    [
        pytest.param(bad_version(1.0, start=80), id="deeper"),
        pytest.param(bad_zone("az3", 80), id="its zone"),
        pytest.param(Fault(lambda request: request.operation == "write", 0.2, 80, FOREVER), id="every router"),
    ],
)
def test_an_acknowledged_version_that_gets_worse_pages_again(fault):
    story = paged_for_version(fault)
    story.acknowledge()
    story.restart()
    story.play(115)
    assert any(page.incident.source == "table_probes" for page in story.pages()[1:])


def test_a_fault_that_only_one_source_counts_pages_beside_the_other_sources_muted_incident():
    story = paged_for_version(bad_table("orders", start=80)._replace(unseen_by=Source.CUSTOMER))
    assert [incident.id.rpartition("-")[2] for incident in story.evaluator.incidents() if incident.muted_by] == [
        "customer"
    ]
    assert story.play(115) == [VERSION, ORDERS]


def test_the_page_of_a_table_that_was_explained_has_current_figures():
    story = paged_for_version(bad_table("orders", start=80))
    assert story.play(95) == [VERSION, ORDERS]
    assert story.pages()[1].incident.evidence.share > 0.1


def test_a_table_that_outlasts_the_version_pages():
    writes_of_orders = Fault(
        lambda request: (request.table, request.operation) == ("orders", "write"), 0.04, 70, FOREVER
    )
    story = paged_for_version(writes_of_orders, end=70)
    story.acknowledge()
    assert story.play(230) == [VERSION, ORDERS]


def test_a_silenced_version_does_not_mute_the_tables():
    story = StoreStory(bad_version())
    story.silence(version="2")
    assert story.play(70) == [ORDERS]


def test_silenced_tables_do_not_make_the_version_page():
    story = StoreStory(bad_version())
    story.silence(table="*")
    assert story.play(70) == []


@pytest.mark.parametrize(("end", "paged_by"), [(FOREVER, 111), (55, 71)])
def test_a_table_pages_if_the_probes_locate_nothing(end, paged_by):
    blip = Fault(lambda request: (request.table, request.operation) == ("canary", "write"), 0.3, 45, 46)
    writes_of_orders = Fault(lambda request: (request.table, request.operation) == ("orders", "write"), 0.04, 20, end)
    story = StoreStory(blip, writes_of_orders)
    assert story.play(55) == []
    assert story.evaluator.triage.waiting_tables()
    story.restart()
    assert story.play(paged_by) == [ORDERS]


# --- The same version after other outages, from which tables with few requests are slow to recover ---


def lightly_used_store(*faults: Fault, seed: int = 1) -> StoreStory:
    """Return a story whose tables get three requests a second."""
    story = StoreStory(*faults, seed=seed)
    story.traffic = light_traffic
    return story


@PROOF
@pytest.mark.parametrize("seed", range(1, 21))
def test_the_version_pages_once_with_light_traffic(seed):
    assert lightly_used_store(bad_version(), seed=seed).play(220) == [VERSION]


@pytest.mark.parametrize(
    ("pause", "seed"),
    [
        pytest.param(pause, seed, marks=() if (pause, seed) == (10, 10) else PROOF)
        for pause in (10, 60)
        for seed in range(1, 21)
    ],
)
def test_the_version_pages_once_after_other_outages(pause, seed):
    bad_region = Fault(lambda _: True, 1.0, 60, 90)
    outages = (bad_router("az1-router-2", 10, 30), bad_region, bad_zone("az1", 120, 150))
    start = 150 + pause
    story = lightly_used_store(*outages, bad_version(start=start), seed=seed)
    earlier_pages = story.play(start)
    assert story.play(start + 200) == [*earlier_pages, VERSION]


@pytest.mark.parametrize("share", [0.1, pytest.param(0.3, marks=PROOF)])
def test_a_table_that_fails_less_after_a_zones_outage_still_pages(share):
    story = lightly_used_store(bad_zone("az1", 20, 50), bad_table("orders", share))
    assert story.play(220) == ["zone az1", ORDERS]


# --- A table that the shop needs ---


@EVERY_ORDER
@pytest.mark.parametrize("start", [20, *(pytest.param(second, marks=PROOF) for second in (23, 26, 29))])
def test_the_table_pages_once_in_every_order(order, start):
    story = StoreStory(bad_table("sessions", start=start, end=80), order=order, lag=5)
    story.play(45)
    story.restart()
    assert story.play(130) == [SESSIONS]
    assert "Needed by: shop" in story.text(story.pages()[0])
    assert "follows" in [sent.reason for sent in story.to()]


def test_a_table_that_the_shops_retries_mostly_hide_pages_once_until_the_shop_goes_down():
    story = StoreStory(bad_table("sessions", 0.34), seed=0)
    assert story.play(150) == [SESSIONS]
    story.acknowledge()
    story.shop_broken_from = 150
    assert story.play(190) == [SESSIONS, SHOP]


@pytest.mark.parametrize("faults", [(), (bad_table("orders"),)], ids=["healthy store", "older fault"])
def test_a_shop_that_fails_by_itself_does_not_wait(faults):
    story = StoreStory(*faults)
    story.shop_broken_from = 60
    assert story.play(76)[len(faults) :] == [SHOP]


def test_a_shop_that_fails_beside_a_fail_over_pages_within_the_longest_wait():
    story = StoreStory(bad_table("orders", start=30, end=35))
    story.shop_broken_from = 20
    assert story.play(66) == [SHOP]


def test_a_shop_that_recovers_while_it_waits_still_pages():
    assert StoreStory(bad_table("sessions", end=39)).play(80) == [SHOP]


def test_a_shop_that_outlasts_the_acknowledged_table_pages():
    story = StoreStory(bad_table("sessions", end=60))
    story.shop_broken_from = 20
    assert story.play(60) == [SESSIONS]
    story.acknowledge()
    assert story.play(120) == [SESSIONS, SHOP]


def test_a_silenced_table_does_not_stand_for_the_shop():
    story = StoreStory(bad_table("sessions"))
    story.silence(table="sessions")
    assert story.play(55) == [SHOP]


def test_the_shops_own_team_is_paged_too():
    story = StoreStory(bad_table("sessions"), shop=team("shop"), notify={"webhook": "http://store.test/"})
    story.play(55)
    (page,) = story.pages("shop-webhook")
    assert page.incident.scope == {"service": "shop"}
