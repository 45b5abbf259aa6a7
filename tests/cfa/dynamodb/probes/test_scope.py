"""The scan names the narrowest explanation, by the path that attempts took."""

import random

import numpy as np
import pytest

from cfa.dynamodb.probes.scan import ScopeScan
from cfa.statistics.cube import AttemptPath, Cube, scope_of
from tests.cfa.dynamodb.probes.scan_support import attempts, explain

Fails = tuple[str, ...]


FAULTS = {
    "region": ({"region": "local"}, None, None, lambda p: True),
    "zone": ({"zone": "az2"}, None, None, lambda p: "az2" in (p.address_zone, p.node_zone)),
    "endpoint": ({"endpoint": "fips"}, None, None, lambda p: p.check == "fips"),
    "endpoint, fresh": ({"endpoint": "fips"}, "fresh", None, lambda p: (p.check, p.connection) == ("fips", "fresh")),
    "zone and endpoint": (
        {"zone": "az3", "endpoint": "fips"},
        None,
        None,
        lambda p: p.check == "fips" and "az3" in (p.address_zone, p.node_zone),
    ),
    "router": ({"router": "az1-router-2"}, None, None, lambda p: p.address == "az1-router-2"),
    "version": ({"version": "2.1.0"}, None, None, lambda p: p.version == "2.1.0"),
    "node": ({"node": "az1-node-2"}, None, None, lambda p: p.node == "az1-node-2"),
    "partition": ({"table": "canary", "partition": "p5"}, None, None, lambda p: p.partition == "p5"),
    "writes": ({"region": "local"}, None, "write", lambda p: p.operation == "write"),
    "a canary host": ({"observer": "az3-canary-1"}, None, None, lambda p: p.host == "az3-canary-1"),
    "a zone's canaries": ({"observer_zone": "az3"}, None, None, lambda p: p.observer_zone == "az3"),
}


@pytest.mark.slow
@pytest.mark.parametrize("share", [1.0, 0.3])
@pytest.mark.parametrize("name", FAULTS)
def test_a_single_fault_is_named_exactly(name: str, share: float) -> None:
    """One fault of any kind, total or partial, is named exactly, with its refinement."""
    scope, connection, side, hits = FAULTS[name]
    rng = random.Random(7)
    cube, found = explain([(p, hits(p) and rng.random() < share) for p in attempts(1_500)])
    assert scope_of(cube.nodes[found[0].node]) == scope
    assert (found[0].connection, found[0].side) == (connection, side)


def test_two_faults_are_two_explanations_and_not_the_region() -> None:
    cube, found = explain(
        [(p, p.address == "az1-router-1" or (p.check, p.connection) == ("fips", "fresh")) for p in attempts(1_500)]
    )
    scopes = [scope_of(cube.nodes[e.node]) for e in found]
    assert sorted(map(str, scopes)) == sorted(map(str, [{"router": "az1-router-1"}, {"endpoint": "fips"}]))


def test_a_bad_version_on_one_router_is_named_as_the_version() -> None:
    """Of two equally good explanations, the one just deployed wins. A version that runs everywhere is the region."""
    paths = [p._replace(version="2.1.0" if p.address == "az1-router-1" else "2.0.0") for p in attempts(1_500)]
    cube, found = explain([(p, p.version == "2.1.0") for p in paths])
    assert [scope_of(cube.nodes[e.node]) for e in found] == [{"version": "2.1.0"}]
    cube, found = explain([(p._replace(version="2.0.0"), True) for p in paths])
    assert [scope_of(cube.nodes[e.node]) for e in found] == [{"region": "local"}]


def test_an_operation_is_named_when_reads_or_writes_would_be_too_broad() -> None:
    """Strong reads that fail everywhere are the operation; writes, when only one operation writes, are the region's write side."""
    paths = attempts(1_500)
    cube, found = explain([(p, p.operation == "strong_read") for p in paths])
    assert [scope_of(cube.nodes[e.node]) for e in found] == [{"operation": "strong_read"}]
    cube, found = explain([(p, p.side == 1) for p in paths])
    assert [(scope_of(cube.nodes[e.node]), e.side) for e in found] == [({"region": "local"}, "write")]


