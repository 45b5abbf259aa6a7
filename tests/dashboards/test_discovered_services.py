"""Operators see where a discovered service came from, and the public sees it only if its group is published."""

import json

import pytest

from cfa.api.public.summary import page_content
from cfa.engine.evaluator import Evaluator
from fivenines.config import parse
from fivenines.embedded.removed import with_removed
from fivenines.embedded.resolved import SHORTHAND_SECTIONS
from tests.cfa.detectors.checks.story import down
from tests.cfa.status_story import StatusStory
from tests.dashboards.console.page_support import missing
from tests.dashboards.real_engine import readers_of
from tests.dashboards.status.story_page import status_page
from tests.discovered import DELETED_AT, DISCOVER, discovered, ingress

pytestmark = pytest.mark.slow

HOST = "secret.example.org"


def outage(written=("wiki",), **sections):
    services = {name: {} for name in written} | {HOST: {"group": "vault"}}
    story = StatusStory(services, **discovered({HOST: [ingress("web"), ingress("cart", DELETED_AT)]}), **sections)
    story.run(10)
    story.run(30, down(*services))
    story.act("notice", "n-1", text="About the secret host", services=(HOST,))
    story.plan(600, after=60, scope={"service": HOST}, public_message="Work on the secret host")
    return story


async def test_the_console_the_command_and_the_api_say_where_a_service_came_from(tmp_path):
    async with readers_of(outage().evaluator, tmp_path) as readers:
        page, status = await readers.page(f"/services/{HOST}"), await readers.status(HOST)
        rows = {each["name"]: each for each in (await readers.fetch("/v1/services"))["services"]}
        assert "Kubernetes" not in await readers.page("/services/wiki") + await readers.status("wiki")
    assert not missing(page, "Kubernetes Ingress shop/web Ingress shop/cart, deleted at", "16:00:05 UTC")
    assert "Kubernetes: Ingress shop/web\nKubernetes: Ingress shop/cart, deleted at 16:00:05 UTC" in status
    assert rows[HOST]["discovered_from"] == [ingress("web"), ingress("cart", DELETED_AT)]
    assert "discovered_from" not in rows["wiki"]


async def test_the_operator_is_told_that_no_page_shows_a_notice_about_a_discovered_service(tmp_path):
    async with readers_of(outage().evaluator, tmp_path) as readers:
        assert not (await readers.fetch(f"/v1/status-pages/for-notice?service={HOST}"))["pages"]
        assert (await readers.fetch("/v1/status-pages/for-notice?service=wiki"))["pages"]


@pytest.mark.parametrize("written", [(), ("wiki",)])
async def test_a_page_of_all_services_has_no_trace_of_a_discovered_one(written):
    async with status_page(outage(written)) as site:
        responses = [await site.get(f"/status/{name}") for name in ("", "summary.json", "feed.atom")]
        badge = await site.get(f"/status/badges/{HOST}/state.svg")
    assert [each.status for each in responses] == [200] * 3
    assert [word for each in responses for word in ("secret", "vault") if word in each.text] == []
    summary = json.loads(responses[1].text)
    assert [each["name"] for each in summary["services"]] == list(written)
    assert (summary["services_total"], summary["state"]) == ((1, "disrupted") if written else (0, "no_data"))
    assert "no data" in badge.text.lower()


def test_a_dropped_service_does_not_come_back_by_its_counts():
    story = outage()
    story.restart({"wiki": {}}, discover=DISCOVER)
    story.run(5)
    assert "secret" not in repr(story.summary())


def test_a_notice_does_not_publish_a_discovered_service_once_discover_is_removed(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    story = outage()
    story.act("notice", "n-2", text="About a service that only a canary names", services=("remote",))
    with_removed(story.config)
    story.restart({"wiki": {}})
    story.evaluator = Evaluator.restore(with_removed(story.config), story.evaluator.snapshot())
    assert "secret" not in repr(story.summary())
    assert "only a canary names" in repr(story.summary())


def test_a_published_group_shows_its_discovered_services():
    story = outage(console={"public_services": [{"group": "vault"}]})
    summary = page_content(story.config.cfa.status_pages[0], story.situation(), {}).summary
    assert [(each.name, each.state) for each in summary.services] == [(HOST, "disrupted")]
    assert len(summary.notices) == 1


async def test_a_group_beyond_the_limit_of_a_page_shows_its_worst_members(tmp_path):
    members = {f"s{number:03}": {"group": "shop"} for number in range(120)}
    sections = discovered({name: [ingress(name)] for name in members} | {HOST: [ingress("web")]})
    console = {"public_services": [{"group": "shop"}, "wiki"]}
    story = StatusStory(members | {"wiki": {}, HOST: {}}, console=console, **sections)
    story.run(2)
    story.run(15, down("s119"))
    saved = parse(story.config.model_dump_json(exclude=SHORTHAND_SECTIONS), "resolved.json")
    settings = saved.console.model_dump(include={"public_services", "public_groups"})
    async with readers_of(story.evaluator, tmp_path, **settings) as readers:
        summary = json.loads(await readers.page("/status/summary.json"))
        (left_out, *_) = members.keys() - {each["name"] for each in summary["services"]}
        assert "operational" in (await readers.page(f"/status/badges/{left_out}/state.svg")).lower()
        assert "the 100 most affected of 121" in await readers.page("/status")
    states = {each["name"]: each["state"] for each in summary["services"]}
    assert (len(states), summary["services_total"], summary["state"]) == (100, 121, "disrupted")
    assert (states["s119"], states["wiki"]) == ("disrupted", "operational")
