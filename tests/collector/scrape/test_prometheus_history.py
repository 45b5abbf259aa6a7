"""The history of counters becomes five-minute counts, wherever its ranges are cut."""

from collections import Counter
from itertools import pairwise

import pytest

from collector.config.scrape import ServiceCounters
from collector.ingest.named_parts import NamedParts
from collector.scrape.history_samples import SampleWindow
from collector.scrape.prometheus_history import HistoryCounter
from collector.scrape.prometheus_response import QuerySeries
from fivenines_core.wire.interval import BAD_MINUTE_SHARE
from fivenines_core.wire.slots import FAILED_SLOTS, ONE_REQUEST
from tests.collector.scrape.service_ledger import TARGET

START = 1_800_000_000
ERRORS = {"bad": None, "errors": "errors_total"}


def series(values, code="200", *, first=0, every=300, name="requests_total", **labels):
    """Return a series. A value of None is a missing sample."""
    samples = [(float(START + first + every * n), float(value)) for n, value in enumerate(values) if value is not None]
    return QuerySeries({"__name__": name, "instance": "a", "tenant": "acme", "code": code} | labels, samples)


def read(*all_series, since=0, until=3000, **changes):
    settings = {"service": "shop", "total": "requests_total", "bad": 'code=~"5.."', "part": "tenant"} | changes
    counters = ServiceCounters(**settings)
    counter = HistoryCounter(counters, TARGET, NamedParts("shop", counters), ["replica"], BAD_MINUTE_SHARE)
    window = SampleWindow(START + until)
    window.extend_back(0, all_series)
    return counter.count(window.all_series(), (START + since, START + until))


def counted(*all_series, **options):
    """Return the good and the failed requests by the start of their interval."""
    return {start - START: (good, failed) for start, _, good, failed, _ in read(*all_series, **options).rows.tolist()}


def test_an_increase_belongs_to_the_interval_that_its_sample_ends():
    assert counted(series([100, 110, 130]), series([7, 7, 9], "500")) == {0: (10, 0), 300: (20, 2)}


def test_excluded_requests_are_left_out():
    assert counted(series([100, 110]), series([7, 9], "404"), excluded='code="404"') == {0: (10, 0)}


def test_a_reset_counts_from_zero_and_a_dip_does_not():
    assert counted(series([100, 110, 4, 9], every=60)) == {0: (19, 0)}
    assert counted(series([100, 110, 108, 115], every=60)) == {0: (15, 0)}


def test_a_series_that_is_born_with_its_first_failures_counts_them():
    assert counted(series([100, 110, 110]), series([None, None, 6], "500")) == {0: (10, 0), 300: (0, 6)}


def test_a_newly_discovered_process_brings_no_history():
    assert counted(series([5, 5, 5]), series([None, 900, 901], "500", instance="b")) == {300: (0, 1)}


@pytest.mark.parametrize("failures", [2, 19, 20, 25])
def test_a_series_that_is_born_again_after_a_restart_counts_whole(failures):
    assert counted(series([100, 3, 3]), series([20, None, failures], "500")) == {0: (3, 0), 300: (0, failures)}


def test_a_series_that_only_vanished_has_not_been_reset():
    assert counted(series([100, 103, 103]), series([20, None, 21], "500")) == {0: (3, 0), 300: (0, 1)}


def test_a_pair_of_servers_counts_once_by_the_one_without_a_hole():
    pair = series([10, None, None, 70], replica="0"), series([10, 20, 40, 70], replica="1")
    assert counted(*pair) == {0: (10, 0), 300: (20, 0), 600: (30, 0)}


def test_a_server_that_replaces_another_goes_on_from_its_counts():
    pair = series([10, 20, 40], replica="0"), series([70, 70, 70, 71], first=900, replica="1")
    assert counted(*pair) == {0: (10, 0), 300: (20, 0), 600: (30, 0), 1500: (1, 0)}


def test_errors_are_taken_off_a_total_that_holds_them():
    both = series([100, 110]), series([None, 4], name="errors_total")
    assert counted(*both, **ERRORS) == {0: (6, 4)}
    assert counted(*both, errors="errors_total") == {0: (10, 4)}


def test_errors_from_before_their_total_existed_are_no_outage():
    counts = read(series([1, 50], name="errors_total"), **ERRORS)
    assert (counts.rows.size, counts.watched) == (0, [])


def test_the_time_before_a_counter_got_its_labels_is_unwatched():
    counts = read(series([100, 110]), part="customer")
    assert (counts.rows.size, counts.watched) == (0, [])


