"""Today's code takes over from a release in the middle of several outages, and restores that release's backup.

`fixtures/make_outage_state.py` made the folders, and says what is in them. The tests see only commands, HTTP responses
and what the destinations receive.
"""

import asyncio
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from tests.promises.messages import about_pages, action_of, incident_of, select, webhook_alerts
from tests.promises.outage_stack import DOWN, outage_stack, ping, read_outage_facts, reopen_outage
from tests.promises.past_uptime import assert_past_uptime
from tests.promises.services_stack import ServicesStack, ledger_counts, restore_backup, unpack
from tests.promises.support import (
    incident_fields,
    only_recorded_fields,
    poll,
    releases_with_folder,
)

pytestmark = pytest.mark.slow

RELEASES = releases_with_folder("outage")
SETTLE_SECONDS = 6.0
"""Twice the services' `page_after`."""
OPEN = ("shop and blog", "music", "nightly")


@dataclass
class Upgrade:
    """The facts before the upgrade, while the outages continue, and after they have ended."""

    folder: Path
    release: str
    before: dict[str, Any]
    during: dict[str, Any]
    after: dict[str, Any]
    location: dict[str, Any]
    sent_during: list[dict[str, Any]]
    sent_after: list[dict[str, Any]]


async def recover(stack: ServicesStack, before: dict[str, Any]) -> None:
    """End the outages, and wait for their resolutions and for any that follow."""

    def receivers(messages: list[dict[str, Any]], action: str) -> set[tuple[str, str]]:
        return {(name, message["to"]) for name in OPEN for message in select(messages, action, before["ids"][name])}

    stack.site.failing.clear()
    await ping(stack, "nightly", 0)
    paged = receivers(before["messages"], "trigger")
    await poll(lambda: asyncio.sleep(0, receivers(stack.site.messages, "resolve") >= paged))
    await stack.wait_for_probes("shop", stack.now() + 1)


async def run_upgrade(folder: Path, release: str) -> Upgrade:
    """Open the folders while the outages continue, and then end them."""
    async with reopen_outage(folder, release) as (stack, before):
        settled_at = stack.now() + SETTLE_SECONDS
        await stack.wait_for_probes("wiki", stack.started_at)
        for service in DOWN:
            await stack.wait_for_probes(service, settled_at)
        during = await read_outage_facts(stack, before["counted_until"])
        (location,) = (row for row in (await stack.get("/v1/locations"))["locations"] if row["name"] == "az1")
        sent_during = about_pages(stack.site.messages, before)
        stack.site.messages.clear()
        await recover(stack, before)
        after = await read_outage_facts(stack, before["counted_until"])
        sent_after = about_pages(stack.site.messages, before)
    return Upgrade(folder, release, before, during, after, location, sent_during, sent_after)


