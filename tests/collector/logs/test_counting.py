"""What the settings make of lines, which times they watch, and when a log cannot be trusted."""

import json
import pickle
from datetime import UTC, datetime
from zoneinfo import ZoneInfo

import pytest

from collector.logs import time_limit
from collector.logs.lines.parsing import LogParser
from collector.logs.lines.streams import Block
from collector.logs.local_times import LocalTimes
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS
from tests.collector.logs.stored_log import BEGIN, LATE_SECONDS, Pushed, lines, once

SLOW_PATTERN = "(a+)+b"
YEARS = 800 * 86_400

# --- Settings ---


def test_total_selects_the_lines_of_the_service_and_only_they_watch_it():
    log = Pushed(total='host=~"a|b"')
    log.serve("a b c", 0)
    log.serve("c", 10, status=503)
    assert (log.good, log.failed, log.left_out, log.watched) == (once("a b"), {}, {}, [(0, 1)])


def test_bad_replaces_5xx_but_a_request_without_a_response_still_fails():
    log = Pushed(bad=['status="429"', 'status="503"'])
    for status in ("200", "429", "499", "501", "503", "000"):
        counted = log.serve(f"s{status}", 0, status=status)
    assert log.failed == once("s429 s499 s503 s000")
    assert counted.statuses.good == once("200 501")


@pytest.mark.parametrize("bad", ['code="503"', 'code!="200"'])
def test_with_a_misspelt_field_in_bad_the_status_decides(bad):
    log = Pushed(bad=bad)
    (warning,) = log.push(lines("a") + lines("b", status=503)).warnings
    assert "no line has the field code" in warning
    assert (log.good, log.failed) == (once("a"), once("b"))


def test_excluded_wins_over_bad_and_our_probes_are_no_requests():
    log = Pushed(bad='status="503"', excluded='path="/health"')
    log.push(lines("a") + lines("a", status=503, path="/health") + lines("a", agent="fivenines-canary"))
    assert (log.good, log.failed, log.left_out) == (once("a"), {}, once("a"))


def test_good_makes_a_4xx_a_success_and_hides_no_failure():
    log = Pushed(good='status!="429"')
    log.push(lines("a", status=404) + lines("a", status=429) + lines("b", status=503))
    assert (log.good, log.failed, log.left_out) == (once("a"), once("b"), once("a"))


def test_only_a_4xx_that_is_nothing_else_is_a_refusal():
    log = Pushed(good='status="404"', bad='status=~"5..|429"', excluded='path="/health"')
    text = "".join(lines("a b", status=status) for status in (200, 401, 404, 429, 499, 503))
    text += lines("a", status=403, path="/health") + lines("a", status=403, agent="fivenines-canary")
    (reading,) = log.push(text).submission.by_part
    assert (reading.refusals, reading.refused_successes) == ({"HTTP 401": 2}, {})
    assert reading.refusals_by_part == {"HTTP 401": {"a": 1, "b": 1}}


def test_refusals_alone_reach_the_feed_each_at_its_time():
    text = lines("a a", BEGIN - 10, status=404) + lines("a", status=401)
    readings = Pushed().push(text).submission.by_part
    assert [(each.at, each.refusals) for each in readings] == [(BEGIN - 10, {"HTTP 404": 2}), (BEGIN, {"HTTP 401": 1})]


def test_rare_statuses_of_refusals_count_together():
    text = lines("a a", status=451) + "".join(lines("a", status=status) for status in range(400, 420))
    (reading,) = Pushed().push(text).submission.by_part
    assert (len(reading.refusals), sum(reading.refusals.values())) == (8, 22)
    assert reading.refusals["HTTP 451"] == 2


def test_a_slow_success_fails_unless_it_is_a_websocket():
    log = Pushed(fails_after_seconds=30)
    counted = log.push(lines("a", ms=29_999) + lines("b", ms=30_000) + lines("c", ms=90_000, status=101))
    assert (log.good, log.failed) == (once("a c"), once("b"))
    assert counted.submission.by_part[0].statuses == {"too slow": {"b": 1}}


def test_only_successes_have_a_latency_and_a_bucket_includes_its_bound():
    text = lines("a a", ms=100) + lines("a", ms=101) + lines("a", status=503) + lines("a", status=101)
    (reading,) = Pushed().push(text).submission.by_part
    assert {LATENCY_BOUNDS_MS[index]: n for index, n in enumerate(reading.latency["a"]) if n} == {100: 2, 200: 1}


def test_a_mapping_names_the_keys_of_json_lines():
    keys = {"time": "t", "status": "reply.code", "duration_ms": "took", "tenant": "org"}
    log = Pushed(format=keys, part="tenant", fails_after_seconds=1)
    for org, code, took in (("a", 200, 999), ("b", 200, 1000), ("c", 500, 1)):
        log.push(json.dumps({"t": BEGIN * 1000, "reply": {"code": code}, "took": took, "org": org}))
    assert (log.good, log.failed) == (once("a"), once("b c"))


