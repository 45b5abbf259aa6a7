"""Which failures of real requests page, how soon, and when they end."""

from dataclasses import replace

import pytest
from msgspec import structs

from fivenines_core.model.formatting import duration
from fivenines_core.wire.categories import Level, OperationClass, Outcome, Source
from fivenines_core.wire.series import PartReadings, Series
from tests.cfa.detectors.traffic.busy_service import BALANCER, HOUR, PER_SECOND, BusyService
from tests.cfa.world import START

slow = pytest.mark.slow


def seconds_to_page(story, seconds, *everybody, **by_part):
    began = story.second
    story.serve(seconds, *everybody, **by_part)
    return next((second - began for second in story.pages() if second > began), None)


def test_a_page_names_the_tenants_their_cost_and_the_status():
    story = BusyService()
    story.serve(30)
    story.serve(40, dogwood=1, elm=1)
    title, lead, cost, *_ = story.text(story.sent[0]).splitlines()
    assert title == "PAGE api: tenants dogwood and elm are down"
    assert "(35 s): 100 % of their requests" in lead
    assert lead.endswith("mostly HTTP 503. Seen by servers.")
    assert cost == "Cost so far: dogwood 35 s (30-day budget: 4 min 19 s); the service 3 s"
    story.serve(20, elm=1)
    story.serve(60)
    assert "tenants dogwood and elm" in story.text(story.about_pages()[-1])


@slow
def test_a_recovered_tenant_does_not_date_the_next_ones_failure():
    story = BusyService()
    story.serve(30)
    story.serve(300, dogwood=1)
    story.serve(100, elm=1)
    page = story.about_pages()[-1]
    assert "Failing since 16:05:30 UTC" in story.text(page)
    assert page.incident.summary.startswith("api: tenant elm is down since 16:05:30;")


@slow
@pytest.mark.parametrize(
    ("first", "then", "failed_requests"),
    [
        ({"dogwood": 1}, {"elm": 1}, 2_000),
        ({"everybody": 1}, {"elm": 1}, 30_200),
        ({"acme": 1}, {"everybody": 1}, 25_000),
        ({"everybody": 1}, {"everybody": 0.1}, 31_000),
    ],
)
def test_a_closed_incident_counts_the_requests_of_all_its_failures(first, then, failed_requests):
    story = BusyService()
    story.serve(30)
    story.serve(300, **first)
    story.serve(100, **then)
    story.serve(200)
    incident = story.about_pages()[-1].incident
    assert incident.state == "closed"
    assert incident.evidence.failures == pytest.approx(failed_requests, rel=0.06)
    assert f"back after {duration(incident.duration_seconds)};" in incident.summary
    assert "estimates" not in incident.summary


@slow
@pytest.mark.parametrize("counts", [[(10, 1)] * 12 + [(120, 0.3)], [(120, 0.3)] + [(10, 1)] * 12], ids=["end", "start"])
def test_an_all_clear_says_if_a_long_count_dates_it(counts):
    story = BusyService()
    story.serve(300)
    for seconds, share in counts:
        story.sample_seconds = seconds
        story.serve(seconds, dogwood=share)
    story.sample_seconds = 10
    story.serve(600)
    assert "the times are estimates, because one count covers 2 min" in story.text(story.about_pages()[-1])


@slow
@pytest.mark.parametrize(
    ("share", "earliest", "latest"), [(0.03, 30, 40), (0.011, 100, 300), (0.005, 600, 900), (0.002, 2_400, HOUR)]
)
def test_a_milder_failure_of_the_service_pages_later(share, earliest, latest):
    story = BusyService({"acme": 500, "birch": 500})
    story.background = 0.00005
    story.serve(HOUR + 60)
    assert earliest <= seconds_to_page(story, latest, share) <= latest


@slow
def test_a_route_with_a_request_a_minute_pages_within_a_quarter_of_an_hour():
    story = BusyService(PER_SECOND | {"export": 1 / 50})
    story.serve(600)
    assert 300 <= seconds_to_page(story, 900, export=1) <= 900
    assert story.headlines() == ["PAGE api: tenant export is down"]


@slow
def test_a_quiet_service_pages_and_stays_open_without_requests():
    story = BusyService({"acme": 1 / 200})
    story.serve(2 * HOUR, 1)
    story.per_second["acme"] = 0
    story.serve(2 * HOUR)
    assert story.headlines() == ["PAGE api: 100 % of requests fail"]


@slow
@pytest.mark.parametrize("seed", range(3))
def test_the_usual_errors_do_not_make_a_blip_last(seed):
    story = BusyService(seed=seed, sample_seconds=2)
    story.serve(700)
    story.serve(20, 1)
    story.serve(300)
    assert story.pages() == []


def test_the_default_page_after_is_waited_for():
    story = BusyService(settings={"objective": "99.9 %"})
    story.serve(20)
    assert seconds_to_page(story, 60, 1) == 60


