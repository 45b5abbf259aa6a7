"""Today's code takes over a release's combined contracts, groups, discovered hosts and ticket about slow responses.

`fixtures/make_groups_state.py` made the folder, and says what is in it. All tests share one run of `fivenines up`,
which also shows the parts of `interface.yaml` that need one.
"""

import asyncio
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from tests.promises.contracts_stack import WEEK, read_customers
from tests.promises.fixtures.make_contracts_state import post
from tests.promises.fixtures.make_groups_state import DEAD_CDN
from tests.promises.groups_stack import BLOG, DELETED, SHOP, read_groups_facts, reopen_groups
from tests.promises.interface import Section, missing, of_running_stack, read_record
from tests.promises.messages import Message, incident_of, webhook_alerts
from tests.promises.past_uptime import assert_past_uptime
from tests.promises.services_stack import ServicesStack
from tests.promises.support import incident_fields, only_recorded_fields, poll
from tests.promises.tenants_stack import TenantsSite

pytestmark = pytest.mark.slow

RELEASE = "5a8cf96e"
SETTLE_SECONDS = 25.0
"""Requests are evaluated every ten seconds, so this covers two evaluations."""
HOSTS = (SHOP, BLOG, DELETED)


@dataclass
class Upgrade:
    """What the release reported, and what today's code showed and sent."""

    folder: Path
    before: dict[str, Any]
    after: dict[str, Any] = field(default_factory=dict)
    sent_while_slow: list[Message] = field(default_factory=list)
    sent: list[Message] = field(default_factory=list)
    mails: list[dict[str, str]] = field(default_factory=list)
    troubles: set[str] = field(default_factory=set)
    log: str = ""
    interface: dict[str, Section] = field(default_factory=dict)


async def about_services(stack: ServicesStack) -> list[Message]:
    """Return the messages so far, apart from those about the monitoring, such as the time in which it was off."""
    messages = list(stack.site.messages)
    incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
    ignored = {row["id"] for row in incidents if row["category"] == "monitoring"}
    return [message for message in messages if incident_of(message).removesuffix(".ticket") not in ignored]


async def run_upgrade(folder: Path) -> Upgrade:
    """Open the folder while the responses are slow. Then let them be fast, and send all reports."""
    async with reopen_groups(folder, RELEASE) as (stack, cluster, before):
        upgrade = Upgrade(stack.folder, before)

        async def all_are_sent() -> bool:
            return all(row["state"] == "sent" for row in (await read_customers(stack)).values())

        async def both_are_told() -> bool:
            upgrade.sent = await about_services(stack)
            return len(resolutions(upgrade.sent)) >= 2

        async def ticket_has_new_figures() -> bool:
            ticket = before["ids"]["ticket"]
            now = await stack.get(f"/v1/incidents/{ticket}")
            return now["evidence"]["failures"] > before["incidents"][ticket]["evidence"]["failures"]

        settled_at = stack.now() + SETTLE_SECONDS
        for host in HOSTS:
            await stack.wait_for_probes(host, settled_at)
        await poll(ticket_has_new_figures)
        upgrade.after = await read_groups_facts(stack)
        upgrade.sent_while_slow = await about_services(stack)
        (stack.folder / "token").write_text(cluster.token, encoding="utf-8")
        stack.site.failing.clear()
        await post(stack, "/v1/customers/send", period=WEEK)
        await poll(all_are_sent)  # a timeout is left to the tests, which can say what is missing
        await poll(both_are_told)
        incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
        upgrade.troubles = {incident["scope"].get("trouble") for incident in incidents}
        upgrade.interface = await of_running_stack(stack, read_record()["paths"])
    assert isinstance(stack.site, TenantsSite)
    upgrade.mails = stack.site.mails
    upgrade.log = (stack.folder / "state/logs/fivenines.log").read_text(encoding="utf-8")
    return upgrade


@pytest.fixture(scope="module")
def upgrade(tmp_path_factory: pytest.TempPathFactory) -> Upgrade:
    return asyncio.run(run_upgrade(tmp_path_factory.mktemp("groups")))


def resolutions(messages: list[Message]) -> list[Message]:
    """Return the messages that end an alert, at PagerDuty or at the webhook."""
    return [
        each
        for each in messages
        if each["body"].get("event_action") == "resolve" or each["body"].get("status") == "resolved"
    ]


def assert_unchanged(upgrade: Upgrade, fact: str) -> None:
    """Assert that a fact still has every value that the release reported."""
    assert only_recorded_fields(upgrade.after[fact], upgrade.before[fact]) == upgrade.before[fact], fact


