"""Replicas behind one address: each is counted once, or none is counted and the reason is reported."""

import random
from collections import Counter
from itertools import cycle, islice

import aiohttp
import pytest
from aiohttp import web

from collector.config.scrape import ServiceCounters
from collector.scrape.parts import ServiceParts
from collector.scrape.replicas import BURST_PAGES, INDISTINCT, STEADY_PAGES
from collector.scrape.service_reader import ServiceReader
from fivenines.commands.checking.check_counters import check_counters
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import InternalProblemKind
from tests.collector.samples import running
from tests.collector.scrape.counter_support import sums, watched
from tests.collector.scrape.replica_servers import START, Replica, application, haproxy, serving, until
from tests.collector.scrape.service_ledger import TARGET, readings_of


class Balancer:
    """Reads pages as the scraper does, while each replica serves 10 good requests and 1 bad one per scrape."""

    def __init__(self, *replicas, seed=None):
        counters = ServiceCounters(service="shop", total="shop_requests_total", bad='code=~"5.."')
        self.reader = ServiceReader(counters, TARGET, ServiceParts(counters))
        self.at, self.counted, self.problem = 2000.0, Counter(), ""
        self.use(*replicas, seed=seed)

    def use(self, *replicas, seed=None):
        """Balance between these replicas: in turn, or at random if there is a seed."""
        self.replicas, rng = replicas, random.Random(seed)
        self.turns = cycle(replicas) if seed is None else iter(lambda: rng.choice(replicas), None)

    def scrape(self, times):
        """Scrape, and return the good and bad requests counted so far."""
        for _ in range(times):
            self.at += 2
            result = self.reader.read(next(self.turns).page(), self.at)
            if result.confirm:
                result = result.confirm([replica.page() for replica in islice(self.turns, BURST_PAGES - 1)])
            result.commit()
            self.problem = result.problem
            for reading in readings_of(result):
                self.counted.update({outcome.value: count for outcome, count in reading.counts.items()})
            for replica in self.replicas:
                replica.counts.update({200: 10, 500: 1})
        return self.counted["success"], self.counted["server_fault"]


@pytest.mark.parametrize("seed", [None, 1, 2, 3])
@pytest.mark.parametrize("start", ["", f"{START} 900", f'{START}{{app="shop"}} 900.25'])
@pytest.mark.parametrize("other", [(100_000, 900), (500_000, 9000), (99_000, 0)])
def test_replicas_with_the_same_start_time_or_none_are_unobserved(start, other, seed):
    balancer = Balancer(Replica(99_000, 1200, start), Replica(*other, start), seed=seed)
    assert balancer.scrape(50) == (0, 0)
    assert balancer.problem == INDISTINCT


@pytest.mark.parametrize("starts", [(" 900", " 901"), (" 900.25", " 900.26"), ('{app="a"} 900', '{app="a"} 960')])
def test_replicas_with_their_own_start_times_count_once_each(starts):
    balancer = Balancer(Replica(1000, 5, START + starts[0]), Replica(9000, 70, START + starts[1]))
    assert balancer.scrape(21) == (390, 39)
    assert balancer.problem == ""


@pytest.mark.parametrize("starts", [(900.45, 901.45), (900.45, 900.45, 899.45), (900.451, 900.452, 900.449)])
def test_a_wavering_start_time_counts_nothing_twice(starts):
    assert Balancer(Replica(1000, 5, *(f"{START} {start}" for start in starts))).scrape(21) == (200, 20)


def test_a_start_time_that_never_repeats_is_unobserved():
    balancer = Balancer(Replica(1000, 5, *(f"{START} {900 + 3.37 * n}" for n in range(300))))
    assert balancer.scrape(15) == (0, 0)
    assert balancer.problem == INDISTINCT


@pytest.mark.parametrize("start", ["", f"{START} 900"])
def test_a_failover_to_a_twin_counts_no_past_and_counting_resumes(start):
    balancer = Balancer(Replica(100_000, 1200, start))
    assert balancer.scrape(3) == (20, 2)
    balancer.use(Replica(99_000, 900, start))
    assert balancer.scrape(STEADY_PAGES + 1) == (20, 2)
    assert balancer.scrape(2) == (40, 4)
    assert balancer.problem == ""


@pytest.mark.parametrize(("usual", "rare"), [(100_000, 3000), (3000, 100_000)])
def test_a_replica_with_little_weight_and_no_start_time_adds_no_past(usual, rare):
    balancer = Balancer(*[Replica(usual, 0)] * 99, Replica(rare, 0))
    balancer.replicas = balancer.replicas[-2:]
    good, _ = balancer.scrape(300)
    assert 0 < good <= 3000


