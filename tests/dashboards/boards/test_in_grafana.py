"""What the boards show, after a real Prometheus has answered and Grafana's own code has merged and formatted.

``tests/end_to_end/test_prometheus.py`` does the same for a running installation, new and then in a total outage.
"""

import copy
import re
from collections.abc import AsyncIterator

import pytest
import pytest_asyncio

from dashboards.boards import queries as q
from dashboards.boards.board import Json
from tests.dashboards.board_reader import Reader, backfill
from tests.dashboards.grafana_libraries import HEADINGS, Grafana, Texts, answered_panels, broken_tables, is_whole
from tests.dashboards.peers import prometheus

pytestmark = pytest.mark.peer("prometheus")
NOW = 1_700_003_010
TIMES = range(NOW - 120, NOW + 1, 5)
GAUGES = {
    "": {"active": 1},
    'service="shop"': {
        "service_state": q.FAILING,
        "service_state_since_timestamp_seconds": NOW - 300,
        "service_objective_ratio": 0.999,
        "service_uptime_verdict": 2,
        "service_downtime_seconds": 3240,
        "service_downtime_allowed_seconds": 2592,
        "service_attainment_ratio": 0.99875,
        "service_downtime_budget_remaining_ratio": -0.25,
        "service_burn_rate": 900,
        "service_latency_objective_ratio": 0.99,
        "service_latency_attainment_ratio": 0.996,
        "service_latency_budget_remaining_ratio": 0.6,
        "service_latency_burn_rate": 20,
        "service_latency_budget_gone_timestamp_seconds": NOW + 7200,
        "service_parts_missed": 1,
        "service_parts_timestamp_seconds": NOW - 120,
    },
    'service="shop",window="30d"': {"service_uptime_ratio": 0.99875},
    'service="shop",window="month"': {"service_budget_window_info": 1},
    'service="007",window="7d"': {"service_budget_window_info": 1},
    'service="shop",window="1d"': {"service_uptime_ratio": 0.9625, "service_availability_ratio": 0.9625},
    'service="shop",incident="i-1",severity="page"': {"service_incident_start_timestamp_seconds": NOW - 300},
    'service="shop",part="acme"': {
        "worst_part_uptime_ratio": 0.9999996,
        "worst_part_downtime_seconds": 1,
        "worst_part_uptime_verdict": 0,
    },
    'service="shop",part="birch"': {
        "worst_part_uptime_ratio": 0.9,
        "worst_part_downtime_seconds": 259_200,
        "worst_part_uptime_verdict": 2,
    },
    'service="007"': {"service_state": q.UNKNOWN, "service_uptime_verdict": 1, "service_objective_ratio": 0.99},
    'service="store"': {"service_state": q.OK, "service_full_budget_remaining_ratio": 0.5, "service_burn_rate": 0},
    'location="az1"': {"location_state": 0, "location_checks": 3},
    'location="az2"': {"location_state": 3, "location_checks": 0},
    'zone="az1",endpoint="shop",result="good"': {"matrix_attempts": 0},
    'zone="az1",endpoint="shop",result="bad"': {"matrix_attempts": 60},
    'zone="az1",endpoint="cart",result="good"': {"matrix_attempts": 30},
    'zone="az1",endpoint="cart",result="bad"': {"matrix_attempts": 30},
    'zone="az1",endpoint="hourly",result="good"': {"matrix_attempts": 0},
    'destination="pager"': {"destination_broken": 0},
}
"""The alarm engine's gauges, without ``cfa_``, by their labels."""
RATES = {
    ("canary_probe_attempts_total", 'table="shop",zone="az1",endpoint="shop",outcome="timeout"'): 1,
    ("server_requests_total", 'table="shop/acme",outcome="success"'): 30,
    ("server_requests_total", 'table="shop/acme",outcome="customer_fault"'): 7,
    ("server_requests_total", 'table="shop/birch",outcome="server_fault"'): 10,
    ("server_requests_total", 'table="007",outcome="success"'): 500,
}
"""The collector's counters, with their growth in a second. No clients are counted."""


def samples() -> dict[str, dict[int, float]]:
    series: dict[str, dict[int, float]] = {}
    for labels, gauges in GAUGES.items():
        for name, value in gauges.items():
            all_labels = f'region="eu",instance="one",{labels}'.rstrip(",")
            series[f"cfa_{name}{{{all_labels}}}"] = dict.fromkeys(TIMES, value)
    for (name, labels), rate in RATES.items():
        all_labels = f'region="eu",vantage="some",recused="false",operation="check",{labels}'
        series[f"{name}{{{all_labels}}}"] = {at: rate * (at - TIMES[0]) for at in TIMES}
    return series