def without_unread(value: Any) -> Any:
    """Return some JSON without the two fields that ``unknown`` has replaced, after checking that they said nothing."""
    if isinstance(value, list):
        return list(map(without_unread, value))
    if not isinstance(value, dict):
        return value
    replaced = ("unread", "is_unread_decisive")
    assert not any(value.get(name) for name in replaced)
    return {name: without_unread(each) for name, each in value.items() if name not in replaced}


def outages(facts: dict[str, Any]) -> dict[str, list[tuple[str, float]]]:
    """Return the id and downtime of the finished week's outages, for each service and tenant."""
    return {
        name: [(outage["id"], outage["downtime_seconds"]) for outage in listed["outages"]]
        for name, listed in facts["outages"].items()
    }


def test_the_saved_state_is_read_and_not_rebuilt(upgrade: Upgrade) -> None:
    assert upgrade.troubles & {"state_lost", "data_damaged", "evaluation_failed", "component_failed"} == set()
    errors = [line for line in upgrade.log.splitlines() if " ERROR " in line]
    # The cluster refuses the token on purpose. On a busy machine that lasts long enough to be reported.
    assert [line for line in errors if "HTTP 401 for ingresses" not in line] == []


def test_the_data_is_intact(upgrade: Upgrade) -> None:
    for fact in ("actions", "silences", "recorded"):
        assert_unchanged(upgrade, fact)
    assert upgrade.after["counts"] == upgrade.before["counts"]


def test_no_uptime_downtime_or_credit_moves(upgrade: Upgrade) -> None:
    before = without_unread(upgrade.before["customers"])
    assert only_recorded_fields(upgrade.after["customers"], before) == before
    assert outages(upgrade.after) == outages(upgrade.before)
    assert_past_uptime(upgrade.folder, f"{RELEASE}-groups", upgrade.before["stopped_at"])


def test_a_combined_contract_still_counts_overlapping_outages_once(upgrade: Upgrade) -> None:
    (line,) = upgrade.after["customers"]["acme"]["lines"]
    assert (line["downtime_seconds"], line["credit_percent"]) == (len(DEAD_CDN) + 38 * 60, 25)


def test_the_letters_and_workbooks_are_kept_byte_for_byte(upgrade: Upgrade) -> None:
    assert_unchanged(upgrade, "letters")
    assert upgrade.after["files"] == upgrade.before["files"]


def test_sending_all_reports_mails_only_the_draft(upgrade: Upgrade) -> None:
    assert [mail["to"] for mail in upgrade.mails] == ["it@cedar.example"]


def test_the_groups_have_the_same_services_and_figures(upgrade: Upgrade) -> None:
    assert_unchanged(upgrade, "groups")
    # The hosts were discovered after the report's week. The release listed their groups for it, without any figure.
    product, *of_hosts = upgrade.before["groups in the report"]
    assert [group["uptime"] for group in of_hosts] == [None, None]
    assert only_recorded_fields(upgrade.after["groups in the report"], [product]) == [product]


def test_the_discovered_hosts_are_watched_although_the_cluster_cannot_be_listed(upgrade: Upgrade) -> None:
    for host in HOSTS:
        before, after = (facts["services"][host] for facts in (upgrade.before, upgrade.after))
        for key in ("title", "group", "bad", "downtime_seconds"):
            assert after[key] == before[key], (host, key)
        assert after["good"] > before["good"], host


def test_the_incidents_are_the_same_and_the_ticket_stays_open(upgrade: Upgrade) -> None:
    keys = ("state", "severity", "category", "scope", "services", "opened_at", "first_failure_at", "closed_at")
    assert incident_fields(upgrade.after, *keys) == incident_fields(upgrade.before, *keys)
    before, after = (facts["incidents"][upgrade.before["ids"]["ticket"]] for facts in (upgrade.before, upgrade.after))
    assert after["evidence"]["failures"] > before["evidence"]["failures"]


def test_the_ticket_is_not_sent_again_and_ends_under_its_old_keys(upgrade: Upgrade) -> None:
    ticket = upgrade.before["ids"]["ticket"]
    opened = [message for message in upgrade.before["messages"] if incident_of(message).startswith(ticket)]
    assert upgrade.sent_while_slow == []
    assert upgrade.sent == resolutions(upgrade.sent)
    assert sorted((each["to"], incident_of(each)) for each in upgrade.sent) == sorted(
        (each["to"], incident_of(each)) for each in opened
    )
    assert webhook_alerts(upgrade.sent, "resolved") == webhook_alerts(opened, "firing")


@pytest.mark.parametrize("section", ["json", "metrics", "paths"])
def test_the_running_components_have_all_that_the_manual_showed(upgrade: Upgrade, section: str) -> None:
    assert missing(read_record()[section], upgrade.interface[section]) == {}
