"""Findings that combine the evidence of canaries, customers and servers."""

import pytest

from cfa.config import CfaConfig
from cfa.detectors.diagnosis.finding import FailureBreakdown, classify_failure, describe_outcomes
from cfa.detectors.diagnosis.request_outcomes import RequestOutcomes
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from cfa.statistics.attempts import FailedAttempt
from fivenines_core.wire.categories import Level, Outcome, Phase, Source
from fivenines_core.wire.incident import ServerAssessment
from fivenines_core.wire.series import FeedEntry, RequestFate
from tests.cfa.detectors.diagnosis.customer_calls import calls
from tests.cfa.on_call import messages, with_kinds
from tests.cfa.world import FAULTS, START, Answer, World

T = 1_764_000_000.0


def failed(kind: str = "zone", **given: object) -> FailureBreakdown:
    """Return ten failures, which by default ended while waiting for the response."""
    known: dict = {
        "failures": 10,
        "wrong": 0,
        "phases": {"wait": 10},
        "reasons": {"deadline": 10},
        "router_outcomes": {},
    }
    return FailureBreakdown(kind=kind, **{**known, **given})


@pytest.mark.parametrize(
    ("verdict", "what", "finding"),
    [
        ("bad", failed(), "outage"),
        ("silent", failed(), "never_arrived"),
        ("ok", failed(), "gray_failure"),
        ("unknown", failed(), "unknown"),
        ("ok", failed(phases={"dns": 10}, reasons={"dns_empty": 10}), "never_arrived"),
        ("unknown", failed(phases={"tcp": 6, "wait": 4}), "never_arrived"),
        ("ok", failed(router_outcomes={"not_seen": 7, "unknown": 3}), "never_arrived"),
        ("ok", failed(router_outcomes={"not_seen": 3, "seen_late": 6}), "gray_failure"),
        ("ok", failed(router_outcomes={"seen_and_refused": 9}), "gray_failure"),
        ("ok", failed(router_outcomes={"seen_and_failed": 9}), "outage"),
        ("ok", failed(phases={"http": 10}, reasons={"http_503": 10}), "outage"),
        ("ok", failed(phases={"http": 10}, reasons={"http_400": 10}), "gray_failure"),
        ("bad", failed(wrong=2), "correctness"),
        ("ok", failed(wrong=1, failures=1), "correctness"),
        ("bad", failed(kind="observer_zone"), "canaries_in_trouble"),
    ],
)
def test_the_finding_follows_the_decision_table(verdict: str, what: FailureBreakdown, finding: str) -> None:
    """Wrong responses take precedence over the servers' view, and the observers' own trouble over everything."""
    assert classify_failure(what, ServerAssessment(verdict=verdict)) == finding  # type: ignore[arg-type]


def test_the_message_includes_what_routers_report_about_failed_requests() -> None:
    """It gives the number of requests looked up and their outcomes, without uninformative ones."""
    assert describe_outcomes({"unknown": 4}) == ""
    assert "of 3 failed requests looked up at the routers, 2 never arrived, 1 arrived and failed" in describe_outcomes(
        {"not_seen": 2, "seen_and_failed": 1, "unknown": 9}
    )


def test_a_routers_report_belongs_to_one_failure_and_expires_with_it() -> None:
    """Host and intended start identify the failure. A snapshot keeps the reports."""
    joins = RequestOutcomes()
    reported = (RequestFate(host="az1-canary-1", at=T + 1, fate="not_seen"),)
    joins.ingest(
        FeedEntry(cursor=1, received_at=T + 3, host="collector", zone="", source=Source.SERVER, fates=reported)
    )
    mine = FailedAttempt(
        sequence=1, at=T + 1, received=T + 1, place=0, host="az1-canary-1", reason="deadline", phase="wait",
        check="standard", operation="write",
    )  # fmt: skip
    again = RequestOutcomes()
    again.load(joins.state())
    assert dict(joins.count_for([mine])) == dict(again.count_for([mine])) == {"not_seen": 1}
    joins.ingest(FeedEntry(cursor=2, received_at=T + 500, host="collector", zone="", source=Source.SERVER))
    assert not joins.has_outcomes


def events_of(world: World, seconds: float, *, ticks: bool = False) -> list[IncidentEvent]:
    """Return all events. With ``ticks``, the evaluator also ticks each second between entries."""
    evaluator, events, last = Evaluator(CfaConfig()), [], START
    for entry in world.run(seconds):
        while ticks and last + 1 < entry.received_at:
            last += 1
            events += evaluator.tick(last)
        events += evaluator.step(entry)
    return [event for event in events if event.reason != "figures"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("word", "finding"), [(None, "gray_failure"), ("not_seen", "never_arrived"), ("seen_late", "gray_failure")]
)
def test_router_reports_on_single_requests_decide_the_finding(word: str | None, finding: str) -> None:
    """Servers look healthy but responses are missing, so only these reports show where requests are lost."""
    world = World()
    lost = Answer(Outcome.TIMEOUT, "deadline", Phase.WAIT, 2.0, router=False)
    world.during(20.0, 30.0, lambda _, a: lost if a.endpoint == "fips" else None)
    evaluator, found = Evaluator(CfaConfig()), list[IncidentEvent]()
    for entry in world.run(40.0):
        found += evaluator.step(entry)
        fates = tuple(
            RequestFate(host=entry.host, at=f.at, fate=word)
            for r in entry.readings
            for f in r.failures
            if word is not None
        )
        if fates:
            reported = FeedEntry(
                cursor=1, received_at=entry.received_at, host="collector", zone="", source=Source.SERVER, fates=fates
            )
            found += evaluator.step(reported)
    (incident,) = evaluator.incidents()
    assert (incident.scope, incident.finding, incident.side) == ({"endpoint": "fips"}, finding, "client")
    assert set(incident.fates) == ({word} if word else set())
    assert any(e.event == "paged" for e in found)


