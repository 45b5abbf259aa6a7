"""Leads from counters, from the metrics pages or from Prometheus to the text of the first page."""

import time
from collections import Counter, defaultdict
from dataclasses import replace

import aiohttp
import msgspec
import numpy as np
import pytest
from msgspec import structs

from collector.ingest.submission import ScrapeSubmission, build_feed_entry
from collector.leads.tallying import Tallying
from collector.scrape.leads import CounterTallies
from collector.scrape.parts import ServiceParts
from collector.scrape.prometheus_reader import PrometheusReader
from collector.scrape.service_reader import ServiceReader
from tests.cfa.detectors.checks.story import Story
from tests.cfa.world import START
from tests.collector.receivers import real
from tests.collector.scrape.pod_cluster import EPOCH, LONG_AGO, Feed, old_pods
from tests.collector.scrape.prometheus_samples import response, series, through_prometheus
from tests.collector.scrape.service_ledger import Ledger
from tests.collector.stored_samples import scrape_at, store

SETTINGS = {"total": "requests_total", "bad": 'code=~"5.."', "build_info": "build_info"}
PATHS = ("/", "/search", "/orders/{id}", "/orders/881234/refund")


class Pod:
    """Of six pods, the second and the fifth have a new version."""

    def __init__(self, number):
        self.number = number
        self.version = "2.0" if number in (2, 5) else "1.9"
        self.counts = Counter()
        self._random = np.random.default_rng(number)

    def serve(self, requests, is_broken, failed_share=0.6):
        """Serve so many requests at each path."""
        for path in PATHS:
            failed = self._random.binomial(requests, failed_share if is_broken(self, path) else 0.0005)
            self.counts.update({(path, "200", "SUCCESS"): requests - failed, (path, "500", "SERVER_ERROR"): failed})

    def page(self):
        """Return the metrics page."""
        lines = [
            f'build_info{{version="{self.version}"}} 1',
            f"process_start_time_seconds {LONG_AGO + 60 * self.number}",
        ]
        for (path, code, outcome), count in self.counts.items():
            lines.append(f'requests_total{{route="{path}",code="{code}",outcome="{outcome}"}} {count}')
        return "\n".join([*lines, ""])


class Engine(Story):
    """The alarm engine, for counts whose time begins at ``start``."""

    def __init__(self, start, **settings):
        super().__init__({"api": {"counters": SETTINGS | settings}})
        self._shift = int(START) - start

    def take(self, submission, now):
        """Evaluate a scrape."""
        self._cursor += 1
        by_part = tuple(replace(parts, at=parts.at + self._shift) for parts in submission.by_part)
        entry = build_feed_entry(
            replace(submission, by_part=by_part), cursor=self._cursor, received_at=now + self._shift
        )
        self._plan(self.evaluator.step(structs.replace(entry, tallies=submission.tallies)))

    def first_page(self):
        """Return the text of the first page."""
        return next(text for text in map(self.text, self.to()) if text.startswith("PAGE"))


class EngineFeed(Feed):
    """A feed that the alarm engine reads at once."""

    def __init__(self, engine, clock):
        super().__init__()
        self._engine = engine
        self._clock = clock

    async def submit(self, submission):
        """Keep and evaluate a scrape."""
        await super().submit(submission)
        self._engine.take(submission, self._clock())


def first_page(cluster, is_broken, requests=5, **settings):
    engine = Engine(EPOCH, scrape="pods.test:9090", **settings)
    pods = [Pod(number) for number in range(1, 7)]
    cluster.feed = EngineFeed(engine, cluster.now)
    cluster.add_each(pods)
    cluster.start_collector(engine.config.collector)
    for second in range(130):
        for pod in pods:
            pod.serve(requests, is_broken if second >= 80 else lambda *_: False)
        cluster.wait(1)
    return engine.first_page()


