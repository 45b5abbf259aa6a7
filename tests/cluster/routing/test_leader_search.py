"""A router's search for the leader, and which node it blames for a failure."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.contract.store import Partition
from cluster.routing.leader_search import MAX_HINTS, Search, Suspects, for_eventual_read, for_leader

NODES = ["az1-node-1", "az2-node-1", "az3-node-1"]
PARTITION = Partition("0", 0, 1, tuple(NODES))


def test_a_hint_is_followed_first():
    """The node that another believes to lead is asked next."""
    search = Search(list(NODES), 1.0)
    search.next_node()
    search.not_leader(NODES[0], NODES[2])
    assert search.next_node() == NODES[2]


@pytest.mark.slow
@given(st.lists(st.sampled_from([*NODES, None]), max_size=20))
def test_each_node_is_tried_at_most_once_a_round(hints):
    search = Search(list(NODES), 1.0)
    tried = []
    for hint in [*hints, *[None] * 20]:
        node = search.next_node()
        if node is None:
            break
        tried.append(node)
        search.not_leader(node, hint)
    assert sorted(tried) == sorted(NODES)
    assert search.hints <= MAX_HINTS


def test_a_silent_leader_is_blamed():
    """It is named even if another node is a candidate."""
    search = Search(list(NODES), 1.0, [NODES[0]])
    search.not_leader(NODES[1], NODES[1])
    search.not_leader(NODES[2], NODES[1])
    assert search.to_blame() == NODES[0]


def test_if_all_respond_the_last_presumed_leader_is_blamed():
    search = Search(list(NODES), 1.0, [NODES[0]])
    for node in NODES:
        search.not_leader(node, NODES[1])
    assert search.to_blame() == NODES[1]


def test_a_new_round_begins_only_if_it_fits_the_deadline():
    search = Search(list(NODES), 1.0)
    assert search.new_round(0.5)
    assert not search.new_round(0.95)


def test_a_node_that_has_just_failed_is_tried_last():
    """A second later it is tried first again."""
    suspects = Suspects()
    suspects.add(NODES[0], 10.0)
    assert for_leader(PARTITION, NODES[0], suspects, 10.5) == [*NODES[1:], NODES[0]]
    assert for_leader(PARTITION, NODES[0], suspects, 11.5) == NODES
    zone_of = {node: node.split("-")[0] for node in NODES}
    assert for_eventual_read(PARTITION, "az2", zone_of, suspects, 10.5) == [NODES[1], NODES[2], NODES[0]]
