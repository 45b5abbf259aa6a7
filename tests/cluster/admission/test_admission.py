"""The arithmetic of admission: routers' allowances against a budget, and partitions on a node."""

import random

import pytest
from msgspec.structs import replace

from cluster.admission.allowance import Allowance
from cluster.admission.budget import Budget
from cluster.admission.limits import limit_of
from cluster.config import AdmissionConfig, ClusterConfig
from cluster.contract.admission import Cause, Limit
from cluster.contract.messages import Grant, WantTokens
from cluster.contract.store import KeyAttribute, Partition, Table, TableOptions
from cluster.replica.buckets import ReserveBucket
from cluster.replica.node_capacity import NodeCapacity

TABLE = Table(
    name="t",
    id="t",
    hash_key=KeyAttribute("pk", "S"),
    range_key=None,
    partitions=(Partition("0", 0, 1, ()),),
    created_at=0.0,
)
FIVE = Limit("t", "", "Write", Cause.PROVISIONED, 5, 5, 300)
FIFTY = Limit("t", "", "Write", Cause.MAX_ON_DEMAND, 50, 50, 5)
EVEN, FIRST, LAST, SKEWED = (1, 1, 1, 1, 1, 1), (1, 0, 0, 0, 0, 0), (0, 0, 0, 0, 0, 1), (95, 1, 1, 1, 1, 1)


class Fleet:
    """Six routers and a server; ``budget`` None: it is down."""

    def __init__(self, limit):
        self.limit, self.now, self.draw = limit, 0.0, random.Random(1)
        self.routers = [Allowance(limit, 6, 0.0) for _ in EVEN]
        self.restart()

    def restart(self):
        """A server without memory."""
        self.budget = Budget(self.limit, 60.0, self.now)

    def offer(self, rate, seconds, weights=EVEN):
        """The admitted rate."""
        admitted = 0
        for number in self.draw.choices(range(6), weights, k=rate * seconds):
            self.now += 1 / rate
            router = self.routers[number]
            admits, report = router.admits(self.now), router.report(self.now)
            router.take(admits)
            admitted += admits
            if report:
                router.renew(self.budget and self.budget.grant(str(number), report, self.now), self.now)
        return admitted / seconds


@pytest.mark.parametrize("weights", [EVEN, FIRST, SKEWED])
def test_a_table_gets_its_burst_and_then_its_rate(weights):
    """However its requests are spread; and a restarted server hands out no second burst."""
    fleet = Fleet(FIVE)
    assert fleet.offer(100, 13, weights) == 100
    assert 1300 + 47 * fleet.offer(50, 47, weights) == pytest.approx(1500 + 60 * 5, abs=15)
    fleet.restart()
    assert fleet.offer(50, 60, weights) == pytest.approx(5, rel=0.1)
    fleet.now += 300
    assert fleet.offer(100, 13, weights) == 100


def test_routers_keep_their_shares_for_a_minute_without_a_server():
    """After that, each may admit the whole rate."""
    fleet = Fleet(FIFTY)
    fleet.offer(200, 10)
    fleet.budget = None
    assert fleet.offer(200, 58) == pytest.approx(50, rel=0.15)
    fleet.offer(200, 3)
    assert fleet.offer(200, 10, FIRST) == pytest.approx(50, rel=0.1)


@pytest.mark.parametrize("down", [False, True])
def test_a_table_within_its_limit_is_not_throttled_when_its_traffic_moves(down):
    """The router with the smallest share suddenly gets everything, with or without a server."""
    fleet = Fleet(FIFTY)
    assert fleet.offer(45, 20, SKEWED) == 45
    if down:
        fleet.budget = None
    assert fleet.offer(45, 20, LAST) == 45
    fleet.restart()
    assert fleet.offer(45, 20) == 45


def test_a_new_table_has_its_burst_without_any_server():
    """As beside zones of an older version."""
    fleet = Fleet(FIVE)
    fleet.budget = None
    assert 20 * fleet.offer(100, 20, FIRST) == pytest.approx(1600, abs=1)


def test_granted_tokens_expire():
    """An idle router keeps only a sixth of the burst, because the others may have spent the rest."""
    router = Allowance(FIVE, 6, 0.0)
    router.renew(Grant(1.0, 5, 1500), 0.0)
    assert router.admits(2.0)
    router.take(250)
    assert not router.admits(2.0)