@pytest.mark.slow
@pytest.mark.parametrize("requests", [5, 500], ids=["quiet", "busy"])
@pytest.mark.parametrize(
    ("is_broken", "words"),
    [
        (lambda pod, _: pod.version == "2.0", "version 2.0 has"),
        (lambda pod, _: pod.number == 2, "server pods.test:9090 at 192.0.2.2 has"),
        (lambda _, path: path.endswith("refund"), "route /orders/*/refund has"),
        (lambda *_: True, "all routes, versions and servers fail alike."),
    ],
    ids=["version", "pod", "route", "everything"],
)
def test_the_first_page_says_what_is_broken(cluster, is_broken, words, requests):
    page = first_page(cluster, is_broken, requests)
    assert f"Where: {words}" in page, page
    assert "Also:" not in page
    assert "881234" not in page


def page_of_servers_that_are_scraped_in_turn(seconds, first_failing_turn):
    engine = Engine(EPOCH, scrape=[f"pod{number}.test:9090" for number in range(6)])
    (counters,) = engine.config.collector.service_counters
    readers = [ServiceReader(counters, target, ServiceParts(counters)) for target in counters.targets]
    tallies = CounterTallies(counters, ())
    pods = [Pod(number) for number in range(1, 7)]
    for turn in range(first_failing_turn + 18):
        at = EPOCH + seconds / 6 * turn
        for pod in pods:
            pod.serve(1250, lambda *_, turn=turn: turn >= first_failing_turn, failed_share=1)
        result = readers[turn % 6].read(pods[turn % 6].page(), at)
        result.commit()
        engine.take(ScrapeSubmission(zone="", by_part=result.by_part, tallies=tallies.of(result, at)), at)
    return engine.first_page()


@pytest.mark.slow
def test_servers_that_are_scraped_in_turn_and_fail_together_are_no_lead():
    assert "Where: all routes, versions and servers fail alike." in page_of_servers_that_are_scraped_in_turn(15, 37)


@pytest.mark.slow
@pytest.mark.parametrize("first_failing_turn", [36, 37, 38])
@pytest.mark.parametrize("seconds", [30, 60])
def test_nor_are_they_if_the_page_comes_before_their_second_counts(seconds, first_failing_turn):
    assert "the failures" not in page_of_servers_that_are_scraped_in_turn(seconds, first_failing_turn)


@pytest.mark.slow
def test_leads_can_be_turned_off(cluster):
    assert "Where:" not in first_page(cluster, lambda _, path: path == "/", leads=False)


def test_a_fault_in_tallying_loses_no_count_and_quotes_no_label(cluster, monkeypatch, caplog):
    monkeypatch.setattr(Tallying, "tally", lambda *_: int("a private label"))
    pods = old_pods(2)
    cluster.add_each(pods)
    cluster.start_collector()
    cluster.serve(pods)
    assert cluster.counted() == cluster.served
    assert caplog.text.count("fivenines has a fault: ValueError") == 1
    assert "private" not in caplog.text


@pytest.mark.slow
@pytest.mark.peer("prometheus")
@pytest.mark.parametrize(("broken", "words"), [({2, 5}, "version 2.0 has"), ({2}, "pod api-7d9f8b6c5d-x2k4p has")])
async def test_a_page_names_what_is_broken_through_a_real_prometheus(tmp_path, broken, words):
    start = int(time.time()) - 300
    samples = defaultdict(dict)
    for pod in map(Pod, range(1, 7)):
        process = {"job": "api", "instance": f"192.0.2.{pod.number}:80", "pod": f"api-7d9f8b6c5d-x{pod.number}k4p"}
        for second in range(2 * pod.number, 280, 15):
            pod.serve(75, lambda pod, _, second=second: second > 150 and pod.number in broken)
            samples[*process.items(), ("__name__", "build_info"), ("version", pod.version)][start + second] = 1
            for (path, code, outcome), count in pod.counts.items():
                labels = process | {"__name__": "requests_total", "route": path, "code": code, "outcome": outcome}
                samples[tuple(labels.items())][start + second] = count
    async with real("prometheus", tmp_path) as receiver, aiohttp.ClientSession(auto_decompress=False) as session:
        await store(receiver, session, ((dict(labels), values) for labels, values in samples.items()))
        engine = Engine(start, prometheus=receiver.base)
        (counters,) = engine.config.collector.service_counters
        reader = PrometheusReader(counters, counters.targets[0], ServiceParts(counters))
        tallies = CounterTallies(counters, ())
        for at in range(start + 20, start + 280, 2):
            result = await scrape_at(reader, session, at)
            engine.take(ScrapeSubmission(zone="", by_part=result.by_part, tallies=tallies.of(result, at)), at)
    assert f"Where: {words}" in engine.first_page(), engine.first_page()