@slow
def test_the_usual_share_raises_the_limit_also_after_a_restart_and_a_rename():
    story = BusyService()
    story.background = 0.003
    story.serve(HOUR + 60)
    story.restart({"gateway": story.settings | {"was": "api"}})
    assert seconds_to_page(story, 900, 0.009) is None
    assert seconds_to_page(story, 60, 0.04) <= 40


@slow
def test_a_route_that_has_always_been_flaky_stops_paging():
    story = BusyService(PER_SECOND | {"export": 0.5}, sample_seconds=30)
    for _ in range(12):
        story.serve(600, export=0.6)
        story.serve(300)
    assert story.pages()[-1] < 1.5 * HOUR


@slow
def test_a_long_outage_does_not_become_usual():
    story = BusyService(sample_seconds=60)
    story.serve(HOUR)
    story.serve(3 * HOUR, elm=1)
    story.serve(HOUR)
    story.serve(180, elm=1)
    assert story.headlines() == ["PAGE api: tenant elm is down", "RESOLVED", "PAGE api: tenant elm is down"]


@slow
@pytest.mark.parametrize("share", [0.025, 0.1, 1.0])
@pytest.mark.parametrize("seed", range(3))
def test_a_general_failure_ends_amid_the_usual_errors_without_waiting_for_small_tenants(share, seed):
    story = BusyService(PER_SECOND | {f"small{number}": 0.2 for number in range(20)}, seed=seed)
    story.serve(30)
    story.serve(300, share)
    story.serve(40)
    assert [sent.notify for sent in story.about_pages()] == ["trigger", "resolve"]
    assert story.about_pages()[-1].incident.closed_reason == "recovered"


@slow
@pytest.mark.parametrize("seed", range(5))
def test_a_small_tenant_that_outlasts_a_general_failure_keeps_its_page_open(seed):
    story = BusyService(PER_SECOND | {"elm": 0.8}, seed=seed)
    story.serve(30)
    story.serve(180, 0.5)
    story.acknowledge()
    story.serve(180, elm=0.5)
    assert len(story.about_pages()) == 1


@pytest.mark.slow
def test_a_tenant_that_gives_up_is_not_called_resolved():
    story = BusyService()
    story.serve(50, elm=1)
    story.per_second["elm"] = 0
    story.serve(310)
    assert story.headlines() == ["PAGE api: tenant elm is down", "CLOSED"]


@slow
def test_one_dead_replica_of_six_that_are_sampled_in_turn_is_one_page():
    story = BusyService()
    for number in range(120):
        story.second += 10
        series = Series(
            source=Source.SERVER, host=f"web{number % 6}", zone="", operation=OperationClass.CHECK, resource="api"
        )
        outcome = Outcome.SERVER_FAULT if number >= 24 and number % 6 == 0 else Outcome.SUCCESS
        at = int(START) + story.second - 1
        story.tick([PartReadings(series=series, at=at, counts={outcome: {"acme": 600}}, covered_seconds=60)])
    assert len(story.about_pages()) == 1
    assert story.pages()[0] <= 310


def test_a_client_that_counts_attempts_does_not_hide_the_calls_of_another():
    story = BusyService()
    attempts = Series(source=Source.CUSTOMER, host="web", zone="", operation=OperationClass.CHECK, resource="api")
    calls = structs.replace(attempts, host="app", level=Level.CALL)
    for _ in range(5):
        story.second += 10
        sample = {"at": int(START) + story.second - 1, "covered_seconds": 10}
        good = PartReadings(series=attempts, counts={Outcome.SUCCESS: {"acme": 100}}, **sample)
        repeated = replace(good, series=structs.replace(attempts, level=Level.CALL))
        story.tick([good, repeated, PartReadings(series=calls, counts={Outcome.SERVER_FAULT: {"acme": 100}}, **sample)])
    assert story.headlines() == ["PAGE api: 50 % of requests fail"]


@slow
def test_most_tenants_that_fail_and_then_give_up_have_not_recovered():
    story = BusyService({f"t{number}": 10 for number in range(10)})
    story.background = 0
    hit = [f"t{number}" for number in range(8)]
    story.serve(30)
    story.serve(100, **dict.fromkeys(hit, 1))
    story.per_second |= dict.fromkeys(hit, 0)
    story.serve(600)
    assert story.headlines()[1:] == ["CLOSED"]
    assert story.tickets() == []


@slow
def test_a_small_tenant_that_is_no_longer_told_apart_is_neither_back_nor_open_for_ever():
    story = BusyService(PER_SECOND | {"tiny": 0.2})
    story.serve(300, tiny=1)
    story.restart({"api": story.settings | {"counters": BALANCER["clients"]}})
    story.serve(300, tiny=1)
    assert story.about_pages()[-1].incident.closed_reason == "no_longer_watched"
    assert len(story.tickets()) == 1
