"""Scenarios and verdicts."""

import itertools
from dataclasses import replace
from typing import Any

import pytest

from fivenines.practice.demo.shop.names import SERVICE
from fivenines.practice.drills import watch
from fivenines.practice.drills.run import is_settled
from fivenines.practice.drills.scenario import Scenario, ScenarioError, parse
from fivenines.practice.drills.start import builtin_names, load_builtin
from fivenines.practice.drills.verdict import DrillObservations, evaluate_drill
from fivenines.practice.simulated_store.clock_patching import patched_clocks
from fivenines.practice.simulated_store.networked_loop import NetworkedLoop

ZONE = """
name: zone-power-off
about: The power of az1 goes.
faults:
  - {at: 5s, for: 30s, kind: power_off, zone: az1}
expect:
  incident: {scope: {zone: az1}, operations: [read, write], side: both, severity: page, within: 10s}
  pages_at_most: 1
  clears_within: 60s
"""
NOBODY = "name: quiet\nfaults: [{kind: crash, node: az1-node-1, for: 5s}]\nexpect: {incident: none}\n"


def incident(**changes: Any) -> dict[str, Any]:
    """An incident as the API gives it, as expected but for ``changes``."""
    return {
        "id": "i-1",
        "scope": {"zone": "az1"},
        "operations": ["read", "write"],
        "side": "both",
        "severity": "page",
        "opened_at": 102.0,
        "paged_at": 103.0,
        "closed_at": 140.0,
        "state": "closed",
        "summary": "az1 fails",
    } | changes


def page(**changes: Any) -> dict[str, Any]:
    """A page as the API gives it."""
    return {"incident": "i-1", "event": "trigger", "created_at": 103.0, "destination": "log"} | changes


def seen(
    *incidents: dict[str, Any], pages: tuple[dict[str, Any], ...] = (), untrusted: tuple[str, ...] = ()
) -> DrillObservations:
    """What a drill saw whose fault was in force at second 100."""
    return DrillObservations(in_force_at=100.0, ended_at=200.0, incidents=incidents, pages=pages, recused=untrusted)


def scenario(text: str = ZONE) -> Scenario:
    """A scenario from text."""
    return parse(text, "test.yaml")


def test_an_incident_that_closes_while_its_fault_is_in_force_fails_the_drill() -> None:
    """``clears_after`` is the time that the fault lasts; closing a second earlier is a finding."""
    lasting = scenario(ZONE.replace("clears_within", "clears_after: 30s\n  clears_within"))
    assert evaluate_drill(lasting, seen(incident(closed_at=131.0), pages=(page(),)), seed=0).passed
    verdict = evaluate_drill(lasting, seen(incident(closed_at=129.0), pages=(page(),)), seed=0)
    assert not verdict.passed
    assert "while its fault was in force" in verdict.reason


def test_a_drill_that_goes_as_expected_passes_with_seconds_from_the_fault_in_force() -> None:
    """The verdict has the times since the fault was really in force."""
    verdict = evaluate_drill(scenario(), seen(incident(), pages=(page(), page(destination="webhook"))), seed=7)
    assert verdict.passed, verdict.reason
    assert (verdict.detected_seconds, verdict.paged_seconds, verdict.cleared_seconds) == (2.0, 3.0, 40.0)
    assert verdict.pages == 1
    assert list(verdict.to_json()) == [
        "scenario", "seed", "passed", "detected_seconds", "paged_seconds", "cleared_seconds", "scope", "expected_scope", "scope_correct", "pages",
        "recused", "reason",
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"scope": {"zone": "az2"}}, "scope is zone az2, expected zone az1"),
        ({"operations": ["write"]}, "operations are"),
        ({"side": "client"}, "side is client, expected both"),
        ({"severity": "ticket"}, "severity is ticket"),
        ({"paged_at": 111.0}, "paged after 11.0 s, expected within 10 s"),
        ({"paged_at": None}, "never paged"),
        ({"closed_at": None}, "never cleared"),
        ({"closed_at": 161.0}, "cleared after 61.0 s"),
    ],
)
def test_each_way_of_being_wrong_fails_and_is_named(changes: dict[str, Any], reason: str) -> None:
    """Whatever is not as expected fails the drill and says so."""
    verdict = evaluate_drill(scenario(), seen(incident(**changes), pages=(page(),)), seed=0)
    assert not verdict.passed
    assert reason in verdict.reason


def test_no_incident_and_too_many_pages_fail() -> None:
    """Silence when a page was expected fails; so does a second page."""
    assert "no incident" in evaluate_drill(scenario(), seen(), seed=0).reason
    twice = seen(incident(), pages=(page(), page(incident="i-2", created_at=110.0)))
    assert "2 pages, at most 1 expected" in evaluate_drill(scenario(), twice, seed=0).reason


