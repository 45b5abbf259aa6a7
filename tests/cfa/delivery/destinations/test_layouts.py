"""Mail, Slack, PagerDuty, webhook and log: each lays out the whole message, and markup stays text."""

import html
import re
from dataclasses import replace
from email import message_from_bytes

import pytest
from aiohttp import web
from aiosmtplib.email import flatten_message
from msgspec import structs

from cfa.delivery.destinations.alert import webhook_body
from cfa.delivery.destinations.layout import digest_entries, digest_headline
from cfa.delivery.destinations.log import LogDestination, log_entry
from cfa.delivery.destinations.mail import build_digest, build_mail
from cfa.delivery.destinations.pagerduty import build_events
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.destinations.slack import SlackDestination
from cfa.messages.compose import compose
from cfa.messages.message import Fact, ServiceRow
from cfa.messages.view import webhook_view
from tests.cfa.delivery.destinations.pages import MARKUP, MARKUP_FIELDS, RUNBOOK, add_markup, copies, outage, reword
from tests.cfa.delivery.destinations.reading import ENVELOPE, elements, parts, slack_message, text_of
from tests.cfa.messages.channels import CHANNELS
from tests.cfa.shell_world import Receiver, serving
from tests.dashboards.browser import browser


def test_a_mail_has_its_headline_once_in_each_part():
    page, *_, context = outage()
    message = compose(page, context)
    subject, text, document = parts(build_mail(page, context, *ENVELOPE))
    assert subject == f"PAGE {page.title}"
    assert text == f"{message.text}\n"
    assert text_of(document).count(message.first_line) == 1
    assert [html.unescape(url) for url in re.findall('href="(.+?)"', document)] == [message.link.url, RUNBOOK]


def test_only_the_html_part_of_a_mail_has_no_break_spaces_in_its_values():
    page, *_, context = outage()
    subject, text, document = parts(build_mail(page, context, *ENVELOPE))
    assert "allow 4\xa0min\xa019\xa0s" in document
    assert "\xa0" not in subject + text


def test_a_named_region_leads_the_subject():
    page, *_, context = outage()
    page = replace(page, labels=page.labels | {"region": "eu-west-1"})
    assert parts(build_mail(page, context, *ENVELOPE))[0].startswith("[eu-west-1] PAGE ")


def test_a_mail_digest_holds_every_message():
    page, _, resolve, context = outage()
    notifications = [resolve, *copies(page, 2)]
    subject, text, document = parts(build_digest(notifications, context, *ENVELOPE))
    assert subject.startswith("PAGE (+2 more) ")
    assert all(compose(notification, context).text in text for notification in notifications)
    assert re.findall(r"<h1.*?<span.*?>(\w+)", document) == ["PAGE", "PAGE", "RESOLVED"]


def test_a_digest_never_ends_an_incident_that_has_returned():
    page, update, resolve, context = outage()
    returned = digest_entries([resolve, replace(page, n=2, at=resolve.at + 1)], context)
    assert [entry.notification.notify for entry in returned] == ["resolve", "trigger"]
    assert digest_headline(returned).message.heading == "PAGE (+1 more)"
    ended = digest_entries([page, update, resolve], context)
    assert [entry.notification for entry in ended] == [page, update, resolve]
    assert digest_headline(ended).message.heading == "RESOLVED (+2 more)"


def test_markup_stays_text_in_a_mail(monkeypatch):
    add_markup(monkeypatch)
    page, *_, context = outage()
    subject, text, document = parts(build_mail(replace(page, title="a\r\nBcc: b\x1b"), context, *ENVELOPE))
    assert subject == "PAGE a Bcc: b"
    assert text.count(MARKUP) == text_of(document).count(MARKUP) == 1 + MARKUP_FIELDS
    assert f"PAGE {MARKUP}" in text_of(document)


@pytest.mark.slow
@pytest.mark.peer("chromium")
async def test_the_link_is_on_the_first_screen_of_a_phone(monkeypatch):
    """A mail app leaves about 400 px below its own headers."""
    page, *_, context = outage(services=10)
    documents = [parts(build_mail(page, context, *ENVELOPE))[2]]
    reword(monkeypatch, title="long title " * 50, facts=(Fact("Response", "x" * 500, is_quote=True),))
    documents.append(parts(build_mail(page, context, *ENVELOPE))[2])
    async with browser(viewport={"width": 390, "height": 844}) as tab:
        for document in documents:
            await tab.set_content(document)
            button = await tab.locator(f'a[href$="{page.incident.id}"]').bounding_box()
            assert button["y"] + button["height"] <= 400
            assert button["height"] >= 44
            assert await tab.evaluate("document.documentElement.scrollWidth") <= 390


def test_long_message_ids_are_sent_unencoded():
    page, *_, end, context = outage()
    envelope = ("fivenines@ip-172-31-100-200.ap-southeast-2.compute.internal", *ENVELOPE[1:])
    first, last = (message_from_bytes(flatten_message(build_mail(each, context, *envelope))) for each in (page, end))
    assert first["Message-ID"].strip() == last["In-Reply-To"] == last["References"].split()[1]
    assert re.fullmatch(r"<\w+@[\w.-]+>", last["In-Reply-To"])


@pytest.mark.slow
def test_slack_has_the_headline_once_and_each_link():
    page, *_, context = outage(services=10)
    message, body = compose(page, context), slack_message(page, context)
    texts = [element["text"] for element in elements(body["blocks"], "plain_text", "mrkdwn", "text")]
    assert [message.first_line in text for text in texts] == [True] + [False] * (len(texts) - 1)
    assert all(row.text in texts for row in message.services)
    assert [link["url"] for link in elements(body, "link")] == [message.link.url, RUNBOOK]


