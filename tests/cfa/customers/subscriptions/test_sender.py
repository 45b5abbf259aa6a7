"""Sending to a real mail server, and the limits on confirmations, in virtual time."""

import asyncio
import contextlib

import pytest

from cfa.customers.subscriptions import sender
from cfa.customers.subscriptions.registry import MAX_CONFIRMATIONS_PER_HOUR, SubscriptionRegistry
from cfa.customers.subscriptions.topics import News, Post, Topic
from cfa.delivery.customer_mail.account import MailAccount
from cfa.delivery.customer_mail.connection import MailConnection
from cfa.state.database import EngineDatabase
from fivenines_core.io.handover import wait_for_lull
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.model.time_units import DAY_SECONDS
from tests.cfa.customers.subscriptions.support import BIRCH, installation, store_subscribers, text_of, token_in
from tests.cfa.mail_server import REFUSALS_OF_SENDER, Mailbox
from tests.cfa.shell_world import EPOCH

ANN = "acme-0@customer.example"
BOB = "acme-1@customer.example"
NEW = "new@customer.example"


class Rig:
    """A sender with two subscribers, which the test drives."""

    def __init__(self, config, database, mailbox):
        self.config, self.database, self.mailbox = config, database, mailbox
        self.now = EPOCH
        self.lease_seconds = 10
        self.is_current = True

    async def start(self):
        """Start from what is stored."""
        self.subscribers = SubscriptionRegistry(self.database, self.config.status_pages)
        await self.subscribers.load()
        self.acme = self.subscribers.lists["acme"]
        self.account = MailAccount(self.config, lambda: self.now, lambda: self.lease_seconds)
        self.sender = sender.SubscriptionSender(
            self.config,
            self.subscribers,
            self.account,
            clock=lambda: self.now,
            is_current=lambda _: self.is_current,
        )

    async def publish(self, *texts):
        """Queue updates."""
        posts = [Post(text, self.now, News("Update", "Shop", text)) for text in texts]
        self.acme.mailings.compare({"incident": Topic(posts)}, self.now)
        await self.subscribers.save_mailings(self.acme)

    async def send(self, after=0):
        """Let time pass, and send all that is due."""
        self.now += after
        with contextlib.closing(MailConnection(self.config.mail_server)) as connection:
            while due := self.sender.due():
                await self.sender.send_next(due[0], connection)
        self.account.report_internal_problem()

    def texts(self, address):
        """Return the first paragraph of each mail to an address."""
        return [text_of(mail).splitlines()[3] for mail in self.mailbox.mails if mail["To"] == address]


@pytest.fixture
async def rig(tmp_path, monkeypatch):
    monkeypatch.setattr(sender, "PAUSE_SECONDS", 0)
    store_subscribers(tmp_path, 2)
    mailbox = Mailbox()
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        async with installation(tmp_path, mailbox) as config:
            rig = Rig(config, database, mailbox)
            await rig.start()
            yield rig


def troubles():
    return [each.detail for each in INTERNAL_PROBLEMS.reports() if not each.is_over]


@pytest.mark.parametrize(("code", "expected"), [("450 4.2.0", ["one", "two"]), ("550 5.1.1", [])])
async def test_one_bad_address_holds_up_nobody_and_only_a_4xx_is_retried(rig, code, expected):
    rig.mailbox.refuses_for[ANN] = f"{code} <{ANN}>: no"
    await rig.publish("one", "two")
    await rig.send()
    assert rig.texts(BOB) == ["one", "two"]
    await rig.send(after=600)
    assert troubles() == []
    rig.mailbox.refuses_for.clear()
    await rig.start()
    await rig.send(after=600)
    assert rig.texts(ANN) == expected
    assert rig.texts(BOB) == ["one", "two"]