def tally_of(samples, **settings):
    """Return the tally of a page whose samples have grown from zero."""
    ledger = Ledger(**{"part": None} | settings)
    ledger.read("".join(f"{sample} 0\n" for sample in samples))
    result = ledger.read("".join(f"{sample} {count}\n" for sample, count in samples.items()))
    saved = msgspec.msgpack.encode(ledger.reader.checkpoint(1))
    (tally,) = CounterTallies(ledger.counters, ()).of(result, 0)
    assert msgspec.msgpack.encode(ledger.reader.checkpoint(1)) == saved
    return tally


def counts_of(tally):
    return {row.values[0]: (row.good, row.failed) for row in tally.rows}


def test_a_second_counter_is_compared_only_by_the_labels_that_mean_the_same_in_both():
    samples = {
        'shop_requests_total{route="/a",method="GET",handler="list"}': 30,
        'shop_requests_total{route="/a",method="PUT",handler="save"}': 10,
        'shop_requests_total{route="/b",method="GET",handler="list"}': 50,
        'shop_errors_total{route="/a",kind="timeout",handler="database"}': 20,
        'shop_errors_total{route="/a",kind="panic",handler="database"}': 5,
    }
    tally = tally_of(samples, bad=None, errors="shop_errors_total")
    assert tally.fields == ("route", "server", "zone")
    assert counts_of(tally) == {"/a": (15, 25), "/b": (50, 0)}
    undivided = tally_of(samples, bad=None, errors="shop_errors_total", part="method")
    assert [(row.part, row.good, row.failed) for row in undivided.rows] == [("other", 15, 25), ("other", 50, 0)]


def test_errors_that_another_program_counts_do_not_blame_that_program():
    ledger = through_prometheus(part=None, bad=None, errors="shop_errors_total")
    errors = {"__name__": "shop_errors_total", "instance": "exporter:1"}
    ledger.read(response(series({990: 0}), series({990: 0}, **errors)))
    result = ledger.read(response(series({990: 0, 1000: 50}), series({990: 0, 1000: 20}, **errors)))
    (tally,) = CounterTallies(ledger.counters, ()).of(result, 0)
    assert tally.fields == ("route",)
    assert counts_of(tally) == {"/a": (30, 20)}


def test_excluded_requests_and_buckets_are_not_tallied():
    samples = {
        'shop_requests_total{route="/a",code="200"}': 7,
        'shop_requests_total{route="/health",code="500"}': 9,
        'shop_seconds_bucket{route="/a",code="200",le="+Inf"}': 7,
    }
    assert counts_of(tally_of(samples, excluded='route="/health"', duration="shop_seconds")) == {"/a": (7, 0)}


def test_the_fields_are_limited_and_labels_that_never_differ_take_no_room():
    samples = {}
    for value in "xy":
        labels = ",".join(f'a{number}="same",z{number:02}="{value}"' for number in range(20))
        samples[f'shop_requests_total{{code="200",server="{value}",{labels}}}'] = 1
    assert tally_of(samples).fields == ("server", "zone", "exported_server", *(f"z0{number}" for number in range(7)))
