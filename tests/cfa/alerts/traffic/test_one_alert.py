"""Real requests that fail are their service's alert, and follow the rules of its checks."""

import pytest

from cfa.detectors.traffic.counts.own_probes import OwnProbes
from cfa.services.board import build_board
from cfa.services.catalogue import ServiceCatalogue
from tests.cfa.detectors.checks.story import down, team
from tests.cfa.detectors.traffic.story import ALL_THREE, COUNTED, TrafficStory, failing

SERVERS = {"counters": COUNTED}


def started(services=None, **options):
    story = TrafficStory(services, **options)
    story.play(14)
    return story


def row_of(story):
    board = build_board(story.evaluator, ServiceCatalogue(story.evaluator.config.services), (), story.evaluator.at)
    return board.row(board.names.index("api"))


# --- Pages and all-clears ---


@pytest.mark.slow
def test_a_balancer_that_drops_a_fifth_is_one_page_that_says_who_sees_it():
    story = started()
    story.play(60, failing(0.2, source="clients"))
    story.play(40)
    assert story.messages() == [("trigger", 50), ("resolve", 100)]
    page, all_clear = map(story.text, story.to())
    assert "20 % of all requests. Seen by clients; servers and checks see nothing" in page
    assert "load balancer" in page
    assert "back after 58 s" in all_clear
    assert story.downtime() == pytest.approx(12, abs=0.2)


def test_a_page_from_the_checks_alone_names_them():
    story = started()
    story.run(40, down("api"))
    (page,) = map(story.text, story.to())
    assert "Seen by: checks" in page


@pytest.mark.slow
def test_one_tenant_is_named_and_costs_its_share():
    story = started()
    story.play(100, failing(1, part="elm"))
    story.play(70)
    assert story.kinds() == ["trigger", "resolve"]
    assert story.sent[0].incident.scope == {"table": "api/elm"}
    assert "tenant elm is down" in story.text(story.sent[0])
    assert story.downtime() == pytest.approx(1, abs=0.1)


@pytest.mark.slow
def test_an_earlier_tenant_does_not_date_the_failed_probes():
    story = started()
    story.play(100, failing(1, part="elm"))
    story.run(40, down("api"))
    incident = story.sent[-1].incident
    assert "100 % since 16:01:54;" in incident.summary


@pytest.mark.slow
def test_the_all_clear_of_a_check_names_the_tenant_that_failed_before_it():
    story = started()
    story.play(100, failing(1, part="elm"))
    story.play(40, failing(1, part="elm"), down("api"))
    story.play(70)
    all_clear = story.text(story.sent[-1])
    assert "Problem: HTTP 500" in all_clear
    assert "for some of that time, only tenant elm failed" in all_clear


@pytest.mark.slow
def test_the_page_names_the_zone_that_has_the_failures():
    story = started()
    story.play(40, failing(0.3, host="az2"))
    assert story.sent[0].incident.scope == {"zone": "az2", "service": "api"}


def test_a_steady_failure_that_endangers_the_budget_pages_without_a_ticket_before():
    story = started({"api": SERVERS})
    story.play(50, failing(0.017))
    assert story.kinds() == ["trigger"]


@pytest.mark.slow
def test_a_failover_is_no_alert():
    story = started()
    story.play(8, failing(1))
    story.play(80)
    assert story.sent == []


@pytest.mark.slow
def test_short_failures_in_quick_succession_add_up():
    story = started()
    for _ in range(3):
        story.play(14, failing(1))
        story.play(40)
    assert len(story.pages()) == 1


@pytest.mark.slow
def test_a_longer_page_after_holds_for_traffic():
    story = started({"api": SERVERS | {"page_after": "80s"}})
    story.play(100, failing(1))
    assert story.messages() == [("trigger", 100)]


@pytest.mark.slow
def test_a_mild_failure_is_a_ticket_that_does_not_hide_a_severe_one():
    story = started({"api": SERVERS})
    story.play(260, failing(0.005))
    story.play(50, failing(0.3))
    assert story.kinds() == ["ticket", "trigger"]
    assert len({sent.incident.id for sent in story.sent}) == 2


@pytest.mark.slow
@pytest.mark.parametrize(("every", "delay"), [(2, 0), (15, 5), (60, 50)])
def test_an_outage_that_all_see_is_one_page_as_fast_as_by_its_checks_and_is_charged_once(every, delay):
    story = started(every=every, delay=delay)
    story.play(10, failing(1), down("api"))
    story.acknowledge()
    story.play(110, failing(1), down("api"))
    story.play(40 + 3 * every + delay)
    assert [reason for _, reason, _ in story.news()] == ["down", "acknowledged", "recovered"]
    assert story.pages() == [17]
    assert story.to()[-1].incident.duration_seconds == pytest.approx(120, abs=1)
    assert story.downtime() == pytest.approx(120, abs=0.5)


