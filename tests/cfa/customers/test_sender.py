"""Mailing released reports to a real mail server, in virtual time."""

import asyncio
from types import SimpleNamespace

import pytest

from cfa.config.mail_rate import MailRate
from cfa.customers.sender import REMOVED, ReportSender
from cfa.customers.sent import SentReport, SentReports
from cfa.mail.account import MailAccount
from cfa.reports.publishing.edition import MAIL_HTML, MAIL_TEXT, Edition
from cfa.state.database import EngineDatabase
from fivenines_core.wire.api_customers import SentVersion
from tests.cfa.shell_world import EPOCH
from tests.cfa.subscriptions.support import HeldMailbox, installation

ANN = "ann@acme.example"
BOB = "bob@acme.example"
DAY = 86_400


class Rig:
    """A sender whose reports have their version as their headline."""

    def __init__(self, config, database, mailbox):
        self.config, self.database, self.mailbox = config, database, mailbox
        self.now = EPOCH
        self.lease_seconds = 10
        self.account = None

    async def start(self, **settings):
        """Start from what is stored."""
        if self.account:
            await self.account.close()
        self.config = self.config.model_copy(update=settings)
        self.sent = SentReports(self.database)
        await self.sent.load()
        self.account = MailAccount(self.config, lambda: self.now, lambda: self.lease_seconds)
        self.sender = ReportSender(self.config, self.sent, self, self.account, lambda: self.now)

    async def editions(self, keys):
        """Stand in for the child process."""
        folder = self.config.data_dir
        for name in (MAIL_TEXT, MAIL_HTML):
            (folder / name).write_text(f"written at {self.now}")
        return [
            (Edition(period=key.period, made_at=0, headline=str(key.version), files=[MAIL_HTML]), folder)
            for key in keys
        ]

    async def release(self, version):
        """Release a report to Ann and Bob."""
        sent = SentVersion(
            version=version, is_correction=version > 1, released_at=self.now, by="ada", lines=(), waiting=(ANN, BOB)
        )
        await self.sent.add([(SentReport("acme", "2026-11", sent), b"")])

    async def send(self, after=0):
        """Let time pass, send all that is due, and return the address and version of every mail so far."""
        self.now += after
        await self.sender.send_due()
        return [(mail["To"], int(mail["Subject"][-1])) for mail in self.mailbox.mails]

    async def cancel_during_first_mail(self):
        """Return the sender's task, cancelled before the server has responded."""
        self.mailbox.limit = 0
        task = asyncio.create_task(self.sender.run())
        while not self.mailbox.mails and not task.done():
            await asyncio.sleep(0.01)
        task.cancel()
        return task


@pytest.fixture
async def rig(tmp_path):
    mailbox = HeldMailbox(limit=100)
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        async with installation(tmp_path, mailbox) as config:
            rig = Rig(config, database, mailbox)
            await rig.start()
            await rig.release(1)
            yield rig
            await rig.account.close()


async def test_a_deferred_address_holds_up_nobody_and_gets_its_reports_in_order(rig):
    rig.mailbox.refuses_for[ANN] = "452 4.2.2 over quota"
    await rig.send()
    rig.mailbox.refuses_for.clear()
    await rig.release(2)
    assert await rig.send() == [(BOB, 1), (BOB, 2)]
    assert await rig.send(after=60) == [(BOB, 1), (BOB, 2), (ANN, 1), (ANN, 2)]
    assert len({mail["Message-ID"] for mail in rig.mailbox.mails}) == 4


@pytest.mark.parametrize("code", ["550 5.1.1", "452 4.2.2"])
async def test_an_address_that_takes_no_mail_ends_as_refused(rig, code):
    rig.mailbox.refuses_for[ANN] = f"{code} no"
    await rig.send()
    await rig.send(after=4 * DAY)
    (version,) = rig.sent.versions("acme", "2026-11")
    assert code in version.refused[ANN]
    assert (version.delivered, version.waiting) == ((BOB,), ())


async def test_a_week_over_the_quota_loses_no_report(rig):
    rig.mailbox.refuses = "550 5.4.5 Daily user sending quota exceeded"
    for _ in range(7):
        await rig.send(after=DAY)
    assert rig.sender.results["deferred"] == 7
    rig.mailbox.refuses = None
    assert await rig.send(after=DAY) == [(ANN, 1), (BOB, 1)]


async def test_the_rate_holds_across_a_reload(rig):
    await rig.start(customer_mail_rate=MailRate(1, DAY))
    await rig.send()
    await rig.start()
    assert await rig.send(after=DAY - 1) == [(ANN, 1)]
    assert await rig.send(after=1) == [(ANN, 1), (BOB, 1)]


async def test_nothing_is_sent_without_the_lease(rig):
    rig.lease_seconds = 0
    assert await rig.send() == []


async def test_an_address_that_was_removed_is_not_mailed(rig):
    await rig.start(customers=[SimpleNamespace(name="acme", to=(BOB,))])
    assert await rig.send() == [(BOB, 1)]
    assert rig.sent.versions("acme", "2026-11")[0].refused == {ANN: REMOVED}


async def test_a_reload_repeats_no_mail(rig, monkeypatch):
    monkeypatch.setattr("cfa.mail.finishing.FINISH_SECONDS", 120)
    task = await rig.cancel_during_first_mail()
    rig.mailbox.released.set()
    await asyncio.wait([task])
    await rig.start()
    assert await rig.send() == [(ANN, 1), (BOB, 1)]


async def test_a_mail_that_was_cut_off_is_repeated_with_the_same_id(rig, monkeypatch):
    monkeypatch.setattr("cfa.mail.finishing.FINISH_SECONDS", 0)
    await asyncio.wait([await rig.cancel_during_first_mail()])
    rig.mailbox.released.set()
    await rig.start()
    assert await rig.send(after=5) == [(ANN, 1), (ANN, 1), (BOB, 1)]
    assert rig.mailbox.mails[0]["Message-ID"] == rig.mailbox.mails[1]["Message-ID"]
