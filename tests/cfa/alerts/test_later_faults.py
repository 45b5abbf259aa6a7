"""What happens after a first page from traffic: other faults, silent clients and changed settings."""

import pytest

from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.traffic.story import ALL_THREE, COUNTED, TrafficStory, failing

UNSPLIT = {key: value for key, value in COUNTED.items() if key != "part"}


def started(service=ALL_THREE, **options):
    story = TrafficStory({"api": service}, **options)
    story.per_second = {"acme": 50, "birch": 30, "cedar": 12, "dogwood": 6, "elm": 2}
    story.play(14)
    return story


def together(*faults):
    return lambda stream: max(fault(stream) for fault in faults)


def tenants_down(*names):
    return lambda stream: stream.part in names


@pytest.mark.slow
@pytest.mark.parametrize("overlap", [10, -10])
@pytest.mark.parametrize(
    ("first", "then"),
    [
        pytest.param(tenants_down("cedar"), failing(0.1, source="clients"), id="a tenant, then the balancer"),
        pytest.param(tenants_down("cedar"), failing(0.3, part="acme"), id="a tenant, then another"),
        pytest.param(failing(0.2, source="clients"), failing(0.2, source="servers"), id="another source"),
        pytest.param(failing(0.2, source="clients"), failing(0.05), id="the balancer, then the servers"),
        pytest.param(tenants_down("dogwood"), failing(0.2), id="a tenant, then all"),
        pytest.param(failing(0.4, host="az1"), failing(0.4, host="az2"), id="a replica, then another"),
    ],
)
def test_an_acknowledgement_does_not_pass_to_the_fault_that_follows(first, then, overlap):
    story = started(ALL_THREE | {"clients": UNSPLIT | {"scrape": "10.0.0.2:9090"}})
    story.play(60, first)
    story.acknowledge()
    story.play(abs(overlap), together(first, then) if overlap > 0 else failing(0))
    story.play(60, then)
    assert len(story.pages()) == 2
    story.acknowledge()
    story.play(60, then)
    assert len(story.pages()) == 2


@pytest.mark.slow
@pytest.mark.parametrize("first", [failing(0.4, host="az1"), failing(0.4)])
def test_a_failing_host_that_has_gone_does_not_hide_a_later_fault(first):
    story = started()
    story.play(60, first)
    story.acknowledge()
    story.hosts["az1"] = 0
    story.play(60)
    story.play(70, failing(0.3))
    assert len(story.pages()) == 2


@pytest.mark.slow
def test_a_failing_tenant_that_has_given_up_does_not_hide_a_later_fault():
    story = started()
    story.play(60, tenants_down("cedar"))
    story.acknowledge()
    story.per_second["cedar"] = 0
    story.play(60)
    story.play(70, failing(0.3, part="acme"))
    assert len(story.pages()) == 2
    assert "cedar 100 %" not in story.text(story.to()[-1])


@pytest.mark.slow
def test_a_general_failure_is_not_put_down_to_the_only_large_tenant():
    story = TrafficStory({"api": {"counters": COUNTED}})
    story.per_second = {"acme": 80} | {f"small{number}": 0.2 + number / 100 for number in range(20)}
    story.play(50, failing(0.35))
    assert story.sent[0].incident.scope == {"service": "api"}


@pytest.mark.slow
@pytest.mark.parametrize("rest", [tenants_down("elm"), failing(0.2, source="clients")])
def test_what_is_left_of_an_acknowledged_outage_wakes_nobody(rest):
    story = started()
    story.play(60, failing(1))
    story.acknowledge()
    story.play(90, rest)
    assert len(story.pages()) == 1


@pytest.mark.slow
def test_each_further_tenant_pages():
    story = started({"counters": COUNTED})
    for tenants in (["elm"], ["elm", "dogwood"]):
        story.play(60, tenants_down(*tenants))
        story.acknowledge()
    story.play(90, tenants_down("elm", "dogwood", "birch"))
    assert len(story.pages()) == 3
    assert "tenants birch, dogwood and elm are down" in story.text(story.to()[-1])
    assert "Failed later: birch and dogwood" in story.text(story.to()[-1])


