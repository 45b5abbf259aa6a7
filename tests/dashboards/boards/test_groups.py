"""The variable Group narrows the boards' services, as a real Prometheus computes them."""

import json
import re
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
import pytest_asyncio

from dashboards.boards import queries as q
from dashboards.build import BOARDS
from dashboards.check import expressions
from tests.dashboards.board_reader import Reader, backfill, panel
from tests.dashboards.peers import prometheus

pytestmark = pytest.mark.peer("prometheus")
NOW = 1_700_003_000
TIMES = range(NOW - 900, NOW + 1, 15)
MOVED_AT = NOW - 600
BEFORE_GROUPS = NOW - 800
ODD = r"""<b>R&D</b>, "Ü" =1+1 (a|b).* it's \d [x]{2} $region"""
GROUPS = {"shop": ODD, "cart": ODD, "mail": "a.b", "wiki": "a-b"}
CROWD = [f"loose-{number}" for number in range(10)]
"""Services without a group. They all fail, and so fill the graphs of the ten worst."""


def group_info(engine: str, service: str, title: str) -> str:
    return f'cfa_service_group_info{{{engine},service="{service}",group={json.dumps(title, ensure_ascii=False)}}}'


def samples() -> dict[str, dict[int, float]]:
    """Return the series of a pair. A reload has moved ``cart`` out of ``a.b``, but not yet on the standby."""
    active, standby = 'region="eu",instance="one"', 'region="eu",instance="two"'
    gauges: dict[str, float] = {f"cfa_active{{{active}}}": 1, f"cfa_active{{{standby}}}": 0}
    for service in (*GROUPS, *CROWD):
        labels = f'{active},service="{service}"'
        gauges[f"cfa_service_state{{{labels}}}"] = q.OK if service in GROUPS else q.FAILING
        gauges[f'cfa_service_attempts_good_ratio{{{labels},window="5m"}}'] = 1
        gauges[f'cfa_service_incident_start_timestamp_seconds{{{labels},incident="i",severity="page"}}'] = NOW
        gauges[f'cfa_worst_part_uptime_ratio{{{labels},part="acme"}}'] = 1
        gauges[f'cfa_service_budget_window_info{{{labels},window="30d"}}'] = 1
        gauges[f"cfa_service_objective_ratio{{{labels}}}"] = 0.999
        gauges[f'cfa_service_deployment_timestamp_seconds{{{labels},version="2"}}'] = NOW
        gauges[f"cfa_service_parts_missed{{{labels}}}"] = 0
    series = {name: dict.fromkeys(TIMES, value) for name, value in gauges.items()}
    with_groups = [at for at in TIMES if at > BEFORE_GROUPS]
    for service, title in GROUPS.items():
        series[group_info(active, service, title)] = dict.fromkeys([at for at in with_groups if at >= MOVED_AT], 1)
    series[group_info(active, "cart", "a.b")] = dict.fromkeys([at for at in with_groups if at < MOVED_AT], 1)
    series[group_info(standby, "cart", "a.b")] = dict.fromkeys(with_groups, 1)
    return series


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def url(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[str]:
    folder = tmp_path_factory.mktemp("prometheus")
    backfill(folder, samples())
    async with prometheus("{}", folder) as address:
        yield address


def chosen(*titles: str) -> str:
    """Return what Grafana puts in place of ``${group:regex}``."""
    escaped = [re.sub(r"[\\^$*+?.()|\[\]{}/]", r"\\\g<0>", title) for title in titles]
    return f"({'|'.join(escaped)})"


def services_by_query(reader: Reader) -> dict[str, set[str]]:
    """Return the services that each query with a result names in the last quarter of an hour."""
    queries = [*expressions(BOARDS["services"])]
    queries.append(("Alarms", panel("alarms", "Open incidents of services")["targets"][0]["expr"]))
    found = {}
    for number, (title, expression) in enumerate(queries):
        query = q.substitute_variables(expression, groups=reader.groups)
        result = reader.get("query_range", query=query, start=reader.at - 900, end=reader.at, step=60)["result"]
        if names := {series["metric"]["service"] for series in result if "service" in series["metric"]}:
            found[f"{number} {title}"] = names
    return found


@pytest.mark.parametrize(
    ("titles", "members"),
    [([ODD], {"shop", "cart"}), (["a.b"], {"mail"}), ([ODD, "a-b"], {"shop", "cart", "wiki"})],
)
def test_every_list_has_only_the_present_members(url: str, titles: list[str], members: set[str]) -> None:
    reader = Reader(url, NOW, groups=chosen(*titles))
    assert services_by_query(reader) == dict.fromkeys(services_by_query(Reader(url, NOW)), members)
    assert [reader.shown("services", state) for state in ("OK", "Failing")] == [[len(members)], [0]]


@pytest.mark.parametrize("at", [NOW, BEFORE_GROUPS])
def test_all_shows_every_service_with_or_without_groups(url: str, at: int) -> None:
    reader = Reader(url, at)
    assert [reader.shown("services", state) for state in ("OK", "Failing")] == [[4], [10]]
    for title, names in services_by_query(reader).items():
        is_of_ten_worst = title.endswith(("Probes that succeeded", "State over time"))
        assert names == (set(CROWD) if is_of_ten_worst else {*GROUPS, *CROWD}), title


def test_a_graph_has_the_past_of_a_member_that_has_just_joined(url: str) -> None:
    reader = Reader(url, NOW, groups=chosen("a-b"))
    states = reader.values(panel("services", "State over time")["targets"][0]["expr"], since=TIMES[0])
    assert states == [q.OK] * 451


def test_the_members_of_a_vanished_engine_show_as_unknown(url: str) -> None:
    for later in (120, 1_800):
        reader = Reader(url, NOW + later, groups=chosen(ODD))
        assert [reader.shown("services", state) for state in ("OK", "No data")] == [[0], [2]]


def test_the_manuals_query_counts_each_groups_services(url: str) -> None:
    manual = Path(__file__).resolve().parents[3] / "docs/reference/metrics.md"
    (query,) = re.findall(r"```promql\n(.*cfa_service_group_info.*)\n", manual.read_text())
    healthy = query.replace(f"== {q.FAILING}", f"== {q.OK}")
    result = Reader(url, NOW).get("query", query=healthy, time=NOW)["result"]
    assert {each["metric"]["group"]: each["value"][1] for each in result} == {ODD: "2", "a.b": "1", "a-b": "1"}
