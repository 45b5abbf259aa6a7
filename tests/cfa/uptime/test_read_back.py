"""Time that was read afterwards counts like any other, and opens no incident."""

from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from cfa.migrations.readers.made_up_slots import FailedRequests
from cfa.services import live
from cfa.uptime.record import WatchedTime
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import FeedEntry, PartReadings, TrafficTimes
from fivenines_core.wire.totals import sum_rows
from tests.cfa.detectors.traffic.story import TrafficStory
from tests.cfa.uptime.uptime_support import ALWAYS, END, START, clients, outage, parts_of, servers, timeline_of

READ_BACK = WatchedTime(traffic={"shop": ALWAYS}, read_back={"shop": {"servers": ALWAYS}})


def listed(timeline):
    return sorted((row.kind, row.downtime_seconds) for row in timeline.rows(START, END))


async def test_a_flawless_past_is_watched_and_no_estimate():
    figures = (await timeline_of([servers(0, 100, 0)], watched=READ_BACK)).uptime(START, END, 0.999)
    assert (figures.watched_seconds, figures.downtime_seconds, figures.uptime_estimated) == (END - START, 0, False)


async def test_the_worst_source_counts_once():
    rows = [servers(1, 200, 100), clients(1, 150, 150)]
    for outages in ([], [outage("checks", 300, 450)]):
        timeline = await timeline_of(
            rows, outages, watched=replace(READ_BACK, running=ALWAYS, services={"shop": ALWAYS})
        )
        assert timeline.uptime(START, END, 0.999).downtime_seconds == 150


async def test_a_small_tenant_has_its_own_outage():
    parts = await parts_of([servers(0, 30_000, 0), servers(0, 0, 40, "shop/elm")], watched=READ_BACK)
    assert listed(parts.timeline("elm")) == [("estimated", 300)]
    assert listed(parts.timeline("acme")) == []


@pytest.mark.parametrize("failed_in_gap", [0, 150, 300])
async def test_the_counts_decide_what_a_stop_within_a_recorded_outage_has_cost(failed_in_gap):
    rows = [servers(0, 0, 300), servers(1, 300 - failed_in_gap, failed_in_gap), servers(2, 0, 300)]
    failed = tuple(FailedRequests(START + at, START + at + 300, 300) for at in (0, 600))
    joined = FailedRequests(START + 300, START + 900, 300)  # a part keeps only the ends of a long outage apart
    recorded = outage("servers", 0, 900, failed=failed, failed_by_part={"acme": (failed[0], joined)})
    recorded = replace(recorded, parts={"acme": recorded.stretches})
    watched = replace(READ_BACK, read_back={"shop": {"servers": [(START + 300, START + 600)]}})
    service = await timeline_of(rows, [recorded], watched=watched)
    parts = await parts_of(rows, [recorded], watched=watched)
    assert service.uptime(START, END, 0.999).downtime_seconds == 600 + failed_in_gap
    assert parts.uptime("acme").downtime_seconds == 600 + failed_in_gap


def test_an_alert_does_not_claim_to_have_measured_a_stop():
    watched = replace(READ_BACK, read_back={"shop": {"servers": [(START + 300, START + 600)]}})
    assert watched.of_service("shop", START) == [(START, START + 300), (START + 600, END)]


def announce_outage(story, start):
    """Tell the engine of an interval in which all requests have failed."""
    spans = ((start, start + 300),)
    sums = PartReadings(series=servers(0, 0, 0, "api").series, at=start, counts={Outcome.SERVER_FAULT: {"acme": 9_000}})
    times = TrafficTimes(
        service="api", source="servers", watched=spans, read_back=spans, changed_since=start, past=(sums,)
    )
    sender = {"host": "collector", "zone": "", "source": Source.SERVER}
    story._plan(
        story.evaluator.step(FeedEntry(cursor=0, received_at=story.evaluator.at, traffic_times=times, **sender))
    )


def test_an_outage_that_has_just_been_read_back_opens_no_incident():
    story = TrafficStory()
    story.play(4)
    start = int(story.evaluator.at) - 305
    announce_outage(story, start)
    story.play(60)
    assert story.evaluator.recorder.watched.read_back == {"api": {"servers": [(start, start + 300)]}}
    assert (story.sent, story.downtime()) == ([], 0)


async def test_counts_that_had_seemed_final_are_read_again(monkeypatch):
    monkeypatch.setattr(live, "REFRESH_SECONDS", 0)
    monkeypatch.setattr(live, "COUNTS_REFRESH_SECONDS", 0)
    rows = []

    class Ledger:
        async def totals(self, kind, start, end, parts):
            return sum_rows(kind, [each for each in rows if start <= each.start < end])

        async def excluded_times(self):
            return []

    story = TrafficStory()
    story.play(4)
    now = story.evaluator.at
    engine = SimpleNamespace(evaluator=story.evaluator, config=story.config.cfa, now=lambda: now)
    uptime = live.LiveUptime(engine, None, [Ledger()])
    await uptime.read_ledger()
    for days in (3, 9, 5):
        rows.append(replace(servers(0, 0, 9_000, "api/acme"), start=interval_of(now - days * 86_400)))
        announce_outage(story, rows[-1].start)
        assert uptime.calculator().timeline("api").uptime(rows[-1].start, rows[-1].start + 300, 0.999).uptime is None
        await uptime.read_ledger()
        assert uptime.calculator().timeline("api").uptime(now - 30 * 86_400, now, 0.999).downtime_seconds == 300 * len(
            rows
        )
