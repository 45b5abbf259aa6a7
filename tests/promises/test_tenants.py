"""Today's code takes over a release's tenants, alerts about traffic and subscriber, and restores its backup.

`fixtures/make_tenants_state.py` made the folder, and says what is in it. The tests see only commands, HTTP responses, the
log and what the destinations receive.
"""

import asyncio
import sqlite3
from contextlib import closing
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Any

import msgspec
import pytest

from cfa.migrations.readers.traffic_outages import OldOutage
from tests.promises.messages import Message, action_of, incident_of, webhook_alerts
from tests.promises.past_uptime import MOVED
from tests.promises.services_stack import ServicesStack, ledger_counts, restore_backup, unpack
from tests.promises.support import (
    incident_fields,
    only_recorded_fields,
    poll,
    releases_with_folder,
)
from tests.promises.tenants_stack import (
    FAILING,
    alertmanager_alerts,
    press_button,
    read_tenants_facts,
    reopen_tenants,
    subscribers_mails,
    tenants_stack,
)

pytestmark = pytest.mark.slow

SETTLE_SECONDS = 45.0
"""An alarm engine that took the failure of `api` for a new one would page after about 40 seconds."""
FAILING_TENANTS = ("api/acme", "search/elm")
INCIDENT_FIELDS = ("severity", "scope", "services", "opened_at", "first_failure_at", "paged_at")
FIGURES = ("downtime_seconds", "planned_seconds", "planned_downtime_seconds", "uptime_estimated")
OUTAGE_FIELDS = ("kind", "began_at", "ended_at", "downtime_seconds", "incident", "is_ongoing", "seen_by")
CEDAR_EXCLUDED_SECONDS = 27
"""The release excluded 20 of cedar's 36 seconds. An exclusion now covers each slot of ten seconds that it touches."""
CEDAR_REMAINING_SLOT = {"began_at": 1_798_621_120, "ended_at": 1_798_621_130}
"""Only the last slot of its outage still counts, so its row has these times."""


@dataclass
class Run:
    """What the release reported, and what today's code showed and sent until the failures had ended."""

    folder: Path
    before: dict[str, Any]
    after: dict[str, Any] = field(default_factory=dict)
    sent: list[Message] = field(default_factory=list)
    alerts: list[dict[str, Any]] = field(default_factory=list)
    ended_alerts: list[dict[str, Any]] = field(default_factory=list)
    mails: list[dict[str, str]] = field(default_factory=list)
    subscribers_after_leaving: list[Any] = field(default_factory=list)
    troubles: set[str] = field(default_factory=set)
    backed_up_seconds: dict[str, float] = field(default_factory=dict)
    """Each failing tenant's downtime in a backup's record. It is a tick behind what was reported, such as 48 s for 58 s.

    No detector continues that record any more, and it stands in for the failures that were counted right after it.
    """


@dataclass
class Upgrade(Run):
    """A run in which the failures first continued."""

    during: dict[str, Any] = field(default_factory=dict)
    sent_during: list[Message] = field(default_factory=list)
    mails_during: list[dict[str, str]] = field(default_factory=list)


async def sent(stack: ServicesStack) -> list[Message]:
    """Return what the webhook and PagerDuty have received, apart from tickets about the monitoring itself."""
    messages = [message for message in stack.site.messages if message["to"] != "alertmanager"]
    incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
    ignored = {row["id"] for row in incidents if (row["category"], row["severity"]) == ("monitoring", "ticket")}
    return [message for message in messages if incident_of(message).removesuffix(".ticket") not in ignored]


def is_resolution(message: Message) -> bool:
    """Return whether a message ends an alert. A webhook has the action `ticket` at both ends of a ticket."""
    return action_of(message) == "resolve" or message["body"].get("status") == "resolved"


def ended_alerts(stack: ServicesStack) -> list[dict[str, Any]]:
    """Return the failing services' alerts that have ended in Alertmanager. An open one has its end minutes ahead."""
    alerts = [alert for alert in alertmanager_alerts(stack) if alert["labels"]["service"] in FAILING]
    return [alert for alert in alerts if datetime.fromisoformat(alert["endsAt"]).timestamp() <= stack.now()]


async def recover(stack: ServicesStack, run: Run) -> None:
    """End the failures, note the results in the run, and then let the subscriber leave."""

    async def everybody_is_told() -> bool:
        receivers = [message["to"] for message in await sent(stack) if is_resolution(message)]
        resolutions = (receivers.count("webhook"), receivers.count("pagerduty"), len(ended_alerts(stack)))
        return min(resolutions) >= len(FAILING) and bool(subscribers_mails(stack))

    stack.site.failing.clear()
    await poll(everybody_is_told)  # a timeout is left to the tests, which can say what is missing
    run.after = await read_tenants_facts(stack, run.before["counted_until"])
    run.sent = await sent(stack)
    run.alerts = alertmanager_alerts(stack)
    run.ended_alerts = ended_alerts(stack)
    run.mails = subscribers_mails(stack)
    incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
    run.troubles = {incident["scope"].get("trouble") for incident in incidents}
    await press_button(stack, run.before["unsubscribe link"])
    run.subscribers_after_leaving = (await stack.get("/v1/subscribers"))["subscribers"]


