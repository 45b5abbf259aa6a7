"""Workers that respond in turn, crash loops, series that come and go, and instances that are scraped twice."""

import random

import pytest

from collector.scrape.prometheus_reader import PrometheusSurvey
from collector.scrape.replicas import INDISTINCT
from tests.collector.scrape.prometheus_samples import response, series, through_prometheus
from tests.collector.scrape.service_ledger import TARGET, Ledger, readings_of

SIMILAR = [(3300, 52), (3000, 14), (2800, 33), (2900, 21)]
UNEVEN = [(90_000, 52), (41_000, 14), (9_000, 33), (3_000, 0)]


def workers(counts, scrapes=60, seed=1):
    """Return the successes and old failures of the worker that responds at each scrape."""
    chosen = random.Random(seed).choices(counts, k=scrapes)
    return [good + 5 * n for n, (good, _) in enumerate(chosen)], [bad for _, bad in chosen]


def follow(ledger, every, *counters, first=0):
    """Read a response after each scrape. A counter is its values, with None where it is missing, and its labels."""
    results = []
    for newest in range(first, len(counters[0][0])):
        recent = range(max(0, newest + 1 - 120 // every), newest + 1)
        shown = [
            series({1000 + every * n: values[n] for n in recent if values[n] is not None}, **labels)
            for values, labels in counters
        ]
        ledger.at = 1000 + every * newest
        results.append(ledger.read(response(*(each for each in shown if each["values"]))))
    return results


def process(good, bad, **labels):
    return (good, labels), (bad, {"code": "500", **labels})


@pytest.mark.parametrize("counts", [SIMILAR, UNEVEN])
def test_workers_are_withheld_at_first_sight(counts):
    ledger = through_prometheus()
    results = follow(ledger, 5, *process(*workers(counts)), first=23)
    assert {result.problem for result in results} == {INDISTINCT}
    assert "multiprocess" in results[0].detail
    assert not ledger.counts


@pytest.mark.parametrize("counts", [SIMILAR, UNEVEN])
def test_workers_are_remembered_with_one_scrape_a_minute(counts):
    results = follow(through_prometheus(), 60, *process(*workers(counts)))
    assert all(result.problem == INDISTINCT and not readings_of(result) for result in results[20:])


def test_other_instances_count_beside_workers():
    ledger = through_prometheus()
    failing = (list(range(60)), {"instance": "b:1", "code": "500"})
    last = follow(ledger, 5, *process(*workers(SIMILAR)), failing, first=23)[-1]
    assert (last.problem, last.withheld, last.instances.unreadable) == ("", ("a:1",), ("a:1",))
    assert ledger.counts == {"shop/a": {"server_fault": 36}}


def test_counting_resumes_after_workers_have_begun_to_share_their_counters():
    good, bad = workers(SIMILAR, 30)
    results = follow(through_prometheus(), 15, *process([*good, *range(45)], [*bad, *range(45)]))
    assert results[29].problem == INDISTINCT
    assert not results[-1].problem
    assert readings_of(results[-1])


@pytest.mark.parametrize("every", [5, 60])
@pytest.mark.parametrize(
    "lives",
    [[3, 400], [3, 400, 2, 404, 4, 398], [40, 38, 41, 30], [3000, 18_000, 33_000, 5000, 20_000, 36_000, 900, 16_000]],
)
def test_a_crash_loop_counts_and_is_only_doubted(lives, every):
    values = (lives * 20)[:8] if max(lives) > 1000 else lives * 10
    results = follow(through_prometheus(), every, *process(values, values))
    assert not any(result.withheld for result in results)
    assert any(map(readings_of, results[-4:]))
    assert len(values) == 8 or any("fall again and again" in doubt for doubt in results[-1].survey().doubts)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_a_busy_crash_loop_is_not_withheld(seed):
    chance, values = random.Random(seed), []
    while len(values) < 60:
        first = chance.randrange(5000)
        values += [first + 5000 * n for n in range(chance.choice((2, 3)))]
    assert not any(result.withheld for result in follow(through_prometheus(), 15, *process(values, values)))


def test_one_restart_and_a_server_that_is_slightly_behind_raise_no_doubt():
    restart = [9000, 9100, 150, 250, 350, 450], [5, 5, None, None, 6, 9]
    behind = [9000 + 50 * n - 60 * (n % 2) for n in range(30)], [7] * 30
    for good, bad in (restart, behind):
        results = follow(through_prometheus(), 5, *process(good, bad))
        assert not any(result.withheld or result.survey().doubts for result in results)


RETURNS = [([0, 20, None, None, 15, 15], 35), ([0, 3, None, None, 3, 3], 3), ([0, 20, *[None] * 30, 15], 35)]


@pytest.mark.parametrize(("bad", "counted"), RETURNS)
def test_a_series_that_comes_and_goes_in_prometheus(bad, counted):
    ledger = through_prometheus()
    last = follow(ledger, 15, *process(range(1000, 1000 + len(bad)), bad))[-1]
    assert ledger.counts == {"shop/a": {"success": len(bad) - 1, "server_fault": counted}}
    assert "comes and goes" in last.survey().doubts[-1]


@pytest.mark.parametrize(("bad", "counted"), RETURNS)
def test_a_series_that_comes_and_goes_on_a_page(bad, counted):
    ledger = Ledger()
    for good, failed in enumerate(bad):
        text = f'process_start_time_seconds 5\nshop_requests_total{{route="/a",code="200"}} {1000 + good}\n'
        if failed is not None:
            text += f'shop_requests_total{{route="/a",code="500"}} {failed}\n'
        last = ledger.read(text)
    assert ledger.counts == {"shop/a": {"success": len(bad) - 1, "server_fault": counted}}
    assert "comes and goes" in last.survey().doubts[-1]


@pytest.mark.parametrize(("other", "is_doubted"), [({}, True), ({"instance": "b:1"}, False), ({"pod": "b"}, False)])
def test_one_instance_under_two_jobs_is_doubted(other, is_doubted):
    result = through_prometheus().read(response(series({100: 5}), series({101: 5}, job="shop-headless", **other)))
    assert any("jobs shop and shop-headless" in doubt for doubt in result.survey().doubts) == is_doubted


def test_a_pair_of_servers_is_surveyed_once():
    ledger = through_prometheus()
    reader = PrometheusSurvey(ledger.counters, TARGET, ledger.parts, ["prometheus_replica"])
    text = response(series({100: 50}, prometheus_replica="0"), series({103: 53}, prometheus_replica="1"))
    assert list(reader.parse(text).counters.values()) == [53]
    assert ledger.read(text).survey().size == 1


@pytest.mark.parametrize("total", ["shop_seconds", "shop_seconds_count"])
def test_a_native_histogram_is_named_while_running(total):
    ledger = through_prometheus(total=total)
    assert any("%22shop_seconds%22" in url for url in ledger.reader.urls)
    result = ledger.read(response({"metric": {"__name__": "shop_seconds"}, "histograms": [[100, {"count": "3"}]]}))
    assert result.problem == "no_such_counter"
    assert "shop_seconds is a native histogram" in result.warning


def with_starts(good, bad, starts):
    return *process(good, bad), (starts, {"__name__": "process_start_time_seconds"})


@pytest.mark.slow
@pytest.mark.parametrize(
    "starts", [(100, 100.1, 900), (100, 100.1, 100.2)], ids=["one was replaced", "forked together"]
)
@pytest.mark.parametrize("seed", range(10))
def test_small_and_uneven_workers_are_known_by_their_start_times(starts, seed):
    turns = random.Random(seed).choices(range(3), k=60)
    good = [(409, 250, 20)[worker] + n for n, worker in enumerate(turns)]
    bad = [(60, 30, 0)[worker] for worker in turns]
    ledger = through_prometheus()
    results = follow(ledger, 5, *with_starts(good, bad, [starts[worker] for worker in turns]), first=23)
    assert all(result.withheld for result in results)
    assert not ledger.counts
    assert any("process_start_time_seconds" in url for url in ledger.reader.urls)


def test_a_regular_crash_loop_is_known_by_its_start_times():
    values = [200, 400, 600] * 20
    results = follow(through_prometheus(), 2, *with_starts(values, values, [900 + n // 3 * 6 for n in range(60)]))
    assert not any(result.withheld for result in results)
    assert any(map(readings_of, results[-3:]))


def test_a_main_series_that_expires_is_no_worker():
    good = [200, 400, None, None] * 15
    results = follow(through_prometheus(), 5, *with_starts(good, [1] * 60, [100] * 60))
    assert not any(result.withheld for result in results)


def test_start_times_are_not_asked_for_while_nothing_falls():
    ledger = through_prometheus()
    follow(ledger, 5, *process(range(10), range(10)))
    assert not any("process_start_time_seconds" in url for url in ledger.reader.urls)