@pytest.mark.slow
def test_silent_canaries_are_one_ticket_about_monitoring() -> None:
    """The servers are healthy, so the store does not page. The ticket closes by itself."""
    world = World()
    FAULTS["canaries_down"](world, 20.0, 60.0)
    events = events_of(world, 120.0)
    assert [(e.event, e.incident.finding, e.incident.category, kind) for e, kind in with_kinds(events)] == [
        ("opened", "monitoring_blind", "monitoring", None),
        ("closed", "monitoring_blind", "monitoring", None),
    ]
    assert "servers ok" in events[0].incident.summary


@pytest.mark.slow
@pytest.mark.parametrize("ticks", [False, True])
def test_a_collector_outage_gives_the_same_ticket_live_and_in_a_replay(ticks: bool) -> None:
    world = World()
    FAULTS["collector_down"](world, 20.0, 40.0)
    events = events_of(world, 90.0, ticks=ticks)
    assert [e.event for e in events] == ["opened", "closed"]
    assert events[0].at == events[0].incident.opened_at == pytest.approx(START + 35.1, abs=1.0)
    assert events[0].incident.id == events[1].incident.id


def test_there_is_no_silence_before_the_first_canary_reports() -> None:
    assert Evaluator(CfaConfig()).tick(T) == []


def with_customers(hosts: tuple[str, ...], *, good: int, bad: int, retried: bool = False) -> list[IncidentEvent]:
    """A healthy canary for three minutes; customers whose attempts fail for eighty seconds of them, and their calls too unless ``retried``."""
    evaluator, events = Evaluator(CfaConfig()), []
    theirs = [
        calls(START + second, host, good=good, bad=bad if 20 <= second < 100 and fails else 0, level=level)
        for second in range(5, 190)
        for host in hosts
        for level, fails in ((Level.ATTEMPT, True), (Level.CALL, not retried))
    ]
    canary = [entry for entry in World(scraping=False).run(190.0) if entry.host == "az1-canary-1"]
    entries = sorted([*canary, *theirs], key=lambda entry: entry.received_at)
    for entry in entries:
        events += evaluator.step(entry)
    return [event for event in events if event.reason != "figures"]


def summarize(events: list[IncidentEvent]) -> list[tuple[str, str, str, str, str | None]]:
    """Return the outcome of a story."""
    return [(e.event, e.incident.severity, e.reason, e.incident.finding, kind) for e, kind in with_kinds(events)]


@pytest.mark.slow
def test_failing_calls_of_two_customers_page_although_canaries_are_healthy() -> None:
    """The page names the table and the hosts, and is resolved."""
    events = with_customers(("shop", "till"), good=5, bad=8)
    assert summarize(events) == [
        ("opened", "page", "evidence_and_sustained_failure", "not_covered", None),
        ("paged", "page", "evidence_and_sustained_failure", "not_covered", "trigger"),
        ("closed", "page", "recovered", "not_covered", "resolve"),
    ]
    assert events[0].incident.scope == {"table": "orders"}
    assert events[0].incident.evidence.hosts == ("shop", "till")
    assert events[0].at <= START + 51


@pytest.mark.slow
def test_failures_of_a_single_customer_are_recorded_but_page_nobody() -> None:
    """The customer's program may itself be at fault."""
    events = with_customers(("shop",), good=5, bad=8)
    assert [(e.event, e.incident.severity, kind) for e, kind in with_kinds(events)] == [
        ("opened", "ticket", None),
        ("closed", "ticket", None),
    ]
    assert events[0].reason == "one_customer_alone"


@pytest.mark.slow
def test_failures_that_retries_hide_are_a_ticket() -> None:
    """Attempts fail but their calls succeed, so nobody is affected yet."""
    events = with_customers(("shop", "till"), good=5, bad=8, retried=True)
    assert summarize(events)[0] == ("opened", "ticket", "masked_by_retries", "masked_by_retries", None)
    assert "retries mask it" in events[0].incident.summary
    assert messages(events) == []


@pytest.mark.slow
def test_few_failures_are_a_ticket() -> None:
    """They are significant, but too few to page."""
    events = with_customers(("shop", "till"), good=300, bad=3)
    assert [(e.event, e.incident.severity, kind) for e, kind in with_kinds(events)] == [
        ("opened", "ticket", None),
        ("closed", "ticket", None),
    ]


@pytest.mark.slow
def test_a_snapshot_keeps_customer_evidence_and_silence() -> None:
    """An evaluator restored halfway continues like an uninterrupted one."""
    evaluator = Evaluator(CfaConfig())
    for entry in World(scraping=False).run(10.0):
        evaluator.step(entry)
    for second in range(10, 14):
        evaluator.step(calls(START + second, "shop", good=1, bad=9))
    restored = Evaluator.restore(CfaConfig(), evaluator.snapshot())
    later = [calls(START + second, host, good=1, bad=9) for second in range(14, 60) for host in ("shop", "till")]
    one = [(e.event, e.incident.id) for entry in later for e in evaluator.step(entry)]
    two = [(e.event, e.incident.id) for entry in later for e in restored.step(entry)]
    assert one == two
    assert [event for event, _ in one] == ["paged"] or ("opened" in dict(one))
