"""A log that is not being archived opens a ticket, then pages, and resolves on recovery."""

import pytest

from cfa.config import CfaConfig, DurabilityConfig
from cfa.detectors.rules.archive import AGE, BUDGET, KEY, StalledArchiveDetector
from cfa.engine.evaluator import Evaluator
from cfa.incidents.open_incidents import OpenIncidents
from cfa.messages.labels import alert_labels
from collector.scrape.exposition import read
from tests.cfa.detectors.rules.archive_samples import told
from tests.cfa.on_call import with_kinds

NOW = 1_764_000_000.0


class Story:
    """A detector that is told something every ten seconds, and its incidents."""

    def __init__(self):
        self.detector, self.incidents = StalledArchiveDetector("local", DurabilityConfig()), OpenIncidents()
        self.at, self.events = NOW, []

    @property
    def incident(self):
        """The open one."""
        return self.incidents.open.get(KEY)

    def hear(self, seconds=10, **nodes):
        """The nodes say this, and ``seconds`` pass."""
        self.detector.ingest(told(self.at, **nodes))
        for _ in range(seconds):
            self.at += 1
            found = self.detector.evaluate(self.at, self.incidents.open.get(self.detector.key))
            self.events += self.incidents.record(found) if found else []
        return [(e.event, kind, e.incident.severity, e.incident.scope) for e, kind in with_kinds(self.events)]


def test_a_short_delay_is_no_incident():
    """Entries that wait as long as a take-over lasts are nobody's business."""
    story = Story()
    for age in (5, 15, 31, 40, 12):
        assert story.hear(az1_1=age, az1_2=age, az2_1=3) == []


@pytest.mark.parametrize(
    ("nodes", "scope"),
    [
        ({"az1_1": 70, "az1_2": 70, "az1_3": 5, "az2_1": 5}, {"zone": "az1"}),
        ({"az1_1": 70, "az1_2": 5, "az2_1": 5}, {"node": "az1-node-1"}),
        ({"az1_1": 70, "az2_1": 70, "az3_1": 5}, {"region": "local"}),
    ],
)
def test_the_scope_is_the_narrowest_that_holds_all(nodes, scope):
    """One node, one zone or the region is named, after all nodes have had time to speak."""
    story = Story()
    assert story.hear(**nodes) == []
    assert story.hear(**nodes) == [("opened", None, "ticket", scope)]
    incident = story.incident
    assert (incident.category, incident.side, incident.operations) == ("durability", "server", ("write",))
    assert incident.reason == "archive_stalled"
    assert alert_labels(incident, "local")["alertname"] == "DurabilityAlarm"
    assert "budget" in incident.summary


def test_it_widens_pages_and_closes():
    """A stall that spreads is told as one incident; half a spent budget pages; when all is archived it resolves."""
    story = Story()
    story.hear(az1_1=70, az1_2=10)
    story.hear(az1_1=80, az1_2=20)
    story.hear(az1_1=90, az1_2=65)
    assert story.hear(az1_1=90, az1_2=75, az2_1=61)[1:] == [
        ("updated", None, "ticket", {"zone": "az1"}),
        ("updated", None, "ticket", {"region": "local"}),
    ]
    assert story.hear(az1_1=(100, 0.6), az1_2=85, az2_1=5)[3:] == [("paged", "trigger", "page", {"region": "local"})]
    story.hear(az1_1=(20, 0.4), az1_2=2, az2_1=5)
    assert len(story.events) == 4
    story.hear(az1_1=(2, 0.02), az1_2=2, az2_1=5)
    assert story.hear(az1_1=(2, 0.02), az1_2=2, az2_1=5)[4:] == [("closed", "resolve", "page", {"region": "local"})]
    assert story.incident is None
    assert [entry.event for entry in story.incidents.closed[0].timeline] == [
        "opened",
        "updated",
        "updated",
        "paged",
        "closed",
    ]


def test_a_budget_that_is_half_spent_pages_at_once():
    """A node that grows fast pages without the ticket's detour."""
    story = Story()
    story.hear(20, az3_1=(5, 0.7))
    assert [event[:3] for event in story.hear(az3_1=(5, 0.7))] == [
        ("opened", None, "page"),
        ("paged", "trigger", "page"),
    ]


def test_a_node_that_is_gone_is_forgotten():
    """A node that is not heard of any more does not keep an incident open for ever."""
    story = Story()
    story.hear(az1_1=70)
    story.hear(az1_1=80)
    assert story.incident is not None
    story.hear(330, az2_1=1)
    assert story.incident is None


def test_the_judgement_carries_it_through_a_restart():
    """The ticket is in the judgement's incidents, survives a snapshot, and a replay opens no second one."""
    judgement = Evaluator(CfaConfig())
    for second in range(30):
        judgement.step(told(NOW + second, az1_1=70, az1_2=70))
    assert [i.scope for i in judgement.incidents()] == [{"zone": "az1"}]
    assert judgement.status(NOW + 30)["incidents_open"] == 1
    again = Evaluator.restore(CfaConfig(), judgement.snapshot())
    assert again.incidents() == judgement.incidents()
    assert again.step(told(NOW + 31, az1_1=70, az1_2=70)) == []


def test_the_worst_of_each_gauge_is_read_from_a_page():
    """Of a node's page the highest sample of each durability gauge is taken; other gauges are not looked at."""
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
