"""Notifications from the real engine, and text with injected markup."""

from dataclasses import replace
from functools import cache

from cfa.messages.compose import describe_incident
from cfa.messages.message import Fact, Link, MessageContext, ServiceRow
from tests.cfa.detectors.checks.story import Story, down

CONSOLE = "https://mon.example"
RUNBOOK = "https://wiki.example/run_book_(shop)?a=1&b=2"
MARKUP = "@everyone <!here> <@12> <at>a</at> <b>b</b> *c* _d_ `e` [f](http://g) &lt; =1+1 {{DATE(x)}}"
MARKUP_FIELDS = 6


@cache
def outage(services=1):
    """Return the page, the update after its acknowledgement, the resolution, and their context."""
    names = ["shop", *(f"service-{number}" for number in range(1, services))]
    story = Story({name: {"runbook": RUNBOOK} | ({} if name == "shop" else {"needs": ["shop"]}) for name in names})
    story.run(5)
    story.run(15, down(*names))
    story.act("acknowledge", story.sent[0].incident.id)
    story.run(20)
    page, resolve = story.sent[0], story.sent[-1]
    update = next(sent for sent in story.sent if sent.incident.acknowledged_at)
    assert (page.notify, update.notify, resolve.notify) == ("trigger", "update", "resolve")
    return page, update, resolve, MessageContext(CONSOLE, story.config.cfa.inventory)


def copies(notification, count):
    """Return the same notification about ``count`` incidents."""
    incident = notification.incident
    return [replace(notification, incident=replace(incident, id=f"{incident.id}-{n:03}")) for n in range(count)]


def reword(monkeypatch, **fields):
    """Replace fields in every message, whatever the wording would have been."""
    monkeypatch.setattr(
        "cfa.messages.compose.describe_incident", lambda *arguments: replace(describe_incident(*arguments), **fields)
    )


def add_markup(monkeypatch):
    """Put :data:`MARKUP` into :data:`MARKUP_FIELDS` fields of every message's body, and into its title."""
    reword(
        monkeypatch,
        title=MARKUP,
        lead=MARKUP,
        services=(ServiceRow(MARKUP, MARKUP),),
        facts=(Fact("Response", MARKUP, is_quote=True), Fact(MARKUP, MARKUP)),
        runbook=Link("Runbook", RUNBOOK),
    )
