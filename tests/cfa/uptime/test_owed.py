"""The engine records how far each source has been read, and which times it owes or has lost."""

import pytest

from cfa.uptime.owed import counted_sources, owed_by
from cfa.uptime.record import Loss
from cfa.uptime.recorder import UptimeRecorder
from fivenines.config import parse
from fivenines_core.model.spans import clip, union
from fivenines_core.wire.progress import ReadProgress
from fivenines_core.wire.series import TrafficTimes

SETTINGS = """
services:
  api:
    counters: {scrape: "127.0.0.1:9", total: requests_total, bad: 'code="500"'}
    clients: {log: pushed}
"""
INVENTORY = parse(SETTINGS, "fivenines.yaml").cfa.inventory
WITHOUT_REQUESTS = parse("services: {api: 'https://api.example/'}", "fivenines.yaml").cfa.inventory
PERIOD = (1_000, 2_000)
NEXT_PERIOD = (2_000, 3_000)


@pytest.fixture
def recorder():
    return UptimeRecorder(INVENTORY)


def report(recorder, target="api/one", at=2_500, **progress):
    recorder.record_progress("api", target, ReadProgress(source="servers", **progress), at)


def unread(recorder, period=PERIOD, inventory=INVENTORY, uptime_from=None):
    sources = counted_sources(inventory, ["api"], uptime_from)
    owed = (owed_by(recorder.watched.progress, inventory, source) for source in sources)
    return clip(union(span for each in owed for span in each.spans), *period)


def test_a_record_without_progress_has_nothing_unread(recorder):
    assert unread(recorder) == []


def test_an_unreadable_target_stays_where_it_was(recorder):
    report(recorder, until=1_500)
    report(recorder)
    assert unread(recorder) == [(1_500, 2_000)]
    assert unread(recorder, NEXT_PERIOD) == [NEXT_PERIOD]
    report(recorder, until=2_000)
    assert unread(recorder) == []


def test_a_target_that_is_unreadable_after_an_upgrade_was_read_as_far_as_its_service_was_watched(recorder):
    recorder.record_traffic("api", 0, 1_500)
    report(recorder)
    assert unread(recorder) == [(1_500, 2_000)]


def test_a_collector_that_has_lost_counts_goes_back(recorder):
    report(recorder, until=2_400)
    report(recorder, until=1_900)
    assert unread(recorder) == [(1_900, 2_000)]


def test_the_missed_time_is_unread_while_the_present_is_counted(recorder):
    report(recorder, until=2_500, owed=((1_800, 2_400),))
    report(recorder, "api/two", until=2_500)
    assert unread(recorder) == [(1_800, 2_000)]
    assert unread(recorder, (0, 1_000)) == []


def test_a_single_replica_is_not_waited_for(recorder):
    report(recorder, until=1_500)
    report(recorder, "api/two", until=2_500)
    assert unread(recorder) == []


def test_a_removed_source_owes_nothing(recorder):
    report(recorder, until=1_500)
    assert unread(recorder, inventory=WITHOUT_REQUESTS) == []


def test_a_pushed_source_is_read_up_to_its_latest_count_whatever_the_other_source_does(recorder):
    report(recorder, until=2_500)
    recorder.record_pushed("api", "clients", 1_690, 1_700)
    recorder.record_pushed("api", "clients", 1_190, 1_200)
    assert unread(recorder) == [(1_700, 2_000)]
    assert unread(recorder, uptime_from=("checks", "servers")) == []


def test_the_counts_of_a_polled_source_do_not_show_that_it_has_caught_up(recorder):
    report(recorder, until=1_500)
    recorder.record_pushed("api", "servers", 2_390, 2_400)
    assert unread(recorder) == [(1_500, 2_000)]


def lost(recorder):
    return union(span for loss in recorder.watched.lost.get("api", ()) for span in loss.spans)


@pytest.mark.parametrize("target", ["api/one", "api/its replacement"])
def test_a_source_that_goes_on_from_a_later_time_has_lost_the_time_between(recorder, target):
    report(recorder, until=1_500)
    report(recorder, target)
    assert unread(recorder) == [(1_500, 2_000)]
    report(recorder, target, since=2_300, until=2_400)
    report(recorder, target, until=2_500)
    assert (unread(recorder), lost(recorder)) == ([], [(1_500, 2_300)])


def test_a_pushed_source_that_replaces_another_loses_the_time_between_them(recorder):
    recorder.record_progress("api", "api/log", ReadProgress(source="clients", until=1_500), 1_500)
    recorder.record_pushed("api", "clients", 2_300, 2_310)
    assert lost(recorder) == [(1_500, 2_300)]


def test_nothing_is_lost_by_a_new_source_or_by_one_that_goes_on(recorder):
    report(recorder, since=1_200, until=1_500)
    report(recorder, since=1_450, until=2_400)
    assert lost(recorder) == []


def test_unreadable_lines_lose_the_time_since_the_last_reading(recorder):
    for read_until, unreadable_at in ((1_100, 1_300), (1_500, 1_990)):
        report(recorder, until=read_until)
        recorder.record_traffic("api", read_until - 100, read_until)
        times = TrafficTimes(service="api", source="servers", unreadable=((unreadable_at - 1, unreadable_at),))
        recorder.record_times(times, unreadable_at)
    report(recorder, until=2_200)
    recorder.record_traffic("api", 2_100, 2_200)
    assert lost(recorder) == [(1_100, 1_300), (1_500, 1_990)]


def test_an_unscraped_time_belongs_to_its_source(recorder):
    recorder.record_times(TrafficTimes(service="api", source="servers", unscraped=((1_500, 2_200),)), 2_500)
    assert recorder.watched.lost == {"api": [Loss("servers", "unscraped", "", [(1_500, 2_200)])]}
