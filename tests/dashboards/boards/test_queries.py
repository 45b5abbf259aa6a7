"""The boards' figures, computed by a real Prometheus from samples with known answers."""

from collections.abc import AsyncIterator

import pytest
import pytest_asyncio

from dashboards.boards import queries as q
from tests.dashboards.board_reader import Reader, backfill, panel
from tests.dashboards.peers import prometheus

pytestmark = pytest.mark.peer("prometheus")
NOW = 1_700_003_000
TIMES = range(NOW - 300, NOW + 1, 5)
SERVICES = {"a.b": (0.9999996, 0.996), "a-b": (0.9993, -0.001), "a": (None, None), "store": (None, None)}
"""Uptime and its budget. Those of ``a`` are unknown, and the store has none."""


def samples() -> dict[str, dict[int, float]]:
    gauges: dict[str, float] = {}
    buckets: dict[str, dict[int, float]] = {}
    for engine, active in (('region="eu",instance="one"', 1), ('region="eu",instance="two"', 0)):
        gauges |= {f"cfa_active{{{engine}}}": active, f'cfa_incidents_open{{{engine},severity="ticket"}}': 1}
        for name, (availability, budget) in SERVICES.items():
            labels = f'{engine},service="{name}"'
            gauges[f"cfa_service_state{{{labels}}}"] = q.OK if active else q.UNKNOWN
            gauges[f'cfa_service_attempts_good_ratio{{{labels},window="30d"}}'] = 0.5
            gauges[f"cfa_service_full_budget_remaining_ratio{{{labels}}}"] = -40
            if name == "store":
                gauges[f"cfa_service_attainment_ratio{{{labels}}}"] = 0.5
            else:
                gauges[f"cfa_service_uptime_verdict{{{labels}}}"] = 1
            if availability:
                gauges[f"cfa_service_attainment_ratio{{{labels}}}"] = availability
                gauges[f"cfa_service_downtime_budget_remaining_ratio{{{labels}}}"] = budget
                gauges[f"cfa_service_downtime_seconds{{{labels}}}"] = (1 - availability) * 30 * 86_400
        for source, uptime in (("checks", 1), ("clients", 0.9993)):
            gauges[f'cfa_service_source_attainment_ratio{{{engine},service="a.b",source="{source}"}}'] = uptime
        for name, part, uptime in (("a.b", "acme", 0.9999996), ("a-b", "birch", 0.9)):
            labels = f'{engine},service="{name}"'
            gauges[f'cfa_worst_part_uptime_ratio{{{labels},part="{part}"}}'] = uptime if active else 0
            gauges[f'cfa_worst_part_downtime_seconds{{{labels},part="{part}"}}'] = (1 - uptime) * 30 * 86_400
            gauges[f'cfa_worst_part_uptime_verdict{{{labels},part="{part}"}}'] = 0 if part == "acme" else 2
            gauges[f"cfa_service_parts_missed{{{labels}}}"] = 0 if part == "acme" else 25
            gauges[f"cfa_service_parts_timestamp_seconds{{{labels}}}"] = NOW - 300
        for location, state in (("az1", 0), ("az2", 3)):
            gauges[f'cfa_location_state{{{engine},location="{location}"}}'] = state if active else 1
        for zone, result, count in (("az1", "good", 4), ("az2", "good", 3), ("az2", "bad", 1), ("az3", "good", 0)):
            gauges[f'cfa_matrix_attempts{{{engine},zone="{zone}",result="{result}"}}'] = count
    for zone, (within_10_ms, within_100_ms) in {"az1": (100, 100), "az2": (0, 100)}.items():
        for bound, count in (("0.01", within_10_ms), ("0.1", within_100_ms), ("+Inf", within_100_ms)):
            labels = f'region="eu",vantage="canary",recused="false",table="a-b",operation="check",zone="{zone}"'
            buckets[f'canary_probe_duration_seconds_bucket{{{labels},le="{bound}"}}'] = {
                at: count * i for i, at in enumerate(TIMES)
            }
    for bound, count in (("0.2", 0), ("0.3", 100), ("+Inf", 100)):
        labels = f'region="eu",service="a-b",source="servers",le="{bound}"'
        buckets[f"service_request_duration_seconds_bucket{{{labels}}}"] = {at: count * i for i, at in enumerate(TIMES)}
    for bound, count in (("0.5", 0), ("1.0", 100), ("+Inf", 100)):
        labels = f'region="eu",vantage="customer",recused="false",table="a-b/orders",operation="check",le="{bound}"'
        buckets[f"customer_attempt_duration_seconds_bucket{{{labels}}}"] = {at: count * i for i, at in enumerate(TIMES)}
    gauges['cfa_service_slow_bucket_info{region="eu",instance="one",service="a-b",bound="1",limit="0.7"}'] = 1
    series = buckets | {name: dict.fromkeys(TIMES, value) for name, value in gauges.items()}
    for metric, table, operation, bad in (
        ("canary_probe_attempts", "a.b", "check", 10),
        ("canary_probe_attempts", "a-b", "check", 20),
        ("canary_probe_attempts", "a/canary", "write", 30),
        ("canary_probe_attempts", "a", "write", 40),
        ("server_requests", "a.b/orders", "check", 0),
        ("server_requests", "a", "write", 0),
        ("server_requests", "a", 'write",endpoint="standard', 40),
    ):
        labels = f'region="eu",vantage="some",recused="false",table="{table}",operation="{operation}"'
        for outcome, count in (("success", 100 - bad), ("timeout", bad), ("throttled", 50)):
            if count:
                series[f'{metric}_total{{{labels},outcome="{outcome}"}}'] = {
                    at: count * i for i, at in enumerate(TIMES)
                }
    return series | {
        'canary_freshness_seconds{region="eu",zone="az1",source="us",table="t"}': dict.fromkeys(TIMES, 70),
        'canary_freshness_seconds{region="eu",zone="az2",source="us",table="t"}': dict.fromkeys(TIMES, 72),
        'cfa_pages_total{region="eu",instance="one",event="trigger"}': dict.fromkeys(TIMES[-2:], 1),
        'shop_build_info{job="shop",instance="old",version="1"}': dict.fromkeys(TIMES[:30], 1),
        'shop_build_info{job="shop",instance="new",version="2"}': dict.fromkeys(TIMES[40:], 1),
        'mail_build_info{job="mail",instance="old",version="1"}': dict.fromkeys(TIMES, 1),
        'mail_build_info{job="mail",instance="new",version="1"}': dict.fromkeys(TIMES[20:], 1),
        'library_build_info{job="mail",instance="old",version="7"}': dict.fromkeys(TIMES, 1),
    }


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def url(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[str]:
    folder = tmp_path_factory.mktemp("prometheus")
    backfill(folder, samples())
    async with prometheus("{}", folder) as address:
        yield address


def test_nothing_is_green_without_data_or_with_old_data(url: str) -> None:
    """Two minutes after the last scrape Prometheus still returns its samples, and the boards say "No data"."""
    assert {"services: OK", "services: Services, worst first", "service: State"} <= Reader(url, NOW).green()
    empty, stale = Reader(url, NOW - 86400), Reader(url, NOW + 120)
    assert empty.green() == stale.green() == set()
    assert stale.values("cfa_active")
    assert stale.shown("services", "No data") == [4]
    assert stale.shown("alarms", "Active engines") == [0]


@pytest.mark.parametrize(
    ("service", "availability", "budget"), [("a.b", 0.999999, 0.99), ("a-b", 0.9993, -1), ("store", 0.5, -1)]
)
def test_figures_are_rounded_down(url: str, service: str, availability: float, budget: float) -> None:
    """99.99996 % is not 100 %, an exact figure stays, and a budget just below zero is overspent."""
    reader = Reader(url, NOW, service)
    assert reader.shown("service", "Uptime") == [availability]
    assert reader.shown("service", "Budget left") == [budget]


def test_each_source_has_its_own_uptime_or_none(url: str) -> None:
    reader = Reader(url, NOW, "a.b")
    assert [reader.shown("service", title) for title in ("Checks", "Servers", "Clients")] == [[1], [], [0.9993]]


def test_probes_do_not_stand_in_for_an_unknown_uptime(url: str) -> None:
    for title in ("Uptime", "Downtime", "Budget left"):
        assert Reader(url, NOW, "a").shown("service", title) == []
    assert Reader(url, NOW, "a-b").shown("service", "Downtime") == [1814]
    for title in ("Downtime", "Allowed", "Based on"):
        assert Reader(url, NOW, "store").shown("service", title) == [q.NONE]


@pytest.mark.parametrize(
    ("service", "seen"), [("a.b", [0.9]), ("a-b", [0.8]), ("a", [0.7]), ("store", [0.6]), (".*", [])]
)
def test_a_services_name_is_text(url: str, service: str, seen: list[float]) -> None:
    """It matches no similar name, no longer name, and no table of the store with the same name."""
    assert Reader(url, NOW, service).shown("three-vantages", "Canaries") == seen


def test_sources_disagree_only_where_both_have_counted(url: str) -> None:
    """Servers that count no failure miss the canaries' 10 %; without servers' counts there is no figure."""
    assert Reader(url, NOW, "a.b").shown("three-vantages", "Failures that servers do not see") == [0.1]
    assert Reader(url, NOW, "a-b").shown("three-vantages", "Failures that servers do not see") == []


def test_a_request_counts_at_the_router_alone(url: str) -> None:
    """The storage nodes' counts would halve the failed share."""
    assert Reader(url, NOW).shown("three-vantages", "Servers") == [0.6]


def test_a_standby_does_not_count(url: str) -> None:
    """A pair of engines shows each incident and each service once."""
    assert Reader(url, NOW).shown("region-now", "Open tickets") == [1]
    assert Reader(url, NOW).shown("services", "OK") == [4]


def test_locations_come_from_the_active_engine_and_the_collector(url: str) -> None:
    """No canary is scraped here. Once the engine's samples are old, no location counts as reporting."""
    reader = Reader(url, NOW, "a-b")
    assert [reader.shown("canary-fleet", f"Locations {state}") for state in ("reporting", "silent")] == [[1], [1]]
    assert reader.shown("canary-fleet", "Locations, worst first") == [0, 3]
    assert reader.shown("service", "Probe latency by location, median") == pytest.approx([0.005, 0.055])
    assert Reader(url, NOW, "a.b").shown("service", "Probe latency by location, median") == []
    assert Reader(url, NOW + 120).shown("canary-fleet", "Locations reporting") == []


def test_the_latency_of_real_requests_is_apart_from_that_of_probes(url: str) -> None:
    assert Reader(url, NOW, "a-b").shown("service", "Request latency") == pytest.approx([0.299])
    assert Reader(url, NOW, "a.b").shown("service", "Request latency") == []
    assert Reader(url, NOW).shown("services", "Request latency, p99") == pytest.approx([0.299])


def test_a_bucket_ends_at_the_limit_also_in_the_spelling_of_prometheus_3(url: str) -> None:
    median = q.service_latency("customer_attempt_duration_seconds", 0.5)
    assert Reader(url, NOW, "a-b").values(median) == pytest.approx([0.6])


def test_zones_are_the_locations_if_no_server_names_one(url: str) -> None:
    """A location without probes has no line."""
    assert sorted(Reader(url, NOW).shown("region-now", "Availability by zone")) == [0.75, 1]


def test_the_first_page_is_drawn(url: str) -> None:
    """Its counter begins at 1."""
    (pages,) = (one["expr"] for one in panel("alarms", "Notices")["targets"] if one["legendFormat"] == "page")
    assert [Reader(url, at).values(pages) for at in (NOW - 60, NOW)] == [[0], [1]]


def test_only_a_change_of_version_is_a_deployment(url: str) -> None:
    """The first scrape is none, nor is one more instance, nor a library with a version of its own."""
    assert [at for at in TIMES if Reader(url, at).values(q.new_builds())] == [TIMES[40]]


def test_freshness_is_the_oldest_that_any_zone_sees(url: str) -> None:
    """One line for each source region and table."""
    assert Reader(url, NOW).shown("canary-fleet", "Freshness across regions") == [72]


def test_the_worst_tenants_come_from_the_active_engine_while_it_runs(url: str) -> None:
    def columns(reader: Reader, board: str, title: str) -> list[list[float]]:
        return [sorted(reader.values(target["expr"])) for target in panel(board, title)["targets"]]

    worst = "Worst tenants and routes"
    assert columns(Reader(url, NOW, "a.b"), "service", worst) == [[0.999999], [1], [0]]
    assert columns(Reader(url, NOW), "services", worst) == [[0.9, 0.999999], [1, 259_200], [0, 2]]
    assert columns(Reader(url, NOW + 120), "services", worst) == [[], [], []]
    missed = "Tenants and routes that missed"
    assert columns(Reader(url, NOW, "a-b"), "service", missed) == [[25], [1000 * (NOW - 300)]]
    assert columns(Reader(url, NOW, "a"), "service", missed) == [[], []]
