"""Today's code takes over a release's access log, excluded incidents and sent reports.

`fixtures/make_contracts_state.py` made the folder, and says what is in it. All tests share one run of `fivenines up`.
"""

import asyncio
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from tests.promises.contracts_stack import FAILING, WEEK, read_contracts_facts, read_customers, reopen_contracts
from tests.promises.fixtures.make_contracts_state import post
from tests.promises.messages import Message, about_pages, action_of, incident_of
from tests.promises.support import incident_fields, only_recorded_fields, poll

pytestmark = pytest.mark.slow

RELEASE = "2a55aea3"
SETTLE_SECONDS = 45.0
"""An alarm engine that took the failure for a new one would page after about 40 seconds."""
MOVED = {
    # The release left out half a pause between requests at each end. Intervals without slots now count whole.
    "api/acme": (1140, 1200),
    # The release charged these quiet tenants 10 s for each failure. Their failures are now a run.
    "api/elm": (200, 34_500),
    "api/fir": (60, 9300),
}
"""The week's seconds of downtime as they were sent and as they are now. All of these come from the log's past."""


@dataclass
class Upgrade:
    """What the release reported, and what today's code showed and sent."""

    before: dict[str, Any]
    after: dict[str, Any] = field(default_factory=dict)
    after_sending_all: dict[str, Any] = field(default_factory=dict)
    after_actions: dict[str, Any] = field(default_factory=dict)
    """The customers after elm was sent a correction, and birch's outage was excluded."""
    sent: list[Message] = field(default_factory=list)
    log: str = ""


async def run_upgrade(folder: Path) -> Upgrade:
    """Open the folder while the failure continues. Then end it, and act on the sent reports."""
    async with reopen_contracts(folder, RELEASE) as (stack, before):
        upgrade = Upgrade(before)

        async def both_are_told() -> bool:
            upgrade.sent = about_pages(stack.site.messages, before)
            return [action_of(message) for message in upgrade.sent].count("resolve") >= 2

        await asyncio.sleep(SETTLE_SECONDS)
        upgrade.after = await read_contracts_facts(stack)
        stack.site.failing.clear()
        await post(stack, "/v1/customers/send", period=WEEK)
        upgrade.after_sending_all = await read_customers(stack)
        await post(stack, "/v1/customers/send", period=WEEK, customers=["elm"])
        await post(stack, f"/v1/incidents/{before['ids']['api']}/exclude", reason="agreed", services=["api/birch"])
        await poll(both_are_told)  # a timeout is left to the tests, which can say what is missing
        upgrade.after_actions = await read_customers(stack)
    upgrade.log = (stack.folder / "state/logs/fivenines.log").read_text(encoding="utf-8")
    return upgrade


@pytest.fixture(scope="module")
def upgrade(tmp_path_factory: pytest.TempPathFactory) -> Upgrade:
    return asyncio.run(run_upgrade(tmp_path_factory.mktemp("contracts")))


def weekly(facts: dict[str, Any], figure: str) -> dict[str, Any]:
    """Return a figure of the finished week for each line of each customer."""
    return {line["service"]: line[figure] for row in facts["customers"].values() for line in row["lines"]}


def test_the_data_is_intact_and_no_line_counts_twice(upgrade: Upgrade) -> None:
    for fact in ("actions", "exclusions"):
        assert only_recorded_fields(upgrade.after[fact], upgrade.before[fact]) == upgrade.before[fact], fact
    assert upgrade.after["counts"] == upgrade.before["counts"]
    assert [line for line in upgrade.log.splitlines() if " ERROR " in line] == []


def test_only_the_downtime_of_the_logs_past_moves(upgrade: Upgrade) -> None:
    before = weekly(upgrade.before, "downtime_seconds")
    after = weekly(upgrade.after, "downtime_seconds")
    assert {name: (before[name], after[name]) for name in before if before[name] != after[name]} == MOVED


def test_excluded_incidents_stay_excluded(upgrade: Upgrade) -> None:
    assert weekly(upgrade.after, "excluded_downtime_seconds") == weekly(upgrade.before, "excluded_downtime_seconds")


def test_a_credit_for_the_silences_of_a_run_rests_on_an_estimate(upgrade: Upgrade) -> None:
    assert weekly(upgrade.after, "credit_rests_on_estimate")["api/elm"]


def test_the_open_outage_goes_on(upgrade: Upgrade) -> None:
    keys = ("state", "services", "opened_at", "first_failure_at", "paged_at", "closed_at")
    assert incident_fields(upgrade.after, *keys) == incident_fields(upgrade.before, *keys)
    before, _ = upgrade.before["tenants"][FAILING]["outages"]
    after, _ = upgrade.after["tenants"][FAILING]["outages"]
    assert (after["incident"], after["is_ongoing"]) == (before["incident"], True)
    # Its first sample of five seconds had one second of downtime. That is now dated next to the rest.
    assert after["began_at"] == before["began_at"] + 4
    assert after["downtime_seconds"] > before["downtime_seconds"]


def test_the_open_outage_costs_the_other_tenants_nothing(upgrade: Upgrade) -> None:
    for name in ("api/birch", "api/cedar"):
        before, after = upgrade.before["tenants"][name], upgrade.after["tenants"][name]
        assert after["downtime_seconds"] == before["downtime_seconds"], name


def test_the_open_outage_wakes_nobody_again_and_ends_under_its_old_key(upgrade: Upgrade) -> None:
    incident = upgrade.before["ids"]["open"]
    sent = [(each["to"], action_of(each), incident_of(each)) for each in upgrade.sent if action_of(each) != "update"]
    assert sorted(sent) == [("pagerduty", "resolve", incident), ("webhook", "resolve", incident)]


def test_the_reports_stay_as_they_were_sent(upgrade: Upgrade) -> None:
    report = upgrade.before["sent report"]
    assert only_recorded_fields(upgrade.after["sent report"], report) == report
    for name, before in upgrade.before["customers"].items():
        after = upgrade.after_sending_all[name]
        assert (after["state"], only_recorded_fields(after["sent"], before["sent"])) == ("sent", before["sent"]), name


def test_another_credit_is_shown_and_can_be_corrected(upgrade: Upgrade) -> None:
    assert [name for name, row in upgrade.after["customers"].items() if row["credit_differs"]] == ["elm"]
    versions = upgrade.after_actions["elm"]["sent"]
    assert [(each["is_correction"], each["lines"][0]["credit_percent"]) for each in versions] == [
        (False, 0),
        (True, 25),
    ]


def test_a_later_exclusion_marks_its_report_as_changed(upgrade: Upgrade) -> None:
    assert [name for name, row in upgrade.after_actions.items() if row["state"] == "changed"] == ["birch"]
