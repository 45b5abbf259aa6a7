"""The ticket about waiting drafts, in a whole installation."""

import asyncio

import pytest

from cfa.customers import closing, refusals
from tests.cfa.customers.closed_month import closed_month
from tests.cfa.customers.subscriptions.support import text_of

pytestmark = pytest.mark.slow
TEAM = "ops@example.org"


@pytest.fixture
async def site(tmp_path, monkeypatch):
    monkeypatch.setattr(closing, "START_DELAY_SECONDS", 0)
    monkeypatch.setattr(closing, "POLL_SECONDS", 0.05)
    monkeypatch.setattr(refusals, "POLL_SECONDS", 0.05)
    async with closed_month(tmp_path) as site:
        yield site


async def mails(site, count, address=TEAM):
    """Wait for this many mails about a report, and return their texts."""
    async with asyncio.timeout(90):
        while True:
            texts = [text_of(mail) for mail in site.mails_to(address)]
            texts = [text for text in texts if address != TEAM or "customers' reports" in text]
            if len(texts) >= count:
                return texts
            await asyncio.sleep(0.05)


async def tickets(site):
    listed = await site.call("GET", "/v1/incidents?since=0")
    return [incident for incident in listed["incidents"] if "drafts" in incident["scope"]]


async def test_one_ticket_lasts_until_all_drafts_are_sent(site):
    month = site.month.name
    (text,) = await mails(site, 1)
    assert text.startswith("TICKET")
    assert f"3 customers' reports for {month} are ready to send" in text
    assert f"/customers?period={month}" in text
    assert f"fivenines customers send --month {month}" in text
    overview = await site.call("GET", "/v1/services")

    await site.send("acme")
    await mails(site, 1, "it@acme.example")
    await site.restart()
    await site.send()
    await mails(site, 1, "cfo@cedar.example")
    _, ending = await mails(site, 2)
    assert "no draft is waiting" in ending
    assert len(site.mails_to("it@acme.example")) == 1
    assert not any("drafts" in incident["scope"] for incident in overview["incidents"])


async def test_a_ticket_that_was_resolved_by_hand_stays_closed_but_the_next_month_has_its_own(site, monkeypatch):
    await mails(site, 1)
    (ticket,) = await tickets(site)
    await site.call("POST", f"/v1/incidents/{ticket['id']}/resolve", {"by": "ada"})
    assert "closed by ada" in (await mails(site, 2))[1]
    await site.stop()
    monkeypatch.setattr(closing.Closing, "waiting_drafts", lambda _: {site.month.name: 3, site.this_month.name: 3})
    await site.start()
    await mails(site, 3)
    async with asyncio.timeout(30):
        while len(await tickets(site)) < 2:
            await asyncio.sleep(0.05)
    states = {each["scope"]["drafts"]: each["state"] for each in await tickets(site)}
    assert states == {site.month.name: "closed", site.this_month.name: "open"}


async def test_drafts_that_become_final_after_the_ticket_has_closed_get_another(site, monkeypatch):
    await mails(site, 1)
    (ticket,) = await tickets(site)
    await site.call("POST", f"/v1/incidents/{ticket['id']}/resolve", {"by": "ada"})
    await mails(site, 2)
    later = site.now()
    monkeypatch.setattr(closing, "final_at", lambda _: later)
    assert (await mails(site, 3))[2].startswith("TICKET")


async def mail_about(site, words):
    async with asyncio.timeout(90):
        while True:
            for text in map(text_of, site.mails_to(TEAM)):
                if words in text:
                    return text
            await asyncio.sleep(0.05)


async def test_a_refused_address_has_a_ticket_until_the_report_is_sent_again(site, monkeypatch):
    monkeypatch.setattr("cfa.detectors.rules.internal_problems.RECOVERY_SECONDS", 0)
    site.mailbox.refuses_for["cfo@cedar.example"] = "550 5.1.1 no such user"
    await site.send("cedar")
    text = await mail_about(site, "TICKET a customer's report was refused")
    assert f"cedar, {site.month.name}, to cfo@cedar.example: the recipient was refused (SMTP 550 5.1.1)" in text
    site.mailbox.refuses_for.clear()
    await site.send("cedar")
    await mail_about(site, "no recent one is left")