async def run_upgrade(folder: Path, release: str) -> Upgrade:
    """Open the folder while the failures continue, and then end them."""
    async with reopen_tenants(folder, release) as (stack, before):
        upgrade = Upgrade(stack.folder, before)
        await asyncio.sleep(SETTLE_SECONDS)

        async def facts_with_new_failures() -> dict[str, Any] | None:
            facts = await read_tenants_facts(stack, before["counted_until"])
            now, then = facts["tenants"], before["tenants"]
            has_new = all(now[name]["failed_requests"] > then[name]["failed_requests"] for name in FAILING_TENANTS)
            return facts if has_new else None

        # Tenants' figures are read in the background, which takes longer on a busy machine.
        upgrade.during = await stack.wait_for("new failures of the failing tenants", facts_with_new_failures)
        upgrade.sent_during = await sent(stack)
        upgrade.mails_during = subscribers_mails(stack)
        await recover(stack, upgrade)
    return upgrade


def recorded_seconds(folder: Path, service: str, part: str) -> float:
    """Return a part's downtime in the engine's database, which has one outage for each source."""
    with closing(sqlite3.connect(folder / "state/cfa/cfa.sqlite")) as database:
        rows = database.execute("SELECT body FROM outages").fetchall()
    outages = [msgspec.json.decode(body, type=OldOutage) for (body,) in rows]
    by_source = [sum(stretch.seconds for stretch in each.parts[part]) for each in outages if each.service == service]
    return round(max(by_source), 3)


async def run_restore(folder: Path, release: str) -> Run:
    """Restore the backup after the failures have ended. One that went on would rightly page again after a restore."""
    run = Run(folder / "restored", unpack(folder, f"{release}-tenants"))
    at = run.before["stopped_at"] + 30
    await restore_backup(run.folder, at)
    run.backed_up_seconds = {name: recorded_seconds(run.folder, *name.split("/")) for name in FAILING_TENANTS}
    async with tenants_stack(run.folder, at, set()) as stack:
        await recover(stack, run)
    return run


