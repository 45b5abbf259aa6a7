"""Today's code takes over a release's teams, users, incidents of counters and waiting page, and restores its backup.

`fixtures/make_teams_state.py` made the folder, and says what is in it. The tests see only commands, HTTP responses, the
log and what the destinations receive.
"""

import asyncio
import json
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from tests.promises.messages import Message, about_pages, action_of, incident_of, select, webhook_alerts
from tests.promises.services_stack import ServicesStack, ledger_counts, restore_backup, unpack
from tests.promises.support import (
    incident_fields,
    only_recorded_fields,
    poll,
    releases_with_folder,
)
from tests.promises.teams_stack import DOWN, read_table, read_teams_facts, reopen_teams, sign_in, teams_stack

pytestmark = pytest.mark.slow

RELEASES = releases_with_folder("teams")
SETTLE_SECONDS = 22.0
"""Counters are evaluated every ten seconds, so this covers two evaluations."""
PAGED = {
    "shop": {"everyone", "platform", "pagerduty"},
    "billing": {"everyone", "payments", "managers"},
    "orders": {"everyone"},
    "books": {"everyone", "library", "managers"},
    "wiki": set(),
}
"""Who is paged for each open incident, before or after the upgrade. Slack is left out: it gets no incident's id."""
HEALTHY = ("blog", "music", "forum")
LATE_DESTINATION = "team-library-webhook"
"""Its page has waited so long that an incident about it may open before the next attempt succeeds."""
EXCLUDED_SECONDS = 10
"""The length of the outage of `music`."""
INCIDENT_FIELDS = ("state", "scope", "services", "opened_at", "first_failure_at", "closed_at")


@dataclass
class Upgrade:
    """The facts before the upgrade, while the outages continue, and after they have ended."""

    folder: Path
    before: dict[str, Any]
    during: dict[str, Any] = field(default_factory=dict)
    after: dict[str, Any] = field(default_factory=dict)
    sent_during: list[Message] = field(default_factory=list)
    sent_after: list[Message] = field(default_factory=list)
    console: dict[str, Any] = field(default_factory=dict)
    """What people got from the console, by what they tried."""
    music: dict[str, Any] = field(default_factory=dict)
    troubles: set[str] = field(default_factory=set)

    def incident(self, facts: dict[str, Any], name: str) -> dict[str, Any]:
        """Return the incident that the release opened for a service or table, as these facts have it."""
        return dict(facts["incidents"][self.before["ids"][name]])


def sent(stack: ServicesStack, before: dict[str, Any]) -> list[Message]:
    """Return the messages about outages that webhooks and PagerDuty have received."""
    messages = about_pages([message for message in stack.site.messages if message["to"] != "slack"], before)
    return [message for message in messages if LATE_DESTINATION not in incident_of(message)]


def receivers(messages: list[Message], action: str, incident: str) -> list[str]:
    """Return who got an incident's messages with this action, once for each message."""
    return sorted(message["to"] for message in select(messages, action, incident))


async def wait_for_receivers(
    stack: ServicesStack, before: dict[str, Any], action: str, incident: str, expected: set[str]
) -> None:
    """Wait until these have got the message. A timeout is left to the tests, which can say what is missing."""
    await poll(lambda: asyncio.sleep(0, expected <= set(receivers(sent(stack, before), action, incident))))


async def signed_in_user(stack: ServicesStack, cookie: str) -> tuple[str, str] | None:
    """Return the name and role of the user whom the console takes this browser for."""
    status, text = await stack.request("console", "GET", "/api/session", cookie=cookie)
    user = json.loads(text)["user"] if status == 200 else None
    return (user["name"], user["role"]) if user else None


async def use_console(stack: ServicesStack, before: dict[str, Any]) -> dict[str, Any]:
    """Use the session and the links that the release gave out, and return the results."""
    ann = before["cookie of ann"]
    bob = await sign_in(stack, before["sign-in link of bob"])
    note = f"/api/incidents/{before['ids']['shop']}/note"
    return {
        "ann is": await signed_in_user(stack, ann),
        "bob is": await signed_in_user(stack, bob),
        "ann reads": (await stack.request("console", "GET", "/api/incidents", cookie=ann))[0],
        "a stranger reads": (await stack.request("console", "GET", "/api/incidents"))[0],
        "ann adds a note": (await stack.request("console", "POST", note, {"text": "after the upgrade"}, ann))[0],
        "bob adds a note": (await stack.request("console", "POST", note, {"text": "only looking"}, bob))[0],
        "link in Slack": (await stack.request("console", "POST", before["acknowledgement link of billing"]))[0],
    }