@pytest.fixture(scope="module")
def grafana(tmp_path_factory: pytest.TempPathFactory) -> Grafana:
    return Grafana(tmp_path_factory.mktemp("grafana"))


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def url(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[str]:
    folder = tmp_path_factory.mktemp("prometheus")
    backfill(folder, samples())
    async with prometheus("{}", folder) as address:
        yield address


@pytest.fixture(scope="module")
def panels(url: str) -> dict[str, Json]:
    return answered_panels(Reader(url, NOW, "shop"))


@pytest.fixture(scope="module")
def shown(grafana: Grafana, panels: dict[str, Json]) -> dict[str, Texts]:
    return grafana.show(panels, NOW)


def test_every_table_has_rows_and_all_its_columns(panels: dict[str, Json], shown: dict[str, Texts]) -> None:
    assert broken_tables(panels, shown) == {}
    assert [name for name in HEADINGS if not any(shown[name].values())] == []


def test_a_table_stays_whole_whichever_query_is_empty(grafana: Grafana, panels: dict[str, Json]) -> None:
    tables, headings = {}, {}
    for name in HEADINGS:
        for index, query in enumerate(panels[name]["targets"]):
            case = f"{name}, without {query['refId']}"
            headings[case] = HEADINGS[name]
            tables[case] = copy.deepcopy(panels[name])
            tables[case]["targets"][index]["result"] = []
    shown = grafana.show(tables, NOW)
    assert [case for case, table in tables.items() if not is_whole(table, shown[case], headings[case])] == []


def test_services_are_listed_worst_first_with_a_dash_for_what_is_unknown(shown: dict[str, Texts]) -> None:
    assert shown["services: Services, worst first"] == {
        "Service": ["shop", "007", "store"],
        "State": ["Failing", "No data", "OK"],
        "Since": ["5 minutes ago", "–", "–"],
        "Uptime": ["99.8750%", "–", "–"],
        "Objective": ["99.9000%", "99.0000%", "–"],
        "Downtime": ["00:54:00", "–", "–"],
        "Allowed": ["00:43:12", "–", "–"],
        "Budget left": ["overspent", "–", "50%"],
        "Last 24 hours": ["96.2500%", "–", "–"],
        "Budget gone": ["already", "–", "not at this rate"],
        "Based on": ["time", "time", "requests"],
    }


def test_each_objective_has_a_row_with_its_window(shown: dict[str, Texts]) -> None:
    assert shown["services: Error budgets"] == {
        "Service": ["shop", "007", "shop"],
        "SLI": ["availability", "availability", "latency"],
        "Window": ["month", "7d", "month"],
        "Objective": ["99.9000%", "99.0000%", "99.0000%"],
        "Reached": ["99.8750%", "–", "99.6000%"],
        "Budget left": ["overspent", "–", "60%"],
        "Burn rate": ["900.0 ×", "–", "20.0 ×"],
        "Budget gone": ["already", "–", "in 2 hours"],
    }


def test_tenants_are_listed_by_downtime_and_never_rounded_up(shown: dict[str, Texts]) -> None:
    assert shown["service: Worst tenants and routes"] == {
        "Service": ["shop", "shop"],
        "Part": ["birch", "acme"],
        "Uptime": ["90.0000%", "99.9999%"],
        "Downtime": ["72:00:00", "00:00:01"],
        "Verdict": ["missed", "met"],
    }


def test_a_source_without_requests_has_dashes(shown: dict[str, Texts]) -> None:
    assert shown["three-vantages: By the observer's zone"] == {
        "Zone": ["az1", "unknown"],
        "Canaries": ["0.0000%", "–"],
        "Customers": ["–", "–"],
        "Servers": ["–", "75.0000%"],
    }


def test_a_services_single_values_read_as_its_row_does(shown: dict[str, Texts]) -> None:
    table = shown["services: Services, worst first"]
    for title in ("State", "Since", "Uptime", "Objective", "Downtime", "Allowed", "Budget left", "Based on"):
        assert shown[f"service: {title}"] == {title: table[title][:1]}


def test_the_request_rate_adds_up_the_good_and_failed_requests_of_all_tenants(shown: dict[str, Texts]) -> None:
    latest = {source: values[-1] for source, values in shown["service: Request rate"].items()}
    assert latest == {"checks": "1 req/s", "servers": "40 req/s"}


def test_the_burn_down_goes_below_zero_and_covers_a_store(url: str, shown: dict[str, Texts]) -> None:
    assert shown["service: Budget burn-down"]["availability"][-1] == "-25.00%"
    assert Reader(url, NOW, "store").shown("service", "Budget burn-down") == [0.5]


def test_no_panel_shows_a_raw_name_or_an_invalid_value(shown: dict[str, Texts]) -> None:
    assert [name for name, texts in shown.items() if re.search("Value|NaN|Inf|Invalid|undefined", str(texts))] == []


def test_no_panel_shows_a_figure_before_the_first_scrape(grafana: Grafana, url: str) -> None:
    long_before = NOW - 7 * 86_400
    shown = grafana.show(answered_panels(Reader(url, long_before, "shop")), long_before)
    assert {text for texts in shown.values() for values in texts.values() for text in values} == {"no data"}


def instant_result(label: str, values: dict[str, float]) -> list[Json]:
    return [{"metric": {label: name}, "value": [NOW, str(value)]} for name, value in values.items()]


def test_an_empty_cell_does_not_upset_the_order_of_the_other_rows(grafana: Grafana, panels: dict[str, Json]) -> None:
    services = copy.deepcopy(panels["services: Services, worst first"])
    results = {
        "State": instant_result("service", {"api": q.OK, "new": q.OK, "shop": q.OK}),
        "Budget left": instant_result("service", {"api": 0.9, "shop": -1}),
    }
    for heading, query in zip(HEADINGS["services: Services, worst first"][1:], services["targets"], strict=True):
        query["result"] = results.get(heading, [])
    assert grafana.show({"table": services}, NOW)["table"]["Budget left"] == ["overspent", "–", "90%"]


def test_endpoints_without_a_probe_in_the_last_minute_come_after_those_that_fail(shown: dict[str, Texts]) -> None:
    assert shown["region-now: The last minute, worst first"]["Availability"] == ["0.0000%", "50.0000%", "–"]