def test_a_host_that_vanishes_from_the_format_is_a_problem_until_it_is_back():
    log = Pushed()
    log.serve("a", 0)
    counted = log.serve("a " * 100, 5, name="combined")
    assert counted.problem.code == "no_such_field"
    assert "log_format tenants" in counted.warnings[-1]
    assert log.serve("a", 10).problem is None


def test_the_probes_of_another_service_watch_nothing():
    log = Pushed(total='host="a"')
    assert log.serve("b", 0, agent="fivenines-canary").warnings == ("total has matched no line so far",)
    assert log.watched == []


def test_one_late_server_among_punctual_ones_is_pointed_out():
    log = Pushed()
    (warning,) = log.push(lines("a") + lines("b", BEGIN - 3600)).warnings
    assert "over 90 seconds old" in warning
    assert log.serve("a", 60).warnings == ()


def test_a_shipper_that_falls_silent_while_it_fails_is_missed_until_it_is_back():
    log = Pushed()
    log.push(lines("a " * 10, status=503), shipper="second")
    log.push(lines("a", status=500), shipper="one with a stray error")
    log.restart()
    assert log.serve("a", 5).lost_writers == ("second",)
    assert log.push(lines("a", BEGIN + 10), BEGIN + 10, "second").lost_writers == ()


def test_a_small_good_batch_just_before_a_shipper_stalls_is_no_recovery():
    log = Pushed()
    log.push(lines("a " * 10, status=503), shipper="second")
    log.push(lines("b", BEGIN + 1), BEGIN + 1, "second")
    assert log.serve("a", 6).lost_writers == ("second",)


def test_one_shipper_that_stays_late_is_a_problem():
    log = Pushed()
    for second in range(0, 35, 5):
        log.push(lines("a", BEGIN + second - 150), BEGIN + second, "second")
        problem = log.serve("a", second).problem
    assert "second is 2 min 30 s behind" in problem.detail


def test_successes_prove_nothing_once_the_durations_for_fails_after_are_gone():
    log = Pushed(fails_after_seconds=5, part=None)
    log.serve("a", 0)
    assert log.serve("a " * 5, 5, name="combined").problem.code == "no_such_field"
    assert (log.good.total(), log.watched) == (1, [(0, 1)])


def test_a_log_without_hosts_is_a_problem_but_its_failures_count():
    log = Pushed()
    assert log.serve("a", 0, name="combined", status=503).problem.code == "no_such_field"
    assert log.failed == once("other")


@pytest.mark.parametrize("part", ["host", "path"])
def test_no_client_address_or_query_string_leaves_the_worker(part):
    counted = Pushed(part=part).push(lines("a", client="marker", path="/cart?marker", status=500) + "marker")
    assert b"marker" not in pickle.dumps(counted)


@pytest.mark.parametrize("setting", [{"part_pattern": SLOW_PATTERN}, {"excluded": f'host=~"{SLOW_PATTERN}"'}])
def test_a_slow_pattern_is_reported_and_hides_no_failure(setting):
    log = Pushed(**setting)
    (warning,) = log.serve("a" * 50, 0, status=503).warnings
    assert "too slow" in warning
    assert log.failed.total() == 1


@pytest.mark.slow
def test_a_flood_of_slow_values_does_not_stop_a_known_tenant_from_being_counted(monkeypatch):
    """At the limit for each value, these would take longer than the collector waits for its worker."""
    monkeypatch.setattr(time_limit, "BLOCK_SECONDS", 0.2)
    log = Pushed(part_pattern=SLOW_PATTERN)
    log.serve("ab", 0)
    log.serve(" ".join(f"{'a' * 50}{number}" for number in range(3_000)) + " ab", 5, status=503)
    log.serve("aab", 10, status=503)
    assert log.failed == {"other": 3_000, "a": 1, "aa": 1}


# --- Times ---


def test_five_minutes_without_a_line_are_unwatched_across_restarts():
    log = Pushed()
    for second in (0, 300, 601, 610):
        log.serve("a", second)
        log.restart()
    log.serve("", 700)
    assert log.watched == [(0, 301), (601, 611)]


def test_old_lines_keep_their_interval_and_share_no_reading_with_fresh_ones():
    times = [BEGIN - age for age in (0, 7_201, 7_200, 91, 90)]
    submission = Pushed().push("".join(lines("a", at, status=503) for at in times)).submission
    assert [reading.at for reading in submission.by_part] == sorted(times)
    assert submission.traffic_times.changed_since == min(times)
    assert submission.traffic_times.read_back == ((BEGIN - 7_201, BEGIN - 7_199), (BEGIN - 91, BEGIN - 90))


@pytest.mark.parametrize("age", [60, 600, 86_400])
def test_no_reading_spans_two_slots_however_old_its_lines_are(age):
    text = "".join(lines("a", BEGIN - age + second) for second in (31, 6, 10, 9))
    readings = Pushed().push(text).submission.by_part
    assert [(each.at - BEGIN + age, each.covered_seconds) for each in readings] == [(9, 4), (10, 1), (31, 1)]


