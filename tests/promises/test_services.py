"""Today's `fivenines up` continues from a release's state folder.

`fixtures/make_services_state.py` made the folder. The stack runs once for each release, with its clock set to just after
that release stopped, so today's date does not matter.
"""

import asyncio
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from tests.promises.past_uptime import assert_past_uptime, is_estimated
from tests.promises.services_stack import ledger_counts, read_facts, reopen_services
from tests.promises.support import only_recorded_fields, releases_with_folder

pytestmark = pytest.mark.slow

SETTLE_SECONDS = 15.0
"""Long enough for an incident to page again, and for the check for unsent reports 10 s after the start."""
VIEWS = (
    "cfa /v1/status",
    "cfa /v1/history?service=shop&range=1d",
    "cfa /v1/by-location?service=shop&range=1d",
    "cfa /v1/status-page?service=shop&service=music",
    "cfa /v1/report?week=2026-W48",
    "collector /v1/availability?{span}",
    "collector /v1/failures?{span}",
    "collector /v1/health_spans?{span}",
    "collector /v1/unobserved?{span}",
    "console /status/summary.json",
)
"""Requests that read the release's data in other ways than the facts do."""


@dataclass
class Upgrade:
    """The facts before and after an upgrade."""

    folder: Path
    release: str
    before: dict[str, Any]
    after: dict[str, Any]
    webhooks: list[Any]
    sent_reports: list[Path]
    statuses: dict[str, int]
    """The status of each of VIEWS."""
    findings: list[Any]
    """What `ledger verify` found."""


async def run_upgrade(folder: Path, release: str) -> Upgrade:
    """Open the state folder, and read the facts and the other views of its data."""
    async with reopen_services(folder, release) as (stack, before):
        incident = before["incident"]["id"]
        await stack.wait_for_probes("shop", stack.now() + SETTLE_SECONDS)
        after = await read_facts(stack, incident, before["counted_until"])
        sent = await asyncio.to_thread(lambda: list(folder.glob("sent/**/*.*")))
        webhooks = list(stack.site.received["webhook"])
        span = f"start={before['counted_until'] - 86400}&end={before['counted_until']}"
        statuses = {}
        for view in VIEWS:
            server, path = view.format(span=span).split()
            statuses[view], _ = await stack.request(server, "GET", path)
        findings = (await stack.run("ledger verify"))["findings"]
    return Upgrade(folder, release, before, after, webhooks, sent, statuses, findings)


@pytest.fixture(scope="module", params=releases_with_folder("services"))
def upgrade(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Upgrade:
    return asyncio.run(run_upgrade(tmp_path_factory.mktemp("upgrade"), request.param))


def test_the_incident_stays_open_and_acknowledged(upgrade: Upgrade) -> None:
    before, after = upgrade.before["incident"], upgrade.after["incident"]
    assert (after["state"], after["acknowledged_by"]) == ("open", "ann")
    for key in ("id", "scope", "severity", "opened_at", "first_failure_at", "paged_at", "acknowledged_at", "earlier"):
        assert after[key] == before[key], key
    assert after["evidence"]["failures"] > before["evidence"]["failures"]

    def events(incident: dict[str, Any]) -> list[tuple[float, str]]:
        return [(entry["at"], entry["event"]) for entry in incident["timeline"] if entry["event"] != "updated"]

    assert events(after) == events(before)


def test_no_incident_is_lost_or_duplicated(upgrade: Upgrade) -> None:
    def pages(facts: dict[str, Any]) -> list[tuple[str, str, float | None]]:
        incidents = (incident for incident in facts["incidents"] if incident["severity"] == "page")
        return [(incident["id"], incident["state"], incident["closed_at"]) for incident in incidents]

    assert pages(upgrade.after) == pages(upgrade.before)


def test_the_incident_is_neither_paged_again_nor_resolved(upgrade: Upgrade) -> None:
    def notifications(facts: dict[str, Any]) -> list[tuple[str, str, str, float]]:
        pages = (page for page in facts["pages"] if page["severity"] == "page" and page["event"] != "update")
        return sorted((page["incident"], page["event"], page["destination"], page["delivered_at"]) for page in pages)

    assert notifications(upgrade.after) == notifications(upgrade.before)
    # An update that notifies nobody is fine, and so is a ticket about a busy machine.
    webhooks = [body for body in upgrade.webhooks if body["incident"]["severity"] == "page"]
    assert [body["notice"] for body in webhooks if body["notify"] or body["status"] != "firing"] == []


@pytest.mark.parametrize("fact", ["silences", "maintenance", "actions"])
def test_operator_actions_are_intact(upgrade: Upgrade, fact: str) -> None:
    assert only_recorded_fields(upgrade.after[fact], upgrade.before[fact]) == upgrade.before[fact]


def test_the_report_is_intact_and_not_sent_again(upgrade: Upgrade) -> None:
    assert only_recorded_fields(upgrade.after["reports"], upgrade.before["reports"]) == upgrade.before["reports"]
    assert upgrade.after["report files"] == upgrade.before["report files"]
    assert upgrade.sent_reports == []


def test_the_ledger_has_the_same_counts(upgrade: Upgrade) -> None:
    assert ledger_counts(upgrade.after["intervals"]) == ledger_counts(upgrade.before["intervals"])


def test_the_error_budgets_continue(upgrade: Upgrade) -> None:
    """`shop` only fails after the upgrade and `music` only succeeds, so their other counts must not move."""
    before, after = ({row["name"]: row for row in facts["services"]} for facts in (upgrade.before, upgrade.after))
    assert (after["shop"]["good"], after["music"]["bad"]) == (before["shop"]["good"], before["music"]["bad"])
    assert after["shop"]["bad"] > before["shop"]["bad"]
    assert after["music"]["good"] > before["music"]["good"]


def test_earlier_downtime_is_kept_and_the_open_outage_adds_to_it(upgrade: Upgrade) -> None:
    past = assert_past_uptime(upgrade.folder, f"{upgrade.release}-services", upgrade.before["stopped_at"])
    assert {row["uptime_estimated"] for row in upgrade.after["services"]} == {is_estimated(upgrade.release)}
    live = {row["name"]: row["downtime_seconds"] for row in upgrade.after["services"]}
    assert (live["books"], live["music"]) == (0, past["music"])
    assert SETTLE_SECONDS - 2 <= live["shop"] - past["shop"] < 180


def test_every_view_of_the_data_can_be_read(upgrade: Upgrade) -> None:
    assert upgrade.statuses == dict.fromkeys(VIEWS, 200)


def test_the_ledger_is_sound(upgrade: Upgrade) -> None:
    assert upgrade.findings == []
