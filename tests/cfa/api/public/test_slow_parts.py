"""A tenant's page is degraded while that tenant's responses are slow."""

from dataclasses import replace

import pytest

from cfa.api.public.summary import page_content
from fivenines_core.wire.latency_limit import buckets_within
from tests.cfa.detectors.traffic.story import COUNTED, failing
from tests.cfa.status_story import CountedStory

pytestmark = pytest.mark.slow


class _Story(CountedStory):
    def __init__(self, tenants=("acme", "birch", "elm")):
        pages = {name: {"services": [f"api/{name}"]} for name in tenants}
        super().__init__({"api": {"counters": COUNTED, "slow": "1s"}}, status_pages=pages, every=10)
        self.per_second = dict.fromkeys(tenants, 10)
        self.slow = set()
        self.play(20)

    def _sample(self, stream, source):
        return self._timed(super()._sample(stream, source), stream.part)

    def _reading(self, *arguments):
        return self._timed(super()._reading(*arguments), "checks")

    def _timed(self, reading, name):
        empty_buckets = [0] * buckets_within(1000) if name in self.slow else []
        return replace(reading, latency=(*empty_buckets, sum(reading.counts.values())))

    def tenants_states(self):
        situation = self.situation()
        pages = {page.name: page for page in self.config.cfa.status_pages}
        return [page_content(pages[name], situation, {}).summary.state for name in self.per_second]


def test_only_slow_tenants_are_degraded_and_each_recovers_by_itself():
    story = _Story()
    story.slow = {"acme", "birch"}
    story.play(120)
    assert story.tenants_states() == ["degraded", "degraded", "operational"]
    story.restart()
    assert story.tenants_states() == ["degraded", "degraded", "operational"]
    story.slow = {"acme"}
    story.play(330)
    assert story.tenants_states() == ["degraded", "operational", "operational"]
    story.slow = set()
    story.play(120)
    assert story.tenants_states() == ["operational"] * 3


def test_more_tenants_than_the_ticket_names_are_all_degraded():
    story = _Story([f"tenant-{number}" for number in range(60)])
    story.slow = set(story.per_second)
    story.play(120)
    assert story.tenants_states() == ["degraded"] * 60


def test_slow_checks_degrade_every_tenant_but_hide_no_outage():
    story = _Story()
    story.slow = {"checks"}
    story.play(120)
    story.play(70, failing(1, part="acme"))
    assert story.tenants_states() == ["disrupted", "degraded", "degraded"]