@pytest.mark.slow
def test_a_failing_client_that_falls_silent_has_not_recovered():
    story = started()
    story.play(40, failing(1, source="clients", host="az2"))
    story.hosts["az2"] = 0
    story.play(90)
    assert story.kinds() == ["trigger"]
    story.hosts["az2"] = 0.5
    story.play(30)
    assert story.kinds() == ["trigger", "resolve"]


@pytest.mark.slow
@pytest.mark.parametrize(("before", "after"), [(UNSPLIT, COUNTED), (COUNTED, UNSPLIT)])
def test_a_new_part_setting_neither_pages_again_nor_delays_the_all_clear(before, after):
    story = started({"counters": before})
    story.play(180, tenants_down("dogwood"))
    story.acknowledge()
    story.restart({"api": {"counters": after}})
    story.play(80, tenants_down("dogwood"))
    assert "resolve" not in story.kinds()
    story.play(40)
    assert len(story.pages()) == 1
    assert story.sent[-1].incident.closed_reason == "recovered"


@pytest.mark.parametrize(("seconds", "retries", "pages"), [(50, 1, 1), (20, 1, 0), (15, 10, 0)])
def test_one_sample_a_minute_pages_if_it_shows_half_a_minute_lost(seconds, retries, pages):
    story = started({"counters": COUNTED}, every=60)
    usual = story.per_second
    story.play(106 - seconds)
    story.per_second = {tenant: rate * retries for tenant, rate in usual.items()}
    story.play(seconds, failing(1))
    story.per_second = usual
    story.play(20)
    assert len(story.pages()) == pages


@pytest.mark.slow
def test_a_failing_host_that_never_reports_again_is_no_all_clear():
    story = started({"counters": COUNTED}, every=10)
    story.play(60, failing(1, host="az2"))
    story.hosts["az2"] = 0
    story.play(330)
    assert story.sent[-1].incident.closed_reason == "no_recent_results"


@pytest.mark.slow
@pytest.mark.parametrize(("is_taken_again", "pages"), [(False, 2), (True, 1)])
def test_checks_that_stay_down_again_page_although_slow_counts_have_kept_the_alert_open(is_taken_again, pages):
    story = started({"counters": COUNTED}, every=60)
    story.play(60, failing(1), down("api"))
    if not is_taken_again:
        story.acknowledge()
    story.play(60)
    story.play(20, failing(1), down("api"))
    if is_taken_again:
        story.acknowledge()
    story.play(260, failing(1), down("api"))
    assert len(story.pages()) == pages


@pytest.mark.slow
@pytest.mark.parametrize("start", [70, 100, 118])
def test_a_failure_that_a_quick_and_a_slow_source_see_is_charged_once(start):
    story = started()
    story.every["clients"] = 60
    story.play(start - 14)
    story.play(60, failing(0.5))
    story.play(90)
    assert story.downtime() == pytest.approx(30, abs=1)


@pytest.mark.slow
@pytest.mark.parametrize("where", [{}, {"source": "clients"}])
@pytest.mark.parametrize(("seconds", "pages"), [(3, 0), (50, 1)])
def test_a_lone_clients_ticket_becomes_a_page_only_if_others_keep_failing(where, seconds, pages):
    story = started()
    story.hosts = {"az1": 0.5, "az2": 0.45, "batch": 0.05}
    lone = failing(1, source="clients", host="batch")
    story.play(85, lone)
    story.play(seconds, together(lone, failing(0.5, **where)))
    story.play(30, lone)
    assert len(story.pages()) == pages
    assert story.downtime() == pytest.approx(seconds / 2, rel=0.2, abs=2)


