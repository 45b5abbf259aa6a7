"""The guide's recipes, through the real Apprise, against local stand-ins for the services."""

import html
import logging
import re
from dataclasses import replace
from pathlib import Path
from urllib.parse import urlsplit

import pytest
import requests
from markdown_it import MarkdownIt

from cfa.delivery.destinations.by_apprise import AppriseDestination
from cfa.delivery.destinations.chat_text import Dialect, build_posts
from cfa.delivery.destinations.layout import digest_entries
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.sending.catching_up import condensed
from cfa.incidents.notification import TICKET_SUFFIX, PagerEvent
from cfa.messages.compose import compose
from cfa.messages.message import Fact
from tests.cfa.delivery.destinations.pages import MARKUP, MARKUP_FIELDS, add_markup, copies, outage, reword
from tests.cfa.delivery.destinations.services import Services
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.shell_world import serving
from tests.ports import free_port

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::DeprecationWarning")]

GUIDE = Path(__file__).parents[4] / "docs/reference/integrations.md"
RECIPES = {name: url for url, name in re.findall(r"echo '(.+)' > secrets/(\w+)", GUIDE.read_text())}
CHATS = ("discord", "telegram", "ntfy", "teams")
SECRETS = ("WEBHOOK_TOKEN", "BOT_TOKEN", "SECRET_TOPIC", "SIGNATURE", "API_KEY")
PAGERS = (
    "splunk://route@APIKEY",
    "pagerduty://INTEGRATION@APIKEY",
    "pagertree://int_abcdefghijk",
    "signl4://secret",
    "ilert://il1api0123456789",
    "incidentio://01GW2G3V0S59R238FAHPDS1R66/TOKEN",
    "goalerts://goalert.example/ab12cd34-ab12-4c5d-8e9f-0123456789ab",
)


@pytest.fixture
async def services(monkeypatch):
    """Send every request of Apprise to the local server instead."""
    server, send = Services(), requests.adapters.HTTPAdapter.send

    def send_locally(adapter, request, **options):
        parts = urlsplit(request.url)
        request.url = f"{server.url}/{parts.hostname}{parts.path or '/'}?{parts.query}"
        return send(adapter, request, **options | {"proxies": {}})

    monkeypatch.setattr(requests.adapters.HTTPAdapter, "send", send_locally)
    async with serving(server.application()) as server.url:
        yield server


@pytest.fixture
def deliver(services, tmp_path):
    """Deliver with a new destination each time, as after a restart."""

    async def deliver(url, *notifications, **options):
        (tmp_path / "url").write_text(RECIPES.get(url, url))
        destination = AppriseDestination("apprise", tmp_path / "url", outage()[-1], **options)
        try:
            await destination.send_together(notifications, 0.0)
        finally:
            await destination.close()

    return deliver


def ticket_page_and_end():
    page, _, resolve, _ = outage()
    ticket = replace(page, notify="ticket", events=(PagerEvent("trigger", TICKET_SUFFIX),))
    return ticket, page, replace(resolve, events=(PagerEvent("resolve", TICKET_SUFFIX), PagerEvent("resolve")))


def displayed(name, text):
    """Return the HTML tags and the text that a reader gets."""
    if name not in ("discord", "teams"):
        return set(), text.replace("\u200b", "")
    rendered = MarkdownIt().enable("strikethrough").render(text)
    return set(re.findall(r"<(\w+)", rendered)), html.unescape(re.sub(r"<.+?>", "", rendered)).replace("\u200b", "")


@pytest.mark.parametrize("name", CHATS)
async def test_a_page_is_one_message_with_its_headline_once(services, deliver, name):
    page, *_, context = outage()
    message = compose(page, context)
    await deliver(name, page)
    (text,) = services.texts
    shown = displayed(name, text)[1]
    assert shown.count(message.first_line) == 1
    assert message.lead in shown
    assert message.link.url in text


@pytest.mark.parametrize("name", CHATS)
async def test_markup_and_mentions_stay_text(services, deliver, monkeypatch, name):
    add_markup(monkeypatch)
    await deliver(name, outage()[0])
    (text,) = services.texts
    tags, shown = displayed(name, text)
    assert shown.count(MARKUP) == 1 + MARKUP_FIELDS
    assert f"PAGE {MARKUP}" in shown
    assert tags <= {"p", "strong", "a"}
    assert not re.search(r"@\w", text)


@pytest.mark.parametrize("name", CHATS)
async def test_a_long_message_is_split_and_loses_nothing(services, deliver, monkeypatch, name):
    reword(monkeypatch, facts=(Fact("Note", "😀語_<" * 1500),))
    await deliver(name, outage()[0])
    shown = "".join(displayed(name, text)[1] for text in services.texts)
    assert len(services.texts) > 1
    assert [shown.count(character) for character in "😀語<"] == [1500] * 3
    assert outage()[0].incident.id in services.texts[-1]