def test_the_requests_of_a_hole_are_spread_over_it():
    ran_on = series([100, None, None, 130])
    assert counted(ran_on) == {0: (10, 0), 300: (10, 0), 600: (10, 0)}
    assert read(ran_on, until=900).watched == [(START, START + 900)]


def test_a_hole_is_stored_in_one_piece():
    counts = read(series([90, 100, None, None, 130, 140]), until=1500)
    assert [piece.span[0] - START for piece in counts.pieces(rows_max=1)] == [300, 0]


def test_a_hole_that_ends_in_a_restart_is_unwatched():
    restarted = series([100, None, None, 3, 9])
    assert counted(restarted) == {600: (3, 0), 900: (6, 0)}
    assert read(restarted, until=1200).watched == [(START + 900, START + 1200)]


def restarted_in_a_hole(good, failed):
    """Read a process that serves a request a second, and has these counts after a hole from 600 to 6,600."""
    hole = [None] * 19
    successes = series([90_000, 90_300, 90_600, *hole, good, good + 300])
    return read(successes, series([0, 0, 0, *hole, failed, failed], "500"), until=6_900)


def test_the_requests_after_a_restart_in_a_hole_are_spread_over_the_time_that_they_usually_take():
    counts = restarted_in_a_hole(good=2_400, failed=600)
    failing = {start - START: (good, failed) for start, _, good, failed, _ in counts.rows.tolist() if failed}
    assert failing == dict.fromkeys(range(3_600, 6_600, 300), (240, 60))
    assert counts.watched == [(START, START + 660), (START + 3_600, START + 6_900)]


def test_the_first_failures_of_a_process_that_was_dead_are_not_spread_over_that_time():
    counts = restarted_in_a_hole(good=10, failed=40)
    assert {start - START: failed for start, _, _, failed, _ in counts.rows.tolist() if failed} == {6_300: 40}
    assert counts.watched == [(START, START + 660), (START + 6_600, START + 6_900)]


def test_nothing_is_spread_after_the_restart_of_a_process_without_a_usual_rate():
    assert counted(series([9_000, 9_000, None, None, 900])) == {900: (900, 0)}


STORIES = {
    "restart": [series([50, 60, 70, 2, 8, 9, 30], every=100), series([None, 4, 4, None, None, 5, 6], "500", every=100)],
    "replaced pod": [series([50, 60, 70], every=100), series([0, 5, 9, 20], first=250, every=100, instance="b")],
    "pair": [series(range(1000 + at, 1600, 60), first=at, every=60, replica=str(at)) for at in (-50, -20)],
}


@pytest.mark.slow
@pytest.mark.parametrize("story", STORIES)
def test_the_counts_do_not_depend_on_where_ranges_are_cut(story):
    def total(*cuts):
        sums = Counter()
        for since, until in pairwise((0, *cuts, 600)):
            for good, failed in counted(*STORIES[story], since=since, until=until).values():
                sums.update(good=good, failed=failed)
        return sums

    for cut in range(25, 600, 25):
        assert total(cut) == total(), cut


@pytest.mark.parametrize("earlier_failures", [20, None], ids=["born again", "born"])
def test_the_first_failures_after_a_restart_get_the_slots_of_their_scrape(earlier_failures):
    good = series([100, *range(20)], every=60)
    failed = series([earlier_failures, *[None] * 11, 6], "500", every=60)
    slots = read(good, failed, until=1200).slots
    in_interval = slots.take(slots.start == START + 600)
    assert in_interval.counts[FAILED_SLOTS].T.tolist() == [[0] * 6 + [ONE_REQUEST] * 6 + [0] * 18] * 2


def test_healthy_parts_have_slots_only_where_another_range_may_add_failures():
    failing = series(range(0, 2_100, 100), "500", every=60)
    slots = read(failing, series(range(21), every=60, tenant="globex"), until=1200).slots
    is_healthy = [slots.keys[key].resource == "shop/globex" for key in slots.key]
    assert slots.start[is_healthy].tolist() == [START, START + 900]


def test_samples_that_are_no_counts_are_left_out():
    assert counted(series([100, "nan", -1, "inf", 130], every=60)) == {0: (30, 0)}


@pytest.mark.parametrize("successes", [(3300, 3000, 2800), (90_000, 41_000, 3000)])
def test_workers_that_respond_in_turn_are_neither_counted_nor_watched(successes):
    good = [count + 5 * n for n, count in enumerate(successes * 60)]
    past = read(series(good, every=15), series([52, 14, 33] * 60, "500", every=15))
    assert (past.rows.tolist(), list(past.watched)) == ([], [])


def test_a_crash_loop_is_counted():
    assert counted(series([0, *[3, 200, 400] * 6], "500", every=15)) == {0: (0, 2400)}
