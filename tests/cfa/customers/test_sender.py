"""Mailing released reports to a real mail server, in virtual time."""

import asyncio
from pathlib import Path
from types import SimpleNamespace

import pytest

from cfa.config.mail_rate import MailRate
from cfa.customers.refusals import RefusalTicket
from cfa.customers.sender import REMOVED, ReportSender
from cfa.customers.sent import SentReport, SentReports
from cfa.delivery.customer_mail.account import MailAccount
from cfa.reports.generating.job_process import ReportFailed
from cfa.reports.publishing.edition import MAIL_HTML, MAIL_TEXT, Edition
from cfa.state import file as state_file
from cfa.state.database import EngineDatabase
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.api_customers import SentVersion
from tests.cfa.customers.subscriptions.support import HeldMailbox, installation
from tests.cfa.shell_world import EPOCH
from tests.collector.ledger.ledger_samples import no_writes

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
        self.unwritable = set()
        self.without_files = set()

    async def start(self, **settings):
        """Start from what is stored."""
        if self.account:
            await self.account.close()
        self.config = self.config.model_copy(update=settings)
        self.sent = SentReports(self.database)
        await self.sent.load()
        self.account = MailAccount(self.config, lambda: self.now, lambda: self.lease_seconds)
        self.sender = ReportSender(self.config, self.sent, self, self.account, lambda: self.now)

    async def edition(self, key):
        """Stand in for the child process."""
        if key.customer in self.unwritable:
            raise ReportFailed("no such font")
        folder = self.config.data_dir
        for name in (MAIL_TEXT, MAIL_HTML):
            (folder / name).write_text(f"written at {self.now}")
        edition = Edition(period=key.period, made_at=0, headline=str(key.version), files=[MAIL_HTML])
        return edition, folder / "gone" if key.customer in self.without_files else folder

    async def release(self, version, customer="acme", to=(ANN, BOB)):
        """Release a report to Ann and Bob, or to others."""
        sent = SentVersion(
            version=version, is_correction=version > 1, released_at=self.now, by="ada", lines=(), waiting=to
        )
        await self.sent.add([(SentReport(customer, "2026-11", sent), b"")])

    async def send(self, after=0):
        """Let time pass, send all that is due, and return the address and version of every mail so far."""
        self.now += after
        await self.sender.send_due()
        return [(mail["To"], int(mail["Subject"][-1])) for mail in self.mailbox.mails]

    async def cancel(self):
        """Cancel all that waits."""
        return await self.sent.cancel([report.key for report in self.sent.waiting()], "eve", self.now)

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


async def test_mail_pauses_while_its_results_cannot_be_stored(rig, monkeypatch):
    monkeypatch.setattr(state_file, "RETRY_SECONDS", 0.0)
    await rig.edition(rig.sent.waiting()[0].key)
    with no_writes(), monkeypatch.context() as patched:
        patched.setattr(Path, "write_text", lambda *_: None)  # the edition is there already
        assert await rig.send() == [(ANN, 1)]
        assert await rig.send(after=60) == [(ANN, 1)]
    await rig.start()
    assert await rig.send() == [(ANN, 1), (BOB, 1)]


@pytest.mark.parametrize("code", ["550 5.1.1", "452 4.2.2"])
async def test_an_address_that_takes_no_mail_ends_as_refused(rig, code):
    rig.mailbox.refuses_for[ANN] = f"{code} no"
    await rig.send()
    await rig.send(after=4 * DAY)
    (version,) = rig.sent.versions("acme", "2026-11")
    assert code in version.refused[ANN]
    assert (version.delivered, version.waiting) == ((BOB,), ())


@pytest.mark.slow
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
    monkeypatch.setattr("cfa.delivery.customer_mail.finishing.FINISH_SECONDS", 120)
    task = await rig.cancel_during_first_mail()
    rig.mailbox.released.set()
    await asyncio.wait([task])
    await rig.start()
    assert await rig.send() == [(ANN, 1), (BOB, 1)]


