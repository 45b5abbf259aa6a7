"""Incidents for failing tables: one per cause, their severity and their resolution."""

import numpy as np
import pytest

from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.incidents import TableIncidents
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.statistics.objective import Objective
from fivenines_core.dynamodb.column_batch import Increments
from tests.cfa.dynamodb.tables.feeding import BEGIN, FeedBuilder
from tests.cfa.on_call import messages


class Region:
    """Tables of ``rate`` requests a tick and side; ``failing`` tables' requests fail with a probability."""

    def __init__(self, tables: int, *, source: str = "customer", rate: int = 100, group: str | None = None) -> None:
        self.names = [f"team{n % 50}-orders-{n}" for n in range(tables)]
        self.feeding = FeedBuilder()
        self.feeding.register(self.names, source=source)
        self.fleet = CounterSet(Objective(0.9999, {}), 1.0, group)
        self.fleet.add_series(self.feeding.names(0))
        self.incidents = TableIncidents("local")
        self.rate, self.at, self.rng = rate, float(BEGIN), np.random.default_rng(5)
        self.share = np.full(2 * tables, 1e-5)
        self.events: list[IncidentEvent] = []

    def fail(self, tables: list[int], share: float) -> None:
        """Make these tables' reads and writes fail."""
        for n in tables:
            self.share[[2 * n, 2 * n + 1]] = share

    def run(self, seconds: int, lost: dict[int, int] | None = None) -> list[IncidentEvent]:
        """Events of so many seconds; ``lost``: so many failures of a row in each tick, beside what fails by chance."""
        events = []
        for _ in range(seconds // 10):
            numbers = np.arange(len(self.share), dtype=np.uint32)
            bad = self.rng.binomial(self.rate, self.share).astype(np.uint32)
            for row, count in (lost or {}).items():
                bad[row] = count
            failed = np.flatnonzero(bad)
            entry, increments = self.feeding.dense_entry(
                self.at + 5,
                [
                    Increments("success", numbers, self.rate - bad),
                    Increments("server_fault", failed.astype(np.uint32), bad[failed]),
                ],
            )
            if self.fleet.is_tick_due(entry.received_at):
                events += self.incidents.evaluate(self.fleet.tick(entry.received_at), self.fleet)
            self.fleet.ingest(entry, increments)
            self.at += 10
        self.events += events
        return events

    def notified(self, events: list[IncidentEvent]) -> list[str]:
        """The kinds of the messages that these events of the story led to."""
        return [kind for event, kind in messages(self.events) if event in events]

    @property
    def open(self) -> list[Incident]:
        """Open incidents."""
        return [case.incident for case in self.incidents.open if case.incident is not None]


def kinds(events: list[IncidentEvent]) -> list[str]:
    return [event.event for event in events]


@pytest.mark.slow
def test_a_healthy_region_opens_no_incident() -> None:
    """A thousand tables at a tenth of what their objective allows, for an hour: nothing."""
    region = Region(1000)
    assert region.run(3600) == []


@pytest.mark.slow
def test_a_failing_table_pages_by_name_and_resolves() -> None:
    """It pages within three ticks, as seen by customers, and resolves a minute after the failures end."""
    region = Region(300)
    region.run(600)
    region.fail([7], 1.0)
    events = region.run(40)
    assert kinds(events)[:2] == ["opened", "paged"]
    page = next(event for event in events if event.event == "paged")
    assert page.incident.scope == {"table": "team7-orders-7"}
    assert page.incident.side == "client"
    assert page.incident.operations == ("read", "write")
    assert page.incident.evidence.hosts == ("customers",)
    assert page.incident.evidence.share == pytest.approx(1.0, abs=0.01)
    assert page.incident.first_failure_at == pytest.approx(BEGIN + 600, abs=10)
    assert page.incident.evidence.log_evidence >= page.incident.evidence.log_threshold
    region.fail([7], 1e-5)
    over = region.run(60)
    assert [(event.event, kind, event.reason) for event, kind in messages(region.events) if event in over] == [
        ("closed", "resolve", "recovered")
    ]
    assert region.open == []


@pytest.mark.slow
def test_an_incident_from_server_counts_names_the_servers_as_its_source() -> None:
    region = Region(300, source="server")
    region.run(300)
    region.fail([7], 1.0)
    region.run(40)
    assert [incident.side for incident in region.open] == ["server"]
    assert region.open[0].servers.verdict == "bad"


@pytest.mark.slow
def test_many_tables_are_one_incident_with_a_blast_radius() -> None:
    """Two thousand of ten thousand tables fail together: one page, the service, not two thousand."""
    region = Region(10_000, rate=20)
    region.run(300)
    region.fail(list(range(0, 10_000, 5)), 1.0)
    events = region.run(60)
    pages = [event for event in events if event.event == "paged"]
    assert len(pages) == 1
    assert pages[0].incident.scope == {"region": "local"}
    assert "The service" in pages[0].incident.summary
    assert len(region.incidents.open[0].subjects()) >= 2000
    assert len(pages[0].incident.blast_radius.resources) == 50
    region.fail(list(range(10_000)), 1e-5)
    assert region.notified(region.run(90)) == ["resolve"]


@pytest.mark.slow
def test_more_failing_tables_than_one_tick_can_evaluate_are_still_one_page(monkeypatch: pytest.MonkeyPatch) -> None:
    """It comes at the same tick, counts them all, and has one resolution."""
    monkeypatch.setattr("cfa.dynamodb.tables.block.MAX_UPDATES_PER_TICK", 300)
    region = Region(2_000, rate=20)
    region.run(300)
    region.fail(list(range(2_000)), 1.0)
    pages = [event for event in region.run(40) if event.event == "paged"]
    assert [page.incident.scope for page in pages] == [{"region": "local"}]
    assert "The service (2000 tables)" in pages[0].incident.summary
    assert region.notified(region.run(100)) == []
    region.fail(list(range(2_000)), 1e-5)
    assert region.notified(region.run(120)) == ["resolve"]


@pytest.mark.slow
def test_failing_tables_of_one_group_are_an_incident_of_that_group() -> None:
    region = Region(5000, group=r"^(team\d+)-")
    region.run(300)
    region.fail(list(range(3, 5000, 50)), 1.0)
    pages = [event for event in region.run(40) if event.event == "paged"]
    assert [event.incident.scope for event in pages] == [{"group": "team3"}]


@pytest.mark.slow
def test_a_failure_that_spreads_stays_one_incident() -> None:
    """First one table, then two, then a fifth of all: the first incident grows, the other is folded into it, and nobody is paged a third time."""
    region = Region(2000)
    region.run(300)
    region.fail([10], 1.0)
    region.run(40)
    region.fail([11], 1.0)
    region.run(40)
    assert sorted(incident.scope["table"] for incident in region.open) == ["team10-orders-10", "team11-orders-11"]
    region.fail(list(range(400)), 1.0)
    events = region.run(40)
    assert region.notified(events) == ["resolve", "update"]
    assert [incident.scope for incident in region.open] == [{"region": "local"}]
    assert len(region.open[0].children) == 1
    folded = next(event.incident for event in events if event.event == "folded")
    assert folded.folded_into == region.open[0].id


@pytest.mark.slow
@pytest.mark.parametrize("head_start", [10, 20, 30])
def test_a_page_grows_although_a_mild_failure_began_before_it(head_start: int) -> None:
    region = Region(1000, rate=1000)
    region.run(60)
    region.fail([0], 0.008)
    region.run(head_start)
    region.fail([1], 1.0)
    region.run(30)
    region.fail(list(range(2, 200)), 1.0)
    region.run(60)
    assert region.notified(region.events) == ["trigger", "update"]
    assert [incident.scope for incident in region.open] == [{"region": "local"}]


@pytest.mark.slow
def test_a_slow_burn_is_a_ticket() -> None:
    """One percent of a busy table's requests fails for 90 s, which is significant but not yet worth a page."""
    region = Region(300, rate=2000)
    region.run(600)
    region.fail([3], 0.01)
    events = region.run(90)
    assert kinds(events)[:1] == ["opened"]
    assert {event.incident.severity for event in events} == {"ticket"}


@pytest.mark.slow
def test_a_restored_state_gives_the_same_events() -> None:
    region = Region(2000)
    region.run(300)
    region.fail(list(range(30)), 0.5)
    region.run(30)
    state = region.incidents.state()
    again = TableIncidents("local")
    again.load(state)
    assert [case.incident for case in again.open] == [case.incident for case in region.incidents.open]
    assert again.state() == state


@pytest.mark.slow
@pytest.mark.parametrize(("known", "expected"), [(True, []), (False, ["opened", "paged"])])
def test_short_failures_add_up_unless_they_have_a_known_cause(known: bool, expected: list[str]) -> None:
    """They last ten seconds in every hundred."""
    region = Region(300)
    region.incidents = TableIncidents("local", is_already_reported=lambda *_: is_known)
    region.run(600)
    for burst in range(2):
        is_known = known and burst < 1
        region.fail([7], 1.0)
        events = region.run(10)
        region.fail([7], 1e-5)
        events += region.run(90)
    assert kinds(events)[:2] == expected


FAIL_OVER_THEN_CHANCE = {30: {1: 25}, 32: {1: 2}}
TWO_FAIL_OVERS = {0: {16: 1}, 2: {3: 1}, 10: {25: 1}, 23: {36: 1}, 29: {24: 1, 34: 1}, 30: {7: 17}, 32: {33: 19}}


@pytest.mark.slow
@pytest.mark.parametrize(("rate", "story"), [(50, FAIL_OVER_THEN_CHANCE), (40, TWO_FAIL_OVERS)])
def test_a_failover_pages_nobody_despite_random_failures_around_it(rate: int, story: dict[int, dict[int, int]]) -> None:
    """Two failures half a minute after a fail-over are no trend; two tables that fail over within a minute are no outage of the service."""
    region = Region(20, source="server", rate=rate)
    region.share[:] = 0
    region.run(3600)
    events = [event for tick in range(60) for event in region.run(10, story.get(tick))]
    assert region.notified(events) == []
