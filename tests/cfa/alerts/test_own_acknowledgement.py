"""Two teams in one incident: a page's link, the API and the command acknowledge only the services that they name."""

import asyncio
import json

import pytest
from aiohttp import ClientSession
from prometheus_client import CollectorRegistry
from typer.testing import CliRunner

from cfa.api.metrics import CfaMetrics
from cfa.api.routes import Api
from cfa.delivery.destinations import mail, slack_message
from cfa.delivery.destinations.alert import build_alert
from cfa.delivery.destinations.chat_text import DIALECTS, build_posts
from cfa.delivery.destinations.layout import digest_entries
from cfa.delivery.destinations.opsgenie_alert import alert_requests
from cfa.delivery.destinations.pagerduty import build_events
from cfa.delivery.planning.planner import Planner
from cfa.delivery.sending.outbox import Outbox
from cfa.engine.engine import Engine
from cfa.messages.compose import compose
from cfa.messages.message import MessageContext
from cfa.reports.model.incidents import ReportedIncident
from cfa.state.database import EngineDatabase
from fivenines.cli import app
from fivenines_core.io.listener import listening
from tests.cfa.detectors.checks.story import Story, down, team
from tests.cfa.shell_world import running
from tests.ports import free_port

CONTEXT = MessageContext("https://mon.example")


def two_teams(**shop):
    story = Story({"blog": {"remind": "5m", **team("blog")}, "shop": {"remind": "5m", **team("shop"), **shop}})
    story.run(30, down("blog", "shop"))
    return story, story.sent[0].incident.id


def queries(story, destination):
    return [compose(sent, CONTEXT).link.url.partition("?")[2] for sent in story.to(destination)]


@pytest.mark.slow
def test_the_other_team_is_not_acknowledged_even_after_a_restart():
    story, name = two_teams()
    story.act("acknowledge", name, services=("blog",))
    story.restart()
    story.run(300, down("blog", "shop"), step=5)
    assert [reason for _, reason, _ in story.news("blog-webhook")] == ["down", "acknowledged"]
    assert [reason for _, reason, _ in story.news("shop-webhook")] == ["down", "reminder"]
    (incident,) = story.evaluator.incidents()
    assert (incident.acknowledged_by, [affected.acknowledged_by for affected in incident.affected]) == (
        None,
        ["ada", None],
    )
    outages = ReportedIncident.of(incident, story.config.cfa.inventory).outages
    assert {outage.service: bool(outage.acknowledged_at) for outage in outages} == {"blog": True, "shop": False}


@pytest.mark.parametrize(("services", "shown"), [((), ()), (("shop", "blog"), ()), (("blog", "blog"), ("blog",))])
def test_the_timeline_names_the_services_unless_they_are_all(services, shown):
    story, name = two_teams()
    story.act("acknowledge", name, services=services)
    assert story.evaluator.incidents()[0].timeline[-1].services == shown


@pytest.mark.slow
def test_a_link_has_services_only_while_the_incident_has_others():
    story, _ = two_teams()
    story.run(300, down("shop"), step=5)
    assert queries(story, "blog-webhook") == ["services=blog", ""]
    assert queries(story, "shop-webhook") == ["services=shop", ""]
    assert set(queries(story, "log")) == {""}


def test_a_link_leaves_out_another_teams_service_that_is_still_pending():
    story, _ = two_teams(page_after="2m")
    assert (queries(story, "blog-webhook"), queries(story, "log")) == (["services=blog"], [""])


@pytest.mark.slow
def test_every_channel_has_the_link():
    story, name = two_teams()
    (page,) = story.to("blog-webhook")
    (entry,) = digest_entries([page], CONTEXT)
    letter = mail.build_mail(page, CONTEXT, "a@example.org", ["b@example.org"], 0.0)
    bodies = [
        build_alert(page, CONTEXT, 0.0)["generatorURL"],
        build_events(page, CONTEXT, "KEY"),
        alert_requests(entry, ""),
        slack_message.build_message(entry),
        *(letter.get_body((kind,)).get_content() for kind in ("plain", "html")),
        *(build_posts([entry], dialect) for dialect in DIALECTS.values()),
    ]
    assert [body for body in bodies if f"/incidents/{name}?services=blog" not in str(body)] == []


def test_names_are_quoted_and_too_many_are_left_out():
    assert CONTEXT.incident_url("i", ("a&b #", "c")).endswith("/i?services=a%26b%20%23,c")
    assert CONTEXT.incident_url("i", ("service",) * 200).endswith("/i")


class NoResults:
    """A collector without results."""

    async def read(self, *_, **__):
        """Wait for ever."""
        await asyncio.Event().wait()


@pytest.mark.slow
async def test_the_api_and_the_command(tmp_path):
    story = Story({"blog": {}, "shop": {}, "wiki": {"page_after": "2m"}})
    story.run(30, down("blog", "shop", "wiki"))
    evaluator, name = story.evaluator, story.sent[0].incident.id
    with EngineDatabase(tmp_path / "state.db") as database:
        config = evaluator.config.model_copy(update={"data_dir": tmp_path, "operator_token_file": None})
        engine = Engine(
            config, database, NoResults(), evaluator, Planner(("log",), "local"), clock=lambda: evaluator.at
        )
        api = Api(engine, database, CfaMetrics(engine, Outbox(database, ())), CollectorRegistry())
        port = free_port()
        url = f"http://127.0.0.1:{port}"
        async with running(engine.run()), listening(api.application(), "127.0.0.1", port), ClientSession(url) as client:
            for action, services, status, detail in (
                ("acknowledge", ["blog", "blgo"], 422, "has no service 'blgo'; it has blog, shop, wiki"),
                ("acknowledge", [], 422, "services"),
                ("acknowledge", "blog", 422, "services"),
                ("acknowledge", ["wiki"], 409, "nothing to acknowledge for wiki"),
                ("resolve", ["blgo"], 422, "has no service 'blgo'; it has blog, shop, wiki"),
            ):
                response = await client.post(f"/v1/incidents/{name}/{action}", json={"by": "ann", "services": services})
                assert (response.status, detail in await response.text()) == (status, True), await response.text()

            async def command(*words):
                words = ["incidents", *words, "--by", "ann", "--cfa", url]
                return (await asyncio.to_thread(CliRunner().invoke, app, words)).output

            assert f"acknowledged: blog in {name}" in await command("ack", name, "--service", "blog")
            assert "acknowledged for blog by ann" in await command("show", name)
            shown = json.loads(await command("show", name, "--json"))
            assert [each["acknowledged_by"] for each in shown["affected"]] == ["ann", None, None]
            assert json.loads(await command("ack", name, "--json"))["acknowledged_by"] == "ann"
