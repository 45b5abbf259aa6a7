"""Several regions from one configuration: what each runs, and how commands and the drill treat them."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

from canary.config.tables import tables
from canary.schedule.plan import cells
from cfa.delivery.sending.build import build_destinations
from cfa.incidents.notification import Notification
from cfa.messages.labels import alert_labels
from cfa.migrations.database.notifications import complete_older
from cluster.config.topology import build
from cluster.faults.fault import Fault
from fivenines.cli import app
from fivenines.config import parse
from fivenines.config.regions import region_configs
from fivenines.practice.demo.fault_routing import plan_fault
from fivenines.practice.demo.wiring import resolve, stack_components
from fivenines.practice.drills.region_loss import RegionLoss, summarize_scrub
from fivenines.practice.drills.scenario import for_region
from fivenines.practice.drills.start import builtin_names, load_builtin
from fivenines.practice.drills.verdict import DrillObservations, evaluate_drill
from fivenines.practice.simulated_stack.drill import simulate_drill
from tests.cfa.shell_world import EPOCH, Receiver, incident, serving

THREE = """
cluster:
  regions: [east, west, north]
  witness: north
  routers_per_zone: 1
  nodes_per_zone: 1
  endpoints: [standard]
  tables: [{name: canary}, {name: orders, global: strong}, {name: sessions, global: eventual}]
canary: {hosts_per_zone: 1, freshness_seconds: 3}
"""


def stacks(more: str = "", *, single: bool = False) -> list[Any]:
    """Each region's resolved configuration and topology."""
    given = [(its, build(its.cluster, single=single)) for its in region_configs(parse(THREE + more, "three")).values()]
    return [(resolve(its, topology, its.state_dir), topology) for its, topology in given]


@pytest.mark.parametrize("single", [False, True])
def test_regions_share_no_address_and_no_folder(single: bool) -> None:
    """Also where the user has chosen some. The witness runs only zones."""
    found = stacks("state_dir: /s\ncollector: {port: 9081, data_dir: /d/ledger}\nreport: {to: [/r]}", single=single)
    addresses = [address for stack in found for part in stack_components(*stack) for address in part.listens]
    assert len(set(addresses)) == len(addresses)
    assert {part.kind for part in stack_components(*found[2])} == {"zone"}
    west = found[1][0]
    folders = (west.cluster.data_dir, west.collector.data_dir, west.cfa.report.to[0].folder)
    assert list(map(str, folders)) == ["/s/regions/west/cluster", "/d/regions/west/ledger", "/r/west"]
    assert west.canary.collectors == ("http://127.0.0.1:13081",)
    assert west.console.regions == {"east": "http://127.0.0.1:8080", "west": "http://127.0.0.1:12080"}


def test_canaries_probe_their_own_region_and_global_tables_have_five_nines() -> None:
    """The user's objective wins, and nobody waits for a witness's heartbeat."""
    west = stacks("cfa: {objectives: {tables: {sessions: 0.999}}}")[1][0]
    assert {one.host for one in west.canary.endpoints} == {"dynamodb.west.fivenines.test"}
    assert [table.other_regions for table in tables(west.canary)] == [[], ["east"], ["east"]]
    assert {cell.check for cell in cells(west.canary) if cell.operation == "query"} == {"standard"}
    objectives = [west.cfa.objectives.tables.get(name) for name in ("global", "orders", "sessions", "canary")]
    assert objectives == [0.99999, 0.99999, 0.999, None]


async def test_equal_incidents_of_two_regions_stay_two_at_the_receiver(tmp_path: Path) -> None:
    """Else the second would be dropped as a repetition, and ended by the first's recovery."""
    pagerduty, hook = Receiver(), Receiver()
    (tmp_path / "key").write_text("k")
    async with serving(pagerduty.application()) as events_url, serving(hook.application()) as hook_url:
        places = [
            {"kind": "pagerduty", "url": events_url, "routing_key_file": str(tmp_path / "key")},
            {"kind": "webhook", "url": hook_url},
        ]
        for config, _ in stacks(f"state_dir: {tmp_path}\ncfa: {json.dumps({'destinations': places})}")[:2]:
            labels = alert_labels(incident(), config.cfa.region)
            page = complete_older(
                Notification(
                    incident=incident(), notify="trigger", n=1, destination="", at=EPOCH, reason="", labels=labels
                )
            )
            for place in build_destinations(config.cfa)[1:]:
                await place.send(page, EPOCH)
                await place.close()
    assert [one["dedup_key"] for one in pagerduty.got] == ["i-one", "west/i-one"]
    assert [one["Idempotency-Key"] for one in hook.headers] == ["i-one/trigger/1", "west/i-one/trigger/1"]
    assert [one["notice"] for one in hook.got] == ["i-one/trigger/1", "west/i-one/trigger/1"]