@pytest.mark.parametrize("code", ["421 4.3.2", "451 4.3.0", "530 5.7.0", "550 5.4.5"])
async def test_a_failing_server_loses_no_mail_and_gives_a_ticket_without_an_address(rig, code, caplog):
    rig.mailbox.refuses = f"{code} not for {ANN}"
    await rig.publish("one")
    await rig.send()
    assert troubles() == []
    await rig.send(after=300)
    (detail,) = troubles()
    assert code in detail
    assert "customer.example" not in detail + caplog.text
    rig.mailbox.refuses = None
    await rig.send(after=300)
    assert sorted(rig.mailbox.reached) == [[ANN], [BOB]]
    assert troubles() == []


async def test_a_server_that_does_not_relay_gives_a_ticket(rig):
    rig.mailbox.refuses_for[NEW] = f"554 5.7.1 <{NEW}>: Relay access denied"
    await rig.subscribers.request(rig.acme, NEW, rig.now)
    await rig.send()
    await rig.send(after=300)
    sender = rig.config.customer_mail_server.sender
    assert troubles() == [f"mail from {sender} was refused (SMTP 554 5.7.1 <***>: Relay access denied)"]


@pytest.mark.parametrize(("command", "reply"), REFUSALS_OF_SENDER)
async def test_a_refused_sender_loses_no_update_and_no_confirmation(rig, command, reply):
    rig.mailbox.refuse_at(command, reply, [ANN, BOB, NEW])
    await rig.publish("one")
    await rig.subscribers.request(rig.acme, NEW, rig.now)
    for _ in range(3):
        await rig.send(after=300)
    assert troubles() == [f"mail from {rig.config.customer_mail_server.sender} was refused (SMTP {reply})"]
    rig.mailbox.accept_all()
    await rig.send(after=600)
    assert sorted(rig.mailbox.reached) == sorted([[ANN], [BOB], [NEW]])
    assert troubles() == []


@pytest.mark.parametrize("missing", ["lease_seconds", "is_current"])
async def test_nothing_is_sent_without_the_lease_or_before_the_latest_action_is_seen(rig, missing):
    await rig.publish("one")
    chosen = rig.sender.due()[0]
    setattr(rig, missing, 0)
    await rig.sender.send_next(chosen, MailConnection(rig.config.mail_server))
    await rig.send()
    assert rig.mailbox.mails == []


async def test_leaving_drops_queued_mails_and_the_address(rig):
    await rig.publish("one")
    await rig.subscribers.cancel(rig.subscribers.by_token["acme-0"])
    await rig.send()
    assert rig.mailbox.reached == [[BOB]]
    assert ANN not in str(rig.database.subscribers())


async def test_a_restore_keeps_the_subscribers_but_not_the_queue(rig):
    await rig.publish("one")
    rig.database.mark_restored(rig.now + 60)
    await rig.start()
    await rig.send(after=120)
    await rig.publish("one", "two")
    await rig.send()
    assert rig.texts(ANN) == ["two"]


async def restart_after(rig, days, config):
    rig.now += days * DAY_SECONDS
    rig.config = config
    await rig.start()
    await rig.subscribers.forget_expired(rig.now)


async def test_a_missing_pages_subscribers_get_no_mail_until_it_is_back(rig):
    with_page = rig.config
    await rig.publish("one")
    await rig.subscribers.request(rig.acme, NEW, rig.now)
    await restart_after(rig, 0, with_page.model_copy(update={"status_pages": (BIRCH,)}))
    await rig.send(after=60)
    assert rig.mailbox.mails == []
    await rig.subscribers.cancel(rig.subscribers.by_token["acme-0"])

    await restart_after(rig, 0, with_page)
    await rig.send()
    assert sorted(rig.mailbox.reached) == [[BOB], [NEW]]


async def test_subscribers_are_deleted_once_their_page_has_been_missing_for_thirty_days_on_end(rig):
    with_page = rig.config
    without_page = with_page.model_copy(update={"status_pages": (BIRCH,)})
    for days, config in ((0, without_page), (29, with_page), (5, without_page), (29, without_page)):
        await restart_after(rig, days, config)
        assert rig.database.subscriber_count() == 2
    await rig.subscribers.forget_expired(rig.now + DAY_SECONDS)
    assert rig.database.subscribers() == []


