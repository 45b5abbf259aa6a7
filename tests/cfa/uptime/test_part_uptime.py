"""A part is charged the outages of checks and its own failed requests, by the rules of its service."""

import pytest
from msgspec.structs import replace

from cfa.services.part_summary import summary_of
from cfa.uptime.excuses import Excuse
from cfa.uptime.part_calculator import worst_part_first
from cfa.uptime.record import WatchedTime
from fivenines_core.model.spans import Stretch
from tests.cfa.uptime.uptime_support import (
    ALWAYS,
    END,
    START,
    WATCHED,
    clients,
    outage,
    parts_of,
    row,
    servers,
    timeline_of,
)

ELM = "shop/elm"


def naming(*parts, start=100, end=200):
    return dict.fromkeys(parts, (Stretch(START + start, START + end),))


ELM_FAILS = [servers(0, 3000, 0), servers(0, 6, 3, ELM)]
ELMS_OUTAGE = outage("servers", 100, 200, 0.003, parts=naming("elm"), scope={"table": ELM})


async def downtime(*evidence, **options):
    parts = await parts_of(*evidence, **options)
    seconds = {part: parts.uptime(part).downtime_seconds for part in parts.parts()}
    for part, total in seconds.items():
        rows = parts.timeline(part).rows(START, END)
        assert sum(each.downtime_seconds for each in rows) == pytest.approx(total, abs=0.001)
    return seconds


async def test_a_named_part_is_charged_its_whole_outage_however_few_its_requests():
    assert await downtime(ELM_FAILS, [ELMS_OUTAGE]) == {"acme": 0, "elm": 100}


async def test_a_recorded_outage_keeps_its_real_number_of_failed_requests():
    (only,) = (await parts_of(ELM_FAILS, [ELMS_OUTAGE])).timeline("elm").rows(START, END)
    assert (only.failed_requests, only.summary) == (3, "100 % of requests failed")


async def test_work_on_a_tenant_excuses_its_recorded_outage_although_the_counts_have_expired():
    timeline = await timeline_of([], [ELMS_OUTAGE], windows=[Excuse(START, END, {"table": ELM})])
    assert timeline.uptime(START, END, 0.999).downtime_seconds == 0


async def test_without_an_outage_few_requests_count_as_thirty():
    assert await downtime(ELM_FAILS) == {"acme": 0, "elm": 30}


async def test_a_stray_failure_is_no_part_of_another_tenants_outage():
    parts = await parts_of([*ELM_FAILS, servers(0, 299, 1, "shop/oak")], [ELMS_OUTAGE])
    (only,) = parts.timeline("oak").rows(START, END)
    assert (only.kind, only.incident, only.downtime_seconds) == ("counted", None, 1)


async def test_the_worse_of_servers_and_clients_counts():
    assert await downtime([servers(0, 99, 1), clients(0, 98, 2), servers(1, 99, 1)]) == {"acme": 6 + 3}


async def test_an_outage_of_checks_is_charged_to_every_part_once():
    assert await downtime(ELM_FAILS, [ELMS_OUTAGE, outage("checks", 160, 200)]) == {"acme": 40, "elm": 100}


async def test_a_part_without_requests_has_the_checks_figure_or_none():
    checked = await parts_of(ELM_FAILS, [outage("checks", 180, 220)])
    assert checked.uptime("oak").downtime_seconds == 40
    unchecked = await parts_of(ELM_FAILS, watched=WatchedTime(traffic={"shop": ALWAYS}))
    assert (unchecked.uptime("oak").uptime, unchecked.uptime("acme").uptime) == (None, 1)


async def test_unwatched_time_is_not_charged():
    watched = WatchedTime(traffic={"shop": [(START, START + 150), (START + 190, END)]})
    assert (await downtime(ELM_FAILS, [ELMS_OUTAGE], watched=watched))["elm"] == 60


@pytest.mark.parametrize("source", ["checks", "clients"])
async def test_only_the_chosen_sources_count(source):
    rows = [*ELM_FAILS, clients(0, 9, 0), clients(0, 9, 0, ELM)]
    assert await downtime(rows, [ELMS_OUTAGE], uptime_from=(source,)) == {"acme": 0, "elm": 0}


@pytest.mark.parametrize(("scope", "of_acme"), [({"service": "shop"}, 40), ({"table": ELM}, 100)])
async def test_a_window_excuses_the_parts_that_it_covers_to_the_second(scope, of_acme):
    both = outage("servers", 100, 200, parts=naming("acme", "elm"))
    windows = [Excuse(START + 100, START + 160, scope)]
    assert await downtime(ELM_FAILS, [both], windows=windows) == {"acme": of_acme, "elm": 40}