@pytest.fixture(scope="module", params=releases_with_folder("tenants"))
def release(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.fixture(scope="module")
def upgrade(release: str, tmp_path_factory: pytest.TempPathFactory) -> Upgrade:
    return asyncio.run(run_upgrade(tmp_path_factory.mktemp("tenants"), release))


@pytest.fixture(scope="module")
def restore(release: str, tmp_path_factory: pytest.TempPathFactory) -> Run:
    return asyncio.run(run_restore(tmp_path_factory.mktemp("tenants-backup"), release))


@pytest.fixture(params=["upgrade", "restore"])
def run(request: pytest.FixtureRequest, release: str) -> Any:
    """Give a test each of the release's two runs."""
    return request.getfixturevalue(request.param)


def pick(row: dict[str, Any], *keys: str) -> dict[str, Any]:
    """Return these fields of a row."""
    return {key: row[key] for key in keys}


def pagerduty_keys(messages: list[Message], action: str) -> list[str]:
    """Return the key of each event in PagerDuty with this action."""
    events = [message["body"] for message in messages if message["to"] == "pagerduty"]
    return sorted(event["dedup_key"] for event in events if event["event_action"] == action)


def label_sets(alerts: list[dict[str, Any]]) -> set[frozenset[tuple[str, str]]]:
    """Return the labels of each alert, by which Alertmanager knows it."""
    return {frozenset(alert["labels"].items()) for alert in alerts}


def public_updates(facts: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the updates on the customer's status page."""
    return [update for incident in facts["status page"]["incidents"] for update in incident["updates"]]


def test_the_page_and_the_ticket_stay_open_while_the_failures_last(upgrade: Upgrade) -> None:
    keys = (*INCIDENT_FIELDS, "state", "closed_at", "acknowledged_at", "acknowledged_by")
    assert incident_fields(upgrade.during, *keys) == incident_fields(upgrade.before, *keys)
    page = upgrade.during["incidents"][upgrade.before["ids"]["api"]]
    ticket = upgrade.during["incidents"][upgrade.before["ids"]["search"]]
    assert (page["state"], page["severity"], page["acknowledged_by"]) == ("open", "page", "ann")
    assert (ticket["state"], ticket["severity"]) == ("open", "ticket")


def test_nobody_is_told_of_a_recovery_while_the_failures_last(upgrade: Upgrade) -> None:
    assert [message for message in upgrade.sent_during if is_resolution(message)] == []
    assert upgrade.mails_during == []
    assert upgrade.during["status page"]["state"] == "disrupted"


def test_the_failing_tenants_go_on_being_charged(upgrade: Upgrade) -> None:
    before, during = upgrade.before["tenants"], upgrade.during["tenants"]
    for name in FAILING_TENANTS:
        assert during[name]["failed_requests"] > before[name]["failed_requests"], name
    assert during["api/acme"]["downtime_seconds"] > before["api/acme"]["downtime_seconds"]
    # Failures this mild get no slots, and the release's record stands in for all others until its interval ends.
    assert during["search/elm"]["downtime_seconds"] >= before["search/elm"]["downtime_seconds"]


def test_the_saved_state_is_read_and_not_rebuilt(run: Run) -> None:
    """An engine that cannot read its snapshot replays the collector's feed, which could hide that."""
    assert run.troubles & {"state_lost", "data_damaged", "evaluation_failed", "component_failed"} == set()
    log = (run.folder / "state/logs/fivenines.log").read_text(encoding="utf-8")
    assert [line for line in log.splitlines() if " ERROR " in line] == []


def test_the_data_is_intact(run: Run) -> None:
    for fact in ("actions", "exclusions", "subscribers", "locations"):
        assert only_recorded_fields(run.after[fact], run.before[fact]) == run.before[fact], fact
    assert ledger_counts(run.after["intervals"]) == ledger_counts(run.before["intervals"])


def test_recovery_closes_the_same_incidents(run: Run) -> None:
    assert incident_fields(run.after, *INCIDENT_FIELDS) == incident_fields(run.before, *INCIDENT_FIELDS)
    assert {incident["closed_reason"] for incident in run.after["incidents"].values()} == {"recovered"}


def test_the_closed_outage_and_the_healthy_tenants_keep_their_figures(run: Run) -> None:
    before, after = run.before["services"]["files"], run.after["services"]["files"]
    assert pick(after, *FIGURES) == pick(before, *FIGURES) | {"downtime_seconds": MOVED["86820ba9-tenants", "files"]}
    assert after["downtime_seconds"] + after["excluded_downtime_seconds"] == pytest.approx(before["downtime_seconds"])
    figures = (*FIGURES, "failed_requests", "scattered_seconds")
    for name in run.before["tenants"].keys() - FAILING_TENANTS:
        before, after = run.before["tenants"][name], run.after["tenants"][name]
        expected = pick(before, *figures)
        recorded_outages = [pick(outage, *OUTAGE_FIELDS) for outage in before["outages"]]
        if name == "files/cedar":  # its exclusion is no longer called planned work (docs/reference/upgrade.md)
            assert after["excluded_downtime_seconds"] == CEDAR_EXCLUDED_SECONDS
            expected["downtime_seconds"] += before["planned_downtime_seconds"] - CEDAR_EXCLUDED_SECONDS
            recorded_outages[0] |= {"downtime_seconds": expected["downtime_seconds"], **CEDAR_REMAINING_SLOT}
            expected |= {"planned_seconds": 0, "planned_downtime_seconds": 0, "failed_requests": 0}
        assert pick(after, *figures) == expected, name
        assert [pick(outage, *OUTAGE_FIELDS) for outage in after["outages"]] == recorded_outages, name


def test_the_open_outages_keep_their_start_and_their_downtime(run: Run) -> None:
    for name in FAILING_TENANTS:
        before, after = run.before["tenants"][name], run.after["tenants"][name]
        (recorded,) = before["outages"]
        first = min(after["outages"], key=lambda outage: outage["began_at"])
        assert pick(first, "began_at", "incident") == pick(recorded, "began_at", "incident"), name
        assert after["downtime_seconds"] >= run.backed_up_seconds.get(name, before["downtime_seconds"]), name


def test_nobody_gets_a_page_or_a_ticket_again(run: Run) -> None:
    firing = [message for message in run.sent if not is_resolution(message)]
    assert [message for message in firing if action_of(message) in ("trigger", "ticket")] == []
    assert label_sets(run.alerts) <= label_sets(run.before["alertmanager"])


def test_the_alerts_end_under_their_old_keys_and_labels(run: Run) -> None:
    earlier = run.before["messages"]
    open_keys = set(pagerduty_keys(earlier, "trigger")) - set(pagerduty_keys(earlier, "resolve"))
    open_at_webhook = webhook_alerts(earlier, "firing") - webhook_alerts(earlier, "resolved")
    open_in_alertmanager = [alert for alert in run.before["alertmanager"] if alert["labels"]["service"] in FAILING]
    assert len(open_keys) == len(open_at_webhook) == len(open_in_alertmanager) == len(FAILING)
    assert pagerduty_keys(run.sent, "resolve") == sorted(open_keys)
    assert webhook_alerts(run.sent, "resolved") == open_at_webhook
    assert label_sets(run.ended_alerts) == label_sets(open_in_alertmanager)


def test_the_customers_page_keeps_its_update(run: Run) -> None:
    before, after = public_updates(run.before), public_updates(run.after)
    assert [update["text"] for update in after] == [run.before["update"]]
    assert only_recorded_fields(after, before) == before


def test_the_subscriber_gets_the_resolution_and_no_second_update(run: Run) -> None:
    (mail,) = run.mails
    assert "Resolved" in mail["subject"]


def test_the_link_in_an_earlier_mail_still_unsubscribes(run: Run) -> None:
    assert run.subscribers_after_leaving == []
