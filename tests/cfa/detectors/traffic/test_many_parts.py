"""Services with a hundred tenants or more."""

import numpy as np
import pytest

from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, PartReadings, Reading, Series
from tests.cfa.detectors.traffic.story import ALL_THREE, ROLES, TrafficStory
from tests.cfa.world import START


class ManyTenants(TrafficStory):
    """Both sources are scraped every ten seconds. Each tenant makes about one request a second."""

    def __init__(self, count: int, seed: int = 0) -> None:
        super().__init__()
        self.tenants = [f"t{number}" for number in range(count)]
        self.has_overflowed = False
        self._random = np.random.default_rng(seed)

    def serve(self, seconds: int, share: float | list[float] = 0.0, last: float | None = None) -> None:
        """Let ``share`` of all requests fail, or of each tenant's, and ``last`` of the last tenant's."""
        shares = np.full(len(self.tenants), share)
        if last is not None:
            shares[-1] = last
        for _ in range(seconds // 10):
            self.run(9, lambda _: False)
            requests = self._random.poisson(10, len(shares))
            bad = self._random.binomial(requests, shares)
            counts = {Outcome.SUCCESS: self._by_tenant(requests - bad), Outcome.SERVER_FAULT: self._by_tenant(bad)}
            for _, source in ROLES.values():
                parts = PartReadings(
                    series=Series(
                        source=source, host="web", zone="az1", operation=OperationClass.CHECK, resource="api"
                    ),
                    at=int(START) + self.second,
                    counts=counts,
                    has_overflowed=self.has_overflowed,
                    covered_seconds=10,
                )
                self.receive(source=source, by_part=(parts,))
            self.run(1, lambda _: False)

    def receive(self, **fields) -> None:
        """Pass an entry to the engine."""
        entry = FeedEntry(cursor=0, received_at=START + self.second + 0.4, host="collector", zone="", **fields)
        self._plan(self.evaluator.step(entry))

    def _by_tenant(self, counts) -> dict[str, int]:
        return {tenant: count for tenant, count in zip(self.tenants, counts.tolist(), strict=True) if count}

    @property
    def servers(self):
        """What the engine knows of the servers' counts."""
        return self.evaluator.traffic.state().services["api"].sources["servers"]

    def pages_and_all_clears(self) -> list[str]:
        """Return the kinds of the messages, without the updates."""
        return [kind for kind, _ in self.messages("log") if kind in ("trigger", "resolve")]


@pytest.fixture
def story():
    story = ManyTenants(100)
    story.serve(30)
    return story


@pytest.mark.slow
def test_the_last_of_10_000_tenants_pages_and_a_table_is_still_counted():
    story = ManyTenants(10_000)
    story.serve(20)
    story.serve(50, last=1.0)
    assert len(story.pages()) == 1
    assert story.sent[-1].incident.scope == {"table": "api/t9999"}

    series = Series(source=Source.SERVER, host="r1", zone="az1", operation=OperationClass.WRITE, resource="orders")
    reading = Reading(series=series, at=int(START) + story.second, counts={Outcome.SUCCESS: 1})
    story.receive(source=Source.SERVER, readings=(reading,))
    assert story.evaluator.counted_tables == ["orders"]


@pytest.mark.slow
@pytest.mark.parametrize("share", [1.0, 0.3, 0.05])
def test_an_outage_of_all_is_one_page_and_stray_failures_do_not_bring_it_back(story, share):
    story.serve(120, share)
    story.serve(10, share / 2)
    story.serve(120)
    story.serve(10, last=0.15)
    story.serve(60)
    assert story.pages_and_all_clears() == ["trigger", "resolve"]
    assert story.downtime() == pytest.approx(125 * share, rel=0.1)


@pytest.mark.slow
@pytest.mark.parametrize("afterwards", [1.0, 0.3])
def test_there_is_no_all_clear_while_a_tenant_outlasts_an_outage_of_all(story, afterwards):
    story.serve(60, 1.0, last=0.7)
    story.serve(10, 0.5, last=0.5)
    story.serve(180, last=afterwards)
    assert story.pages_and_all_clears() == ["trigger"]
    assert story.sent[-1].incident.state == "open"
    assert "t99" in story.servers.failures


@pytest.mark.slow
def test_a_tenant_that_goes_down_during_an_acknowledged_general_failure_pages(story):
    story.serve(300, 0.05, last=0.0)
    story.acknowledge()
    story.serve(90, 0.05, last=1.0)
    assert len(story.pages()) == 2


@pytest.mark.slow
def test_a_service_says_that_parts_overflow_until_the_limit_is_raised(story):
    def overflowing():
        return story.evaluator.traffic.overflowing_sources("api", START + story.second)

    assert overflowing() == []
    story.has_overflowed = True
    story.serve(10)
    assert overflowing() == ["servers", "clients"]
    story.has_overflowed = False
    story.serve(130)
    assert overflowing() == []


@pytest.mark.slow
def test_a_tenant_that_outlasts_an_outage_of_all_is_charged_from_its_first_failure(story):
    story.serve(120, 1.0, last=0.8)
    story.serve(60, last=1.0)
    story.serve(60)
    (part,) = story.to()[-1].incident.affected[0].traffic.worst_parts
    assert (part.name, part.downtime_seconds) == ("t99", pytest.approx(0.8 * 120 + 60, rel=0.07))


@pytest.mark.slow
def test_a_tenant_that_gave_up_during_an_outage_of_all_does_not_page_with_its_next_failure(story):
    story.serve(60, 1.0, last=0.7)
    gone = story.tenants.pop()
    story.serve(60)
    story.tenants.append(gone)
    story.serve(10, last=0.5)
    story.serve(20)
    assert story.kinds() == ["trigger", "resolve"]


def test_a_page_about_other_does_not_call_it_a_tenant_and_names_the_limit(story):
    story.tenants[-1] = "other"
    story.serve(60, last=1.0)
    text = story.text(story.sent[0])
    assert "the tenants counted as “other” are down" in text
    assert "parts_max" in text


@pytest.mark.slow
def test_a_page_for_several_services_names_the_worst_tenants_of_each():
    story = TrafficStory({"api": ALL_THREE | {"needs": "billing"}, "billing": ALL_THREE})
    story.play(30)
    story.play(60, lambda stream: float(stream.service == "billing" or stream.part != "acme"))
    assert "tenants birch and elm are down" in story.text(story.sent[-1])


@pytest.mark.slow
def test_a_restart_keeps_the_counts_of_tenants_that_came_one_after_another():
    story = ManyTenants(400)
    story.serve(10)
    story.tenants.append("newcomer")
    story.serve(400)  # until the oldest counts have been merged

    def requests():
        return story.evaluator.requests.windows.sums

    before = requests().copy()
    assert before.any()
    story.restart()
    assert (requests() == before).all()


@pytest.mark.slow
def test_a_restart_during_an_outage_of_all_sends_no_second_page(story):
    story.serve(60, 1.0)
    story.restart()
    story.serve(60, 1.0)
    story.serve(60)
    assert story.pages_and_all_clears() == ["trigger", "resolve"]


@pytest.mark.slow
def test_there_is_no_all_clear_when_a_shard_recovers_and_another_tenant_still_fails():
    story = ManyTenants(1000)
    one_shard = [1.0] * 600 + [0.0] * 400
    story.serve(20)
    story.serve(60, one_shard)
    story.serve(30, one_shard, last=1.0)
    story.serve(60, last=1.0)
    assert "resolve" not in story.kinds()
