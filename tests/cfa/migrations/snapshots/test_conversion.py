"""The evaluator resumes from snapshots written by older releases.

``tests/recordings/engine_snapshots/NAME.VERSION`` is the evaluator's state partway through a story, with open incidents.
The expected events are those that the old release gave for the rest of the story.
"""

import zlib

import msgspec
import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.notification import Notification
from cfa.migrations.readers.traffic_outages import OldOutage
from cfa.statistics.count_policy import VANISHED_SECONDS
from fivenines.config import parse
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.detectors.diagnosis.customer_calls import calls
from tests.cfa.detectors.rules.archive_samples import archive_entry
from tests.cfa.detectors.traffic.busy_service import BALANCER, BusyService
from tests.cfa.engine.stored_snapshots import SNAPSHOTS, restore_old
from tests.cfa.migrations.old_outages import migrated
from tests.cfa.on_call import messages, older_message, with_kinds
from tests.cfa.service_world import feed
from tests.cfa.world import FAULTS, START, World

SECONDS = 130


def canaries():
    """A router fails, then no canary is heard for a minute."""
    world = World()
    FAULTS["router_errors"](world, 20.0, 90.0, router="az1-router-1")
    FAULTS["canaries_down"](world, 30.0, 60.0)
    return world.run(SECONDS)


def servers():
    """Servers report failures of a table that no canary probes."""
    world = World()
    FAULTS["only_servers_see"](world, 20.0, 40.0, router="az2-router-2")
    return world.run(SECONDS + VANISHED_SECONDS)


def customers_and_archive():
    """Two customers' calls fail and a node's log is not archived, while the canary is well."""
    canary = [entry for entry in World(scraping=False).run(SECONDS) if entry.host == "az1-canary-1"]
    failing = [
        calls(START + second, host, good=5, bad=8 if 20 <= second < 60 else 0)
        for second in range(5, SECONDS)
        for host in ("shop", "till")
    ]
    nodes = [archive_entry(START + second, az1_1=70 if second < 60 else 1, az1_2=5) for second in range(0, SECONDS, 10)]
    return sorted([*canary, *failing, *nodes], key=lambda entry: entry.received_at)


def services():
    """One of three services fails, which was a table then."""
    return feed(SECONDS, lambda second, service, *_: service == "shop" and 20 <= second < 60)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("story", "at", "known", "rest"),
    [
        (
            canaries,
            50,
            {"160045-region-local-monitoring": ("ticket", False), "160022-router-az1-router-1": ("page", True)},
            [
                ("closed", None, "160045-region-local-monitoring"),
                ("updated", "update", "160022-router-az1-router-1"),
                ("closed", "resolve", "160022-router-az1-router-1"),
            ],
        ),
        (
            servers,
            40,
            {"160030-table-orders": ("ticket", False)},
            # It goes on, and counters wake people by now.
            [("paged", "trigger", "160030-table-orders"), ("closed", "resolve", "160030-table-orders")],
        ),
        (
            customers_and_archive,
            50,
            {"160030-region-local-customers": ("page", True), "160012-node-az1-node-1-durability": ("ticket", False)},
            [
                ("closed", None, "160012-node-az1-node-1-durability"),
                ("closed", "resolve", "160030-region-local-customers"),
            ],
        ),
        (services, 35, {"160023-table-shop": ("page", True)}, [("closed", "resolve", "160023-table-shop")]),
    ],
)
def test_open_incidents_stay_open_and_end_once(story, at, known, rest):
    """After the upgrade, no open incident is resolved early or opened twice."""
    assert_continues(story, 5, at, known, rest)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("story", "at", "known", "rest"),
    [
        (
            servers,
            40,
            {"160030-table-orders": ("ticket", False)},
            [("paged", "trigger", "160030-table-orders"), ("closed", "resolve", "160030-table-orders")],
        ),
        (
            customers_and_archive,
            50,
            {
                "160030-region-local-customers": ("page", True),
                "160012-node-az1-node-1-durability-2680bcddabfa": ("ticket", False),
            },
            [
                ("closed", None, "160012-node-az1-node-1-durability-2680bcddabfa"),
                ("closed", "resolve", "160030-region-local-customers"),
            ],
        ),
    ],
)
def test_open_incidents_of_two_former_detectors_continue_in_one(story, at, known, rest):
    """Until version 7, servers' and customers' counts were evaluated separately."""
    assert_continues(story, 7, at, known, rest)


@pytest.mark.slow
def test_a_snapshot_without_the_gates_history_is_restored():
    """Version 9 has none."""
    router, monitoring = "160022-router-az1-router-1-743485a7fff1", "160045-region-local-monitoring"
    rest = [("closed", None, monitoring), ("updated", "update", router), ("closed", "resolve", router)]
    assert_continues(canaries, 9, 50, {monitoring: ("ticket", False), router: ("page", True)}, rest)


def all_services():
    """Three services fail together, which was one incident about the region."""
    return feed(SECONDS, lambda second, *_: 20 <= second < 60)


@pytest.mark.slow
def test_an_acknowledged_incident_of_several_services_continues_in_the_detector_for_checks():
    """Until version 10 the scan had it. It keeps its id and its acknowledgement, and the next message is its end."""
    evaluator = restore_old(CfaConfig(), zlib.decompress((SNAPSHOTS / "all_services.10").read_bytes()))
    (incident,) = evaluator.incidents()
    assert (incident.state, incident.scope, incident.acknowledged_by) == ("open", {"region": "local"}, "ada")
    assert incident.services == ("carts", "search", "shop")
    assert evaluator.store_probes.alerts.open == []
    events = [event for entry in all_services() if entry.received_at > START + 35 for event in evaluator.step(entry)]
    ((end, kind),) = messages(events, paged=[incident])
    assert (kind, end.incident.id, end.incident.acknowledged_by) == ("resolve", incident.id, "ada")
    assert START + 70 <= end.at <= START + 73


