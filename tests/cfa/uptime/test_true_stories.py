"""From counts to rows: the ledger's counts give the true downtime."""

import pytest

from tests.cfa.uptime.random_stories import errors, played
from tests.cfa.uptime.true_story import Fault, TrueStory

pytestmark = pytest.mark.slow
WITH_BALANCER = {"servers": 10, "clients": 5}


async def assert_true(story):
    assert await story.downtime() == pytest.approx(dict(story.truth), rel=0.1, abs=max(10, *story.every.values()))


async def test_standing_errors_count_beside_an_outage_with_retries():
    await assert_true(TrueStory([Fault(0, 400, 0.08, ("cedar",)), Fault(100, 160, retries=8)]).play_until(400))


async def test_a_blip_costs_its_time_and_not_its_retries():
    story = TrueStory([Fault(100, 120, retries=10)], every={"servers": 2}).play_until(200)
    (row,) = (await story.rows())["api"]
    assert (row.kind, row.downtime_seconds, story.sent) == ("counted", pytest.approx(20, abs=10), [])


async def test_overlapping_faults_of_two_tenants_are_one_row_that_names_both():
    faults = [Fault(60, 260, parts=("birch",)), Fault(160, 260, parts=("cedar",))]
    rows = await TrueStory(faults, every=WITH_BALANCER).play_until(330).rows()
    assert [(row.downtime_seconds, row.parts) for row in rows["api"]] == [
        (pytest.approx(68, rel=0.1), ("birch", "cedar"))
    ]
    assert rows["acme"] == []


@pytest.mark.parametrize("others", [Fault(150, 250, parts=("cedar",)), Fault(60, 250), Fault(0, 330, 0.003)])
async def test_an_excluded_tenant_costs_nothing_whoever_else_fails(others):
    story = TrueStory([Fault(60, 250, parts=("acme",)), others], every=WITH_BALANCER, excluded="acme")
    await assert_true(story.play_until(330))


async def test_a_balancers_outage_counts_for_every_tenant_also_behind_one_tenants_own():
    faults = [Fault(40, 400, parts=("birch",)), Fault(200, 260, is_at_balancer=True)]
    story = TrueStory(faults, every=WITH_BALANCER).play_until(450)
    await assert_true(story)
    (row,) = [each for each in (await story.rows())["dune"] if each.kind != "counted"]
    assert row.summary == "estimated from requests that failed for everybody"


async def test_a_balancers_blip_counts_for_every_tenant():
    await assert_true(TrueStory([Fault(60, 80, is_at_balancer=True)], every=WITH_BALANCER).play_until(150))


@pytest.mark.parametrize(("start", "end", "share"), [(150, 270, 0.3), (100, 300, 0.1), (240, 360, 0.3), (200, 290, 1)])
async def test_a_balancers_failure_counts_behind_that_of_the_largest_tenant(start, end, share):
    faults = [Fault(40, 300, parts=("acme",)), Fault(start, end, share, is_at_balancer=True)]
    await assert_true(TrueStory(faults, every=WITH_BALANCER).play_until(420))


async def test_a_balancers_failure_is_charged_in_full_while_the_largest_tenant_is_still_down():
    faults = [Fault(40, 400, parts=("acme",)), Fault(100, 220, 0.3, is_at_balancer=True)]
    story = TrueStory(faults, every={"servers": 10, "clients": 10}).play_until(280)
    assert (await story.downtime())["birch"] == pytest.approx(36, rel=0.1)


async def test_a_tenants_retries_at_a_slow_balancer_cost_the_others_nothing():
    story = TrueStory([Fault(200, 520, parts=("acme",), retries=8)], every={"servers": 10, "clients": 60})
    assert (await story.play_until(660).rows())["birch"] == []


@pytest.mark.parametrize("every", [{"servers": 10}, WITH_BALANCER])
async def test_one_tenant_recovers_and_another_fails_while_the_servers_are_unreadable(every):
    story = TrueStory([Fault(60, 300, parts=("cedar",)), Fault(200, 480, parts=("dune",))], every=every)
    story.unreadable = range(140, 360)
    await assert_true(story.play_until(540))


async def test_slow_servers_never_charge_one_tenant_for_another():
    story = TrueStory([Fault(130, 230, parts=("acme",))], every={"servers": 60, "clients": 2})
    for second in range(140, 400, 20):
        assert (await story.play_until(second).rows())["birch"] == []


@pytest.mark.parametrize("every", [{"servers": 10}, WITH_BALANCER])
async def test_twelve_unreadable_minutes_cost_twelve_minutes(every):
    story = TrueStory([Fault(60, 780, parts=("birch",))], every=every)
    story.unreadable = range(60, 780)
    await assert_true(story.play_until(900))
    assert all(row.estimated_downtime_seconds > 0 for row in (await story.rows())["birch"])


async def test_an_outage_of_checks_within_a_late_count_is_charged_once():
    story = TrueStory([Fault(100, 200, fails_checks=True)])
    story.unreadable = range(60, 780)
    await assert_true(story.play_until(900))


async def test_a_crowd_of_tenants_keeps_its_figures():
    tenants = dict.fromkeys(map(str, range(30)), 2)
    faults = [Fault(60, 160, parts=("0", "1", "2")), Fault(60, 260, parts=("3", "4", "5"))]
    story = TrueStory(faults, per_second=tenants).play_until(330)
    await assert_true(story)


async def test_a_mute_changes_no_figure():
    paged, muted = (TrueStory([Fault(40, 160, parts=("birch",))]).play_until(20) for _ in range(2))
    muted.maintain("api/birch", 300, key="table")
    assert await paged.play_until(200).downtime() == await muted.play_until(200).downtime()
    assert (bool(paged.sent), muted.sent) == (True, [])


async def test_a_random_story():
    assert max(map(abs, (await errors(played(seed=1))).values())) <= 1


async def test_a_tenants_retries_cost_the_others_nothing_although_the_balancer_fails_minutes_later():
    faults = [Fault(63, 163, parts=("birch", "cedar"), retries=8), Fault(376, 421, retries=3, is_at_balancer=True)]
    story = TrueStory(faults, every={"servers": 10, "clients": 15}, seed=213).play_until(500)
    (row,) = (await story.rows())["dune"]
    assert row.downtime_seconds == pytest.approx(45, abs=max(10, *story.every.values()))
