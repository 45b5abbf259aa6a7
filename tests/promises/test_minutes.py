"""Today's code takes over a release's slots, writers, contract by minutes, kept reports and page with a lead.

`fixtures/make_minutes_state.py` made the folder, and says what is in it. All tests share one run of `fivenines up`.
"""

import asyncio
import base64
import zlib
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from numpy.typing import NDArray

from fivenines_core.wire.packed_integers import unpack
from tests.promises.contracts_stack import WEEK, read_customers
from tests.promises.fixtures.make_contracts_state import post
from tests.promises.messages import Message, about_pages, action_of, incident_of
from tests.promises.minutes_stack import FAILING, FAILING_UPSTREAM, read_minutes_facts, reopen_minutes
from tests.promises.support import incident_fields, only_recorded_fields, poll
from tests.promises.tenants_stack import TenantsSite

pytestmark = pytest.mark.slow

RELEASE = "a50135cf"
SETTLE_SECONDS = 60.0
"""An alarm engine that took the failure for a new one would have paged by then."""
MOVED: dict[str, dict[str, tuple[Any, Any]]] = {
    # Its run of failures now bridges the two nights, and the log's idle time is watched.
    "portal/elm": {
        "downtime_seconds": (104_430, 207_610),
        "estimated_downtime_seconds": (99_180, 202_260),
        "time_left_seconds": (-103_825.2, -207_005.2),
        "watched_seconds": (123_001, 575_995),
        "uptime": (1 - 104_430 / 123_001, 1 - 207_610 / 575_995),
        "credit_is_minimum": (True, False),
    },
    # The log's idle time is watched, but the eight hours before its first line are unknown.
    "portal/fir": {"watched_seconds": (44_701, 575_995)},
    # Its downtime is at the very edge of a tier, and the first five seconds of its hours are unknown.
    "portal/gum": {"credit_is_minimum": (False, True)},
}
"""The figures of a customer's line for the finished week that differ, as they were sent and as they are now."""
MOVED_OUTAGES: dict[str, list[tuple[str, float]]] = {
    f"portal/{tenant}": [(f"o-20261222-080000-207610s-portal:{tenant}", 207_610)] for tenant in ("elm", "gum")
}
"""The id and downtime of each of the week's outages, for a service or a tenant whose list is no longer the release's."""


@dataclass
class Upgrade:
    """What the release reported, and what today's code showed and sent."""

    before: dict[str, Any]
    at_start: dict[str, Any] = field(default_factory=dict)
    """The open incident as soon as the alarm engine responded."""
    after: dict[str, Any] = field(default_factory=dict)
    after_undo: dict[str, Any] = field(default_factory=dict)
    """The customers after the exclusion of birch's outage was taken back."""
    sent: list[Message] = field(default_factory=list)
    mails: list[dict[str, str]] = field(default_factory=list)
    troubles: set[str] = field(default_factory=set)
    log: str = ""


async def run_upgrade(folder: Path) -> Upgrade:
    """Open the folder while the failure continues. Then end it, send all reports, and take the exclusion back."""
    async with reopen_minutes(folder, RELEASE) as (stack, before):
        ids = before["ids"]
        upgrade = Upgrade(before, at_start=await stack.get(f"/v1/incidents/{ids['open']}"))

        async def both_are_told() -> bool:
            upgrade.sent = about_pages(stack.site.messages, before)
            return [action_of(message) for message in upgrade.sent].count("resolve") >= 2

        await asyncio.sleep(SETTLE_SECONDS)
        upgrade.after = await read_minutes_facts(stack)
        stack.site.failing.clear()
        await stack.request("cfa", "POST", "/v1/customers/send", {"by": "ann", "period": WEEK})
        await post(stack, f"/v1/incidents/{ids['excluded']}/include", services=["api/birch"])
        await poll(both_are_told)  # a timeout is left to the tests, which can say what is missing
        upgrade.after_undo = await read_customers(stack)
        incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
        upgrade.troubles = {incident["scope"].get("trouble") for incident in incidents}
    assert isinstance(stack.site, TenantsSite)
    upgrade.mails = stack.site.mails
    upgrade.log = (stack.folder / "state/logs/fivenines.log").read_text(encoding="utf-8")
    return upgrade


@pytest.fixture(scope="module")
def upgrade(tmp_path_factory: pytest.TempPathFactory) -> Upgrade:
    return asyncio.run(run_upgrade(tmp_path_factory.mktemp("minutes")))


