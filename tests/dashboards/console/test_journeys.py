"""A journey's steps on their way from a real canary through the evaluator to the page and the console."""

from dataclasses import replace

import pytest
from msgspec import structs

from cfa.messages.compose import describe_incident
from cfa.messages.message import MessageContext
from fivenines_core.wire.categories import Outcome
from tests.canary.running.fake_stack import free_ports
from tests.canary.running.fake_stack import running as canary
from tests.canary.web_server import redirect, server, short
from tests.canary.world import collector_server, config, dns_server, store_server
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.world import START
from tests.dashboards.console.page_support import missing, pages
from tests.dashboards.engine_answers import answers_of


async def observed(steps):
    """Return the first observation that a canary reports for a journey."""
    async with dns_server() as dns, store_server() as store, collector_server() as collector:
        journey = short(name="buy", service="shop", steps=steps, follow=True, cadence_seconds=1, deadline_seconds=30)
        alone = {"endpoints": (), "checks": (journey,), "zones": ("az1",), "hosts_per_zone": 1}
        async with canary(config(dns, store, (collector.url,), free_ports(), **alone), "az1"):
            await collector.until(lambda: any(reading.failures for reading in collector.readings()), 60.0)
    return next(reading.failures[0] for reading in collector.readings() if reading.failures)


@pytest.mark.slow
async def test_the_page_names_the_failed_step_and_the_console_times_each():
    async with server({"/orders": redirect("/stock")}) as site:
        steps = [{"name": "<b>login</b>", "get": site.url}, {"post": "/orders"}, "/receipt"]
        success = await observed(steps)
        site.routes["/stock"] = {"status": 500}
        failure = await observed(steps)
    story = Story({"shop": {"checks": [{"name": "buy", "steps": steps}]}})

    (reading,) = story.readings(0, "az1", down())
    story.deliver("az1", [replace(reading, failures=(structs.replace(success, at=START),))])
    story.run(5)
    (service,) = await pages(answers_of(story.evaluator), "/services/shop")
    assert (success.outcome, story.sent) == (Outcome.SUCCESS, [])
    assert not missing(service, "Steps of buy", "1. <b>login</b>", "2. POST /orders", "3. GET /receipt")

    story.failure_of = lambda _: {"asked": failure.asked, "attributes": failure.attributes}
    story.run(10, down("shop"))
    story.restart()
    (incident,) = story.evaluator.alerts.incidents()
    message = describe_incident(incident, MessageContext("", story.config.cfa.inventory), START + 15)
    assert message.title == "shop: HTTP 500 on step 2, POST /orders"
    assert ("Redirected to", f"{site.url}/stock") in [(fact.label, fact.text) for fact in message.facts]
    (page,) = await pages(answers_of(story.evaluator), f"/incidents/{incident.id}")
    assert not missing(page, "2. POST /orders failed", "3. GET /receipt skipped", f"Redirected to {site.url}/stock")
    assert "<b>login" not in page + service
