"""The troubles of fivenines itself: their incidents, their messages and the warning about the disk."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from cfa.alerts.per_service.monitor import ServiceMonitor
from cfa.config.destinations import Destination, Route
from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.detectors.rules.internal_problems import EVENT_SECONDS, evaluate
from cfa.engine.faults import HEALTHY_AFTER_SECONDS, FaultReporter
from cfa.engine.internal_problems import InternalProblemMonitor
from cfa.incidents.actions import RESOLVED
from cfa.incidents.incident import Incident
from cfa.incidents.lifecycle import close_incident
from cfa.messages.compose import compose
from cfa.messages.message import MessageContext
from collector.logs.condition import Condition
from fivenines_core.io.internal_problems import InternalProblemBoard
from fivenines_core.model.disk_forecast import DiskForecast, DiskUsage
from fivenines_core.wire.internal_problems import InternalProblem, InternalProblemKind, service_component
from fivenines_core.wire.traffic import FailedShare, FailingTraffic
from tests.cfa.detectors.checks.story import Story, down

GB = 10**9
REST_OF_TEN_MINUTES = 480
"""A collector reports unreadable counters after two minutes."""


class Site:
    """A board, the rule and the messages, in virtual time."""

    def __init__(self):
        self.now, self.incidents, self.messages, self.keys = 1e9, {}, [], set()
        self.planner = Planner(("log",), "local")
        self.unwatched = []
        self.unchecked = []
        self.idle = []
        self.restart()

    def restart(self):
        """Lose all reports."""
        self.board, self.started_at = InternalProblemBoard(lambda: self.now), self.now

    def wait(self, seconds):
        """Let time pass, and return the headings of all messages so far."""
        self.now += seconds
        known = list(self.incidents.values())
        for event in evaluate(
            self.board.reports(),
            known,
            now=self.now,
            watched_since=self.started_at,
            unwatched=self.unwatched,
            unchecked=[*self.unchecked, *self.unwatched],
            idle=self.idle,
        ):
            self.incidents[event.incident.id] = event.incident
            for notification in self.planner.plan(event):
                assert notification.key not in self.keys
                self.keys.add(notification.key)
                self.messages.append(compose(notification, MessageContext("http://console")))
        return [message.heading for message in self.messages]


def test_a_full_disk_is_one_page_however_many_components_report_it():
    site = Site()
    for component in ("collector", "alarm engine"):
        site.board.report(InternalProblemKind.CANNOT_STORE, component, "disk is full")
        assert site.wait(3) == ["PAGE"]
    site.board.clear(InternalProblemKind.CANNOT_STORE, "collector")
    assert site.wait(3600) == ["PAGE"]
    site.board.clear(InternalProblemKind.CANNOT_STORE, "alarm engine")
    assert site.wait(3) == ["PAGE"]
    assert site.wait(30) == ["PAGE", "RESOLVED"]
    assert site.messages[1].is_all_clear


def test_the_wait_for_a_lasting_recovery_is_no_part_of_a_troubles_duration():
    site = Site()
    site.board.report(InternalProblemKind.CANNOT_STORE, "collector", "disk is full")
    site.wait(45)
    site.board.clear(InternalProblemKind.CANNOT_STORE, "collector")
    site.wait(31)
    (incident,) = site.incidents.values()
    assert incident.duration_seconds == 45
    assert site.messages[-1].title.endswith("after 45 s")


@pytest.mark.parametrize("kind", InternalProblemKind)
@pytest.mark.parametrize("repeats", [1, 10], ids=["short", "long"])
def test_each_message_has_the_error_and_a_remedy(kind, repeats):
    site = Site()
    site.board.report(kind, "collector", "/var/lib/fivenines/ledger.db: database or disk is full; " * repeats)
    site.wait(REST_OF_TEN_MINUTES if kind is InternalProblemKind.COUNTERS_UNREADABLE else 3)
    assert [fact.label for fact in site.messages[0].facts] == ["Collector", "Next"]


@pytest.mark.parametrize(("service", "while_down"), [("shop", []), ("blog", ["TICKET"])])
def test_unreadable_counters_get_no_ticket_while_their_service_is_down(service, while_down):
    story, site = Story({"shop": {}, "blog": {}}), Site()
    story.run(5)
    story.run(60, down("shop"))
    outage = story.sent[-1].incident
    site.incidents[outage.id] = outage
    site.board.report(InternalProblemKind.COUNTERS_UNREADABLE, service_component(service), "10.0.1.5:9090: timeout")
    assert site.wait(REST_OF_TEN_MINUTES) == while_down
    site.incidents[outage.id] = close_incident(outage, site.now, RESOLVED).incident
    assert site.wait(3) == ["TICKET"]


def test_the_checks_of_another_service_in_its_incident_do_not_explain_unreadable_counters():
    story = Story({"shop": {}})
    story.run(5)
    story.run(60, down("shop"))
    outage = story.sent[-1].incident
    (shop,) = outage.affected
    site = site_with_unreadable("api")
    site.incidents[outage.id] = replace(outage, affected=(shop, replace(shop, service="api", checks=())))
    site.unwatched = ["api"]
    assert site.wait(30) == ["TICKET"]


def test_a_crash_that_has_paged_takes_the_place_of_the_ticket():
    story = Story({"api": {}})
    story.run(5)
    story.run(60, down("api"))
    outage = story.sent[-1].incident
    crash = FailingTraffic(since=0.0, sources=(FailedShare("servers", 0.0),), stopped_per_minute=600, stop_kind="crash")
    site = site_with_unreadable("api")
    site.incidents[outage.id] = replace(outage, affected=(replace(outage.affected[0], checks=(), traffic=crash),))
    site.wait(3600)
    assert len(site.incidents) == 1


def test_the_ticket_for_an_idle_service_keeps_to_the_teams_hours_until_it_gets_requests():
    chat = Destination(name="chat", kind="webhook", url="http://chat.example", severities=("page", "ticket"))
    routes = Routes({"chat": chat}, [Route(to=["chat"], ticket_hours="mon 09:00-18:00")])
    site = site_with_unreadable("api")
    site.planner = Planner(("log",), "local")
    site.idle = ["api"]
    assert site.wait(REST_OF_TEN_MINUTES) == ["TICKET"]
    assert site.messages[0].title == "api was idle, and can no longer be read"
    (ticket,) = site.incidents.values()
    assert routes.ticket_hours("chat", ticket, None) == ["mon 09:00-18:00"]
    site.idle = []
    site.wait(3)
    assert routes.ticket_hours("chat", site.incidents[ticket.id], None) == []
    assert len(site.wait(60)) == 2


def site_with_unreadable(*services):
    """Return a site whose only destination takes no ordinary tickets."""
    site = Site()
    pager = Destination(name="pager", kind="webhook", url="http://pager.example", severities=("page",))
    site.planner = Planner(Routes({"pager": pager}), "local")
    for service in services:
        site.board.report(InternalProblemKind.COUNTERS_UNREADABLE, service_component(service), "timeout")
    return site


@pytest.mark.parametrize("watched_seconds", [0, 3600])
def test_an_unwatched_service_is_one_ticket_to_every_destination(watched_seconds):
    site = site_with_unreadable("api")
    assert site.wait(watched_seconds) == []
    site.unwatched = ["api"]
    assert site.wait(30) == ["TICKET"]
    assert "nothing watches api" in site.messages[0].title
    assert site.wait(3600) == ["TICKET"]
    site.unwatched = []
    site.board.clear(InternalProblemKind.COUNTERS_UNREADABLE, "service api")
    assert site.wait(30) == ["TICKET", "RESOLVED"]
    assert len(site.incidents) == 1


def test_a_watched_service_waits_ten_minutes_whatever_becomes_of_another():
    site = site_with_unreadable("api", "shop")
    site.unwatched = ["api"]
    site.wait(30)
    site.board.clear(InternalProblemKind.COUNTERS_UNREADABLE, "service api")
    assert site.wait(30) == ["TICKET", "RESOLVED"]
    site.wait(REST_OF_TEN_MINUTES - 61)
    assert len(site.incidents) == 1
    assert site.wait(1) == ["TICKET", "RESOLVED"]
    assert [incident.state for incident in site.incidents.values()] == ["closed", "open"]


@pytest.mark.parametrize(("service", "headings"), [("api", ["TICKET"]), ("shop", [])])
def test_one_unreadable_server_of_a_service_without_checks_is_soon_a_ticket_for_its_own_team(service, headings):
    site = site_with_unreadable(service)
    chat = Destination(name="chat", kind="webhook", url="http://chat.example", severities=("page", "ticket"))
    site.planner = Planner(Routes({"chat": chat}, [Route(tables=["api"], to=["chat"])]), "local")
    site.unchecked = [service]
    assert site.wait(30) == headings
    assert not any("nothing watches" in message.title for message in site.messages)


def test_the_ticket_for_a_wrong_clock_names_the_service_and_the_file():
    condition = Condition()
    for now in (0, 60):
        condition.note_writer("/var/log/web2.log", failures=0, lag_seconds=125, now=now)
    site = Site()
    site.board.report(
        InternalProblemKind.COUNTERS_UNREADABLE, service_component("api", "clients"), condition.problem().detail
    )
    site.wait(REST_OF_TEN_MINUTES + 5)
    assert site.messages[0].title.endswith(" of api")
    assert "/var/log/web2.log is 2 min 5 s behind" in site.messages[0].body


def test_each_further_unreadable_service_is_announced_once():
    site = Site()
    for count, number in enumerate(range(25), 1):
        site.board.report(InternalProblemKind.COUNTERS_UNREADABLE, service_component(f"s{number}"), "timeout")
        site.wait(REST_OF_TEN_MINUTES)
        assert site.wait(60) == ["TICKET"] * count
        assert site.messages[-1].facts[0].label == f"Service s{number}"
    for report in site.board.reports():
        site.board.clear(report.kind, report.component)
    assert len(site.wait(60)) == 25 + 25
    assert site.messages[-1].is_all_clear


def test_unreadable_counters_are_dated_from_the_first_failed_read():
    site = Site()
    site.board.report(InternalProblemKind.COUNTERS_UNREADABLE, service_component("api"), "timeout")
    site.wait(REST_OF_TEN_MINUTES)
    (ticket,) = site.messages
    assert ticket.lead == "Ongoing since 01:44:40 UTC (10 min). An outage could go unnoticed."


def test_a_restarted_collector_does_not_repeat_an_open_ticket():
    site = Site()
    site.board.report(InternalProblemKind.COUNTERS_UNREADABLE, service_component("api"), "timeout")
    assert site.wait(REST_OF_TEN_MINUTES + 60) == ["TICKET"]
    site.board.reset()
    site.wait(120)
    site.board.report(InternalProblemKind.COUNTERS_UNREADABLE, service_component("api"), "timeout")
    assert site.wait(REST_OF_TEN_MINUTES) == ["TICKET"]


def test_each_team_hears_only_of_its_own_unreadable_service():
    site = site_with_unreadable("api", "shop")
    severities = {"api-chat": ("ticket",), "api-pager": ("page",), "shop-chat": ("ticket",), "shop-pager": ("page",)}
    routes = Routes(
        {
            name: Destination(name=name, kind="webhook", url=f"http://{name}.test", severities=own)
            for name, own in severities.items()
        },
        [Route(scope={"service": [name]}, to=[f"{name}-chat", f"{name}-pager"]) for name in ("api", "shop")],
    )
    site.unwatched = ["api"]
    site.wait(REST_OF_TEN_MINUTES)
    site.board.clear(InternalProblemKind.COUNTERS_UNREADABLE, "service api")
    site.wait(30)
    assert [(each.state, routes.destinations_for(each, "ticket")) for each in site.incidents.values()] == [
        ("closed", ("api-chat", "api-pager")),
        ("open", ("shop-chat",)),
    ]


def test_the_shared_ticket_of_an_older_release_is_not_sent_again():
    site = site_with_unreadable("api")
    site.wait(REST_OF_TEN_MINUTES)
    (ticket,) = site.incidents.values()
    site.incidents[ticket.id] = replace(ticket, scope={"trouble": "counters_unreadable"})
    site.wait(3600)
    site.board.clear(InternalProblemKind.COUNTERS_UNREADABLE, "service api")
    site.wait(30)
    assert [each.closed_reason for each in site.incidents.values()] == ["trouble_over"]


@pytest.mark.parametrize(
    ("kind", "is_pushed", "opened"),
    [
        (InternalProblemKind.COUNTERS_UNREADABLE, False, 1),
        (InternalProblemKind.COUNTERS_UNREADABLE, True, 0),
        (InternalProblemKind.CANNOT_STORE, False, 1),
    ],
)
async def test_a_healthy_collector_ends_only_the_trouble_of_a_pushed_log(kind, is_pushed, opened):
    class Collector:
        def __init__(self, is_over):
            self.report = InternalProblem(
                kind, "service shop", "", 100.0, is_over, may_have_moved=is_pushed and not is_over
            )

        async def problems(self):
            return [self.report]

    events = []

    async def decide(rule, since):
        events.extend(rule([]))

    await InternalProblemMonitor(
        InternalProblemBoard(), [Collector(True), Collector(False)], SimpleNamespace(decide=decide)
    ).poll()
    assert len({event.incident.id for event in events}) == opened


def test_a_restart_is_no_all_clear():
    site = Site()
    site.board.report(InternalProblemKind.BACKUP_FAILED, "backup", "denied")
    site.wait(3)
    site.restart()
    assert site.wait(86_400) == ["TICKET"]
    site.wait(30 * 86_400)
    assert [message.is_all_clear for message in site.messages] == [False, False]


def test_each_event_is_announced_once_and_its_ticket_ends_silently():
    site = Site()
    for detail in ("one file", "one file", "another file"):
        site.board.report(InternalProblemKind.DATA_DAMAGED, "collector", detail)
        site.wait(3)
    site.wait(EVENT_SECONDS)
    assert site.wait(3) == ["TICKET", "TICKET"]
    assert [incident.state for incident in site.incidents.values()] == ["closed"]


def test_a_trouble_resolved_by_hand_returns_only_when_it_begins_again():
    site = Site()
    site.board.report(InternalProblemKind.DISK_NEARLY_FULL, "collector", "9 MB free")
    site.wait(3)
    site.incidents = {name: close_incident(each, site.now, RESOLVED).incident for name, each in site.incidents.items()}
    assert site.wait(60) == ["TICKET"]
    site.board.clear(InternalProblemKind.DISK_NEARLY_FULL, "collector")
    site.board.report(InternalProblemKind.DISK_NEARLY_FULL, "collector", "8 MB free")
    assert site.wait(3) == ["TICKET", "TICKET"]


@pytest.mark.parametrize(
    ("usage", "expected"),
    [
        (lambda _: DiskUsage(20 * GB, 2000 * GB, 0, 0), None),
        (lambda _: DiskUsage(GB // 2, 50 * GB, 0, 0), "500 MB free"),
        (lambda _: DiskUsage(40 * GB, 50 * GB, 900, 10**6), "900 inodes free"),
        (lambda at: DiskUsage(20 * GB - at * GB // 3600, 50 * GB, 0, 0), "full in about 18 h"),
        (lambda at: DiskUsage(40 * GB, 50 * GB, 100_000 - 5 * at, 10**6), "inodes free, full in about"),
        (lambda at: DiskUsage((30 if at < 6000 else 10) * GB, 50 * GB, 0, 0), None),
    ],
)
def test_the_disk_warning_follows_free_space_and_its_steady_loss(usage, expected):
    forecast = DiskForecast()
    warning = [forecast.step(usage(at), at) for at in range(0, 7201, 30)][-1]
    assert warning is None if expected is None else expected in warning


def test_an_exception_stays_with_its_service_or_detector_and_is_reported(monkeypatch, caplog):
    story, site = Story({"broken": {}, "shop": {}}), Site()
    faults, evaluate_service = FaultReporter(site.board, lambda: site.now), ServiceMonitor.evaluate
    story.evaluator.faults.handler = faults.record
    broken = story.evaluator.alerts.monitors.of("broken")
    monkeypatch.setattr(
        ServiceMonitor, "evaluate", lambda own, at: 1 / 0 if own is broken else evaluate_service(own, at)
    )
    monkeypatch.setattr(story.evaluator.fleet, "step", lambda *_: 1 / 0)
    story.run(5)
    story.run(60, lambda _: True)
    assert any("shop" in sent.incident.services for sent in story.sent if sent.notify == "trigger")
    assert site.wait(3) == ["PAGE"]
    assert len([record for record in caplog.records if record.exc_info]) == 2
    site.wait(HEALTHY_AFTER_SECONDS)
    faults.poll()
    assert site.wait(60) == ["PAGE", "RESOLVED"]


def test_an_end_that_an_older_release_stored_as_one_success_keeps_its_time():
    site = Site()
    site.board.report(InternalProblemKind.CANNOT_STORE, "collector", "disk is full")
    site.wait(45)
    site.board.clear(InternalProblemKind.CANNOT_STORE, "collector")
    site.wait(31)
    (incident,) = site.incidents.values()
    stored = incident.to_json()
    assert stored["recovery"].pop("is_reported_end")
    stored["recovery"]["successes"] = 1
    assert Incident.from_json(stored).ended_at == incident.ended_at < incident.closed_at
