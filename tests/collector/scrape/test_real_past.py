"""A collector reads the past and its gaps from a real Prometheus and a real VictoriaMetrics."""

import asyncio
import contextlib
import json
import re
import time
from collections import Counter
from itertools import accumulate, pairwise
from math import inf

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from msgspec import msgpack

from collector import process
from collector.config import CollectorConfig
from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.ledger.past_counts import GOOD
from collector.ledger.slot_sums import SlotSums
from collector.past import reading
from collector.past.reading import PastUnreadableError
from collector.scrape import history_queries, prometheus_past
from collector.scrape.history_samples import BASELINE_SECONDS
from collector.scrape.network import Network
from collector.scrape.prometheus_past import PrometheusHistory
from collector.scrape.websockets import OPENED, RESETS, STILL_OPEN
from collector.verify import verify
from fivenines_core.model.spans import union
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import Reading
from fivenines_core.wire.slots import FAILED_SLOTS, GOOD_SLOTS
from fivenines_core.wire.totals import merge_totals
from tests.cfa.shell_world import eventually, running
from tests.collector.ledger.ledger_samples import stored_counts
from tests.collector.receivers import real
from tests.collector.stored_samples import store

HOUR = 3_600
START = interval_of(time.time()) - 12 * HOUR
"""The tests' times are seconds from here."""
SCRAPES = range(20, 8 * HOUR, 60)
RESTARTS = (2 * HOUR + 140, 6 * HOUR + 440)
REPLACED_AT = 3 * HOUR + 80


@pytest.fixture(
    params=[pytest.param(kind, marks=pytest.mark.peer(kind)) for kind in ("prometheus", "victoria-metrics")]
)
async def server(request, tmp_path):
    async with real(request.param, tmp_path / "server") as receiver:
        yield receiver


def series(values, code="200", **labels):
    labels = {"__name__": "requests_total", "instance": "pod-a:80", "code": code} | labels
    return labels, {START + at: value for at, value in values.items()}


async def load(server, all_series):
    async def is_searchable():
        names = {labels["__name__"] for labels, _ in all_series}
        return sum([len(await server.held(name, 24 * HOUR)) for name in names]) == len(all_series)

    async with aiohttp.ClientSession() as session:
        await store(server, session, all_series)
    await eventually(is_searchable, 60)


def counters_at(url, **changes):
    target = ScrapeTarget(name="shop/prometheus", zone="", role="server", url=url)
    settings = {"total": "requests_total", "bad": 'code="500"', "past_seconds": 5 * HOUR} | changes
    return ServiceCounters(service="shop", source="prometheus", targets=(target,), **settings)


def failures(at):
    return 3 if at % 420 == 20 else 0


def pods():
    """One pod restarts twice, and loses its series of failures then. The other is replaced."""
    good, failed = {}, {}
    for at in SCRAPES:
        previous = None if at in RESTARTS else at - 60
        good[at] = good.get(previous, 0) + 10
        if count := failed.get(previous, 0) + failures(at):
            failed[at] = count
    old = {at: at for at in SCRAPES if at <= REPLACED_AT}
    new = {at: at - REPLACED_AT for at in SCRAPES if at >= REPLACED_AT}
    return [series(good), series(failed, "500"), series(old, instance="pod-b:80"), series(new, instance="pod-c:80")]


def truth(since, until):
    scrapes = [at for at in SCRAPES if since < at <= until]
    return {"success": 70 * len(scrapes), "server_fault": sum(map(failures, scrapes))}


class Proxy:
    """Asks the server as of the time ``now``, and refuses ranges that begin before ``refused_before``.

    ``ranges`` has the start and the end of each query for the past of ``requests_total``.
    """

    def __init__(self, url):
        self.url = url
        self.now = 0
        self.refused_before = -inf
        self.refusals = 0
        self.ranges = []

    async def handle(self, request):
        """Pass a query on."""
        if match := re.fullmatch(r'\{__name__="requests_total"\}\[(\d+)s\]', request.query["query"]):
            end = int(request.query["time"]) - START
            start = end - int(match[1])
            self.ranges.append((start, end))
            if start < self.refused_before:
                self.refusals += 1
                return web.Response(status=503)
        parameters = {"time": START + self.now, **request.query}
        async with aiohttp.request("GET", self.url + request.path, params=parameters) as response:
            return web.Response(status=response.status, body=await response.read())