async def recover(stack: ServicesStack, before: dict[str, Any]) -> None:
    """End the outages, and wait for their resolutions. Meanwhile `forum` has its first outage."""
    stack.site.failing.clear()
    await wait_for_receivers(stack, before, "resolve", before["ids"]["shop"], PAGED["shop"])
    stack.site.failing.add("forum")
    forum = await stack.wait_for_webhook("firing", receiver="everyone", service="forum")
    await stack.run(f"incidents ack {forum} --by ann")  # or it would escalate on a busy machine
    await wait_for_receivers(stack, before, "trigger", forum, {"payments"})
    for name, paged in PAGED.items():
        await wait_for_receivers(stack, before, "resolve", before["ids"][name], paged)


async def run_upgrade(folder: Path, release: str) -> Upgrade:
    """Open the folder while the outages continue, use the console, and then end the outages."""
    async with reopen_teams(folder, release) as (stack, before):
        upgrade = Upgrade(folder, before)
        settled_at = stack.now() + SETTLE_SECONDS
        for name in ("shop", *HEALTHY):
            await stack.wait_for_probes(name, settled_at)
        await wait_for_receivers(stack, before, "trigger", before["ids"]["books"], {"library", "managers"})
        upgrade.during = await read_teams_facts(stack, before["counted_until"])
        (upgrade.music,) = (await stack.get("/v1/services?service=music"))["services"]
        upgrade.sent_during = sent(stack, before)
        stack.site.messages.clear()
        upgrade.console = await use_console(stack, before)
        await recover(stack, before)
        upgrade.after = await read_teams_facts(stack, before["counted_until"])
        upgrade.sent_after = sent(stack, before)
        incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
        upgrade.troubles = {incident["scope"].get("trouble") for incident in incidents}
    return upgrade