@pytest.fixture(scope="module", params=RELEASES)
def upgrade(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Upgrade:
    return asyncio.run(run_upgrade(tmp_path_factory.mktemp("outage"), request.param))


def assert_same_data(facts: dict[str, Any], before: dict[str, Any]) -> None:
    """Assert that the silences, actions, jobs, locations and counts are those that the release reported."""
    for fact in ("silences", "actions", "locations"):
        assert only_recorded_fields(facts[fact], before[fact]) == before[fact], fact
    for name, job in before["jobs"].items():
        for key in ("state", "last_ping_at", "last_success_at"):
            assert facts["jobs"][name][key] == job[key], (name, key)
    assert ledger_counts(facts["intervals"]) == ledger_counts(before["intervals"])


def test_the_data_is_intact(upgrade: Upgrade) -> None:
    assert_same_data(upgrade.during, upgrade.before)


def test_downtime_before_the_upgrade_is_as_staged(upgrade: Upgrade) -> None:
    assert_past_uptime(upgrade.folder, f"{upgrade.release}-outage", upgrade.before["stopped_at"])


def test_the_incidents_continue_with_their_ids_and_acknowledgements(upgrade: Upgrade) -> None:
    keys = ("state", "services", "opened_at", "first_failure_at", "paged_at", "closed_at")
    keys += ("acknowledged_at", "acknowledged_by")
    assert incident_fields(upgrade.during, *keys) == incident_fields(upgrade.before, *keys)
    shared = upgrade.during["incidents"][upgrade.before["ids"]["shop and blog"]]
    assert (shared["state"], shared["acknowledged_by"], set(shared["services"])) == ("open", "ann", {"shop", "blog"})


def test_nobody_is_paged_again_or_told_of_a_recovery_while_the_outages_last(upgrade: Upgrade) -> None:
    sent = [(message["to"], action_of(message), incident_of(message)) for message in upgrade.sent_during]
    assert [message for message in sent if message[1] in ("trigger", "resolve")] == []


def test_recovery_closes_the_same_incidents_and_pages_nobody(upgrade: Upgrade) -> None:
    assert incident_fields(upgrade.after, "state") == {
        name: {"state": "closed"} for name in upgrade.before["incidents"]
    }
    assert [message for message in upgrade.sent_after if action_of(message) == "trigger"] == []


def test_only_the_open_incidents_are_resolved(upgrade: Upgrade) -> None:
    """The release has already resolved `books`."""
    resolved = {incident_of(message) for message in upgrade.sent_after if action_of(message) == "resolve"}
    assert resolved == {upgrade.before["ids"][name] for name in OPEN}


@pytest.mark.parametrize("name", OPEN)
def test_the_resolution_reaches_those_who_were_paged_under_the_same_key(upgrade: Upgrade, name: str) -> None:
    """A URL that two services name got two pages. It may get one resolution or two."""
    incident = upgrade.before["ids"][name]
    pages = Counter(message["to"] for message in select(upgrade.before["messages"], "trigger", incident))
    resolutions = Counter(message["to"] for message in select(upgrade.sent_after, "resolve", incident))
    assert resolutions.keys() == pages.keys()
    assert resolutions <= pages


@pytest.mark.parametrize("name", OPEN)
def test_the_resolution_has_the_labels_of_the_page(upgrade: Upgrade, name: str) -> None:
    incident = upgrade.before["ids"][name]
    paged = webhook_alerts(select(upgrade.before["messages"], "trigger", incident), "firing")
    assert paged
    assert webhook_alerts(select(upgrade.sent_after, "resolve", incident), "resolved") == paged


def test_no_idempotency_key_is_used_again(upgrade: Upgrade) -> None:
    """A receiver would drop such a message. Only copies of one message share a key."""
    used = {message["key"] for message in upgrade.before["messages"]} | {None}
    webhooks = [message for message in upgrade.sent_during + upgrade.sent_after if message["to"] != "pagerduty"]
    keys = {message["key"] for message in webhooks}
    assert keys & used == set()
    assert len(keys) == len({(message["key"], action_of(message), incident_of(message)) for message in webhooks})


def test_the_joined_canary_resumes_without_a_new_token(upgrade: Upgrade) -> None:
    """Only this canary probes `wiki`, whose results the run has waited for."""
    assert upgrade.location["last_seen_at"] > upgrade.before["stopped_at"]
    assert (upgrade.location["joined"], upgrade.location["up_to_date"]) == (True, True)


def test_the_ping_url_of_a_job_still_works(upgrade: Upgrade) -> None:
    job = upgrade.after["jobs"]["nightly"]
    assert job["state"] == "healthy"
    assert job["last_success_at"] > upgrade.before["stopped_at"]


@pytest.mark.parametrize("release", RELEASES)
async def test_the_backup_restores_and_starts(release: str, tmp_path: Path) -> None:
    before = unpack(tmp_path, f"{release}-outage")
    folder, at = tmp_path / "restored", before["stopped_at"] + 30
    await restore_backup(folder, at)
    async with outage_stack(folder, at, set(DOWN)) as stack:
        await stack.wait_for_probes("shop", at)
        restored = await read_outage_facts(stack, before["counted_until"])
    keys = ("state", "services", "opened_at", "first_failure_at", "closed_at")
    assert incident_fields(restored, *keys) == incident_fields(before, *keys)
    assert_same_data(restored, before)