@pytest.mark.slow
def test_counts_that_arrive_after_the_all_clear_raise_no_alert():
    story = started(every=15, delay=60)
    story.play(45, failing(1), down("api"))
    story.play(130)
    assert story.kinds() == ["trigger", "resolve"]


@pytest.mark.slow
def test_the_recovery_of_the_checks_is_no_all_clear_while_requests_fail():
    story = started()
    story.play(20, failing(1), down("api"))
    story.play(80, failing(0.04))
    assert "resolve" not in story.kinds()
    assert "4 % of requests fail" in story.text(story.to()[-1])


@pytest.mark.slow
def test_a_source_that_cannot_be_read_ends_nothing():
    story = started()
    story.play(40, failing(1))
    story.unreadable = {"clients"}
    story.play(330)
    assert "resolve" not in story.kinds()


@pytest.mark.slow
def test_a_tenant_that_gives_up_has_not_recovered():
    story = started({"api": SERVERS})
    story.play(40, failing(1, part="acme"))
    story.per_second["acme"] = 0
    story.play(330)
    assert story.sent[-1].incident.closed_reason == "no_recent_results"


@pytest.mark.slow
def test_a_lone_client_is_a_ticket_and_no_downtime():
    story = TrafficStory()
    story.hosts = {"web": 0.5, "app": 0.45, "batch": 0.05}
    story.play(90, failing(1, source="clients", host="batch"))
    assert story.kinds() == ["ticket"]
    assert "requests fail for the client batch" in story.text(story.sent[0])
    assert story.downtime() == 0


def test_own_probes_are_taken_off_once_and_never_below_zero():
    probes = OwnProbes()
    probes.add(at=100, good=5, bad=1)
    assert probes.take_off(good=3, bad=4, covered=(99, 101)) == (0, 3)
    assert probes.take_off(good=10, bad=4, covered=(101, 103)) == (8, 4)


def test_probes_that_a_restarted_server_never_reported_erase_no_later_successes():
    probes = OwnProbes()
    for at in range(90):
        probes.add(at, good=3, bad=0)
    probes.take_off(good=0, bad=10, covered=(0, 30))
    probes.take_off(good=90 + 5, bad=10, covered=(30, 60))
    assert probes.take_off(good=90 + 5, bad=10, covered=(60, 90)) == (5, 10)


# --- What a page covers ---


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "then", "count"),
    [
        pytest.param(failing(0.05), failing(0.12), 1, id="twice"),
        pytest.param(failing(0.05), failing(0.17), 2, id="three times"),
        pytest.param(failing(0.2), failing(0.6), 2, id="30 points"),
        pytest.param(failing(1, part="acme"), lambda stream: stream.part != "birch", 2, id="a further part"),
    ],
)
def test_an_acknowledged_failure_pages_again_if_it_gets_much_worse(first, then, count):
    story = started({"api": SERVERS})
    story.play(60, first)
    story.acknowledge()
    story.play(70, then)
    assert len(story.pages()) == count


@pytest.mark.slow
def test_a_failing_check_makes_an_alert_from_traffic_worse_once():
    story = started()
    story.play(60, failing(0.1))
    story.acknowledge()
    story.play(10, failing(1), down("api"))
    story.acknowledge()
    story.play(70, failing(1), down("api"))
    assert story.pages() == [50, 77]


@pytest.mark.slow
@pytest.mark.parametrize(("then", "kind"), [(failing(0.2, source="clients"), "update"), (failing(0.05), "trigger")])
def test_only_a_failure_with_the_same_signs_is_a_return(then, kind):
    story = started()
    story.play(40, failing(0.2, source="clients"))
    story.play(60)
    story.play(40, then)
    assert story.kinds() == ["trigger", "resolve", kind]


@pytest.mark.slow
def test_a_silence_of_one_part_mutes_only_that_part():
    story = started({"api": SERVERS})
    story.maintain("api/acme", 600, key="table")
    story.play(60, failing(1, part="acme"))
    assert story.sent == []
    story.play(50, lambda stream: stream.part != "birch")
    assert story.kinds() == ["trigger"]


@pytest.mark.slow
def test_the_maintenance_of_one_service_does_not_mute_another():
    story = started({"shop": SERVERS | team("red"), "billing": SERVERS | team("blue")})
    story.maintain("shop", 600)
    story.play(40, failing(1))
    assert (story.pages("shop-webhook"), story.pages("billing-webhook")) == ([], [50])