def lines(customers: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """Return the finished week's figures for each line of each customer."""
    return {line["service"]: line for row in customers.values() for line in row["lines"]}


def outages(facts: dict[str, Any]) -> dict[str, list[tuple[str, float]]]:
    """Return the id and downtime of the finished week's outages, for each service and tenant."""
    return {
        name: [(outage["id"], outage["downtime_seconds"]) for outage in listed["outages"]]
        for name, listed in facts["outages"].items()
    }


def unpack_as_the_release_did(packed: bytes) -> NDArray[np.signedinteger]:
    """Return a column of the release's response, which has deflated 64-bit integers."""
    return np.frombuffer(zlib.decompress(packed), "<i8")


def with_integers(totals: dict[str, Any], unpacker: Callable[[bytes], NDArray[np.signedinteger]]) -> dict[str, Any]:
    """Return a response of `/v1/totals` with its columns unpacked."""
    columns = {name: unpacker(base64.b64decode(text)).tolist() for name, text in totals["columns"].items()}
    return totals | {"columns": columns}


def leads(incident: dict[str, Any]) -> list[tuple[str, list[str]]]:
    """Return the field and the values of each lead of an incident about one service."""
    (affected,) = incident["affected"]
    return [(lead["field"], lead["values"]) for lead in affected["traffic"]["leads"]["found"]]


def test_the_saved_state_is_read_and_not_rebuilt(upgrade: Upgrade) -> None:
    """An engine that cannot read its snapshot replays the collector's feed, which could hide that."""
    assert upgrade.troubles & {"state_lost", "data_damaged", "evaluation_failed", "component_failed"} == set()
    assert [line for line in upgrade.log.splitlines() if " ERROR " in line] == []


def test_the_data_is_intact_and_no_line_counts_twice(upgrade: Upgrade) -> None:
    assert only_recorded_fields(upgrade.after["actions"], upgrade.before["actions"]) == upgrade.before["actions"]
    slots_before = with_integers(upgrade.before["slots"], unpack_as_the_release_did)
    assert only_recorded_fields(with_integers(upgrade.after["slots"], unpack), slots_before) == slots_before
    assert upgrade.after["counts"] == upgrade.before["counts"]


def test_the_customers_keep_their_figures(upgrade: Upgrade) -> None:
    after = lines(upgrade.after["customers"])
    moved: dict[str, dict[str, tuple[Any, Any]]] = {}
    for name, line in lines(upgrade.before["customers"]).items():
        for figure, value in line.items():
            if after[name][figure] != value:
                moved.setdefault(name, {})[figure] = (value, after[name][figure])
    assert moved == MOVED


def test_the_outages_keep_their_ids_and_their_downtime(upgrade: Upgrade) -> None:
    assert outages(upgrade.after) == outages(upgrade.before) | MOVED_OUTAGES


def test_the_contract_counts_single_minutes_in_its_hours(upgrade: Upgrade) -> None:
    """The outage lasted from 17:48 to 18:07. Without the slots, only whole intervals of five minutes could count."""
    assert lines(upgrade.after["customers"])["api/acme"]["downtime_seconds"] == 12 * 60


def test_the_outage_without_an_incident_stays_excluded(upgrade: Upgrade) -> None:
    before, after = (facts["outages"]["api/birch"]["exclusions"] for facts in (upgrade.before, upgrade.after))
    assert only_recorded_fields(after, before) == before
    assert lines(upgrade.after["customers"])["api/birch"]["excluded_downtime_seconds"] == 21 * 60


def test_the_exclusion_can_be_taken_back_by_its_old_id(upgrade: Upgrade) -> None:
    line = lines(upgrade.after_undo)["api/birch"]
    assert (line["downtime_seconds"], line["excluded_downtime_seconds"]) == ((21 + 7) * 60, 0)
    assert [name for name, row in upgrade.after_undo.items() if row["state"] == "changed"] == ["birch"]


def test_the_customers_reports_stay_as_they_were_sent(upgrade: Upgrade) -> None:
    report = upgrade.before["sent report"]
    assert only_recorded_fields(upgrade.after["sent report"], report) == report
    for name, before in upgrade.before["customers"].items():
        after = upgrade.after["customers"][name]
        assert (after["state"], only_recorded_fields(after["sent"], before["sent"])) == ("sent", before["sent"]), name


def test_no_customer_gets_a_report_again(upgrade: Upgrade) -> None:
    assert upgrade.mails == []


def test_the_scheduled_report_and_the_sent_workbook_are_kept_byte_for_byte(upgrade: Upgrade) -> None:
    assert only_recorded_fields(upgrade.after["reports"], upgrade.before["reports"]) == upgrade.before["reports"]
    assert upgrade.after["files"] == upgrade.before["files"]


def test_the_open_outage_goes_on(upgrade: Upgrade) -> None:
    keys = ("state", "services", "opened_at", "first_failure_at", "paged_at", "closed_at")
    assert incident_fields(upgrade.after, *keys) == incident_fields(upgrade.before, *keys)
    before, _ = upgrade.before["tenants"][FAILING]["outages"]
    after, _ = upgrade.after["tenants"][FAILING]["outages"]
    assert (after["incident"], after["began_at"], after["is_ongoing"]) == (before["incident"], before["began_at"], True)
    assert after["downtime_seconds"] > before["downtime_seconds"]


def test_the_open_outage_keeps_its_lead(upgrade: Upgrade) -> None:
    later = upgrade.after["incidents"][upgrade.before["ids"]["open"]]
    assert leads(upgrade.at_start) == leads(later) == [("upstream", [FAILING_UPSTREAM])]


def test_the_open_outage_costs_the_other_tenants_nothing(upgrade: Upgrade) -> None:
    for name in ("api/birch", "api/cedar"):
        before, after = upgrade.before["tenants"][name], upgrade.after["tenants"][name]
        assert after["downtime_seconds"] == before["downtime_seconds"], name


def test_the_open_outage_wakes_nobody_again_and_ends_under_its_old_key(upgrade: Upgrade) -> None:
    incident = upgrade.before["ids"]["open"]
    sent = [(each["to"], action_of(each), incident_of(each)) for each in upgrade.sent if action_of(each) != "update"]
    assert sorted(sent) == [("pagerduty", "resolve", incident), ("webhook", "resolve", incident)]
