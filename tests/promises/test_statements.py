"""Today's code takes over a release's recorded times, its sent, waiting and draft reports, and its page about refusals.

`fixtures/make_statements_state.py` made the folder, and says what is in it. All tests share one run of `fivenines up`.
"""

import asyncio
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from tests.promises.contracts_stack import WEEK, read_customers
from tests.promises.fixtures.make_statements_state import DEAD_PROXY, EXPIRED_CERTIFICATE, HOLIDAY
from tests.promises.messages import Message, about_pages, action_of, incident_of
from tests.promises.minutes_stack import read_outages
from tests.promises.services_stack import ServicesStack
from tests.promises.statements_stack import SENT, WAITING, read_statements_facts, reopen_statements
from tests.promises.support import incident_fields, only_recorded_fields, poll
from tests.promises.tenants_stack import TenantsSite

pytestmark = pytest.mark.slow

RELEASE = "177161be"
SETTLE_SECONDS = 50.0
"""An alarm engine that had forgotten the refusals would have sent an all-clear by then."""
FIGURES = (
    "uptime",
    "uptime_verdict",
    "downtime_seconds",
    "excluded_downtime_seconds",
    "watched_seconds",
    "credit_percent",
    "credit_is_minimum",
)


@dataclass
class Upgrade:
    """What the release reported, and what today's code showed and sent."""

    before: dict[str, Any]
    after: dict[str, Any] = field(default_factory=dict)
    after_undo: dict[str, Any] = field(default_factory=dict)
    """The records, customers and outages after the idle mark and the downtime of `api` were undone."""
    sent_while_refusing: list[Message] = field(default_factory=list)
    sent: list[Message] = field(default_factory=list)
    mails: list[dict[str, str]] = field(default_factory=list)
    troubles: set[str] = field(default_factory=set)
    log: str = ""


async def undo(stack: ServicesStack, *ids: str) -> dict[str, Any]:
    """Undo recorded times, and return what is shown then."""
    for each in ids:
        status, text = await stack.request("cfa", "DELETE", f"/v1/recorded-times/{each}?by=bob")
        assert status == 200, text
    return {
        "recorded": (await stack.get("/v1/recorded-times"))["recorded"],
        "customers": await read_customers(stack),
        "outages": {name: await read_outages(stack, name) for name in ("api", "portal")},
    }


async def run_upgrade(folder: Path) -> Upgrade:
    """Open the folder while the refusals continue. Then end them, send the reports again, and undo two records."""
    async with reopen_statements(folder, RELEASE) as (stack, before):
        ids = before["ids"]
        upgrade = Upgrade(before)

        async def nothing_waits() -> bool:
            return (await read_customers(stack))[WAITING]["state"] != "sending"

        async def both_are_told() -> bool:
            upgrade.sent = about_pages(stack.site.messages, before)
            return [action_of(message) for message in upgrade.sent].count("resolve") >= 2

        await asyncio.sleep(SETTLE_SECONDS)
        await poll(nothing_waits)  # a timeout is left to the tests, which can say what is missing
        upgrade.after = await read_statements_facts(stack)
        upgrade.sent_while_refusing = about_pages(stack.site.messages, before)
        stack.site.failing.clear()
        again = {"by": "ann", "period": WEEK, "customers": [*SENT, WAITING]}
        await stack.request("cfa", "POST", "/v1/customers/send", again)
        upgrade.after_undo = await undo(stack, ids["idle"], ids["downtime"])
        await poll(both_are_told)
        incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
        upgrade.troubles = {incident["scope"].get("trouble") for incident in incidents}
    assert isinstance(stack.site, TenantsSite)
    upgrade.mails = stack.site.mails
    upgrade.log = (stack.folder / "state/logs/fivenines.log").read_text(encoding="utf-8")
    return upgrade


@pytest.fixture(scope="module")
def upgrade(tmp_path_factory: pytest.TempPathFactory) -> Upgrade:
    return asyncio.run(run_upgrade(tmp_path_factory.mktemp("statements")))