@pytest.mark.slow
def test_the_balancer_is_no_return_of_a_tenant_whose_failures_it_has_counted():
    story = started(ALL_THREE | {"clients": UNSPLIT | {"scrape": "10.0.0.2:9090"}})
    story.play(50, tenants_down("cedar"))
    story.play(60)
    story.play(40, failing(0.3, source="clients"))
    assert story.kinds() == ["trigger", "resolve", "trigger"]


@pytest.mark.slow
def test_servers_that_fail_a_minute_after_the_balancer_page_although_the_clients_report_slowly():
    story = started()
    story.every["clients"] = 60
    story.play(166, failing(0.2, source="clients"))
    story.acknowledge()
    story.play(60)
    story.play(60, failing(0.05))
    assert len(story.pages()) == 2


@pytest.mark.slow
def test_a_tenant_that_was_idle_for_two_minutes_after_the_page_and_then_fails_pages():
    story = started({"counters": COUNTED})
    story.per_second["dogwood"] = 0
    story.play(170, tenants_down("cedar"))
    story.acknowledge()
    story.per_second["dogwood"] = 6
    story.play(70, tenants_down("cedar", "dogwood"))
    assert len(story.pages()) == 2


@pytest.mark.slow
def test_a_lost_minute_of_the_other_clients_is_no_blip_beside_a_lone_client():
    story = started(every=60)
    story.hosts = {"az1": 0.5, "az2": 0.45, "batch": 0.05}
    story.play(226, failing(1, source="clients", host="batch"))
    assert story.pages() == []
    story.play(75, failing(1, source="clients"))
    assert len(story.pages()) == 1


@pytest.mark.slow
def test_a_silent_failing_host_is_remembered_while_the_others_go_on_failing():
    story = started({"counters": COUNTED})
    story.play(60, failing(0.5))
    story.hosts["az2"] = 0
    story.play(90, failing(0.5))
    story.play(60)
    assert "resolve" not in story.kinds()


@pytest.mark.slow
@pytest.mark.parametrize(("lost_at_balancer", "of_others"), [(0, None), (0.5, "degraded")])
def test_a_failing_tenant_does_not_explain_away_what_the_balancer_loses_of_the_others(lost_at_balancer, of_others):
    story = started(ALL_THREE | {"clients": UNSPLIT | {"scrape": "10.0.0.2:9090"}})
    story.play(90, together(tenants_down("cedar"), failing(lost_at_balancer, source="clients")))
    assert story.evaluator.traffic.fault_of_part("api", "cedar") == "failing"
    assert story.evaluator.traffic.fault_of_part("api", "acme") == of_others


@pytest.mark.slow
def test_a_blip_before_a_source_became_unreadable_holds_back_no_later_all_clear():
    story = started(every=10)
    story.play(10, failing(1, source="clients"))
    story.unreadable.add("clients")
    story.play(310)
    story.play(40, failing(1), down("api"))
    story.play(50)
    assert "resolve" in story.kinds()


@pytest.mark.slow
def test_a_dozen_failing_hosts_that_vanish_are_no_all_clear():
    story = TrafficStory({"api": {"counters": COUNTED}}, every=10)
    story.hosts = {f"{kind}{number}": 0.05 for kind in ("good", "bad") for number in range(12)}
    story.play(60, lambda stream: stream.host.startswith("bad"))
    story.hosts = {host: share for host, share in story.hosts.items() if host.startswith("good")}
    story.play(60)
    assert story.kinds() == ["trigger"]


@pytest.mark.slow
def test_a_page_for_a_further_check_does_not_call_a_recovered_tenant_down():
    checks = [{"name": name, "get": f"http://api.example/{name}"} for name in ("login", "pay")]
    story = started({"url": None, "checks": checks, "counters": COUNTED})
    story.play(60, tenants_down("cedar"), checks=lambda probe: probe.check == "login")
    story.acknowledge()
    story.play(60, checks=lambda probe: probe.check == "login")
    story.play(20, checks=down("api"))
    page = story.text([sent for sent in story.to() if sent.notify == "trigger"][-1])
    assert "Earlier problem: tenant cedar is down" in page
    assert "Traffic:" not in page
