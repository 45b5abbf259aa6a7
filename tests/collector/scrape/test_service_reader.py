"""Counts for each part of a service, from successive scrapes of its servers."""

import pytest

from fivenines_core.wire.categories import LATENCY_BOUNDS_MS
from fivenines_core.wire.latency_limit import buckets_within
from fivenines_core.wire.traffic import DEFAULT_PARTS_MAX
from tests.collector.scrape.service_ledger import Ledger, readings_of


def page(counts: dict[tuple[str, int], float], started: float | None = 900.0) -> str:
    """As client libraries write it."""
    start = (
        "" if started is None else f"# TYPE process_start_time_seconds gauge\nprocess_start_time_seconds {started}\n"
    )
    lines = [f'shop_requests_total{{code="{code}",route="{route}"}} {count}' for (route, code), count in counts.items()]
    return f"{start}# TYPE shop_requests_total counter\n" + "\n".join(lines) + "\n"


def test_growth_is_counted_by_part_with_failures_separate() -> None:
    """The first page is a baseline; a customer's own mistake is good unless the user excludes it."""
    ledger, strict = Ledger(), Ledger(excluded='code=~"4.."')
    for one in (ledger, strict):
        one.read(page({("/checkout", 200): 1000, ("/checkout", 500): 10}))
        one.read(page({("/checkout", 200): 1007, ("/checkout", 500): 12, ("/search", 404): 3}))
    assert ledger.counts == {"shop/checkout": {"success": 7, "server_fault": 2}, "shop/search": {"success": 3}}
    assert strict.counts["shop/search"] == {"customer_fault": 3}


def test_readings_name_server_and_zone() -> None:
    ledger = Ledger(part=None)
    ledger.read(page({("/", 200): 1}))
    (reading,) = readings_of(ledger.read(page({("/", 200): 2})))
    series = reading.series
    assert (series.source, series.host, series.zone, series.resource, series.operation) == (
        "server", "shop/10.0.1.5:9090", "az1", "shop/requests", "check",
    )  # fmt: skip


PLAIN = 'process_start_time_seconds 900\nshop_requests_total{code="200",route="/a b"} '


@pytest.mark.parametrize(
    "line",
    [
        'shop_requests_total{route="/a b",code="200"} %d 1395066363000',
        'shop_requests_total{code="200",route="/a b",} %d',
        '  shop_requests_total\t{ code = "200" , route = "/a b" }\t%d  ',
        'shop_requests_total{code="200",route="/a b"} %d.0 1520879607.789 # {trace_id="KOO5S4vxi0o"} 0.67\n# EOF',
        'shop_requests{code="200",route="/a b"} %de0',
        'shop_requests_total{code="200",route="/a b"} %d\r',
    ],
)
def test_every_way_to_write_a_sample_counts_the_same(line: str) -> None:
    """Order of labels, blanks, timestamps, exemplars, with or without _total: even if it changes from page to page."""
    ledger = Ledger()
    ledger.read(f"{PLAIN}5\n")
    ledger.read(f"process_start_time_seconds 900 {int(ledger.at)}000\n{line % 9}\n")
    assert ledger.counts == {"shop/a b": {"success": 4}}


def test_growth_that_could_not_be_written_is_counted_once_later() -> None:
    ledger = Ledger()
    ledger.read(page({("/a", 200): 10}))
    ledger.read(page({("/a", 200): 15}), is_written=False)
    ledger.read(page({("/a", 200): 17}))
    ledger.read(page({("/a", 200): 17}))
    assert ledger.counts == {"shop/a": {"success": 7}}


@pytest.mark.parametrize("has_start", [True, False])
def test_the_first_page_after_a_restart_counts_only_with_a_start_time(has_start: bool) -> None:
    """Without a start time, it could be a standby's page."""
    ledger = Ledger()
    ledger.read(page({("/a", 200): 1000, ("/b", 200): 50}, 900 if has_start else None))
    start = ledger.at + 1 if has_start else None
    ledger.read(page({("/a", 200): 3, ("/b", 200): 2}, start))
    ledger.read(page({("/a", 200): 13, ("/b", 200): 12}, start))
    counted = (13, 12) if has_start else (10, 10)
    assert ledger.counts == {"shop/a": {"success": counted[0]}, "shop/b": {"success": counted[1]}}


def test_processes_behind_a_load_balancer_count_once_each() -> None:
    """They respond in turn. Neither's history is counted, and no growth is counted twice."""
    ledger = Ledger()
    for more in range(3):
        ledger.read(page({("/a", 200): 1000 + 10 * more}, 900.0))
        ledger.read(page({("/a", 200): 500 + more}, 905.5))
    assert ledger.counts == {"shop/a": {"success": 22}}