def test_when_nobody_should_be_woken_a_ticket_is_allowed_and_a_page_is_not() -> None:
    """`incident: none` speaks of pages."""
    quiet = scenario(NOBODY)
    assert evaluate_drill(quiet, seen(incident(severity="ticket", paged_at=None)), seed=0).passed
    assert not evaluate_drill(quiet, seen(incident(), pages=(page(),)), seed=0).passed


def test_a_host_that_should_have_become_untrusted_fails_the_drill() -> None:
    sick = scenario(
        "name: sick\nfaults: [{kind: canary_sick, canary: az1-canary-1}]\nexpect: {incident: none, recused: [az1-canary-1]}\n"
    )
    assert "not reported as untrusted" in evaluate_drill(sick, seen(), seed=0).reason
    assert evaluate_drill(sick, seen(untrusted=("az1-canary-1",)), seed=0).passed


def test_a_drill_may_allow_no_failed_probe_and_unknown_is_not_none() -> None:
    """As many as are allowed pass; one more fails; when nobody could count them, that is said."""
    quiet = scenario("name: x\nexpect: {failed_probes_at_most: 2}")
    reasons = [evaluate_drill(quiet, replace(seen(), failed_probes=failed), seed=0).reason for failed in (2, 3, None)]
    assert reasons == ["as expected", "3 probes failed, at most 2 expected", "the number of failed probes is unknown"]
    assert evaluate_drill(quiet, replace(seen(), failed_probes=2), seed=0).to_json()["failed_probes"] == 2
    assert "failed_probes" not in evaluate_drill(scenario(), seen(incident(), pages=(page(),)), seed=0).to_json()


TWO = """
name: two
faults: [{kind: tls, endpoint: fips, problem: expired, for: 9s}, {kind: error, router: az3-router-2, for: 9s}]
expect:
  incidents:
    - {scope: {endpoint: fips}, within: 10s}
    - {scope: {router: az3-router-2}, scope_or: [{zone: az3}], within: 20s}
"""


def test_two_faults_are_two_incidents_each_checked_by_its_own_scope_and_time() -> None:
    """Both must occur, and each may page once. A missing incident or a third page fails."""
    fips = incident(id="i-1", scope={"endpoint": "fips"})
    router = incident(id="i-2", scope={"zone": "az3"}, opened_at=112.0, paged_at=113.0)
    pages = (page(), page(incident="i-2", created_at=113.0))
    verdict = evaluate_drill(scenario(TWO), seen(router, fips, pages=pages), seed=0)
    assert verdict.passed, verdict.reason
    assert [found["paged_seconds"] for found in verdict.to_json()["found"]] == [3.0, 13.0]
    assert (
        "no incident; expected router az3-router-2"
        in evaluate_drill(scenario(TWO), seen(fips, pages=pages), seed=0).reason
    )
    third = seen(fips, router, pages=(*pages, page(incident="i-3", created_at=120.0)))
    assert "3 pages, at most 2 expected" in evaluate_drill(scenario(TWO), third, seed=0).reason


def test_an_expected_ticket_allows_no_page() -> None:
    """A scenario that expects a ticket has said that nobody is woken."""
    ticket = scenario("name: x\nexpect: {incident: {scope: {zone: az1}, severity: ticket}}")
    assert evaluate_drill(ticket, seen(incident(severity="ticket", paged_at=None)), seed=0).passed
    assert "1 pages, at most 0 expected" in evaluate_drill(ticket, seen(incident(), pages=(page(),)), seed=0).reason


def test_a_forbidden_incident_must_match_every_field_of_its_entry() -> None:
    """One that differs in a single field does not fail the drill."""
    text = "name: x\nexpect: {incident: any, must_not_fire: [{severity: ticket, finding: gray_failure}], tickets_at_most: 1}"
    ticket = incident(severity="ticket", finding="gray_failure")
    assert "fired: ticket for zone az1" in evaluate_drill(scenario(text), seen(ticket), seed=0).reason
    assert evaluate_drill(scenario(text), seen(ticket | {"finding": "outage"}), seed=0).passed
    two = seen(ticket | {"finding": "outage"}, incident(severity="ticket", scope={"zone": "az2"}))
    assert "2 tickets (zone az1, zone az2), at most 1 expected" in evaluate_drill(scenario(text), two, seed=0).reason


def test_an_engine_without_data_must_report_that_in_time() -> None:
    """It is expected like a page, so never and too late both fail."""
    down = scenario("name: x\nfaults: [{kind: collector_down, for: 30s}]\nexpect: {blind_within: 20s}")
    assert evaluate_drill(down, replace(seen(), blind_at=116.0), seed=0).to_json()["blind_seconds"] == 16.0
    reasons = [evaluate_drill(down, replace(seen(), blind_at=at), seed=0).reason for at in (116.0, 130.0, None)]
    assert reasons == [
        "as expected",
        "reported missing data after 30.0 s, expected within 20 s",
        "never reported missing data",
    ]


def test_a_scenario_can_expect_failures_that_only_clients_see() -> None:
    text = ZONE.replace("side: both", "side: client")
    assert evaluate_drill(scenario(text), seen(incident(side="client"), pages=(page(),)), seed=0).passed