@pytest.mark.parametrize("name", CHATS)
async def test_a_digest_links_every_incident_once(services, deliver, name):
    pages = copies(outage()[0], 100)
    await deliver(name, *pages)
    assert re.findall(r"/incidents/([\w-]+)", "\n".join(services.texts)) == [page.incident.id for page in pages]
    assert len(services.texts) <= 20


async def test_a_digest_that_fails_halfway_names_what_arrived(services, deliver):
    pages = copies(outage()[0], 40)
    services.refusal, services.accepts = (429, '{"message": "You are being rate limited.", "retry_after": 1.5}'), 2
    with pytest.raises(DeliveryFailed) as caught:
        await deliver("discord", *pages)
    arrived = {page.key for page in pages if page.incident.id in "".join(services.texts)}
    assert 0 < len(arrived) < len(pages)
    assert (caught.value.accepted, caught.value.wait_seconds, caught.value.permanent) == (arrived, 1.5, False)


@pytest.mark.parametrize("name", [*CHATS, "opsgenie"])
@pytest.mark.parametrize("status", [403, 503])
async def test_a_refusal_has_its_cause_and_no_secret(services, deliver, caplog, name, status):
    caplog.set_level(logging.WARNING, "aiohttp.access")  # the stand-in's own log
    caplog.set_level(logging.DEBUG)
    services.refusal = status, f'{{"error": "the bot was removed", "url": "{RECIPES[name]}"}}'
    with pytest.raises(DeliveryFailed, match=f"HTTP {status} .*the bot was removed") as caught:
        await deliver(name, outage()[0])
    assert caught.value.permanent is (status == 403)
    assert not any(secret in f"{caught.value}{caplog.text}" for secret in SECRETS)


async def test_an_unreachable_service_has_its_cause_and_no_secret(services, deliver):
    services.url = f"http://127.0.0.1:{free_port()}"
    with pytest.raises(DeliveryFailed, match=r"^Telegram: Connection refused$"):
        await deliver("telegram", outage()[0])


async def test_one_failing_service_does_not_block_the_others_in_the_file(services, deliver):
    with pytest.raises(DeliveryFailed, match="HTTP 404") as caught:
        await deliver("json://missing.example json://json.example", outage()[0])
    assert (len(services.texts), caught.value.accepted) == (1, frozenset())


async def test_tapping_an_ntfy_notification_opens_the_incident(services, deliver):
    page, *_, context = outage()
    await deliver("ntfy", page)
    await deliver(f"{RECIPES['ntfy']}&click=https://own.example/", page)
    clicks = [headers["X-Click"] for headers, _ in services.requests]
    assert clicks == [context.incident_url(page.incident.id), "https://own.example/"]


def test_a_page_is_split_to_the_length_of_an_sms():
    page, *_, context = outage()
    (entry,) = digest_entries([page], context)
    posts = build_posts([entry], Dialect(max_length=160, has_symbols=False))
    assert all(len(post.body) <= 160 for post in posts)
    assert " ".join(post.body for post in posts).split() == entry.message.text.split()
    assert [post.completes for post in posts] == [()] * (len(posts) - 1) + [(page.key,)]


@pytest.mark.parametrize(
    "url", [RECIPES["opsgenie"], f"{RECIPES['opsgenie']}&region=eu", RECIPES["opsgenie"].replace("opsgenie", "jira")]
)
async def test_opsgenie_has_one_alert_from_page_to_resolution(services, deliver, url):
    page, update, resolve, _ = outage()
    for notification in (page, page, update):
        await deliver(url, notification, dedup_prefix="west/")
    (alert,) = services.alerts
    assert (alert["status"], alert["acknowledged"], len(alert["notes"])) == ("open", True, 1)
    assert (alert["priority"], alert["responders"]) == ("P1", [{"type": "team", "name": "payments"}])
    assert alert["alias"] == f"west/{page.incident.id}"
    for notification in (resolve, update):
        await deliver(url, notification, dedup_prefix="west/")
    assert [alert["status"] for alert in services.alerts] == ["closed"]
    assert {headers["Authorization"] for headers, _ in services.requests} == {"GenieKey API_KEY"}


async def test_opsgenie_gets_an_alert_for_each_incident_of_a_batch(services, deliver):
    page, _, resolve, _ = outage()
    await deliver("opsgenie", *copies(page, 3))
    await deliver("opsgenie", *copies(resolve, 2))
    assert [alert["status"] for alert in services.alerts] == ["closed", "closed", "open"]


async def test_a_ticket_that_becomes_a_page_notifies_again_in_opsgenie(services, deliver):
    ticket, page, resolve = ticket_page_and_end()
    await deliver("opsgenie", ticket, page)
    assert [alert["priority"] for alert in services.alerts] == ["P4", "P1"]
    await deliver("opsgenie", resolve)
    assert [alert["status"] for alert in services.alerts] == ["closed", "closed"]


