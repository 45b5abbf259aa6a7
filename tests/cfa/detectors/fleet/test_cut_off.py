"""A centre that loses its network, in virtual time: the real ledger, evaluator, planner and outbox table."""

import pytest

from cfa.incidents.incident import CENTRE_CUT_OFF
from tests.cfa.detectors.fleet.centre import BACK, CUT, Centre
from tests.cfa.world import START, ZONES

pytestmark = pytest.mark.slow
TIMINGS = pytest.mark.parametrize("every", [5, 60])
FALSE_ALARM = "RESOLVED blog and shop: false alarm, the centre had lost its network"


@pytest.fixture
def centre(tmp_path, every):
    story = Centre(tmp_path, every)
    yield story
    story.ledger.close()
    story.database.close()


def shop_down(since, until):
    return lambda probe: probe.service == "shop" and since <= probe.second < until


@TIMINGS
@pytest.mark.parametrize("late_by", [0, 90], ids=["still open", "resolved already"])
def test_a_cut_off_centre_sends_one_message_without_paging_and_adds_no_downtime(centre, every, late_by):
    centre.cut(late_by=late_by)
    assert centre.waiting() == [("resolve", CENTRE_CUT_OFF)]
    assert FALSE_ALARM in centre.titles()
    assert (centre.timeouts(), centre.cost("shop"), centre.outages()) == (0, 0, [])
    assert centre.query("SELECT reason, sum(count) FROM unobserved") == [("no_uplink", 2 * 300 // every)]
    centre.run(150, shop_down(0, 9999))
    assert centre.waiting()[1:] == [("trigger", None)]


@TIMINGS
@pytest.mark.parametrize("late_by", [0, 90])
def test_an_outage_inside_the_cut_is_on_record_with_its_own_times(centre, every, late_by):
    centre.cut(shop_down(180, 330), late_by=late_by)
    ((service, start, end),) = centre.outages()
    assert (service, 180 <= start <= 180 + every, 330 <= end <= 330 + every) == ("shop", True, True)
    assert centre.waiting() == [("resolve", CENTRE_CUT_OFF), ("ticket", "learned_late")]
    assert centre.cost("blog") == 0 < centre.cost("shop")


@TIMINGS
def test_an_outage_that_outlasts_the_cut_pages(centre, every):
    centre.cut(shop_down(240, 9999))
    ((service, start, end),) = centre.outages()
    assert (service, 240 <= start <= 240 + every, end) == ("shop", True, None)
    assert centre.waiting() == [("resolve", CENTRE_CUT_OFF), ("trigger", None)]
    page = next(sent for sent in reversed(centre.sent) if sent.notify == "trigger")
    assert page.at <= START + BACK + every


@TIMINGS
@pytest.mark.parametrize("address", [None, "10.0.0.1"], ids=["two incidents", "joined by their address"])
def test_an_outage_from_before_the_cut_keeps_its_page(centre, every, address):
    centre.address_of = lambda _: address
    centre.cut(shop_down(0, 9999))
    assert [(service, end) for service, _, end in centre.outages()] == [("shop", None)]
    assert centre.waiting().count(("trigger", None)) == 1


@TIMINGS
def test_a_false_return_leaves_the_earlier_outage_and_its_page(centre, every):
    centre.run(200, lambda _: True)
    centre.run(100)
    before = centre.outages()
    centre.unreachable = ("local",)
    centre.set(*ZONES, is_connected=False)
    centre.run(300)
    centre.unreachable = ()
    centre.set(is_connected=True)
    centre.run(60)
    assert centre.outages() == before != []
    assert centre.waiting() == [("trigger", None), ("resolve", "recovered"), ("resolve", CENTRE_CUT_OFF)]


@TIMINGS
@pytest.mark.parametrize("canaries", ["dead", "failing", "dead after a while"])
def test_a_dead_data_centre_pages_and_keeps_its_cost(centre, every, canaries):
    """In the last case its uplink fails first, and the locations see the services work until the power goes."""
    dies_at = {"dead": CUT, "failing": BACK, "dead after a while": CUT + 100}[canaries]

    def rule(probe):
        return None if dies_at <= probe.second < BACK else canaries == "failing" and CUT <= probe.second < BACK

    centre.cut(rule)
    assert centre.waiting()[0] == ("trigger", None)
    assert CENTRE_CUT_OFF not in [reason for _, reason in centre.waiting()]
    assert next(sent.at for sent in centre.sent if sent.notify == "trigger") <= START + CUT + 3 * every
    assert centre.timeouts() == 2 * 300 // every
    assert centre.cost("shop") >= 300 // every
    assert [service for service, _, _ in centre.outages()] == ["blog", "shop"]


@pytest.mark.parametrize("every", [5])
def test_a_centre_that_reached_one_target_keeps_its_failures(centre, every):
    centre.reachable = ("blog",)
    centre.cut()
    assert centre.timeouts() == 60
    assert centre.waiting()[0] == ("trigger", None)


@pytest.mark.parametrize("every", [60])
def test_a_timeout_that_arrives_after_the_correction_does_not_count(centre, every):
    centre.cut()
    centre.unreachable = ("local",)
    centre.hosts["local"].spool += centre.readings(BACK - 1, "local", lambda _: True, phase=BACK - 1)
    centre.flush(centre.hosts["local"])
    assert (centre.timeouts(), centre.cost("shop")) == (0, 0)


@pytest.mark.parametrize("every", [5])
def test_restarts_and_sealing_neither_prevent_nor_repeat_the_correction(centre, every):
    centre.run(CUT)
    centre.unreachable = ("local",)
    centre.set(*ZONES, is_connected=False)
    centre.run(300)
    assert centre.timeouts() == 120
    centre.restart_all()
    centre.unreachable = ()
    for zone in ZONES:
        centre.set(zone, is_connected=True)
        centre.run(3)
        centre.restart_all()
    assert (centre.timeouts(), centre.cost("shop"), centre.waiting()) == (0, 0, [("resolve", CENTRE_CUT_OFF)])


@pytest.mark.parametrize("every", [60])
def test_a_page_that_was_being_sent_stays_withdrawn_when_the_attempt_fails(centre, every):
    centre.cut()
    centre.database.mark_failed(1, error="timed out", next_at=0.0, now=START + centre.second)
    assert centre.waiting() == [("resolve", CENTRE_CUT_OFF)]