def test_a_repeated_report_is_charged_once():
    """The network may double a message."""
    budget, report = Budget(FIVE, 0.0, 0.0), WantTokens(FIVE, 7.0, 100, 1, 5, 1500)
    assert [budget.grant("r", report, 0.0).level for _ in range(2)] == [1400, 1400]


def test_an_on_demand_table_takes_twice_its_previous_peak():
    """A peak counts after a delay, survives a restart, and raises the rate no further than the quota."""
    fleet = Fleet(Limit("t", "", "Write", Cause.ACCOUNT, 40, 100, 5))
    fleet.offer(30, 30)
    fleet.now += 3600
    assert not fleet.budget.is_as_new(fleet.now)
    fleet.offer(150, 10)
    fleet.restart()
    assert fleet.offer(150, 50) == pytest.approx(60, rel=0.1)
    assert fleet.routers[0].cause is Cause.KEY_RANGE
    fleet.offer(150, 30)
    assert fleet.offer(150, 30) == pytest.approx(100, rel=0.05)
    assert fleet.routers[0].cause is Cause.ACCOUNT


def test_only_some_tables_have_a_limit():
    """Configured tables have none, -1 is no maximum, and warm throughput raises the start."""
    config = ClusterConfig()
    warm = replace(TABLE, options=TableOptions(on_demand_limits=(-1, -1), warm_units=(20_000, 4000)))
    assert [limit_of(warm, None, access, config).initial for access in ("Read", "Write")] == [20_000, 4000]
    assert limit_of(replace(TABLE, name="orders"), None, "Read", config) is None
    assert limit_of(TABLE, None, "Read", ClusterConfig(admission=AdmissionConfig(table_limits=False))) is None


@pytest.mark.parametrize(("node_units", "expected"), [(10_000, [1000, 1000, 1000]), (500, [1000, 100, 30])])
def test_partitions_burst_only_while_their_node_has_room(node_units, expected):
    """On a full node a configured table keeps its ceiling, and the others keep their allocations."""
    node = NodeCapacity(AdmissionConfig(node_write_units=node_units), ["canary"])
    tables = (replace(TABLE, name="canary"), TABLE, replace(TABLE, write_units=30))
    partitions, admitted = [node.buckets(lambda t=table: t, writes=True) for table in tables], [0, 0, 0]
    for step in range(16_000):
        for number, partition in enumerate(partitions):
            if partition.admits(step / 2000):
                partition.take(1)
                admitted[number] += step >= 14_000
    assert admitted == pytest.approx(expected, abs=1)


def admitted_times(bucket, start, seconds, units):
    """Offer 100 requests a second. Returns the times of those that are admitted, and of the others."""
    admitted, throttled = [], []
    for step in range(seconds * 100):
        at = start + step / 100
        if bucket.admits(at):
            bucket.take(units)
            admitted.append(at)
        else:
            throttled.append(at)
    return admitted, throttled


def test_an_idle_partition_serves_small_writes_after_the_largest_transaction():
    partition = NodeCapacity(AdmissionConfig(), []).buckets(lambda: TABLE, writes=True)
    assert partition.admits(0.0)
    partition.take(2 * 4096)
    assert admitted_times(partition, 0.0, 3, units=1)[1] == []


@pytest.mark.parametrize("units", [12, 20, 400])
def test_the_reserve_leaves_the_sustained_rate_and_does_not_hide_an_overload(units):
    bucket = ReserveBucket(1000)
    admitted, throttled = admitted_times(bucket, 0.0, 30, units)
    assert throttled[0] < 5.1
    assert units * sum(at >= 10 for at in admitted) == pytest.approx(20_000, abs=units)


@pytest.mark.parametrize(("units", "seconds", "burst"), [(1, 20, 9000), (9, 20, 1000), (1, 0, 0)])
def test_the_reserve_returns_only_while_a_partition_is_mostly_idle(units, seconds, burst):
    bucket = ReserveBucket(1000)
    admitted_times(bucket, 0.0, 10, units=50)
    admitted_times(bucket, 10.0, seconds, units)
    taken = 0
    while bucket.admits(10.0 + seconds):
        bucket.take(10)
        taken += 10
    assert taken == pytest.approx(burst, abs=50)