@pytest.fixture(scope="module", params=RELEASES)
def upgrade(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Upgrade:
    return asyncio.run(run_upgrade(tmp_path_factory.mktemp("teams"), request.param))


def assert_same_data(facts: dict[str, Any], before: dict[str, Any]) -> None:
    """Assert that what operators entered, the counts, and the figures of ended outages are as the release reported."""
    for fact in ("silences", "maintenance", "exclusions", "notices", "actions", "users"):
        assert only_recorded_fields(facts[fact], before[fact]) == before[fact], fact
    assert ledger_counts(facts["intervals"]) == ledger_counts(before["intervals"])
    for name in HEALTHY:
        for key in ("team", "state", "bad", "downtime_seconds", "uptime_estimated"):
            assert facts["services"][name][key] == before["services"][name][key], (name, key)


def migrated_incident_fields(before: dict[str, Any], *keys: str) -> dict[str, Any]:
    """Return the release's incidents. That about a part of `billing` has become its service's, and now names it."""
    fields = incident_fields(before, *keys)
    fields[before["ids"]["billing"]]["services"] = ["billing"]
    return fields


def test_the_data_is_intact(upgrade: Upgrade) -> None:
    assert_same_data(upgrade.during, upgrade.before)


def test_the_saved_state_is_read_and_not_rebuilt(upgrade: Upgrade) -> None:
    """An engine that cannot read its snapshot or checkpoint replays the collector's feed, which could hide that."""
    assert upgrade.troubles & {"state_lost", "data_damaged", "evaluation_failed", "component_failed"} == set()
    log = (upgrade.folder / "centre/state/logs/fivenines.log").read_text(encoding="utf-8")
    assert [line for line in log.splitlines() if " ERROR " in line and LATE_DESTINATION not in line] == []


def test_the_incidents_continue_with_their_ids_and_acknowledgements(upgrade: Upgrade) -> None:
    keys = (*INCIDENT_FIELDS, "paged_at", "acknowledged_at", "acknowledged_by")
    assert incident_fields(upgrade.during, *keys) == migrated_incident_fields(upgrade.before, *keys)
    incidents = {name: upgrade.incident(upgrade.during, name) for name in DOWN}
    assert {incident["state"] for incident in incidents.values()} == {"open"}
    acknowledged_by = {name: incident["acknowledged_by"] for name, incident in incidents.items()}
    assert acknowledged_by == {"shop": "ann", "orders": "carol", "billing": None, "books": None, "wiki": None}


def test_only_the_waiting_page_and_the_due_escalation_are_sent_while_the_outages_last(upgrade: Upgrade) -> None:
    """Nobody is paged again or told of a recovery. Acknowledgements and the silence still hold back the rest."""
    messages = [(message["to"], action_of(message), incident_of(message)) for message in upgrade.sent_during]
    books = upgrade.before["ids"]["books"]
    pages_and_resolutions = sorted(message for message in messages if message[1] in ("trigger", "resolve"))
    assert pages_and_resolutions == [("library", "trigger", books), ("managers", "trigger", books)]


def test_the_waiting_page_keeps_its_idempotency_key(upgrade: Upgrade) -> None:
    pages = select(upgrade.sent_during, "trigger", upgrade.before["ids"]["books"])
    assert [page["key"] for page in pages if page["to"] == "library"] == [upgrade.before["key of the waiting page"]]


def test_no_receiver_gets_an_idempotency_key_twice(upgrade: Upgrade) -> None:
    """It would drop the second message."""
    messages = upgrade.before["messages"] + upgrade.sent_during + upgrade.sent_after
    keys = [(message["to"], message["key"]) for message in messages if message["to"] != "pagerduty"]
    assert sorted(keys) == sorted(set(keys))


@pytest.mark.parametrize("name", PAGED)
def test_recovery_closes_the_incident_and_tells_exactly_those_who_were_paged(upgrade: Upgrade, name: str) -> None:
    incident = upgrade.before["ids"][name]
    pages = select(upgrade.before["messages"] + upgrade.sent_during + upgrade.sent_after, "trigger", incident)
    resolutions = select(upgrade.sent_after, "resolve", incident)
    assert upgrade.incident(upgrade.after, name)["state"] == "closed"
    assert sorted(page["to"] for page in pages) == sorted(PAGED[name])
    assert sorted(resolution["to"] for resolution in resolutions) == sorted(PAGED[name])
    assert webhook_alerts(resolutions, "resolved") == webhook_alerts(pages, "firing")


def test_a_new_outage_pages_its_own_team(upgrade: Upgrade) -> None:
    (forum,) = upgrade.after["incidents"].keys() - upgrade.before["incidents"].keys()
    assert upgrade.after["incidents"][forum]["services"] == ["forum"]
    assert receivers(upgrade.sent_after, "trigger", forum) == ["everyone", "payments"]


def test_the_user_is_still_signed_in_and_acts_under_her_name(upgrade: Upgrade) -> None:
    console = upgrade.console
    assert console["ann is"] == ("ann", "operator")
    assert (console["ann reads"], console["a stranger reads"], console["ann adds a note"]) == (200, 401, 200)
    assert [action["by"] for action in upgrade.after["actions"] if action["text"] == "after the upgrade"] == ["ann"]


def test_the_unused_sign_in_link_of_a_viewer_still_works(upgrade: Upgrade) -> None:
    assert upgrade.console["bob is"] == ("bob", "viewer")
    assert upgrade.console["bob adds a note"] == 403


def test_the_link_in_an_earlier_page_still_acknowledges(upgrade: Upgrade) -> None:
    assert upgrade.console["link in Slack"] == 200
    assert upgrade.incident(upgrade.after, "billing")["acknowledged_by"] == "payments (Slack)"


def test_the_excluded_outage_is_no_downtime(upgrade: Upgrade) -> None:
    services = upgrade.during["services"]
    assert (services["music"]["state"], services["music"]["downtime_seconds"]) == ("maintenance", 0)
    assert services["blog"]["downtime_seconds"] > 0
    assert upgrade.music["planned_downtime_seconds"] == EXCLUDED_SECONDS


def test_the_counts_of_requests_continue(upgrade: Upgrade) -> None:
    """`billing` and `orders` only fail while the outages last, so their good requests must not move."""
    before, during = upgrade.before, upgrade.during
    for old, new in (
        (before["table"], during["table"]),
        (before["services"]["billing"], during["services"]["billing"]),
    ):
        assert new["good"] == old["good"] > 0
        assert new["bad"] > old["bad"]


@pytest.mark.parametrize("release", RELEASES)
async def test_the_backup_restores_everything_but_sessions(release: str, tmp_path: Path) -> None:
    """A restore ends sessions, and pages again for acknowledged checks that still fail: it may be another outage."""
    before = unpack(tmp_path, f"{release}-teams")
    folder, at, ids = tmp_path / "restored", before["stopped_at"] + 30, before["ids"]
    await restore_backup(folder, at)
    async with teams_stack(folder, at, set(DOWN)) as stack:

        async def has_counted_new_requests() -> bool:
            return (await read_table(stack))["bad"] > before["table"]["bad"]

        await stack.wait_for("new bulk counters", has_counted_new_requests)
        for name in HEALTHY:
            await stack.wait_for_probes(name, at)
        await wait_for_receivers(stack, before, "trigger", ids["books"], {"library"})
        await wait_for_receivers(stack, before, "trigger", ids["shop"], PAGED["shop"])
        restored = await read_teams_facts(stack, before["counted_until"])
        assert await signed_in_user(stack, before["cookie of ann"]) is None
    assert incident_fields(restored, *INCIDENT_FIELDS) == migrated_incident_fields(before, *INCIDENT_FIELDS)
    assert_same_data(restored, before)
    assert restored["table"]["good"] == before["table"]["good"]
    assert receivers(sent(stack, before), "trigger", ids["books"]).count("library") == 1
    assert set(receivers(sent(stack, before), "trigger", ids["shop"])) >= PAGED["shop"]