async def test_a_lone_client_costs_nothing_even_if_it_is_a_tenants_only_one():
    rows = [clients(0, 3000, 0), clients(0, 0, 100, ELM)]
    assert await downtime(rows, [outage("clients", 0, 300, 0.0)]) == {"acme": 0, "elm": 0}


async def test_own_probes_do_not_dilute_the_failures_of_their_route():
    rows = [row(0, 300, 0), servers(0, 350, 50, "shop/cart"), servers(0, 350, 50, "shop/login")]
    assert await downtime(rows, probed_parts={"shop": "cart"}) == {"cart": 150, "login": 37.5}


async def test_an_unnamed_part_that_fails_more_than_the_service_is_charged_more():
    rows = [servers(0, 2700, 0), servers(0, 200, 100, ELM)]
    assert await downtime(rows, [outage("servers", 100, 200, 0.1)]) == {"acme": 0, "elm": 100}


async def test_a_source_that_does_not_name_a_part_does_not_charge_its_fault_again():
    rows = [counted(0, *counts) for counted in (servers, clients) for counts in [(200, 100, ELM), (2700, 0)]]
    assert (await downtime(rows, [ELMS_OUTAGE, outage("clients", 0, 300, 1 / 30)]))["elm"] == 100


@pytest.mark.parametrize(
    ("failing", "expected"),
    [
        ((), "1 of 1 tenant met the objective"),
        (("other",), "0 of 1 tenant missed, but the requests under “other” did"),
        (("a", "b", "c", "d"), "4 of 5 tenants missed: a 95.83 %, b 95.83 %, c 95.83 % and 1 more"),
    ],
)
async def test_the_summary_names_the_worst(failing, expected):
    parts = await parts_of([servers(0, 100, 0), *(servers(0, 0, 100, f"shop/{name}") for name in failing)])
    assert summary_of(sorted(map(parts.uptime, parts.parts()), key=worst_part_first)) == expected


async def test_the_summary_names_a_bad_part_that_has_not_spent_the_budget_yet():
    watched = WatchedTime(traffic={"shop": [(START, START + 300)]})
    parts = await parts_of([servers(0, 99, 1)], watched=watched, polled_sources=frozenset({"servers"}))
    assert summary_of([parts.uptime("acme")]) == "1 of 1 tenant below the objective so far: acme 99.0000 %"


async def test_the_sum_of_the_small_parts_is_no_part():
    parts = await parts_of([*ELM_FAILS, servers(0, 100, 1, "shop/")])
    assert sorted(parts.parts()) == ["acme", "elm"]


async def test_a_tiny_tenants_single_failure_does_not_get_the_times_of_a_general_outage():
    parts = await parts_of([servers(0, 2000, 1000), servers(0, 5, 1, ELM)], [outage("servers", 100, 200)])
    assert [row.kind for row in parts.timeline("elm").rows(START, END)] == ["counted"]


async def test_a_tenants_own_outage_does_not_draw_it_into_the_next_one():
    rows = [servers(0, 2500, 500), servers(0, 200, 100, ELM)]
    later = outage("servers", 250, 300, 0.9, parts=naming("acme", start=250, end=300))
    assert await downtime(rows, [ELMS_OUTAGE, later]) == {"acme": 50, "elm": 100}


async def test_a_part_without_requests_has_no_uptime_while_the_checks_pass():
    assert (await parts_of(ELM_FAILS)).uptime("oak").uptime is None


ELM_IS_DEAD = [servers(interval, 0, 1, ELM) for interval in range(0, 20, 2)]


async def test_a_quiet_part_that_is_dead_is_down_from_its_first_to_its_last_failure():
    parts = await parts_of([*ELM_IS_DEAD, servers(22, 1, 0, ELM)])
    (only,) = parts.timeline("elm").rows(START, END)
    assert (only.kind, only.downtime_seconds, parts.uptime("elm").uptime_estimated) == ("estimated", 5700, True)


@pytest.mark.parametrize(("of_elm", "of_acme"), [(0, 150), (500, 0)])
async def test_a_balancers_late_count_is_charged_to_all_unless_a_tenant_explains_it(of_elm, of_acme):
    rows = [clients(0, 500, 500, "shop/requests"), servers(0, 500, 0), servers(0, 0, of_elm, ELM)]
    watched = replace(WATCHED, late={"shop": [(START, START + 300)]})
    seconds = await downtime(rows, watched=watched, part_labels={"servers": "tenant", "clients": ""})
    assert seconds["acme"] == of_acme