def test_a_server_without_the_counter_is_unknown_until_it_has_it() -> None:
    """Its first request still counts. A server that only declares the counter is healthy."""
    ledger = Ledger()
    assert ledger.read("process_start_time_seconds 900\nother_total 5\n").problem == "no_such_counter"
    ledger.read(page({("/a", 200): 1}))
    ledger.read(page({("/a", 200): 4}))
    assert ledger.counts == {"shop/a": {"success": 4}}
    assert Ledger().read(page({})).problem == ""
    assert Ledger(total='shop_requests_total{env="prod"}').read(page({("/a", 200): 1})).problem == "no_such_counter"


def test_labels_that_no_sample_has_are_a_problem_and_nothing_is_counted() -> None:
    """Without the label for failures, everything would look healthy. ``!=""`` is for labels that only failures have."""
    for changes, missing in (({"part": "path"}, "path"), ({"bad": 'status=~"5.."'}, "status")):
        ledger = Ledger(**changes)
        ledger.read(page({("/a", 200): 1}))
        result = ledger.read(page({("/a", 200): 5}))
        assert (result.problem, result.detail, ledger.counts) == ("no_such_label", missing, {})
    ledger = Ledger(bad='error!=""')
    assert ledger.read(page({("/a", 200): 1})).problem == ""


def test_only_requests_that_match_total_are_counted() -> None:
    ledger = Ledger(total='shop_requests_total{code!="301"}')
    ledger.read(page({("/a", 200): 1, ("/a", 301): 1}))
    ledger.read(page({("/a", 200): 2, ("/a", 301): 9}))
    assert ledger.counts == {"shop/a": {"success": 1}}


def test_a_probed_route_is_counted() -> None:
    ledger = Ledger()
    ledger.read(page({("/health", 200): 1, ("/", 200): 1, ("/a", 200): 1}))
    ledger.read(page({("/health", 200): 9, ("/", 200): 9, ("/a", 200): 9}))
    assert ledger.counts == {"shop/health": {"success": 8}, "shop//": {"success": 8}, "shop/a": {"success": 8}}


def test_parts_beyond_the_limit_are_counted_together_and_reported() -> None:
    """Routes with ids in them; requests without a route are there, too."""
    ledger = Ledger()
    ledger.read(page({}))
    ledger.read(page({(f"/orders/{number}", 200): 1 for number in range(DEFAULT_PARTS_MAX + 50)} | {("", 500): 2}))
    assert len(ledger.counts) == DEFAULT_PARTS_MAX + 1
    assert ledger.counts["shop/other"] == {"success": 50, "server_fault": 2}
    assert ledger.parts.overflowed == 50


def durations(name: str, unit: float, **counts: int) -> str:
    """The buckets up to 0.1, 0.4 and 0.5 s, and all, of successes and failures: each holds those before it."""
    bounds = [0.1 * unit, 0.4 * unit, 0.5 * unit, "+Inf"]
    return "".join(
        f'{name}_bucket{{route="/a",code="{code[1:]}",le="{bound}"}} {count * place}\n'
        for code, count in counts.items()
        for place, bound in enumerate(bounds, start=1)
    )


@pytest.mark.parametrize(("name", "unit"), [("shop_request_seconds", 1), ("shop_request_duration_milliseconds", 1000)])
def test_durations_of_successes_are_in_the_ledgers_buckets(name: str, unit: float) -> None:
    """A bucket that covers several of the ledger's counts for the fastest; failures are left out."""
    ledger = Ledger(duration=name)
    ledger.read(page({("/a", 200): 4}) + durations(name, unit, c200=1))
    (reading,) = readings_of(
        ledger.read(page({("/a", 200): 12, ("/a", 500): 4}) + durations(name, unit, c200=3, c500=1))
    )
    assert {bound: count for bound, count in zip((*LATENCY_BOUNDS_MS, "more"), reading.latency, strict=True) if count} == {
        1: 2, 200: 2, 500: 2, 1000: 2,
    }  # fmt: skip


@pytest.mark.parametrize(("limit_ms", "expected"), [(250, (3, 4)), (400, (6, 1)), (10_000, (6, 1))])
def test_a_bucket_ends_at_the_services_latency_limit(limit_ms, expected):
    def histogram(factor):
        counts = {"0.1": 1, "0.25": 3, "0.4": 6, "10": 6, "+Inf": 7}
        buckets = (f'd_seconds_bucket{{code="200",route="/a",le="{le}"}} {n * factor}\n' for le, n in counts.items())
        return page({("/a", 200): 7 * factor}) + "".join(buckets)

    ledger = Ledger(duration="d_seconds", slow_ms=limit_ms)
    ledger.read(histogram(1))
    (reading,) = readings_of(ledger.read(histogram(2)))
    within = buckets_within(limit_ms)
    assert (sum(reading.latency[:within]), sum(reading.latency[within:])) == expected