async def test_a_mail_that_was_cut_off_is_repeated_with_the_same_id(rig, monkeypatch):
    monkeypatch.setattr("cfa.delivery.customer_mail.finishing.FINISH_SECONDS", 0)
    await asyncio.wait([await rig.cancel_during_first_mail()])
    rig.mailbox.released.set()
    await rig.start()
    assert await rig.send(after=5) == [(ANN, 1), (ANN, 1), (BOB, 1)]
    assert rig.mailbox.mails[0]["Message-ID"] == rig.mailbox.mails[1]["Message-ID"]


def troubles():
    return {each.kind: each.detail for each in INTERNAL_PROBLEMS.reports() if not each.is_over}


@pytest.mark.parametrize(("reply", "delivered"), [("250 ok", (ANN,)), ("451 later", ()), ("554 no", ())])
async def test_a_mail_that_is_cancelled_under_way_is_recorded_as_it_ends(rig, reply, delivered):
    told = []

    async def cancel_and_respond(*_):
        told.extend(await rig.cancel())
        return reply

    rig.mailbox.handle_DATA = cancel_and_respond
    await rig.send()
    assert [report.sent.waiting for report in told] == [(ANN,)]
    before = rig.sent.released("acme", "2026-11")
    await rig.start()
    assert rig.sent.released("acme", "2026-11") == before
    assert (before[0].delivered, before[0].waiting, before[0].cancelled_by) == (delivered, (), "eve")
    assert set(before[0].cancelled) == {ANN, BOB} - set(delivered)


async def test_the_days_after_cancelling_do_not_count_against_an_address(rig):
    rig.mailbox.refuses_for[ANN] = "450 4.2.1 The user is receiving email at a rate that prevents more"
    assert await rig.send() == [(BOB, 1)]
    (report,) = await rig.cancel()
    await rig.send(after=5 * DAY)
    await rig.sent.send_again(report.key, [ANN])
    await rig.send()
    assert rig.sent.is_waiting(report.key, ANN)


@pytest.mark.parametrize("fault", ["unwritable", "without_files"])
async def test_a_report_that_cannot_be_made_holds_up_only_its_correction(rig, fault):
    getattr(rig, fault).add("acme")
    await rig.release(1, "birch", ("it@birch.example",))
    assert await rig.send() == [("it@birch.example", 1)]
    assert troubles()["report_not_made"].startswith("acme, 2026-11: ")
    getattr(rig, fault).clear()
    await rig.release(2)
    assert len(await rig.send(after=59)) == 1
    assert (await rig.send(after=1))[1:] == [(ANN, 1), (BOB, 1), (ANN, 2), (BOB, 2)]
    assert troubles() == {}


async def test_an_address_that_the_server_cannot_spell_holds_up_nobody(rig):
    await rig.release(1, "birch", ("jörg@birch.example", "it@birch.example"))
    assert (await rig.send())[-1] == ("it@birch.example", 1)
    assert not rig.sent.waiting()


@pytest.mark.parametrize(("to", "lasts"), [((ANN, BOB), True), (("anne@acme.example", BOB), True), ((BOB,), False)])
async def test_a_refusal_is_reported_until_no_address_lacks_the_report(rig, to, lasts):
    rig.mailbox.refuses_for[ANN] = "550 5.1.1 no"
    await rig.send()
    await rig.start(customers=[SimpleNamespace(name="acme", to=to)])
    ticket = RefusalTicket(rig.config, rig.sent, lambda: rig.now + DAY)
    ticket.update()
    reported = [(each.detail, each.since) for each in INTERNAL_PROBLEMS.reports() if not each.is_over]
    assert reported == (
        [(f"acme, 2026-11, to {ANN}: the recipient was refused (SMTP 550 5.1.1)", EPOCH)] if lasts else []
    )
    await rig.release(2, to=to)
    ticket.update()
    assert troubles() == {}