@pytest.mark.parametrize("name", builtin_names())
def test_every_scenario_that_comes_with_fivenines_can_be_read(name: str) -> None:
    """The files in scenarios/ are scenarios of their own name."""
    assert load_builtin(name).name == name


def test_an_error_names_the_line_and_no_choice_that_was_not_meant() -> None:
    """The line is that of the key. A mapping with an inner error is not also reported as needing to be a word."""
    text = "name: x\nfaults:\n  - {kind: crash, zone: az1}\n  - {kind: crash,\n     for: 5x, zone: az1}\nexpect:\n  incident:\n    side: left\n"
    with pytest.raises(ScenarioError) as caught:
        parse(text, "mine.yaml")
    assert str(caught.value).splitlines() == [
        "mine.yaml:5: faults.1.for: '5x' is not a duration; write it like 500ms, 5s, 10m or 1h30m",
        "mine.yaml:7: expect.incident.scope: this key is missing",
        "mine.yaml:8: expect.incident.side: write 'client', 'server' or 'both', not 'left'",
    ]


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("name: x\nfaults: [{kind: power_of, zone: az1}]\n", "power_off"),
        ("name: x\nfaults: [{kind: power_off}]\n", "exactly one of: zone, node"),
        ("name: x\nfaults: [{kind: power_off, zone: az1, ms: 5}]\n", "has no ms"),
        ("name: x\nfaults: [{kind: delay, from: az1-router-1, to: az1-node-1}]\n", "needs ms"),
        ("name: x\nfaults: [{kind: delay, from: az1-router-1, ms: 5}]\n", "go together"),
        ("name: X Y\n", "name"),
        ("name: x\nfaults: 5\n", "faults: write a list"),
        ("about: no name\n", "name: this key is missing"),
        ("name: x\nfaults: [{at: soon, kind: crash, zone: az1}]\n", "write it like"),
        ("- 1", "must hold keys and values"),
        ("a: [", "not YAML"),
    ],
)
def test_an_invalid_scenario_is_rejected_with_the_remedy(text: str, reason: str) -> None:
    """Errors name the file, the place and the remedy."""
    with pytest.raises(ScenarioError) as caught:
        parse(text, "mine.yaml")
    assert reason in str(caught.value)
    assert str(caught.value).startswith("mine.yaml")


def test_an_automatic_mitigation_must_have_helped_in_time() -> None:
    """The hook must have run, and canaries must see no failure after it. A dry run does not count."""
    shifted = scenario(
        "name: x\nfaults: [{kind: power_off, zone: az1}]\nexpect: {mitigated: {hook: shift-zone, within: 9s}}"
    )
    action = {"hook": "shift-zone", "dry_run": False, "recovered_at": 108.0}
    assert evaluate_drill(shifted, replace(seen(), actions=(action,)), seed=0).to_json()["mitigated_seconds"] == 8.0
    for wrong in (action | {"dry_run": True}, action | {"hook": "roll-back"}, action | {"recovered_at": None}):
        assert "never recovered" in evaluate_drill(shifted, replace(seen(), actions=(wrong,)), seed=0).reason


def test_waiting_for_quiet_prints_an_open_incident_every_ten_seconds(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its figures change with every poll, which would fill the terminal."""
    looks, lines = itertools.count(), []
    monkeypatch.setattr(watch, "_find_problem", lambda _engine: (f"open: az1 fails {next(looks)} attempts", 0))
    loop = NetworkedLoop()
    with patched_clocks(loop.time, loop.time), pytest.raises(watch.DrillFailed, match="not quiet: open: az1 fails"):
        loop.run_until_complete(watch.wait_until_steady(None, None, lines.append))
    loop.close()
    assert len(lines) == watch.STEADY_TIMEOUT_SECONDS / 10 + 1


@pytest.mark.parametrize(
    ("scope", "can_stop"),
    [
        ({"service": SERVICE}, True),
        ({"table": f"{SERVICE}/elm"}, True),
        ({"service": "blog"}, False),
        ({"table": "orders"}, False),
    ],
)
def test_a_drill_waits_for_every_open_incident_but_the_shops(scope: dict[str, str], can_stop: bool) -> None:
    watcher = watch.AlarmWatcher(None, since=0.0)
    watcher.incidents = (incident(), incident(id="i-2", scope=scope, state="open"))
    assert is_settled(scenario(), watcher, in_force_at=100.0, over_at=130.0, now=150.0) == can_stop


def test_a_second_page_fails_a_drill_even_if_it_is_the_shops() -> None:
    shop = incident(id="i-2", scope={"service": SERVICE}, state="open", closed_at=None)
    assert evaluate_drill(scenario(), seen(incident(), shop, pages=(page(),)), seed=0).passed
    assert not evaluate_drill(scenario(), seen(incident(), shop, pages=(page(), page(incident="i-2"))), seed=0).passed