def test_a_line_that_is_written_during_a_read_keeps_its_time():
    (reading,) = Pushed().push(lines("a", BEGIN + 10), BEGIN + 9.9).submission.by_part
    assert reading.at == BEGIN + 10


def test_a_line_from_a_clock_that_is_a_little_ahead_counts_now():
    (reading,) = Pushed().push(lines("a", BEGIN + 200)).submission.by_part
    assert reading.at == BEGIN


@pytest.mark.parametrize("pattern", ["%d/%b/%Y:%H:%M:%S", "%Y-%m-%dT%H:%M:%S"])
@pytest.mark.parametrize("day", [(2024, 3, 31), (2024, 10, 27)])
def test_times_without_an_offset_are_right_while_summer_time_begins_or_ends(day, pattern):
    zone = ZoneInfo("Europe/Berlin")
    midnight = int(datetime(*day, tzinfo=UTC).timestamp())
    for now in range(midnight, midnight + 3 * 3_600, 600):
        for at in (now - 30, now):
            text = f'{{"time":"{datetime.fromtimestamp(at, zone).strftime(pattern)}","status":200}}\n'
            (lines,) = LogParser(()).parse(Block(text)).requests
            assert LocalTimes(zone).ended_at(lines, now) == [at]


# --- Problems ---


@pytest.mark.parametrize("others", ["", "b"], ids=["all lines", "its own lines"])
def test_a_busy_log_that_falls_silent_is_a_problem_across_a_restart(others):
    log = Pushed(total='host="a"')
    for second in range(0, 301, 30):
        log.serve("a " * 30, second)
    assert log.serve(others, 599).problem is None
    log.restart()
    assert log.serve(others, 600).problem.code == "no_lines"
    assert log.serve("a", 605).problem is None


def test_a_quiet_log_may_be_silent():
    log = Pushed()
    log.serve("a", 0)
    assert log.serve("", 86_400).problem is None


@pytest.mark.parametrize(
    "unreadable", ["what?\n", lines("a", BEGIN + YEARS), lines("a", BEGIN - LATE_SECONDS)], ids=["text", "ahead", "old"]
)
def test_among_many_unreadable_lines_the_others_prove_no_health(unreadable):
    log = Pushed()
    log.serve("a", 0)
    log.push(unreadable * 10 + lines("b " * 10, BEGIN + 10), BEGIN + 10)
    log.restart()
    assert log.serve("", 15).problem.code == "unreadable_lines"
    assert log.serve("a " * 100, 20).problem is None
    assert (log.good, log.watched) == ({"a": 101}, [(0, 1), (20, 21)])


def test_among_many_unreadable_lines_the_others_still_prove_an_outage():
    log = Pushed()
    log.push("what?\n" * 10 + lines("a a", status=503))
    assert log.failed == {"a": 2}


def test_the_time_since_the_last_trusted_line_is_unreadable_and_no_silence():
    log = Pushed()
    assert log.serve("a", 0).submission.traffic_times.unreadable == ()
    assert log.push("what?\n" * 10, BEGIN + 60).submission.traffic_times.unreadable == ((BEGIN + 1, BEGIN + 60),)


def test_a_few_unreadable_lines_are_no_problem():
    log = Pushed()
    assert log.push("what?\n" * 3 + lines("a")).problem is None
    assert log.good == once("a")


def test_a_clock_that_is_far_ahead_hides_no_failure_and_is_named_until_it_is_right():
    log = Pushed()
    for second in range(0, 35, 5):
        now = BEGIN + second
        counted = log.push(lines("a", now) + lines("b", now + 480, status=503), now, "second")
        assert [reading.at for reading in counted.submission.by_part] == [now]
        assert (counted.problem is None) == (second < 30)
    assert (log.good, log.failed, log.unreadable) == ({"a": 7}, {"b": 7}, 0)
    log.restart()
    problem = log.push(lines("a", BEGIN + 35), BEGIN + 35, "second").problem
    assert problem.detail.startswith("second is 8 min ahead")
    assert problem.is_about_time
    assert not problem.may_hide_failures
    assert log.push(lines("b", BEGIN + 90), BEGIN + 90, "second").problem is None


def test_one_server_in_ten_with_misread_times_is_not_left_out_silently():
    counted = Pushed().push(lines("a " * 90) + lines("b " * 10, BEGIN + YEARS))
    assert counted.problem is None
    assert "not counted" in counted.warnings[0]


def test_lines_that_keep_coming_too_late_to_page_count_but_are_a_problem():
    log = Pushed()
    assert log.push(lines("a"), BEGIN + 3_600).problem is None
    assert log.push(lines("a", BEGIN + 30), BEGIN + 3_630).problem.code == "late_lines"
    assert log.serve("a", 3_635).problem is None
    assert log.good == {"a": 3}


def test_a_quiet_service_in_a_shared_log_is_not_late_after_catching_up():
    log = Pushed(total='host="a"')
    log.push(lines("a"), BEGIN + 600)
    assert log.serve("b", 700).problem is None