@pytest.mark.parametrize("standby", [(40_000, 300), (300, 40), (40_000, 9000), (150_000, 9000), (500_000, 9000)])
def test_a_first_failover_to_a_busy_standby_counts_no_past(standby):
    balancer = Balancer(Replica(100_000, 1200))
    assert balancer.scrape(3) == (20, 2)
    balancer.use(Replica(*standby))
    assert balancer.scrape(3) == (40, 4)
    assert balancer.problem == ""


def test_without_a_start_time_only_the_first_of_several_surges_is_lost():
    replica = Replica(100_000, 1200)
    balancer = Balancer(replica)
    for _ in range(3):
        balancer.scrape(5)
        replica.counts.update({200: 5000, 500: 700})
    assert balancer.scrape(1) == (10_140, 1414)


def test_a_return_from_the_standby_counts_no_past():
    """Without start times, the failover itself looks like a restart."""
    primary = Replica(100_000, 1200)
    balancer = Balancer(primary)
    balancer.scrape(3)
    balancer.use(Replica(0, 0))
    before = balancer.scrape(5)
    balancer.use(primary)
    assert balancer.scrape(STEADY_PAGES + 1) == before
    assert balancer.problem == INDISTINCT
    assert balancer.scrape(2) == (before[0] + 20, before[1] + 2)


@pytest.mark.parametrize("start", ["", f"{START} 900"])
def test_a_surge_of_failures_counts(start):
    replica = Replica(1000, 5, start)
    balancer = Balancer(replica)
    balancer.scrape(3)
    replica.counts[500] += 50_000
    assert balancer.scrape(1) == (30, 50_003)


@pytest.mark.parametrize("seed", [None, 1, 2, 3])
def test_a_rolling_deployment_of_three_replicas_counts_nothing_twice(seed):
    replicas = [Replica(50_000 * n, 700, f"{START} {900 + n}") for n in (1, 2, 3)]
    balancer = Balancer(*replicas, seed=seed)
    balancer.scrape(20)
    for n in range(3):
        replicas[n] = Replica(0, 0, f"{START} {balancer.at - 20}")
        balancer.use(*replicas, seed=seed)
        good, bad = balancer.scrape(20)
        assert balancer.problem == ""
    assert 0.85 * 240 < bad <= 240
    assert good == 10 * bad


def test_the_cpu_time_reveals_twins_with_equal_counts():
    twins = [Replica(1000, 5, f"{START} 900\nprocess_cpu_seconds_total {cpu}") for cpu in (7.1, 7.3)]
    balancer = Balancer(*twins)
    assert balancer.scrape(5) == (0, 0)
    assert balancer.problem == INDISTINCT


@pytest.mark.slow
async def test_twins_get_a_ticket_and_fail_the_preflight(config_of):
    twins = cycle([Replica(99_000, 1200), Replica(100_000, 900)])

    async def page(_request):
        return web.Response(text=next(twins).page())

    async with serving(page) as port:
        config = watched(config_of, scrape=f"127.0.0.1:{port}")
        (result,) = await check_counters(config)
        assert result.problem == INDISTINCT
        assert "each replica's own address" in result.message
        async with running(config) as client:
            ticket = (InternalProblemKind.REPLICAS_INDISTINCT, f"server shop/127.0.0.1:{port}", False)
            await until(lambda: ticket in [(t.kind, t.component, t.is_over) for t in INTERNAL_PROBLEMS.reports()])
            assert (await client.get("/v1/targets"))[1][0]["detail"] == INDISTINCT
            assert await sums(client) == {}
    async with running(config_of()):  # the address is no longer configured
        await until(
            lambda: (*ticket[:2], True) in [(t.kind, t.component, t.is_over) for t in INTERNAL_PROBLEMS.reports()]
        )


@pytest.mark.peer("haproxy")
@pytest.mark.parametrize("mode", ["tcp", "http"])
async def test_behind_haproxy_the_ledger_equals_what_was_served(config_of, tmp_path, mode):
    healthy, failing = Replica(5000, 30, f"{START} 900"), Replica(7000, 0, f"{START} 901")

    async def both_scraped():
        goals = [(replica, replica.pages + BURST_PAGES) for replica in (healthy, failing)]
        await until(lambda: all(replica.pages >= goal for replica, goal in goals))

    async with (
        serving(application(healthy, 200)) as one,
        serving(application(failing, 500)) as two,
        haproxy(tmp_path, mode, one, two) as port,
        running(watched(config_of, scrape=f"127.0.0.1:{port}")) as client,
        aiohttp.ClientSession(connector=aiohttp.TCPConnector(force_close=True)) as customer,
    ):
        await both_scraped()
        statuses = Counter()
        for _ in range(100):
            async with customer.get(f"http://127.0.0.1:{port}/cart") as response:
                statuses[response.status] += 1
        await both_scraped()
        assert await sums(client) == {"shop/cart": {"success": statuses[200], "server_fault": statuses[500]}}