async def collect(config, proxy, now, back_to=None):
    """Run a collector until it has counted everything up to ``now``, or has been refused on its second try."""
    proxy.now = now
    proxy.refusals = 0
    listening = asyncio.Queue()
    ports = process.Ports(
        clock=lambda: START + now, listen=lambda own: contextlib.nullcontext(listening.put_nowait(own))
    )
    async with running(process.run(config, ports=ports)):
        bookmarks = (await listening.get()).bookmarks.of("shop/prometheus")

        def is_done():
            if bookmarks.keys() != {"planned", "counted"}:
                return False
            planned = msgpack.decode(bookmarks["planned"])
            if back_to and (planned["empty_until"] or inf) > START + back_to:
                return False
            return planned["since"] < planned["until"] and msgpack.decode(bookmarks["counted"]) > START + now - 60

        await eventually(lambda: proxy.refusals > 1 or is_done(), 120)
    return stored_counts(config.data_dir)


async def test_each_request_counts_once_through_an_interruption_and_gaps(server, tmp_path, monkeypatch):
    monkeypatch.setattr(reading, "RETRY_SECONDS", 0.1)
    await load(server, pods())
    proxy = Proxy(server.base)
    async with RawTestServer(proxy.handle) as front:
        counters = counters_at(str(front.make_url("")))
        config = CollectorConfig(
            data_dir=tmp_path / "ledger", service_counters=(counters,), scrape_interval_seconds=0.2
        )
        now = 6 * HOUR + 90
        proxy.refused_before = 3 * HOUR - BASELINE_SECONDS
        assert await collect(config, proxy, now) == truth(3 * HOUR, now)
        proxy.refused_before = -inf
        assert await collect(config, proxy, now) == truth(HOUR, now)
        for gap in (60, 120, 1_500):
            now += gap
            proxy.ranges = []
            assert await collect(config, proxy, now) == truth(HOUR, now), gap
            assert bool(proxy.ranges) == (gap > 60), "a short gap is counted live, and may page"
    assert verify([(config.data_dir, None)]).findings == []


async def test_the_time_in_which_the_server_could_not_be_queried_is_read_back_without_a_restart(server, tmp_path):
    await load(server, pods())
    proxy = Proxy(server.base)
    proxy.now = 4 * HOUR + 90
    listening = asyncio.Queue()
    ports = process.Ports(
        clock=lambda: START + proxy.now, listen=lambda own: contextlib.nullcontext(listening.put_nowait(own))
    )
    async with RawTestServer(proxy.handle) as front:
        counters = counters_at(str(front.make_url("")), past_seconds=0)
        config = CollectorConfig(
            data_dir=tmp_path / "ledger", service_counters=(counters,), scrape_interval_seconds=0.2
        )
        async with running(process.run(config, ports=ports)):
            bookmarks = (await listening.get()).bookmarks.of("shop/prometheus")
            await eventually(lambda: "counted" in bookmarks, 120)
            proxy.now += HOUR
            await eventually(lambda: proxy.ranges and bookmarks.keys() == {"planned", "counted"}, 120)
    assert stored_counts(config.data_dir) == truth(4 * HOUR + 90, proxy.now)


async def ranges_of(url, since, until, total="requests_total", **settings):
    counters = counters_at(url, total=total)
    history = PrometheusHistory(counters, counters.targets[0], Network(60), CollectorConfig(**settings))
    await history.prepare(START + since)
    try:
        while since < until:
            counts = await history.read(START + since, START + until)
            yield counts
            until = counts.span[0] - START
    finally:
        await history.close()


async def read_history(url, since, until):
    """Return the good requests by the start of their interval."""
    good = Counter()
    async for counts in ranges_of(url, since, until):
        good.update({start - START: count for start, _, count, _, _ in counts.rows.tolist()})
    return good


@pytest.mark.parametrize("samples_at_once", [500_000, 1], ids=["long ranges", "short ranges"])
async def test_failures_get_the_slots_that_they_would_have_got_live(server, samples_at_once, monkeypatch):
    monkeypatch.setattr(prometheus_past, "SAMPLES_AT_ONCE", samples_at_once)
    scrapes = range(7, 4 * HOUR, 15)
    failed = [30 * (2 * HOUR - 10 < at < 2 * HOUR + 1_520 or at == HOUR + 907) for at in scrapes]
    good = [30 - count for count in failed]
    by_code = {"200": accumulate(good), "500": accumulate(failed)}
    await load(server, [series(dict(zip(scrapes, sums, strict=True)), code) for code, sums in by_code.items()])

    past = SlotSums()
    async for counts in ranges_of(server.base, HOUR, 3 * HOUR + 100):
        for piece in counts.pieces(rows_max=5):
            past.add_totals(piece.slots)
    live = SlotSums()
    for at, successes, faults in zip(scrapes, good, failed, strict=True):
        outcomes = {Outcome.SUCCESS: successes, Outcome.SERVER_FAULT: faults}
        live.add_readings([Reading(series=counts.series[0], at=START + at - 1, counts=outcomes, covered_seconds=15)])

    def failed_shares(sums):
        totals = merge_totals([sums.totals()])
        failures = totals.counts[FAILED_SLOTS]
        return totals.start.tolist(), (failures / (failures + totals.counts[GOOD_SLOTS])).tolist()

    assert failed_shares(past) == failed_shares(live)


