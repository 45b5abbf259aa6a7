"""A log that is not being archived opens a ticket, then pages, and resolves on recovery."""

import pytest

from cfa.config import CfaConfig, DurabilityConfig
from cfa.detectors.rules.archive import AGE, BUDGET, KEY, StalledArchiveDetector
from cfa.engine.evaluator import Evaluator
from cfa.engine.views import status_view
from cfa.incidents.open_incidents import OpenIncidents
from cfa.messages.labels import alert_labels
from collector.scrape.exposition import read
from tests.cfa.detectors.rules.archive_samples import archive_entry
from tests.cfa.on_call import with_kinds

NOW = 1_764_000_000.0


class Story:
    """A detector that gets an entry every ten seconds, and its incidents."""

    def __init__(self):
        self.detector, self.incidents = StalledArchiveDetector("local", DurabilityConfig()), OpenIncidents()
        self.at, self.events = NOW, []

    @property
    def incident(self):
        """The open incident."""
        return self.incidents.open.get(KEY)

    def report(self, seconds=10, **nodes):
        """Report these gauges while ``seconds`` pass."""
        self.detector.ingest(archive_entry(self.at, **nodes))
        for _ in range(seconds):
            self.at += 1
            found = self.detector.evaluate(self.at, self.incidents.open.get(self.detector.key))
            self.events += self.incidents.record(found) if found else []
        return [(e.event, kind, e.incident.severity, e.incident.scope) for e, kind in with_kinds(self.events)]


def test_a_short_delay_is_no_incident():
    """Entries may wait as long as a failover takes."""
    story = Story()
    for age in (5, 15, 31, 40, 12):
        assert story.report(az1_1=age, az1_2=age, az2_1=3) == []


@pytest.mark.parametrize(
    ("nodes", "scope"),
    [
        ({"az1_1": 70, "az1_2": 70, "az1_3": 5, "az2_1": 5}, {"zone": "az1"}),
        ({"az1_1": 70, "az1_2": 5, "az2_1": 5}, {"node": "az1-node-1"}),
        ({"az1_1": 70, "az2_1": 70, "az3_1": 5}, {"region": "local"}),
    ],
)
def test_the_scope_is_the_narrowest_that_covers_all_stalled_nodes(nodes, scope):
    """It is one node, one zone or the region, chosen after all nodes have had time to report."""
    story = Story()
    assert story.report(**nodes) == []
    assert story.report(**nodes) == [("opened", None, "ticket", scope)]
    incident = story.incident
    assert (incident.category, incident.side, incident.operations) == ("durability", "server", ("write",))
    assert incident.reason == "archive_stalled"
    assert alert_labels(incident, "local")["alertname"] == "DurabilityAlarm"
    assert "budget" in incident.summary


def test_a_spreading_stall_is_one_incident_that_pages_and_resolves():
    """It pages when half the budget is spent, and resolves when everything is archived."""
    story = Story()
    story.report(az1_1=70, az1_2=10)
    story.report(az1_1=80, az1_2=20)
    story.report(az1_1=90, az1_2=65)
    assert story.report(az1_1=90, az1_2=75, az2_1=61)[1:] == [
        ("updated", None, "ticket", {"zone": "az1"}),
        ("updated", None, "ticket", {"region": "local"}),
    ]
    assert story.report(az1_1=(100, 0.6), az1_2=85, az2_1=5)[3:] == [("paged", "trigger", "page", {"region": "local"})]
    story.report(az1_1=(20, 0.4), az1_2=2, az2_1=5)
    assert len(story.events) == 4
    story.report(az1_1=(2, 0.02), az1_2=2, az2_1=5)
    assert story.report(az1_1=(2, 0.02), az1_2=2, az2_1=5)[4:] == [("closed", "resolve", "page", {"region": "local"})]
    assert story.incident is None
    assert [entry.event for entry in story.incidents.closed[0].timeline] == [
        "opened",
        "updated",
        "updated",
        "paged",
        "closed",
    ]


def test_a_budget_that_is_half_spent_pages_at_once():
    """A node whose log grows fast pages without a ticket first."""
    story = Story()
    story.report(20, az3_1=(5, 0.7))
    assert [event[:3] for event in story.report(az3_1=(5, 0.7))] == [
        ("opened", None, "page"),
        ("paged", "trigger", "page"),
    ]


def test_a_stalled_node_that_falls_silent_ends_its_incident_without_an_all_clear():
    story = Story()
    story.report(az1_1=70)
    story.report(az1_1=80)
    assert story.incident is not None
    for _ in range(33):
        story.report(az2_1=1)
    assert story.incident is None
    assert story.incidents.closed[0].closed_reason == "no_recent_results"

    for age in (70, 80, 1, 1):
        story.report(az2_1=age)
    assert sorted(incident.closed_reason for incident in story.incidents.closed) == ["no_recent_results", "recovered"]


def test_a_silent_node_still_counts_for_its_zone():
    story = Story()
    story.report(20, az1_1=70, az1_2=1)
    for _ in range(31):
        story.report(az1_2=40)
    story.report(az1_2=70)
    assert story.incident.scope == {"zone": "az1"}


def test_the_ticket_survives_a_restart_of_the_evaluator():
    """A replay opens no second one."""
    evaluator = Evaluator(CfaConfig())
    for second in range(30):
        evaluator.step(archive_entry(NOW + second, az1_1=70, az1_2=70))
    assert [i.scope for i in evaluator.incidents()] == [{"zone": "az1"}]
    assert status_view(evaluator, NOW + 30).incidents_open == 1
    again = Evaluator.restore(CfaConfig(), evaluator.snapshot())
    assert again.incidents() == evaluator.incidents()
    assert again.step(archive_entry(NOW + 31, az1_1=70, az1_2=70)) == []


def test_the_highest_sample_of_each_durability_gauge_is_read():
    """Other gauges are ignored."""
    lines = (
        "# HELP store_archive_oldest_unarchived_age_seconds x",
        'store_archive_oldest_unarchived_age_seconds{table="a b",partition="0"} 3.5',
        'store_archive_oldest_unarchived_age_seconds{table="t}{",partition="1"} 71.25',
        "store_wal_budget_ratio 0.125",
        "store_wal_budget_ratio_other 9",
        'store_replica_requests_total{table="t",partition="0",operation="write",outcome="success"} 4.0',
    )
    page = read("\n".join(lines), "store_replica_requests_total")
    assert page.gauges == {AGE: 71.25, BUDGET: 0.125}
    assert len(page.counters) == 1
