"""A page's cost is the downtime that the ledger's counts give."""

import msgspec
import numpy as np
import pytest

from cfa.alerts.traffic.cost import CostMeter
from cfa.detectors.traffic.model.report import Samples
from cfa.engine import handover
from cfa.services.part_reading import read_part_counts
from cfa.services.reading import read_shares
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.part_calculator import PartCalculator
from fivenines_core.wire.interval import interval_of
from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.traffic.busy_service import BALANCER, HOUR, PER_SECOND, BusyService
from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory, failing
from tests.cfa.uptime.counted_ledger import CountedLedger
from tests.cfa.world import START

pytestmark = pytest.mark.slow


class WithLedger(BusyService):
    """A service whose counts reach a ledger too."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.background = 0.0
        self.ledger = CountedLedger()
        self.serve(660)

    def tick(self, samples):
        """Count the samples in both places."""
        for sample in samples:
            self.ledger.add(list(sample.readings()))
        super().tick(samples)

    def cost(self):
        """Return the costs in the latest page or all-clear."""
        (affected,) = self.about_pages()[-1].incident.affected
        parts = affected.traffic.worst_parts if affected.traffic.part_count else ()
        return {"api": affected.downtime_seconds} | {part.name: part.downtime_seconds for part in parts}

    async def figures(self, *parts):
        """Return the ledger's downtime of the service and some parts."""
        period = (interval_of(START), int(START) + self.second)
        registry = UptimeCalculator(self.config.cfa.inventory, self.evaluator.uptime_record(period[0]), period[1])
        await read_shares(registry, self.ledger, *period)
        by_part = PartCalculator(
            registry, await read_part_counts(self.ledger, registry, ["api"], *period), "api", period
        )
        timelines = {"api": registry.timeline("api")} | {part: by_part.timeline(part) for part in parts}
        return {name: sum(row.downtime_seconds for row in each.rows(*period)) for name, each in timelines.items()}


@pytest.mark.parametrize("sample_seconds", [10, 60])
@pytest.mark.parametrize("share", [1.0, 0.3, 0.04])
async def test_a_general_failure_that_two_sources_see(share, sample_seconds):
    story = WithLedger(settings=BALANCER, sample_seconds=sample_seconds)
    story.serve(900, share)
    story.serve(300)
    assert story.cost() == pytest.approx(await story.figures(), abs=2)


def test_separate_outages_of_servers_and_clients_add_up():
    def samples(failing_from, failing_until):
        since = START + np.arange(0.0, 200.0, 10.0)
        failed = 100.0 * ((START + failing_from <= since) & (since < START + failing_until))
        return Samples(since, since + 10, 100 - failed, failed)

    meter = CostMeter(origin=float(interval_of(START)))
    meter.add({"servers": samples(10, 40), "clients": samples(80, 120)}, [(START, START + 200)])
    assert meter.stretches() == [(START + 10, START + 40, 1), (START + 80, START + 120, 1)]


def test_an_outage_of_the_checks_and_a_later_one_of_the_servers_add_up():
    story = TrafficStory({"api": {"counters": COUNTED}})
    story.play(20)
    story.play(30, checks=down("api"))
    story.play(30)
    story.play(40, failing(1.0))
    story.play(10)
    assert story.downtime() == pytest.approx(70, abs=2)


def test_probes_that_are_counted_under_a_tenant_dilute_no_failures():
    story = TrafficStory({"api": {"counters": COUNTED}}, every=10)
    story.hosts = {"az1": 1}
    story.per_second = {"acme": 2, "anonymous": 1}
    story.play(60)
    story.play(60, failing(1.0, part="acme"))
    story.play(20)
    assert story.downtime() == pytest.approx(60, abs=3)


async def test_a_tenant_that_has_recovered_keeps_its_cost_through_restarts():
    story = WithLedger()
    story.serve(120, birch=1.0, elm=0.5)
    story.restart()
    story.serve(600, elm=0.5)
    story.serve(120)
    assert story.cost() == pytest.approx(await story.figures("birch", "elm"), abs=2)


@pytest.mark.parametrize("seed", range(2))
async def test_a_quiet_dead_tenant(seed):
    story = WithLedger(PER_SECOND | {"fir": 1 / 30}, seed=seed)
    story.serve(HOUR, fir=1.0)
    story.serve(600)
    assert story.cost() == pytest.approx(await story.figures("fir"), abs=2)


async def test_a_long_outage_takes_no_more_state_as_it_ages():
    story = WithLedger(sample_seconds=60)
    sizes = []
    for hours in (6, 3):
        story.serve(hours * HOUR, birch=0.7)
        sizes.append(len(msgspec.msgpack.encode(story.evaluator.alerts.monitors.of("api").joint)))
    story.serve(300)
    assert sizes[1] == pytest.approx(sizes[0], rel=0.01)
    assert story.cost() == pytest.approx(await story.figures("birch"), abs=2)


@pytest.mark.parametrize("broken", [(CostMeter, "add"), (CostMeter, "stretches"), (handover, "follow_failing_times")])
def test_a_fault_in_the_cost_or_the_record_loses_no_page(monkeypatch, broken):
    def fail(*_):
        raise RuntimeError("it is broken")

    story = BusyService()
    monkeypatch.setattr(*broken, fail)
    monkeypatch.setattr(type(story.evaluator.faults), "handle", lambda *_: None)
    story.serve(20)
    story.serve(60, 1.0)
    assert len(story.pages()) == 1
    story.act("resolve", story.sent[-1].incident.id)
    story.serve(60, 1.0)
    assert len(story.pages()) == 2