def figures(facts: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """Return the finished week's figures for each line of each customer."""
    lines = (line for row in facts["customers"].values() for line in row["lines"])
    return {line["service"]: {name: line[name] for name in FIGURES} for line in lines}


def states(facts: dict[str, Any]) -> dict[str, str]:
    """Return the state of each customer's report."""
    return {name: row["state"] for name, row in facts["customers"].items()}


def outages(facts: dict[str, Any]) -> dict[str, list[tuple[str, float]]]:
    """Return the id and downtime of the finished week's outages, for each service and tenant."""
    return {
        name: [(outage["id"], outage["downtime_seconds"]) for outage in listed["outages"]]
        for name, listed in facts["outages"].items()
    }


def has_gap(facts: dict[str, Any], name: str, silence: range) -> bool:
    """Return whether a service or a tenant has a gap in the middle of a silence."""
    middle = (silence.start + silence.stop) / 2
    return any(start < middle < end for start, end in facts["outages"][name]["gaps"])


def test_the_saved_state_is_read_and_not_rebuilt(upgrade: Upgrade) -> None:
    assert upgrade.troubles & {"state_lost", "data_damaged", "evaluation_failed", "component_failed"} == set()
    assert [line for line in upgrade.log.splitlines() if " ERROR " in line] == []


def test_the_data_is_intact(upgrade: Upgrade) -> None:
    for fact in ("actions", "recorded"):
        assert only_recorded_fields(upgrade.after[fact], upgrade.before[fact]) == upgrade.before[fact], fact
    assert upgrade.after["counts"] == upgrade.before["counts"]


def test_no_uptime_downtime_or_credit_moves(upgrade: Upgrade) -> None:
    assert figures(upgrade.after) == figures(upgrade.before)
    assert outages(upgrade.after) == outages(upgrade.before)


def test_a_customers_two_services_are_still_judged_apart(upgrade: Upgrade) -> None:
    downtime = {name: line["downtime_seconds"] for name, line in figures(upgrade.after).items()}
    assert downtime["api/acme"] == len(DEAD_PROXY) + 21 * 60
    assert downtime["portal/acme"] == len(EXPIRED_CERTIFICATE) + 25 * 60


def test_sent_reports_stay_sent_and_drafts_stay_drafts(upgrade: Upgrade) -> None:
    assert states(upgrade.after) == states(upgrade.before) | {WAITING: "sent"}
    for name in SENT:
        before, after = (facts["customers"][name] for facts in (upgrade.before, upgrade.after))
        assert only_recorded_fields(after["sent"], before["sent"]) == before["sent"], name
        assert not after["credit_differs"], name


def test_the_letters_and_workbooks_are_kept_byte_for_byte(upgrade: Upgrade) -> None:
    assert only_recorded_fields(upgrade.after["letters"], upgrade.before["letters"]) == upgrade.before["letters"]
    assert upgrade.after["files"] == upgrade.before["files"]


def test_only_the_waiting_report_is_mailed_and_only_once(upgrade: Upgrade) -> None:
    (mail,) = upgrade.mails
    assert mail["to"] == f"it@{WAITING}.example"
    assert "Our proxy was down." in mail["text"]


def test_only_the_silence_that_nobody_has_dealt_with_is_a_gap(upgrade: Upgrade) -> None:
    assert has_gap(upgrade.after, "portal/elm", EXPIRED_CERTIFICATE)
    assert not has_gap(upgrade.after, "portal/acme", EXPIRED_CERTIFICATE)
    assert not has_gap(upgrade.after, "portal", HOLIDAY)
    assert not has_gap(upgrade.after, "api", DEAD_PROXY)


def test_the_records_can_be_undone_by_their_old_ids(upgrade: Upgrade) -> None:
    assert {each["id"] for each in upgrade.after_undo["recorded"]} == {upgrade.before["ids"]["tenants"]}
    assert has_gap(upgrade.after_undo, "portal", HOLIDAY)
    assert has_gap(upgrade.after_undo, "api", DEAD_PROXY)


def test_undoing_the_downtime_takes_it_from_the_lines_of_its_service(upgrade: Upgrade) -> None:
    after_undo = figures(upgrade.after_undo)
    for name, before in figures(upgrade.before).items():
        undone_seconds = len(DEAD_PROXY) if name.startswith("api") else 0
        assert after_undo[name]["downtime_seconds"] == pytest.approx(before["downtime_seconds"] - undone_seconds), name
    assert states(upgrade.after_undo) == states(upgrade.before) | dict.fromkeys((*SENT, WAITING), "changed")


def test_the_page_about_refusals_stays_open(upgrade: Upgrade) -> None:
    keys = ("state", "reason", "services", "opened_at", "first_failure_at", "paged_at", "closed_at")
    assert incident_fields(upgrade.after, *keys) == incident_fields(upgrade.before, *keys)
    (affected,) = upgrade.after["incidents"][upgrade.before["ids"]["open"]]["affected"]
    assert affected["traffic"]["stop_kind"] == "refusal"
    assert {action_of(each) for each in upgrade.sent_while_refusing} <= {"update"}


def test_the_page_wakes_nobody_again_and_ends_under_its_old_key(upgrade: Upgrade) -> None:
    incident = upgrade.before["ids"]["open"]
    sent = [(each["to"], action_of(each), incident_of(each)) for each in upgrade.sent if action_of(each) != "update"]
    assert sorted(sent) == [("pagerduty", "resolve", incident), ("webhook", "resolve", incident)]