@pytest.mark.slow
@pytest.mark.parametrize(("longer", "count"), [(20, 1), (60, 2)])
def test_traffic_follows_a_needed_service_until_it_outlasts_it(longer, count):
    story = started({"db": {}, "api": SERVERS | {"needs": "db"}})
    story.play(6, checks=down("db"))
    story.play(50, failing(1), down("db"))
    story.play(longer, failing(1))
    story.play(30)
    assert len(story.pages()) == count


# --- Operators, restarts and reloads ---


@pytest.mark.slow
def test_a_failure_that_is_resolved_by_hand_pages_anew():
    story = started({"api": SERVERS})
    story.play(40, failing(1))
    story.act("resolve", story.sent[0].incident.id)
    story.play(50, failing(1))
    assert story.kinds() == ["trigger", "resolve", "trigger"]


@pytest.mark.slow
def test_restarts_change_nothing():
    plain, restarted = started(), started()
    for fault, checks in [(failing(0.2), down()), (failing(1), down("api")), (failing(0), down())]:
        for _ in range(4):
            plain.play(11, fault, checks)
            restarted.play(11, fault, checks)
            restarted.restart()
    assert restarted.news() == plain.news()
    assert restarted.downtime() == plain.downtime()


@pytest.mark.slow
@pytest.mark.parametrize("services", [{"api": {}}, {"other": {}}])
def test_removing_the_counters_or_the_service_is_no_all_clear(services):
    story = started({"api": ALL_THREE})
    story.play(40, failing(1))
    story.restart(services)
    story.play(20)
    assert story.sent[-1].incident.closed_reason == "no_longer_watched"


@pytest.mark.slow
def test_messages_describe_what_is_left_of_an_outage_and_the_all_clear_its_worst():
    story = started({"api": SERVERS})
    story.play(40, failing(1), down("api"))
    story.play(60, failing(1, part="elm"))
    story.play(70)
    _page, *updates, all_clear = map(story.text, story.to())
    assert "elm" in updates[-1]
    assert not any("acme" in update for update in updates)
    assert "100 % of requests fail" in all_clear
    assert "for tenant" not in all_clear


@pytest.mark.slow
def test_a_service_whose_checks_are_removed_is_judged_by_its_traffic():
    story = started({"api": SERVERS}, every=10)
    story.restart({"api": SERVERS | {"url": None}, "blog": {}})
    story.play(330)
    row = row_of(story)
    assert (row.state, row.source) == ("ok", "counters")


@pytest.mark.slow
def test_a_silence_of_one_tenant_does_not_mute_a_balancer_that_knows_no_tenants():
    balancer = {key: value for key, value in ALL_THREE["clients"].items() if key != "part"}
    story = started({"api": SERVERS | {"clients": balancer}})
    story.maintain("api/birch", 600, key="table")
    story.play(60, failing(1, part="birch"))
    assert story.sent == []
    story.play(60, lambda stream: 1 if stream.part == "birch" else failing(0.2, source="clients")(stream))
    assert story.kinds() == ["trigger"]


@pytest.mark.slow
@pytest.mark.parametrize(("share", "pages"), [(0.02, 1), (1, 0)])
def test_the_window_of_a_needed_service_mutes_only_while_half_of_its_requests_fail(share, pages):
    story = started({"db": SERVERS, "api": SERVERS | {"needs": "db"}})
    story.maintain("db", 600)
    story.play(80, lambda stream: share if stream.service == "db" else 0.8)
    assert len(story.pages()) == pages


@pytest.mark.slow
def test_a_source_that_cannot_be_read_does_not_keep_a_new_failure_acknowledged():
    story = started()
    story.play(50, failing(1))
    story.acknowledge()
    story.unreadable.add("servers")
    story.play(60)
    story.play(130, failing(0.4))
    _first, second = (text for text in map(story.text, story.to()) if "PAGE" in text)
    assert "40 % of all requests. Seen by clients" in second
    assert "servers" not in second


@pytest.mark.slow
def test_traffic_that_waits_for_a_long_page_after_is_degraded():
    story = started({"api": SERVERS | {"page_after": "2m"}})
    story.play(50, failing(0.5))
    assert (row_of(story).state, story.sent) == ("degraded", [])
    story.play(30)
    assert row_of(story).state == "ok"


@pytest.mark.slow
def test_a_source_that_cannot_be_read_does_not_hide_that_the_checks_are_down_again():
    story = started({"api": SERVERS})
    story.play(20, failing(1), down("api"))
    story.acknowledge()
    story.unreadable.add("servers")
    story.play(30)
    story.play(130, checks=down("api"))
    assert story.pages() == pytest.approx([17, 184], abs=2)
