"""No destination cuts or escapes a link, and a response cannot add a link of its own."""

import html
import re
from dataclasses import replace

import pytest
from markdown_it import MarkdownIt

from cfa.delivery.destinations.apprise_plugin import Plugin
from cfa.delivery.destinations.by_apprise import import_apprise
from cfa.delivery.destinations.chat_markup import MARKDOWN, ZERO_WIDTH_SPACE, ZULIP
from cfa.delivery.destinations.chat_text import Dialect, build_posts
from cfa.delivery.destinations.layout import digest_entries
from cfa.delivery.destinations.opsgenie_alert import MAX_DESCRIPTION_CHARS, alert_requests
from cfa.delivery.destinations.pagerduty import MAX_TEXT_CHARS, build_events
from cfa.messages.message import Fact, Link
from tests.cfa.delivery.destinations.pages import CONSOLE, MARKUP, copies, outage, reword

SMS = Dialect(max_length=160, has_symbols=False)
RUNBOOK = Link("Runbook", "https://wiki.example/run_book_of-shop?a=1&b=2")
URLS = (
    "gchat://workspace/key/token",
    "rockets://webhook/token@chat.example",
    f"wxteams://{'a' * 80}",
    f"zulip://bot@company/{'a' * 32}",
    "ilert://il1api0123456789",
    "ntfys://topic?format=markdown",
    "tgram://123456789:token/42?format=markdown",
    "jsons://json.example?format=markdown",
    "workflow://teams.example/workflow/signature?overflow=split",
    f"twilio://AC{'a' * 32}:{'b' * 32}@+15555550100/+15555550101",
)


def page_with_link(length):
    """Return a page whose one-tap link has this length, and that link."""
    start = f"{CONSOLE}/ack/"
    secret = "a_b_c-d.".ljust(length - len(start), "0")
    return replace(outage()[0], link=secret), start + secret


def entries_of(*pages):
    return digest_entries(pages, outage()[-1])


def sms_text(*pages):
    bodies = [post.body for post in build_posts(entries_of(*pages), SMS)]
    assert all(map(SMS.fits, bodies))
    return "\n".join(bodies)


@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize("length", [147, 148, 160])
def test_a_one_tap_link_stays_in_one_sms(length, count):
    page, link = page_with_link(length)
    assert sms_text(*copies(page, count)).split().count(link) == count


@pytest.mark.parametrize(("service", "query"), [("shop", "?services=shop"), ("s" * 160, "")], ids=["own", "whole"])
def test_a_link_that_is_too_long_gives_way_to_that_of_the_incident(service, query):
    page, _ = page_with_link(161)
    text = sms_text(replace(page, services=(service,)))
    assert text.endswith(f"Details: {CONSOLE}/incidents/{page.incident.id}{query}")
    assert "/ack/" not in text


def test_a_runbook_that_fits_no_sms_is_left_out(monkeypatch):
    reword(monkeypatch, runbook=Link("Runbook", RUNBOOK.url + "0" * 160))
    assert "Runbook: the link is too long" in sms_text(outage()[0])


def test_a_pagers_long_text_is_shortened_before_its_links(monkeypatch):
    page, *_, context = outage()
    reword(monkeypatch, facts=(Fact("Note", "a <" * 10_000),), runbook=RUNBOOK)
    ending = f"…\nRunbook: {RUNBOOK.url}\nAcknowledge: {context.incident_url(page.incident.id)}"
    (request,) = alert_requests(*entries_of(page), "")
    assert len(request.text) <= MAX_DESCRIPTION_CHARS
    assert html.unescape(request.text).endswith(ending)
    (event,) = build_events(page, context, "KEY")
    text = event["payload"]["custom_details"]["page"]
    assert len(text) <= MAX_TEXT_CHARS
    assert text.endswith(ending)


def test_an_ipv6_address_keeps_its_brackets():
    assert MARKDOWN.link(Link("Details", "http://[fd00::1]:8080/a(b)")) == "[Details](http://[fd00::1]:8080/a%28b%29)"


def test_text_for_zulip_stays_text_without_backslash_escapes():
    rendered = MarkdownIt().disable("escape").renderInline(ZULIP.text(MARKUP))
    assert "<" not in rendered
    assert html.unescape(rendered).replace(ZERO_WIDTH_SPACE, "") == MARKUP


@pytest.mark.slow
@pytest.mark.parametrize("url", URLS, ids=lambda url: url.partition(":")[0])
def test_apprise_converts_no_link(monkeypatch, url):
    page, link = page_with_link(150)
    reword(monkeypatch, facts=(Fact("Response", MARKUP, is_quote=True), Fact("Note", "a" * 600)), runbook=RUNBOOK)
    library = import_apprise()
    plugin = library.Apprise.instantiate(url)
    bodies = []

    def record(body, **_):
        bodies.append(body)
        return True

    plugin.send = record  # Apprise calls it once it has converted and split the text
    for step in Plugin(library, plugin, url, "").steps(entries_of(page)):
        step.run()
    text = "\n".join(bodies)
    assert link in text
    assert RUNBOOK.url in text
    assert not re.search(r"\]\(http\\?://g|@everyone", text)