async def test_only_a_missing_alert_needs_no_closing(services, deliver):
    services.refusal = 404, '{"message": "Alert does not exist"}'
    await deliver("opsgenie", outage()[2])
    services.refusal = 500, "{}"
    with pytest.raises(DeliveryFailed, match="HTTP 500"):
        await deliver("opsgenie", outage()[2])


async def test_opsgenie_shows_markup_as_text_within_its_limits(services, deliver, monkeypatch):
    add_markup(monkeypatch)
    await deliver("opsgenie", outage()[0])
    reword(monkeypatch, title="&" * 200, lead="<" * 20_000)
    await deliver("opsgenie", *copies(outage()[0], 1))
    hostile, long = services.alerts
    assert "<" not in hostile["message"] + hostile["description"]
    assert html.unescape(hostile["description"]).count(MARKUP) == MARKUP_FIELDS
    assert long["message"].endswith("&amp;…")


@pytest.mark.parametrize("url", PAGERS)
async def test_another_pager_has_one_alert_for_each_incident_until_it_ends(services, deliver, url):
    page, update, resolve, _ = outage()
    await deliver(url, *copies(page, 3))
    await deliver(url, *copies(page, 1))
    assert [alert["status"] for alert in services.alerts] == ["open"] * 3
    await deliver(url, *copies(resolve, 2))
    await deliver(url, *copies(update, 1))
    assert [alert["status"] for alert in services.alerts] == ["closed", "closed", "open"]


async def test_another_pager_closes_ticket_and_page_at_an_end_without_a_recovery(services, deliver, monkeypatch):
    ticket, page, resolve = ticket_page_and_end()
    await deliver("ilert://il1api0123456789", ticket, page)
    monkeypatch.setattr("cfa.delivery.destinations.layout.WordedNotification.tone", "info")
    await deliver("ilert://il1api0123456789", resolve)
    assert [alert["status"] for alert in services.alerts] == ["closed", "closed"]


async def test_a_returning_outage_opens_one_new_alert(services, deliver):
    story = Story({"shop": {}})
    story.run(15, down("shop"))
    story.run(45)
    story.run(130, down("shop"))
    assert story.kinds() == ["trigger", "resolve", "update", "trigger"]
    await deliver(PAGERS[0], *story.sent[:-1])
    assert [alert["status"] for alert in services.alerts] == ["closed", "open"]
    assert services.alerts[-1]["message_type"] == "CRITICAL"
    await deliver(PAGERS[0], story.sent[-1])
    assert [alert["status"] for alert in services.alerts] == ["closed", "open"]


@pytest.mark.parametrize(
    ("url", "field", "levels"),
    [("opsgenie", "priority", ("P4", "P1")), (PAGERS[0], "message_type", ("INFO", "CRITICAL"))],
)
async def test_only_an_open_page_is_urgent(services, deliver, url, field, levels):
    low, high = levels
    ticket, page, resolve = ticket_page_and_end()
    await deliver(url, condensed([ticket, page, resolve], resolve.at))
    await deliver(url, condensed([ticket, page], page.at))
    alerts = [(alert[field], alert["status"]) for alert in services.alerts]
    assert alerts == [(low, "closed"), (low, "closed"), (low, "open"), (high, "open")]


async def test_an_update_does_not_lower_a_page_in_a_pager(services, deliver):
    await deliver(PAGERS[0], replace(outage()[0], notify="update", events=(PagerEvent("update"),)))
    assert [body["message_type"] for _, body in services.requests] == ["CRITICAL"]


@pytest.mark.parametrize("url", ["opsgenie", *PAGERS])
async def test_a_renewal_opens_a_new_alert(services, deliver, url):
    page = outage()[0]
    await deliver(url, page, replace(page, n=2, events=(PagerEvent("resolve"), PagerEvent("trigger"))))
    assert [alert["status"] for alert in services.alerts] == ["closed", "open"]


@pytest.mark.parametrize("url", ["opsgenie", *PAGERS])
async def test_a_pager_gets_nothing_without_an_event(services, deliver, url):
    await deliver(url, *(replace(each, events=()) for each in outage()[:3]))
    assert not services.requests


@pytest.mark.parametrize("url", ["opsgenie", PAGERS[0], "ntfy", "teams"])
async def test_apprise_does_not_sleep_between_requests(services, deliver, monkeypatch, url):
    lines = []
    monkeypatch.setattr(
        "cfa.delivery.destinations.apprise_plugin._PluginLog.handle",
        lambda _, record: lines.append(record.getMessage()),
    )
    reword(monkeypatch, facts=(Fact("Note", "語" * 5000),))
    await deliver(url, ticket_page_and_end()[-1])
    assert len(services.requests) > 1
    assert lines
    assert not [line for line in lines if line.startswith("Throttling")]