@pytest.mark.slow
def test_two_incidents_of_one_service_both_stay_open_until_it_recovers():
    """Version 10 had one for each of the checks a and b, which began to fail at different times."""
    story = Story({"shop": {"checks": [{"name": name, "url": f"http://x.example/{name}"} for name in "abcdef"]}})
    story.evaluator = restore_old(story.config.cfa, zlib.decompress((SNAPSHOTS / "two_checks.10").read_bytes()))
    story.upgrade(170, [older_message(incident, "log") for incident in story.evaluator.incidents()])
    story.run(70, lambda probe: probe.check in ("a", "b"))
    assert (story.sent, [incident.state for incident in story.evaluator.incidents()]) == ([], ["open", "open"])
    story.run(12)
    assert story.messages() == [("resolve", 250), ("resolve", 250)]


@pytest.mark.slow
def test_a_return_an_acknowledgement_and_a_mute_are_restored_for_each_alert():
    """Until version 12 they belonged to the incident. The messages are those that release 7a433890 went on to send.

    blog returned at 40 s, shop's page is acknowledged, and wiki fails in a maintenance window that ends at 400 s.
    """
    story = Story({"blog": {}, "shop": {}, "wiki": {}})
    snapshot, sent = (zlib.decompress((SNAPSHOTS / f"three_outages.{end}").read_bytes()) for end in ("12", "12.sent"))
    story.evaluator = restore_old(story.config.cfa, snapshot)
    story.upgrade(100, msgspec.json.decode(sent))
    story.run(320, down("blog", "shop", "wiki"))
    acknowledged = {incident.services: incident.acknowledged_by for incident in story.evaluator.incidents()}
    assert acknowledged == {("blog",): None, ("shop",): "ada", ("wiki",): None}
    story.run(620)
    assert [(*news, sent.n, *sent.incident.services) for news, sent in zip(story.news(), story.sent, strict=True)] == [
        ("trigger", "stays_down", 160, 2, "blog"),
        ("trigger", "maintenance_ended", 401, 1, "wiki"),
        ("resolve", "recovered", 430, 1, "shop"),
        ("resolve", "recovered", 430, 1, "wiki"),
        ("resolve", "recovered", 1020, 2, "blog"),
    ]


@pytest.mark.slow
def test_an_open_outage_of_traffic_keeps_its_page_and_its_cost():
    """Until version 15 the detector recorded it. The tenant birch, with 30 % of the requests, has been down for 200 s."""
    stored = msgspec.msgpack.decode(zlib.decompress((SNAPSHOTS / "failing_tenant.15").read_bytes()))
    _, times, of_traffic = migrated(msgspec.convert(stored["outages"], list[OldOutage]))
    story = BusyService(settings=BALANCER)
    story.background = 0.0
    story.evaluator = restore_old(story.config.cfa, stored["snapshot"])
    story.evaluator.recorder.load_failing_times(times)
    story.evaluator.recorder.recorded_traffic = of_traffic
    story.upgrade(stored["second"], msgspec.convert(stored["sent"], list[Notification]))
    assert [time.is_ongoing for time in times] == [False] * len(stored["outages"])
    assert story.downtime() == pytest.approx(60, abs=2)

    story.serve(100, birch=1.0)
    story.serve(60)
    assert story.kinds() == ["resolve"]
    (affected,) = story.sent[-1].incident.affected
    assert affected.downtime_seconds == pytest.approx(90, abs=2)
    assert affected.traffic.worst_parts[0].downtime_seconds == pytest.approx(300)


def assert_continues(story, version, at, known, rest):
    """Assert the snapshot's open incidents, and the events of the rest of the story."""
    data = zlib.decompress((SNAPSHOTS / f"{story.__name__}.{version}").read_bytes())
    evaluator = restore_old(CfaConfig(), data)
    name = len("i-20251124-")
    found = {i.id[name:]: (i.severity, i.paged_at is not None) for i in evaluator.incidents() if i.state == "open"}
    assert found == known
    again = Evaluator.restore(CfaConfig(), evaluator.snapshot())
    assert again.incidents() == evaluator.incidents()
    entries = [entry for entry in story() if entry.received_at > START + at]
    paged = [incident for incident in evaluator.incidents() if incident.state == "open" and incident.paged_at]
    for one in (evaluator, again):
        events = with_kinds([event for entry in entries for event in one.step(entry)], paged)
        assert [(e.event, kind, e.incident.id[name:]) for e, kind in events if kind or e.reason != "figures"] == rest


def test_the_times_that_sources_had_skipped_or_could_not_read_are_lost():
    config = parse("services: {api: {clients: {log: api.log}}}", "fivenines.yaml").cfa
    state = msgspec.msgpack.decode(Evaluator(config).snapshot())
    state["version"] = 18
    watched = state["checks"]["watched"]
    del watched["lost"]
    watched["skipped"] = {"api": {"clients": [(10, 20)]}}
    watched["unscraped"] = {"api": {"servers": [(30, 40)]}}
    watched["unreadable"] = {"api": [(50, 60)]}
    lost = restore_old(config, msgspec.msgpack.encode(state)).recorder.watched.lost["api"]
    assert [(each.source, each.reason, each.spans) for each in lost] == [
        ("clients", "unreadable", [(10, 20)]),
        ("servers", "unscraped", [(30, 40)]),
        ("clients", "unreadable", [(50, 60)]),
    ]
