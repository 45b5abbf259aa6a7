"""The wiring between components."""

import json
from pathlib import Path

import pytest

from canary.schedule.plan import groups
from cluster.config.topology import build
from fivenines.config import Config, parse
from fivenines.embedded.wiring import resolve_monitoring
from fivenines.practice.demo.wiring import resolve, stack_components


def resolved(text: str = "") -> Config:
    """The resolved configuration of a file."""
    config = parse(text, "x.yaml")
    return resolve(config, build(config.cluster, single=False), Path("/state"))


def test_the_canaries_know_every_endpoint_and_every_router() -> None:
    """Four endpoints with their DNS names, six routers by address, a key for every partition of the canary table."""
    canary = resolved().canary
    assert [endpoint.name for endpoint in canary.endpoints] == ["standard", "fips", "dualstack", "account"]
    assert {hop.router for hop in canary.path_hops} == {f"az{z}-router-{r}" for z in (1, 2, 3) for r in (1, 2)}
    assert canary.partitions == 9


def test_the_bundled_name_server_resolves_only_the_bundled_names() -> None:
    """All others go to the system's resolver, or to the servers that the user names."""
    canary = resolved().canary
    assert (canary.resolver, canary.domain_resolvers) == (None, {"fivenines.test": "127.0.0.1:10053"})
    canary = resolved("canary: {resolver: '192.0.2.1:53', domain_resolvers: {corp.example: '192.0.2.2:53'}}").canary
    assert canary.resolver == "192.0.2.1:53"
    assert canary.domain_resolvers == {"fivenines.test": "127.0.0.1:10053", "corp.example": "192.0.2.2:53"}


@pytest.mark.parametrize(
    ("canary", "fresh", "pooled"),
    [
        ("{}", {6, 20, 30}, {2, 20, 30}),
        ("{fresh_cadence_seconds: 25}", {25, 30}, {2, 20, 30}),
        ("{cadence_seconds: 1}", {1, 20, 30}, {1, 20, 30}),
        ("{endpoints: [{name: mine, host: db.example}]}", {2, 20, 30}, {2, 20, 30}),
    ],
)
def test_the_bundled_store_gets_fewer_fresh_connections(canary: str, fresh: set[int], pooled: set[int]) -> None:
    """Not where the user has chosen a cadence, or watches a store of their own."""
    planned = groups(resolved(f"canary: {canary}").canary)
    for connection, cadences in (("fresh", fresh), ("pooled", pooled)):
        of_tables = [(one, cell) for one in planned for cell in one.cells if cell.operation != "check"]
        assert {one.cadence_seconds for one, cell in of_tables if cell.connection == connection} == cadences


def test_every_server_is_scraped_and_every_cell_expected() -> None:
    """Six routers and nine nodes; 3 zones × 4 endpoints × 3 operations × 2 connections."""
    config = resolved()
    assert len(config.collector.scrape) == 15
    assert config.cfa.matrix_cells == 72


def test_the_bundled_store_is_reported_by_dynamodbs_sla() -> None:
    """Other services are not."""
    assert (resolved().cfa.sla, Config().cfa.sla) == ("dynamodb", None)


def test_what_the_user_has_set_stays() -> None:
    """The wiring fills in only what still has its default."""
    config = resolved("cfa:\n  matrix_cells: 5\ncollector:\n  port: 9999\n")
    assert config.cfa.matrix_cells == 5
    assert config.cfa.collector == "http://127.0.0.1:9999"


def test_the_resolved_configuration_survives_its_file() -> None:
    """What the stack writes for its parts is read back the same (JSON is YAML); a destination's secret is named by its file."""
    config = resolved()
    assert parse(config.model_dump_json(indent=1), "resolved.json") == config
    for destination in json.loads(config.model_dump_json())["cfa"]["destinations"]:
        assert [name for name in destination if "secret" in name and not name.endswith("_file")] == []


def test_no_two_parts_listen_on_one_address() -> None:
    """Addresses are unique, on many loopback addresses and on a single one."""
    config = Config()
    for single in (False, True):
        topology = build(config.cluster, single=single)
        parts = stack_components(resolve(config, topology, Path("/state")), topology)
        addresses = [str(address) for part in parts for address in part.listens]
        assert len(addresses) == len(set(addresses))


def test_every_check_of_a_service_must_have_responded_before_it_is_healthy() -> None:
    config = parse("services: {shop: [https://shop.example/, tcp://shop.example:25]}", "fivenines.yaml")
    assert resolve_monitoring(config, Path("/state")).cfa.matrix_cells == 2


def test_the_stack_does_not_wait_for_endpoints_that_are_not_its_own() -> None:
    """They may be down at the start, and then the stack must be running to report that."""
    assert resolved("canary: {endpoints: [{name: mine, host: db.example}]}").cfa.matrix_cells == 0
