"""Each page reaches the right receiver of a real Alertmanager that has the manual's configuration."""

import contextlib
import json
import re
import time
from pathlib import Path

import pytest
import yaml

from cfa.delivery.destinations.alertmanager import AlertmanagerDestination
from cfa.incidents.silence import Mute
from cfa.messages.message import MessageContext
from tests.cfa.delivery.destinations.real_alertmanager import alertmanager
from tests.cfa.detectors.checks.story import AddressStory, Story, down
from tests.cfa.shell_world import Receiver, eventually, serving
from tests.cfa.world import START

pytestmark = pytest.mark.peer("alertmanager")

GUIDE = Path(__file__).parents[4] / "docs/reference/integrations.md"
NOTIFY = [{"alertmanager": "http://alertmanager.test/"}]


def configuration(receiver_url, services):
    """Return the guide's configuration with short waits, and with a route and a receiver for each service."""
    (block,) = [
        text for text in re.findall(r"```yaml\n(.*?)```", GUIDE.read_text(), re.DOTALL) if "inhibit_rules" in text
    ]
    settings = yaml.safe_load(block)
    routes = [{"matchers": [f'service="{name}"'], "receiver": name} for name in services]
    settings["route"] |= {"receiver": "other", "routes": routes, "group_wait": "1s", "group_interval": "1s"}
    settings["receivers"] = [
        {"name": name, "webhook_configs": [{"url": f"{receiver_url}/am"}]} for name in (*services, "other")
    ]
    return json.dumps(settings)


class Pipeline:
    """Passes a story's messages on to Alertmanager."""

    def __init__(self, story, destination, receiver):
        self._story, self._destination, self._receiver, self._sent = story, destination, receiver, 0

    def firing(self):
        """Return each group that was notified as firing, by its receiver and its page."""
        bodies = [body for body in self._receiver.got if body["status"] == "firing"]
        return {(body["receiver"], body["groupLabels"].get("page", "1")) for body in bodies}

    def resolved(self):
        """Return the receivers that were told that a group is over."""
        return {body["receiver"] for body in self._receiver.got if body["status"] == "resolved"}

    async def send(self):
        """Send the messages that are new."""
        messages = self._story.to("alertmanager")
        for message in messages[self._sent :]:
            await self._destination.send(message, time.time())
        self._sent = len(messages)

    async def expect(self, *groups):
        """Send the new messages, and require that exactly these groups have been notified so far."""
        await self.send()
        await eventually(lambda: self.firing() >= set(groups), 60)
        assert self.firing() == set(groups)


@contextlib.asynccontextmanager
async def pipeline(story, folder):
    receiver, inventory = Receiver(), story.config.cfa.inventory
    async with (
        serving(receiver.application()) as hook,
        alertmanager(folder, hook, configuration(hook, inventory.services)) as url,
        contextlib.AsyncExitStack() as exits,
    ):
        destination = AlertmanagerDestination("alertmanager", url, MessageContext("https://mon.example", inventory))
        exits.push_async_callback(destination.close)
        yield Pipeline(story, destination, receiver)


async def test_a_shared_outage_and_a_late_joiner_reach_their_own_receivers(tmp_path):
    story = Story({"blog": {}, "shop": {}, "wiki": {"page_after": "8s"}}, notify=NOTIFY)
    async with pipeline(story, tmp_path) as through:
        story.run(5, down("blog", "shop", "wiki"))
        await through.expect(("blog", "1"), ("shop", "1"))
        story.run(10, down("blog", "shop", "wiki"))
        await through.expect(("blog", "1"), ("shop", "1"), ("wiki", "1"))
        story.run(30, down("shop", "wiki"))
        await through.send()
        assert await eventually(through.resolved, 60) == {"blog"}


async def test_a_database_with_five_dependants_is_one_page_until_one_outlasts_it(tmp_path):
    apps = [f"app-{number}" for number in range(5)]
    story = Story({"db": {}} | {name: {"needs": "db"} for name in apps}, notify=NOTIFY)
    async with pipeline(story, tmp_path) as through:
        story.run(10, down("db", *apps[:2]))
        story.run(30, down("db", *apps))
        await through.expect(("db", "1"))
        story.run(30, down("db", apps[4]))
        story.run(30, down(apps[4]))
        await through.send()
        await eventually(lambda: (apps[4], "2") in through.firing(), 60)
        assert {receiver for receiver, _ in through.firing()} == {"db", apps[4]}


async def test_a_worse_outage_is_a_second_page(tmp_path):
    checks = [{"name": name, "url": f"http://shop.example/{name}"} for name in ("sitemap", "pay")]
    story = Story({"shop": {"checks": checks}}, notify=NOTIFY)
    async with pipeline(story, tmp_path) as through:
        story.run(30, lambda probe: probe.check == "sitemap")
        await through.expect(("shop", "1"))
        story.act("acknowledge", story.sent[0].incident.id)
        story.run(10, down("shop"))
        await through.expect(("shop", "1"), ("shop", "2"))


async def test_the_end_of_a_silence_is_a_second_page_for_its_service_only(tmp_path):
    story = Story({"blog": {}, "shop": {}}, notify=NOTIFY)
    silence = Mute(
        id="s-1", kind="silence", scope={"service": "shop"}, starts_at=START + 10, ends_at=START + 30, author="ada"
    )
    async with pipeline(story, tmp_path) as through:
        story.run(10, down("blog", "shop"))
        await through.expect(("blog", "1"), ("shop", "1"))
        story.act("mute", silence.id, silence)
        story.run(30, down("blog", "shop"))
        await through.expect(("blog", "1"), ("shop", "1"), ("shop", "2"))


async def test_a_service_is_no_longer_inhibited_once_its_cause_fails_at_only_one_address(tmp_path):
    story = AddressStory(3, notify=NOTIFY, shop={"needs": "db"})
    async with pipeline(story, tmp_path) as through:
        story.fail(30, [0, 1, 2], down("shop"))
        await through.expect(("db", "1"))
        story.fail(30, [0], down("shop"))
        await through.expect(("db", "1"), ("shop", "1"))


async def test_dependants_with_three_slow_checks_each_are_one_page(tmp_path):
    def dependant(name):
        checks = [{"url": f"http://{name}.example/{every}", "every": f"{every}s"} for every in (5, 30, 60)]
        return {"checks": checks, "needs": "db"}

    apps = {f"app-{number}": dependant(f"app-{number}") for number in range(5)}
    story = Story({"db": {}, "wiki": {}, **apps}, notify=NOTIFY)
    async with pipeline(story, tmp_path) as through:
        story.run(61)
        story.run(400, down("db", *apps))
        await through.expect(("db", "1"))
        # By the time that a later page has come through, any page of a dependant would have too.
        story.run(10, down("db", "wiki", *apps))
        await through.expect(("db", "1"), ("wiki", "1"))


async def test_a_rolling_restart_after_an_acknowledgement_stays_one_alert(tmp_path):
    story = AddressStory(10, notify=NOTIFY)
    async with pipeline(story, tmp_path) as through:
        story.fail(20, [0])
        await through.expect(("db", "1"))
        story.act("acknowledge", story.sent[0].incident.id)
        for number in range(1, 10):
            story.fail(20, [number])
        await through.expect(("db", "1"))
    first, *later = [message.told[0].entries for message in story.to("alertmanager")]
    assert later
    assert all(entries == first for entries in later)
