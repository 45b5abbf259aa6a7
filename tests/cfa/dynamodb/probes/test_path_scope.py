"""A path has two ends: the routers of one zone, and one storage node."""

import random

from cfa.incidents.silence import Mute, expand_scope
from cfa.statistics.cube import scope_of
from fivenines.practice.drills.scenario import parse
from tests.cfa.dynamodb.probes.scan_support import attempts, explain
from tests.cfa.world import START

CUT = """
name: cut
faults: [{kind: partition, from: {zone: az1, role: router}, to: az2-node-1}]
expect: {incident: {scope: {from: {zone: az1, role: router}, to: az2-node-1}}}
"""


def test_routers_of_a_zone_that_cannot_reach_a_node_are_named_as_the_path() -> None:
    """Neither the zone, nor the node, nor the partitions that suffer explain it."""
    paths, rng = attempts(1_500), random.Random(7)
    cube, found = explain(
        [(p, (p.address_zone, p.node) == ("az1", "az2-node-1") and rng.random() < 0.9) for p in paths]
    )
    assert [scope_of(cube.nodes[e.node]) for e in found] == [{"from": "az1", "node": "az2-node-1"}]


def test_a_silence_of_the_node_or_of_its_zone_covers_the_path() -> None:
    """A silence of anything else does not."""
    place = expand_scope({"from": "az1", "node": "az2-node-1"}, "local", {"az2-node-1": "az2"})
    covered = {"node=az2-node-1": True, "zone=az2": True, "from=az1": True, "zone=az1": False, "node=az2-node-2": False}
    for muted, expected in covered.items():
        scope = dict([muted.split("=")])
        mute = Mute(id="s-1", kind="silence", scope=scope, starts_at=START, ends_at=START + 60, author="ann")
        assert mute.covers(place) is expected, muted


def test_a_drills_path_scope_equals_the_incidents() -> None:
    expected = parse(CUT, "cut.yaml").expect.expected_incident
    assert expected is not None
    assert expected.scope == {"from": "az1", "node": "az2-node-1"}