def test_a_service_of_aws_knows_its_own_region_among_the_replicas() -> None:
    """Every region can use the same list."""
    text = "services: {a: {dynamodb: 'https://dynamodb.eu-west-1.amazonaws.com', replicas: [eu-west-1, us-east-1]}}"
    config = parse(text, "aws")
    assert tables(config.canary)[0].other_regions == ["us-east-1"]
    assert config.cfa.objectives.tables["a"] == 0.99999


@pytest.mark.parametrize(
    ("number", "fault", "killed"),
    [
        (1, {"kind": "power_off", "region": "west"}, "zone-az1 zone-az2 zone-az3 canary-az1 canary-az2 canary-az3"),
        (1, {"kind": "crash", "region": "west"}, "zone-az1 zone-az2 zone-az3"),
        (1, {"kind": "power_off", "region": "west", "zone": "az2"}, "zone-az2 canary-az2"),
        (2, {"kind": "power_off", "region": "north"}, "zone-az1 zone-az2 zone-az3"),
    ],
)
def test_a_fault_affects_the_whole_region_unless_it_names_a_place(number: int, fault: Any, killed: str) -> None:
    """A witness has no canaries to kill."""
    assert " ".join(plan_fault(Fault.model_validate(fault), *stacks()[number]).kill) == killed


def test_commands_choose_a_region_or_name_the_known_ones(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The choice does not outlast its command."""
    monkeypatch.chdir(tmp_path)
    Path("fivenines.yaml").write_text(THREE, encoding="utf-8")
    for option, region in (("--region west", "west"), ("", "east")):
        assert json.loads(CliRunner().invoke(app, f"endpoints --json {option}").output)["region"] == region
    for command in ("incidents --region wset", "cluster archive list --region wset", "fault add power_off region=wset"):
        refused = CliRunner().invoke(app, command)
        assert refused.exit_code == 2
        assert "east, west, north" in refused.output


@pytest.mark.parametrize(
    "change",
    [
        {"global_probes": 0},
        {"probes": 4},
        {"noticed_seconds": None},
        {"noticed_seconds": 28},
        {"writes_failed": 1},
        {"converged_seconds": None},
        {"scrub": summarize_scrub([], ["west"])},
        {
            "scrub": summarize_scrub(
                [
                    {
                        "table": "t",
                        "partition": "p0",
                        "destination": "west",
                        "problem": None,
                        "mismatches": 1,
                        "clean": False,
                        "compared": 5,
                        "in_flight": 0,
                    }
                ],
                ["west"],
            )
        },
    ],
)
def test_each_broken_promise_fails_the_drill(change: dict[str, Any]) -> None:
    """So does a survivor that probed nothing, and a scrub that compared nothing."""
    good = RegionLoss(
        region="west",
        probes=9,
        global_probes=4,
        noticed_seconds=16,
        writes=9,
        writes_failed=0,
        converged_seconds=4,
        scrub="clean",
    )
    for loss in (good, replace(good, **change)):
        seen = DrillObservations(in_force_at=0, ended_at=60, failed_probes=0, region_loss=loss)
        assert evaluate_drill(load_builtin("region-power-off"), seen, seed=0).passed == (loss is good)


def test_drills_expect_the_regions_real_name() -> None:
    """Nothing else in them changes."""
    assert for_region(load_builtin("dns-servfail"), "east").expect.expected[0].scope == {"region": "east"}
    assert {"region": "east"} in for_region(load_builtin("two-zones-dark"), "east").expect.expected[0].scopes
    for scenario in map(load_builtin, builtin_names()):
        assert for_region(scenario, "local").model_dump() == scenario.model_dump()


@pytest.mark.proof(part="drills")
def test_with_a_witness_the_survivor_serves_strong_tables_and_opens_a_ticket() -> None:
    """The whole way from heartbeat to ticket, without a failed probe."""
    scenario = load_builtin("region-power-off")
    verdict = simulate_drill(scenario, parse(THREE, "three"), seed=1, progress=lambda _line: None).verdict
    assert verdict.passed, verdict.reason
    assert verdict.detected_seconds is not None
    assert 15 < verdict.detected_seconds < 30


@pytest.mark.parametrize(
    "drill",
    [
        pytest.param("endpoint-dns-empty", marks=pytest.mark.proof(part="drills", ci=True)),
        pytest.param("router-fails-writes", marks=pytest.mark.proof(part="drills")),
    ],
)
def test_a_failure_of_the_global_tables_replication_pages_once(drill: str) -> None:
    """The service ``global`` fails with it, but neither canaries nor servers open a second incident."""
    two = "cluster: {regions: [east, west], nodes_per_zone: 1, endpoints: [standard, fips]}"
    config = parse(two + "\ncanary: {hosts_per_zone: 1}", "two")
    verdict = simulate_drill(load_builtin(drill), config, seed=1, progress=lambda _line: None).verdict
    assert verdict.passed, verdict.reason