def test_attempts_without_a_response_are_attributed_to_their_router() -> None:
    """A silent zone is identified by the pinned addresses of its routers, although no node is known."""
    paths = [
        p._replace(node=None, node_zone=None) if p.address_zone == "az1" else p
        for p in attempts(1_500)
        if p.observer_zone != "az1"
    ]
    cube, found = explain([(p, p.address_zone == "az1") for p in paths])
    assert [scope_of(cube.nodes[e.node]) for e in found] == [{"zone": "az1"}]


@pytest.mark.slow
def test_five_failures_usually_identify_a_total_fault() -> None:
    """They do so nine times in ten, even with rare failures elsewhere."""
    hits, cases = 0, 60
    for seed in range(cases):
        rng = random.Random(seed)
        name = rng.choice(["router", "endpoint", "zone", "partition"])
        scope, _, _, is_hit = FAULTS[name]
        left, rows = 5, []
        for p in attempts(3_000, seed):
            if left and is_hit(p):
                left -= 1
                rows.append((p, True))
            elif not is_hit(p):
                rows.append((p, rng.random() < 2e-4))
        cube, found = explain(rows)
        hits += bool(found) and scope_of(cube.nodes[found[0].node]) == scope
    assert hits >= 0.9 * cases


def test_a_tie_keeps_the_current_explanation() -> None:
    cube = Cube("local")
    paths = [p for p in attempts(1_500) if p.partition != "p0"]
    paths += [p for p in attempts(4_000, 2) if p.partition == "p0" and p.node == "az1-node-1"]
    failed = [p.partition == "p0" for p in paths]
    places = np.array([cube.path_index(p) for p in paths], np.int32)
    unique, inverse = np.unique(places, return_inverse=True)
    bad = np.bincount(inverse, failed).astype(np.int64)
    n = np.bincount(inverse).astype(np.int64)
    for node in (("partition", ("canary", "p0")), ("node", ("az1-node-1",))):
        scan = ScopeScan(cube, unique, bad, n, allowed=1e-4, favoured=[cube.node_index(node)])
        plain = ScopeScan(cube, unique, bad, n, allowed=1e-4)
        assert scan.gain_of(cube.node_index(node), None, None) == pytest.approx(
            plain.gain_of(cube.node_index(node), None, None) + 3
        )


def test_without_failures_there_is_no_explanation() -> None:
    assert explain([(p, False) for p in attempts(100)])[1] == ()


def without_quorum(path: AttemptPath, partition: str = "p5") -> bool:
    """Fail the requests that need a partition's majority. Its last replica still serves stale reads."""
    return path.partition == partition and path.operation != "eventual_read"


@pytest.mark.slow
def test_a_node_that_serves_other_partitions_well_is_not_blamed_for_one() -> None:
    """All failures came from the leader and other replicas responded, yet the partition is at fault."""
    for seed in range(20):
        cube, found = explain([(p, without_quorum(p)) for p in attempts(700, seed)])
        assert [scope_of(cube.nodes[e.node]) for e in found] == [{"table": "canary", "partition": "p5"}]


@pytest.mark.slow
def test_batches_that_include_a_failing_partition_are_explained_by_it() -> None:
    for seed in range(8):
        seen = [(p, without_quorum(p)) for p in attempts(1_500, seed)]
        batches = [
            p._replace(operation="batch", partition=None, node=None, node_zone=None) for p in attempts(60, seed + 50)
        ]
        seen += [(p, i % 2 == 0) for i, p in enumerate(batches)]
        cube, found = explain(seen)
        assert [scope_of(cube.nodes[e.node]) for e in found] == [{"table": "canary", "partition": "p5"}]


def test_batches_that_fail_alone_are_named_as_the_operation() -> None:
    """No partition is failing."""
    batches = [p._replace(operation="batch", partition=None, node=None, node_zone=None) for p in attempts(200, 3)]
    cube, found = explain([(p, False) for p in attempts(700)] + [(p, True) for p in batches])
    assert [scope_of(cube.nodes[e.node]) for e in found] == [{"operation": "batch"}]
