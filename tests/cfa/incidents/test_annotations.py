"""Exclusions and retractions only add to an incident's timeline."""

import pytest

from cfa.incidents.actions import OperatorAction, validate_incident_action
from fivenines_core.model.public_updates import numbered_updates
from tests.cfa.customers.closed_month import closed_month
from tests.cfa.detectors.checks.story import down
from tests.cfa.status_story import StatusStory


@pytest.fixture
def story():
    story = StatusStory({"shop": {"page_after": "3s"}})
    story.run(3)
    story.run(10, down("shop"))
    return story


@pytest.mark.parametrize("state", ["open", "closed"])
def test_an_exclusion_and_its_undoing_notify_nobody_and_follow_a_rename(story, state):
    name = story.incident_id
    while story.stored[name].state != state:
        story.run(5)
    before = story.messages()
    story.act("exclude", name, text="their own fault", services=("shop",))
    story.restart({"market": {"page_after": "3s", "was": "shop"}})
    story.act("include", name, services=("market",))
    entries = [(entry.event, entry.services) for entry in story.stored[name].timeline if entry.by]
    assert entries == [("excluded", ("market",)), ("included", ("market",))]
    assert story.messages() == before


def test_updates_keep_their_numbers_and_none_is_retracted_twice(story):
    name = story.incident_id
    for text in ("one", "two", "three"):
        story.act("publish", name, text=text)
    story.act("retract", name, update=1)
    story.act("retract", name)
    story.restart()
    story.act("publish", name, text="four")
    incident = story.stored[name]
    assert {number: entry.note for number, entry in numbered_updates(incident.timeline).items()} == {
        2: "two",
        4: "four",
    }
    rejection = validate_incident_action(OperatorAction(kind="retract", by="ada", object_id=name, update=1), incident)
    assert rejection.detail.endswith("has no public update 1; you can retract 2, 4")


@pytest.mark.slow
async def test_last_months_incident_takes_both_across_a_restart_and_a_rename(tmp_path):
    async with closed_month(tmp_path, customers=None, slas=None) as site:
        path = f"/v1/incidents/{site.of_everybody.id}"
        for text in ("one", "two"):
            await site.call("POST", f"{path}/publish", {"by": "ada", "text": text})
        await site.call("POST", f"{path}/retract", {"by": "ada", "update": 1})
        await site.exclude(site.of_everybody, "api/acme")
        await site.restart(services={"orders": site.settings["services"]["api"] | {"was": "api"}})
        assert await site.include(site.of_everybody, "orders/acme") == {"exclusions": []}
        retracted, excluded, included = (await site.call("GET", path))["timeline"][-3:]
        assert retracted["retracts"] == 1
        assert excluded["services"] == included["services"] == ["orders/acme"]
        assert not any(site.of_everybody.id in mail.get("X-Fivenines-Notice", "") for mail in site.mailbox.mails)