async def test_one_confirmation_a_day_holds_across_leaving_and_a_restart(rig):
    await rig.subscribers.request(rig.acme, NEW, rig.now)
    await rig.send()
    await rig.subscribers.cancel(rig.subscribers.by_token[token_in(rig.mailbox.mails[0], "unsubscribe")])
    await rig.start()
    await rig.subscribers.request(rig.acme, NEW.upper(), rig.now)
    await rig.send(after=DAY_SECONDS)
    await rig.subscribers.request(rig.acme, NEW, rig.now)
    await rig.send()
    first, second = rig.mailbox.mails
    assert token_in(first, "unsubscribe") == token_in(second, "unsubscribe")
    assert token_in(first, "confirm") not in rig.subscribers.by_confirm_token


async def test_a_refused_confirmation_does_not_use_up_the_days_one(rig):
    rig.mailbox.refuses = "554 5.7.1 rejected as spam"
    await rig.subscribers.request(rig.acme, NEW, rig.now)
    await rig.send()
    rig.mailbox.refuses = None
    for _ in range(2):
        await rig.subscribers.request(rig.acme, NEW, rig.now)
        await rig.send()
    assert rig.mailbox.reached == [[NEW]]


async def test_a_subscriber_who_leaves_can_return_on_the_same_day(rig):
    await rig.subscribers.request(rig.acme, NEW, rig.now)
    await rig.send()
    subscription = rig.subscribers.by_confirm_token[token_in(rig.mailbox.mails[0], "confirm")]
    await rig.subscribers.confirm(subscription, rig.now)
    await rig.subscribers.cancel(subscription)
    for _ in range(2):
        await rig.subscribers.request(rig.acme, NEW, rig.now)
        await rig.send()
    assert rig.mailbox.reached == [[NEW], [NEW]]


async def test_nothing_expires_during_a_week_over_the_quota(rig):
    rig.mailbox.refuses = "550 5.4.5 Daily user sending quota exceeded"
    await rig.publish("one")
    await rig.subscribers.request(rig.acme, NEW, rig.now)
    for _ in range(7):
        await rig.send(after=DAY_SECONDS)
        assert rig.account.is_at_limit()
        await rig.subscribers.postpone_expiry(rig.now)
    await rig.start()
    await rig.subscribers.forget_expired(rig.now)
    rig.acme.mailings.drop_finished(0, rig.now)
    rig.mailbox.refuses = None
    await rig.send(after=3600)
    assert rig.mailbox.reached == [[NEW], [ANN], [BOB]]
    assert rig.subscribers.by_confirm_token[token_in(rig.mailbox.mails[0], "confirm")].may_confirm(
        rig.now + DAY_SECONDS
    )


@pytest.mark.slow
async def test_the_hourly_limit_survives_a_restart_and_unconfirmed_addresses_are_deleted(rig):
    for number in range(MAX_CONFIRMATIONS_PER_HOUR):
        await rig.subscribers.request(rig.acme, f"{number}{NEW}", rig.now)
    await rig.start()
    assert not rig.subscribers.takes_requests(rig.now + 3599)
    assert rig.subscribers.takes_requests(rig.now + 3600)
    await rig.subscribers.forget_expired(rig.now + 3 * DAY_SECONDS)
    assert len(rig.database.subscribers()) == 2


async def test_a_page_that_has_lost_its_public_address_sends_no_mail(rig):
    await rig.publish("We are looking into it.")
    config = rig.config
    rig.config = config.model_copy(update={"status_url": None})
    await rig.start()
    await rig.send()
    assert rig.mailbox.mails == []
    rig.config = config
    await rig.start()
    await rig.send()
    assert len(rig.mailbox.mails) == 2


async def test_a_reload_waits_for_a_mail_that_is_under_way(rig):
    await rig.publish("one")
    sending = asyncio.create_task(rig.send())
    await asyncio.sleep(0)
    await wait_for_lull(60)
    assert rig.texts(ANN) == ["one"]
    await sending