@pytest.mark.parametrize(("share", "starts"), [(0.05, set()), (0.01, {START + 2 * HOUR}), (0.0, {START + 2 * HOUR})])
async def test_a_minute_at_a_contracts_threshold_gets_slots(server, share, starts):
    scrapes = range(0, 4 * HOUR, 60)
    good = {at: 99 * at // 60 for at in scrapes}
    failed = {at: int(at >= 2 * HOUR + 120) for at in scrapes}
    await load(server, [series(good, "200"), series(failed, "500")])
    past = SlotSums()
    async for counts in ranges_of(server.base, HOUR, 2 * HOUR + 1_800, kept_share=share):
        past.add_totals(counts.slots)
    assert set(past.totals(share).start.tolist()) == starts


async def test_a_pair_of_servers_counts_once(server):
    await load(server, [series({at + n: at + n for at in SCRAPES}, prometheus_replica=str(n)) for n in (0, 30)])
    assert (await read_history(server.base, HOUR, 7 * HOUR)).total() == 6 * HOUR


async def test_a_hole_at_the_start_of_a_range_is_spread_over_all_its_time(server):
    await load(server, [series({at: at for at in SCRAPES if abs(at - 6 * HOUR) > 900})])
    good = await read_history(server.base, HOUR, 7 * HOUR)
    assert good.total() == 6 * HOUR
    assert good == pytest.approx(dict.fromkeys(range(HOUR, 7 * HOUR, 300), 300), abs=60)


async def test_one_process_has_the_same_counts_in_its_hole_wherever_reading_is_interrupted(server):
    with_hole = series({at: at for at in SCRAPES if not 4 * HOUR + 1_800 < at < 5 * HOUR + 1_800})
    await load(server, [with_hole, series(dict.fromkeys(SCRAPES, 0), instance="pod-b:80")])
    for until in range(6 * HOUR, 7 * HOUR, 600):
        good = Counter()
        unread_until = until
        while unread_until > 3 * HOUR:
            async with contextlib.aclosing(ranges_of(server.base, 3 * HOUR, unread_until)) as ranges:
                counts = await anext(ranges)
            good.update({start - START: count for start, _, count, _, _ in counts.rows.tolist()})
            unread_until = counts.span[0] - START
        assert good == pytest.approx(dict.fromkeys(range(3 * HOUR, until, 300), 300), abs=60)


async def good_and_failed(url, since, until):
    rows = [row async for counts in ranges_of(url, since, until) for row in counts.rows.tolist()]
    return sum(good for _, _, good, _, _ in rows), sum(failed for _, _, _, failed, _ in rows)


def pods_with_a_hole(since, until):
    """Both pods serve a request a second. One is not scraped for a while, and has its first 1,800 failures then."""
    own = [at for at in SCRAPES if not since < at < until]
    return [
        series({at: at for at in SCRAPES}, instance="pod-b:80"),
        series({at: at - 1_800 * (at > since) for at in own}),
        series({at: 1_800 for at in own if at > since}, "500"),
    ]


async def test_a_long_hole_of_one_process_is_counted_and_spread_wherever_the_ranges_begin(server):
    await load(server, pods_with_a_hole(2 * HOUR, 5 * HOUR))
    for until in range(5 * HOUR + 600, 8 * HOUR, 1_200):
        assert await good_and_failed(server.base, HOUR, until) == (2 * (until - HOUR) - 1_800, 1_800)
        good = await read_history(server.base, HOUR, until)
        assert good[2 * HOUR + 300] == good[4 * HOUR + 3_000] == pytest.approx(550, abs=2)


async def test_a_hole_that_is_longer_than_any_range_is_counted_once(server):
    await load(server, pods_with_a_hole(2 * HOUR, 6 * HOUR + 600))
    counters = counters_at(server.base)
    history = PrometheusHistory(counters, counters.targets[0], Network(60), CollectorConfig())
    await history.prepare(START + HOUR)
    rows = []
    until = START + 7 * HOUR
    while until > START + HOUR:
        counts = await history.read(max(START + HOUR, until - HOUR), until)
        rows += counts.rows.tolist()
        until, _ = counts.span
    assert sum(good for _, _, good, _, _ in rows) == 12 * HOUR - 1_800
    assert sum(failed for _, _, _, failed, _ in rows) == 1_800


async def test_a_pod_that_gets_an_earlier_pods_address_has_no_hole(server):
    old = series({at: 1 for at in SCRAPES if at < 2 * HOUR}, pod="old")
    new = series({at: at for at in SCRAPES if at > 6 * HOUR}, pod="new")
    await load(server, [old, new])
    assert await good_and_failed(server.base, HOUR, 7 * HOUR) == (HOUR - 60, 0)


async def test_a_process_that_has_restarted_in_a_long_hole_counts_from_zero(server):
    before = {at: 1_000_000 for at in SCRAPES if at < 2 * HOUR}
    after = {at: at - 6 * HOUR for at in SCRAPES if at > 6 * HOUR}
    await load(server, [series(before | after)])
    assert await good_and_failed(server.base, HOUR, 7 * HOUR) == (HOUR - 40, 0)


def scraped(is_reached, values=lambda at: at, **labels):
    """Return a counter and the ``up`` of a target that Prometheus tries to scrape all the time."""
    up = {at: int(is_reached(at)) for at in SCRAPES}
    counter = series({at: values(at) for at in SCRAPES if is_reached(at)}, **labels)
    return [counter, series(up, "", __name__="up", **labels)]


def restarted_at(hour):
    return lambda at: at - hour * HOUR if at > hour * HOUR else at


def outside(first_hour, last_hour):
    return lambda at: not first_hour * HOUR < at < last_hour * HOUR


ABSENT = {
    "since before the past": (scraped(outside(0.5, 3)), [(2, 3)]),
    "until now": (scraped(outside(3, 9)), [(3, 7)]),
    "before a restart": (scraped(outside(3, 6), restarted_at(5)), [(3, 5)]),
    "before a restart that lowers no counter": (scraped(outside(2.5, 6.5), restarted_at(3.5)), [(2.5, 3.5)]),
    "in a hole that is counted": (scraped(outside(3, 6)), []),
    "during a reboot": (scraped(outside(3, 3.1), restarted_at(3.1)), []),
    "for one server of a pair": (
        scraped(outside(3, 9), prometheus_replica="0") + scraped(outside(9, 9), prometheus_replica="1"),
        [],
    ),
    "since it was removed": (
        [
            (labels, {at: value for at, value in values.items() if at < START + 3 * HOUR})
            for labels, values in scraped(bool)
        ],
        [],
    ),
}


async def test_a_server_is_unscraped_only_where_its_requests_are_lost(server):
    """Each situation is a job of its own, beside a server that is always scraped."""
    all_series = []
    for job, (own, _) in ABSENT.items():
        all_series += [({**labels, "job": job}, values) for labels, values in own + scraped(bool, instance="pod-b:80")]
    await load(server, all_series)
    for job, (_, hours) in ABSENT.items():
        ranges = ranges_of(server.base, 2 * HOUR, 7 * HOUR, total=f'requests_total{{job="{job}"}}')
        found = union([span async for counts in ranges for span in counts.unscraped])
        expected = [pytest.approx((START + first * HOUR, START + last * HOUR), abs=300) for first, last in hours]
        assert found == expected, job


async def test_the_past_is_read_from_a_server_that_refuses_the_search_for_holes(server, caplog):
    await load(server, [series({at: at for at in SCRAPES if at > 6 * HOUR})])
    proxy = Proxy(server.base)

    async def without_subqueries(request):
        return web.Response(status=422) if ":5m]" in request.query["query"] else await proxy.handle(request)

    async with RawTestServer(without_subqueries) as front:
        assert await good_and_failed(str(front.make_url("")), HOUR, 7 * HOUR) == (HOUR - 60, 0)
    assert "may lack requests in long holes" in caplog.text
    assert "holes in the past may not be named" in caplog.text


async def test_each_sample_is_asked_for_once_in_queries_of_a_limited_size(server, monkeypatch):
    monkeypatch.setattr(history_queries, "SAMPLES_PER_QUERY", 20)
    await load(server, [series({at: at for at in SCRAPES})])
    proxy = Proxy(server.base)
    async with RawTestServer(proxy.handle) as front:
        assert (await read_history(str(front.make_url("")), 2 * HOUR, 7 * HOUR)).total() == 5 * HOUR
    assert all(start == earlier_end for (start, _), (_, earlier_end) in pairwise(proxy.ranges))
    assert max(end - start for start, end in proxy.ranges) == 20 * 60


@pytest.mark.peer("prometheus")
async def test_a_query_that_the_server_refuses_as_too_large_is_asked_in_halves(tmp_path):
    async with real("prometheus", tmp_path) as server:
        await load(server, [series({at: at for at in SCRAPES})])
        await server.stop()
        server.options = ("--query.max-samples=100",)
        await server.start()
        proxy = Proxy(server.base)
        async with RawTestServer(proxy.handle) as front:
            assert (await read_history(str(front.make_url("")), HOUR, 7 * HOUR)).total() == 6 * HOUR
    ends = [end for _, end in proxy.ranges]
    assert len(ends) - len(set(ends)) == 1, "only one query is refused"


async def test_reading_goes_on_with_shorter_queries_after_long_ones_have_timed_out(server):
    await load(server, [series({at: at for at in SCRAPES})])
    proxy = Proxy(server.base)

    async def overloaded(request):
        response = await proxy.handle(request)
        start, end = proxy.ranges[-1]
        return web.Response(status=503) if end - start > 1_200 else response

    async with RawTestServer(overloaded) as front:
        counters = counters_at(str(front.make_url("")))
        history = PrometheusHistory(counters, counters.targets[0], Network(60), CollectorConfig())
        with pytest.raises(PastUnreadableError, match="http 503"):
            await history.read(START + 2 * HOUR, START + 3 * HOUR)
        counts = await history.read(START + 2 * HOUR, START + 3 * HOUR)
    assert counts.rows[:, GOOD].sum() == HOUR


async def test_a_long_hole_is_spread_however_few_samples_a_range_may_have(server, monkeypatch):
    monkeypatch.setattr(prometheus_past, "SAMPLES_AT_ONCE", 100)
    await load(server, [series({at: at for at in SCRAPES if not 2 * HOUR < at < 4 * HOUR + 1_800})])
    assert (await read_history(server.base, HOUR, 8 * HOUR - 300)).total() == 7 * HOUR - 300


async def test_of_envoys_resets_only_those_that_were_no_websockets_have_failed(server):
    still_open = {at: at % 7 for at in SCRAPES}
    opened = {at: at + still_open[at] for at in SCRAPES}
    resets = {at: at + 40 * (at > 2 * HOUR + 700) for at in SCRAPES}
    by_name = {RESETS: resets, OPENED: opened, STILL_OPEN: still_open, "requests_total": opened}
    await load(server, [series(values, __name__=name) for name, values in by_name.items()])
    counters = counters_at(server.base, errors=RESETS)
    history = PrometheusHistory(counters, counters.targets[0], Network(60), CollectorConfig())
    counts = await history.read(START + 2 * HOUR, START + 3 * HOUR)
    assert {start - START: failed for start, _, _, failed, _ in counts.rows.tolist() if failed} == {2 * HOUR + 600: 40}


async def test_samples_that_were_missing_from_the_beginning_of_the_past_count_once_they_are_back(
    server, tmp_path, monkeypatch
):
    monkeypatch.setattr(prometheus_past, "OLDER_DATA_SECONDS", 0.2)
    await load(server, [series({at: at for at in SCRAPES})])
    proxy = Proxy(server.base)
    hidden_before = START + 4 * HOUR

    async def without_old_samples(request):
        body = json.loads((await proxy.handle(request)).body)
        for each in body["data"]["result"]:
            each["values"] = [(at, value) for at, value in each.get("values", ()) if at > hidden_before]
        return web.json_response(body)

    async with RawTestServer(without_old_samples) as front:
        counters = counters_at(str(front.make_url("")))
        config = CollectorConfig(
            data_dir=tmp_path / "ledger", service_counters=(counters,), scrape_interval_seconds=0.2
        )
        # The first sample of the newer time is only a starting point, so its minute stays uncounted.
        assert await collect(config, proxy, 6 * HOUR + 30) == {"success": 2 * HOUR}
        hidden_before = 0
        assert await collect(config, proxy, 6 * HOUR + 30, back_to=HOUR) == {"success": 5 * HOUR}