def test_markup_reaches_only_elements_that_slack_does_not_parse(monkeypatch):
    add_markup(monkeypatch)
    page, *_, context = outage()
    body = slack_message(page, context)
    assert [element["text"] for element in elements(body, "plain_text", "text")].count(MARKUP) == MARKUP_FIELDS
    assert not list(elements(body, "mrkdwn"))
    assert "<" not in body["text"]
    assert body["mrkdwn"] is False


def test_slack_gets_nothing_that_it_would_reject(monkeypatch):
    long = "x" * 5000
    facts = (Fact("Response", long, is_quote=True), Fact("Response", "", is_quote=True), Fact(long, long))
    reword(monkeypatch, title=long, lead=long, services=(ServiceRow("a", ""),) * 300, facts=facts)
    page, *_, context = outage()
    header, *blocks = slack_message(page, context)["blocks"]
    assert len(header["text"]["text"]) <= 150
    assert len(blocks) < 50
    assert all(0 < len(element["text"]) <= 3000 for element in elements(blocks, "plain_text", "mrkdwn", "text"))
    for fields in (block["fields"] for block in blocks if "fields" in block):
        assert len(fields) <= 10
        assert all(len(field["text"]) <= 2000 for field in fields)


async def test_a_slack_digest_is_split_and_a_refusal_names_what_arrived(tmp_path):
    class Limited(Receiver):
        async def take(self, request):
            if len(self.got) == 4:
                return web.Response(status=429, text=f"slow down on {request.path}")
            return await super().take(request)

    receiver, (page, *_, context) = Limited(), outage()
    pages = copies(page, 100)
    async with serving(receiver.application()) as url:
        (tmp_path / "url").write_text(f"{url}/services/SECRET")
        destination = SlackDestination("slack", tmp_path / "url", context)
        with pytest.raises(DeliveryFailed, match="HTTP 429 slow down") as caught:
            await destination.send_together(pages, 0.0)
        await destination.close()
    assert all(len(body["blocks"]) <= 50 for body in receiver.got)
    links = [link["url"] for link in elements(receiver.got, "link")]
    assert links == [context.incident_url(page.incident.id) for page in pages[:80]]
    assert caught.value.accepted == {page.key for page in pages[:80]}
    assert "SECRET" not in str(caught.value)


def test_pagerduty_gets_a_field_for_each_fact(monkeypatch):
    facts = (Fact("Response", MARKUP, is_quote=True), Fact("Note", "one"), Fact("Note", "two"))
    reword(monkeypatch, title=MARKUP, facts=facts)
    page, *_, context = outage()
    (event,) = build_events(page, context, "key")
    details = event["payload"]["custom_details"]
    assert event["payload"]["summary"] == details["Response"] == MARKUP
    assert details["Note"] == "one\ntwo"
    assert details.items() >= page.labels.items()
    assert [link["href"] for link in event["links"]] == [RUNBOOK, context.incident_url(page.incident.id)]


def test_a_webhook_gets_the_message_in_its_annotations(monkeypatch):
    add_markup(monkeypatch)
    page, *_, context = outage()
    body = webhook_body(page, context)
    annotations = body["commonAnnotations"]
    assert (annotations["title"], annotations["runbook_url"]) == (MARKUP, RUNBOOK)
    assert annotations["summary"] == page.incident.summary
    assert annotations["description"].count(MARKUP) == 1 + MARKUP_FIELDS
    assert body["incident"] == webhook_view(page.incident, context.inventory)


def test_the_first_line_of_the_log_keeps_its_shape(monkeypatch):
    add_markup(monkeypatch)
    page, *_, context = outage()
    first, *rest = log_entry(page, context).splitlines()
    assert re.fullmatch(rf"PAGE {re.escape(MARKUP)} · \d{{4}}-\d\d-\d\d \d\d:\d\d:\d\dZ · {page.key}", first)
    assert "\n".join(rest) == compose(page, context).body


@pytest.mark.parametrize("channel", CHANNELS)
def test_escape_codes_and_line_breaks_reach_no_channel(channel):
    """They are in a service's title, in its response, and in an operator's name and note."""
    hostile = "marker\x1b[2J\x9b0m\u202e\r\nPAGE forged"
    page, update, _, context = outage()
    shop = replace(context.inventory.services["shop"], title=hostile)
    context = replace(context, inventory=replace(context.inventory, services={"shop": shop}))
    incident = replace(
        update.incident,
        acknowledged_by=hostile,
        examples=tuple(structs.replace(example, body=hostile) for example in update.incident.examples),
        timeline=tuple(replace(entry, note=hostile) for entry in update.incident.timeline),
    )
    text = CHANNELS[channel]([replace(page, incident=incident, at=update.at, title=hostile)], context)
    assert "marker" in text
    assert not re.search(r"[\x1b\x9b\u202e\r]|\\u001b|(\n|\\n)PAGE forged", text)


def test_an_end_without_a_measured_recovery_is_not_green(monkeypatch):
    _, _, resolve, context = outage()
    assert digest_entries([resolve], context)[0].tone == "success"
    reword(monkeypatch, is_all_clear=False)
    assert digest_entries([resolve], context)[0].tone == "info"


async def test_the_log_detects_a_duplicate_whose_title_has_changed(monkeypatch, tmp_path):
    page, *_, context = outage()
    log = LogDestination(tmp_path / "pages.log", context)
    await log.send(page, 0.0)
    reword(monkeypatch, title="renamed")
    await log.send(page, 0.0)
    await log.close()
    assert (tmp_path / "pages.log").read_text().count(page.key) == 1