def test_parts_max_raises_the_limit_and_the_counts_say_when_it_is_reached():
    def routes(count, value):
        return "".join(f'shop_requests_total{{code="200",route="r{n}"}} {value}\n' for n in range(count))

    ledger = Ledger(parts_max=300)
    ledger.read(routes(300, 1))
    (within,) = ledger.read(routes(300, 2)).by_part
    (beyond,) = ledger.read(routes(302, 3)).by_part
    assert (within.has_overflowed, beyond.has_overflowed) == (False, True)
    assert ledger.counts["shop/r299"] == {"success": 2}
    assert ledger.counts["shop/other"] == {"success": 6}


@pytest.mark.parametrize("end", ["", "\r", " ", " 1700000000000", "\t1700000000000", ' # {trace_id="a b"} 99'])
def test_a_known_sample_has_the_same_value_whatever_follows_it(end):
    ledger = Ledger()
    for value, after in ((1, ""), (3, end), (7, end), (8, "")):
        ledger.read(f'shop_requests_total{{code="200",route="a}} 5"}} {value}{after}\n')
    assert ledger.counts == {"shop/a} 5": {"success": 7}}


def test_the_route_requests_is_not_taken_for_an_undivided_service():
    ledger = Ledger()
    for value in (1, 2):
        ledger.read(page({("/requests", 200): value}))
    assert list(ledger.counts) == ["shop//requests"]


@pytest.mark.parametrize("bad", ['code!~"2.."', 'code!="200", route="/a"'])
def test_a_renamed_status_label_fails_no_request(bad):
    ledger = Ledger(bad=bad)
    for count in (10, 20):
        result = ledger.read(page({("/a", 200): count}).replace("code=", "status="))
    assert (result.problem, result.detail, ledger.counts) == ("no_such_label", "code", {})


def test_a_further_condition_of_bad_may_lack_its_label():
    assert not Ledger(bad='code!~"2..", method!="OPTIONS"').read(page({("/a", 200): 1})).problem


def test_one_of_two_labels_that_can_show_a_success_is_enough():
    ledger = Ledger(bad='code!~"2..", grpc_status!="0"')
    for count in (10, 17):
        ledger.read(page({("/a", 200): count, ("/a", 500): count}))
    assert ledger.counts == {"shop/a": {"success": 7, "server_fault": 7}}


def test_series_that_expire_even_within_a_burst_stop_no_counting():
    pages = (page({("/a", 500): n} | {(f"/idle{i}", 200): 3 for i in range(n, 40)}) for n in range(1, 40))
    ledger = Ledger()
    first = ledger.read(next(pages), is_written=False)
    first.confirm([next(pages) for _ in range(11)]).commit()
    assert [ledger.read(text).problem for text in pages] == [""] * 27
    assert ledger.counts == {"shop/a": {"server_fault": 38}}


@pytest.mark.parametrize("per_second", [1, 1000])
@pytest.mark.parametrize(("clock_error", "dated"), [(0, 59), (-3600, 60), (3600, 60)])
def test_growth_covers_the_time_between_the_samples_own_timestamps(per_second, clock_error, dated):
    """The page has no start time and stands still for a minute, as that of an OpenTelemetry Collector does."""
    start = 1_800_000_000
    ledger = Ledger()
    ledger.at = start
    first, second = ((start + clock_error + at) * per_second for at in (-1, 59))
    for _ in range(29):
        ledger.read(page({("/a", 200): f"90000 {first}"}, started=None))
    (counts,) = ledger.read(page({("/a", 200): f"95000 {second}", ("/a", 500): f"800 {second}"}, started=None)).by_part
    assert (counts.at - start, counts.covered_seconds) == (dated, 60)
    assert ledger.counts == {"shop/a": {"success": 5000, "server_fault": 800}}


def test_the_time_of_a_last_change_long_ago_does_not_stretch_a_failure():
    ledger = Ledger()
    ledger.read(page({("/a", 500): "1 100"}))
    (counts,) = ledger.read(page({("/a", 500): "50 1003"})).by_part
    assert counts.covered_seconds == 2


@pytest.mark.parametrize(("route", "probes_max"), [("/health", 2), ("/metrics", 0)])
def test_the_routes_say_how_many_requests_may_be_our_probes(route, probes_max) -> None:
    ledger = Ledger(probed_paths=["/health"], part=None)
    ledger.read(page({("/cart", 200): 10, (route, 200): 10}))
    (parts,) = ledger.read(page({("/cart", 200): 17, (route, 200): 12})).by_part
    assert parts.probes_max == probes_max
