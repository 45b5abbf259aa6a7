"""The usual shares that the ledger's half hours give."""

from math import isnan

import numpy as np
import pytest

from cfa.detectors.traffic.failures.past_shares import PastCounts
from cfa.detectors.traffic.model.report import WHOLE
from cfa.engine.usual_shares import outage_times
from cfa.migrations.readers.traffic_outages import OldOutage
from cfa.uptime.record import FailingTime
from cfa.uptime.recorder import UptimeRecorder
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.categories import Level, OperationClass, Outcome, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.totals import KINDS, TotalKey, Totals
from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory, failing
from tests.cfa.migrations.old_outages import migrated


def totals(failed):
    """Return a thousand requests of each part, of which so many have ``failed``."""
    fields = {"source": Source.SERVER, "level": Level.ATTEMPT, "operation": OperationClass.CHECK}
    keys = tuple(TotalKey(resource=f"api/{part}", **fields) for part in failed)
    counts = np.zeros((len(KINDS["tables"]), len(keys)), np.int64)
    counts[OUTCOMES.index(Outcome.SERVER_FAULT)] = list(failed.values())
    counts[OUTCOMES.index(Outcome.SUCCESS)] = 1000 - counts.sum(axis=0)
    zeros = np.zeros(len(keys), np.int64)
    return Totals("tables", keys, np.arange(len(keys)), zeros, zeros, counts)


def usual(half_hours, *outages, times=()):
    counts = PastCounts(["api"], Inventory().renames)
    for number, failed in reversed(list(enumerate(half_hours))):
        counts.add(1800 * number, totals(failed))
    recorder = UptimeRecorder(Inventory())
    _, of_outages, _ = migrated(outages)
    recorder.load_failing_times([*of_outages, *times])
    return counts.usual_shares("api", list(outage_times(recorder, "api")))["servers"]


def outage(half_hours, *parts, share=1.0, **fields):
    stretches = (Stretch(0, 1800 * half_hours, share),)
    fields |= {"parts": dict.fromkeys(parts, stretches), "is_limited_to_parts": bool(parts)}
    return OldOutage(id="o", service="api", started_at=0, stretches=stretches, source="servers", **fields)


def test_the_whole_leaves_out_the_failures_of_a_broken_part():
    shares = usual([{"acme": 4, "old": 1000}] * 2)
    assert [shares.of(name) for name in ("acme", "old", WHOLE)] == pytest.approx([0.004, 1, 0.002], rel=0.01)


def test_only_the_last_48_half_hours_count():
    assert usual([{"acme": 500}] * 60 + [{"acme": 0}] * 25).of("acme") == 0


@pytest.mark.parametrize("parts", [(), ("acme",)])
def test_an_outage_is_not_usual(parts):
    shares = usual([{"acme": 1000, "elm": 0}] * 5 + [{"acme": 0, "elm": 0}] * 2, outage(5, *parts))
    assert (shares.of("acme"), shares.of(WHOLE)) == (0, 0)


@pytest.mark.parametrize("parts", [{}, {"acme": (0, 9000)}])
def test_the_failing_time_of_an_incident_is_not_usual(parts):
    time = FailingTime(id="t", service="api", source="servers", started_at=0, ended_at=9000, share=0.5, parts=parts)
    shares = usual([{"acme": 1000, "elm": 0}] * 5 + [{"acme": 0, "elm": 0}] * 2, times=[time])
    assert (shares.of("acme"), shares.of(WHOLE)) == (0, 0)


def test_errors_that_an_older_release_still_records_as_an_outage_are_usual():
    assert usual([{"acme": 20}] * 5, outage(5, share=0.02)).of(WHOLE) == pytest.approx(0.02, rel=0.01)


def test_a_part_that_has_always_failed_keeps_its_outages():
    assert usual([{"acme": 0, "old": 1000}] * 3, outage(3, "old")).of("old") == 1


def test_a_part_that_was_seen_only_in_a_general_outage_has_no_usual_share():
    assert isnan(usual([{"acme": 1000, "elm": 1000}] * 3 + [{"acme": 0}], outage(3)).of("elm"))


def test_what_the_detector_has_learnt_is_kept():
    shares = usual([{"acme": 0}] * 2)
    shares.adopt(usual([{"acme": 500, "elm": 500}] * 2))
    assert (shares.of("acme"), shares.of("elm")) == (0, 0.5)


@pytest.mark.slow
@pytest.mark.parametrize(("failed_before", "page_count"), [(1000, 0), (0, 1)])
def test_shares_that_arrive_within_twenty_seconds_decide_the_page_and_are_read_once(failed_before, page_count):
    services = {"api": {"counters": COUNTED}, "shop": {}}
    story = TrafficStory(services)
    story.play(20, failing(1, part="elm"))
    assert story.evaluator.services_without_usual_shares() == ["api"]
    shares = {"servers": usual([{"acme": 0, "elm": failed_before}] * 2)}
    story.evaluator.traffic.adopt_usual_shares("api", shares, is_complete=True)
    story.restart(services)
    story.play(50, failing(1, part="elm"))
    assert (len(story.pages()), story.evaluator.services_without_usual_shares()) == (page_count, [])
