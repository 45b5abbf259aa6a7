"""Payloads for PagerDuty, Slack, signed webhooks, mail and Apprise, which never leak a secret."""

import hashlib
import hmac
import logging
import time
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web
from pydantic import ValidationError

from cfa.config import CfaConfig
from cfa.config.destinations import Destination, SmtpConfig, checked_url
from cfa.delivery.destinations import by_apprise
from cfa.delivery.destinations.by_apprise import AppriseDestination
from cfa.delivery.destinations.mail import SmtpDestination, build_mail
from cfa.delivery.destinations.pagerduty import PagerDutyDestination
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.destinations.slack import SlackDestination
from cfa.delivery.destinations.webhook import SIGNATURE, WebhookDestination
from cfa.incidents.notification import PagerEvent
from tests.cfa.delivery.destinations.pages import reword
from tests.cfa.delivery.destinations.samples import CONSOLE, CONTEXT, notification, written
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.shell_world import EPOCH, Receiver, incident, serving

OVER = incident(state="closed", closed_at=EPOCH + 60, closed_reason="recovered")


async def test_pagerduty_has_one_incident_from_trigger_to_resolve(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Trigger, update, acknowledgement and resolve have one dedup_key, and PagerDuty's bounds are kept."""
    receiver = Receiver(status=202)
    key = written(tmp_path, "R0UT1NG")
    async with serving(receiver.application()) as url:
        place = PagerDutyDestination("pagerduty", key, CONTEXT, url)
        reword(monkeypatch, title="x" * 3000)
        taken = replace(incident(), acknowledged_at=EPOCH + 5, acknowledged_by="ann")
        for one in (
            notification(),
            notification("update"),
            notification("update", 2, taken),
            replace(notification("resolve", one=OVER), events=(PagerEvent("resolve"),)),
        ):
            await place.send(one, EPOCH)
        await place.close()
    assert [one["event_action"] for one in receiver.got] == ["trigger", "trigger", "acknowledge", "resolve"]
    assert {one["dedup_key"] for one in receiver.got} == {"i-one"}
    assert {one["routing_key"] for one in receiver.got} == {"R0UT1NG"}
    payload = receiver.got[0]["payload"]
    assert len(payload["summary"]) == 1024
    assert (payload["severity"], payload["source"]) == ("critical", "zone az1")
    assert f"{CONSOLE}/incidents/i-one" in payload["custom_details"]["page"]
    assert receiver.got[0]["links"][0]["href"] == f"{CONSOLE}/incidents/i-one"


@pytest.mark.parametrize(("status", "for_good"), [(400, True), (403, True), (429, False), (500, False)])
async def test_permanent_and_temporary_rejections_are_distinguished(
    tmp_path: Path, status: int, for_good: bool
) -> None:
    """400 is permanent, whereas 429 and 500 may be temporary. The reason does not contain the key."""
    async with serving(Receiver(status=status).application()) as url:
        place = PagerDutyDestination("pagerduty", written(tmp_path, "R0UT1NG"), CONTEXT, url)
        with pytest.raises(DeliveryFailed, match=f"HTTP {status}") as caught:
            await place.send(notification(), EPOCH)
        await place.close()
    assert caught.value.permanent is for_good
    assert "R0UT1NG" not in str(caught.value)


async def test_retry_after_is_respected_within_bounds(tmp_path: Path) -> None:
    """The outbox gets the ``Retry-After`` of a 429. Invalid values are ignored."""

    class Busy(Receiver):
        after = "17"

        async def take(self, request: Any) -> web.Response:
            return web.Response(status=429, headers={"Retry-After": self.after})

    busy = Busy()
    async with serving(busy.application()) as url:
        place = WebhookDestination("hook", url, CONTEXT)
        past = "Sun, 06 Nov 1994 08:49:37 GMT"
        for busy.after, seconds in (
            ("17", 17.0),
            ("1e9", 300.0),
            ("soon", 0.0),
            ("-5", 0.0),
            ("nan", 0.0),
            (past, 0.0),
        ):
            with pytest.raises(DeliveryFailed) as caught:
                await place.send(notification(), EPOCH)
            assert (caught.value.wait_seconds, caught.value.permanent) == (seconds, False)
        await place.close()


@pytest.fixture
def in_los_angeles():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "PST8PDT")
        time.tzset()
        yield
    time.tzset()


@pytest.mark.usefixtures("in_los_angeles")
async def test_a_retry_after_date_without_a_zone_is_in_utc() -> None:
    class Busy(Receiver):
        async def take(self, request: Any) -> web.Response:
            return web.Response(status=429, headers={"Retry-After": time.asctime(time.gmtime(time.time() + 30))})

    async with serving(Busy().application()) as url:
        place = WebhookDestination("hook", url, CONTEXT)
        with pytest.raises(DeliveryFailed) as caught:
            await place.send(notification(), EPOCH)
        await place.close()
    assert 0 < caught.value.wait_seconds <= 30


async def test_a_secret_address_is_in_no_error_and_no_log(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    """This holds for an unreachable Slack URL, an invalid one, and one with a password."""
    caplog.set_level(logging.DEBUG)
    for text in ("http://127.77.7.1:1/services/SECRET", "SECRET", "https://user:SECRET@slack.test/x"):
        place = SlackDestination("slack", written(tmp_path, text), CONTEXT)
        with pytest.raises(DeliveryFailed) as caught:
            await place.send(notification(), EPOCH)
        await place.close()
        assert "SECRET" not in str(caught.value)
    assert "SECRET" not in caplog.text


async def test_a_signed_webhook_is_verified_as_the_documentation_says(tmp_path: Path) -> None:
    """HMAC-SHA256 over time and body under the file's secret; a changed body or an old time does not pass."""
    bodies: list[tuple[bytes, str]] = []

    class Keeping(Receiver):
        async def take(self, request: Any) -> Any:
            bodies.append((await request.read(), request.headers[SIGNATURE]))
            return await super().take(request)

    async with serving(Keeping().application()) as url:
        place = WebhookDestination("hook", url, CONTEXT, secret_file=written(tmp_path, "k3y"))
        await place.send(notification(), EPOCH)
        await place.close()
    body, header = bodies[0]
    assert verified(b"k3y", body, header, EPOCH + 10)
    assert not verified(b"k3y", body + b" ", header, EPOCH + 10)
    assert not verified(b"other", body, header, EPOCH + 10)
    assert not verified(b"k3y", body, header, EPOCH + 1000)


def verified(key: bytes, body: bytes, header: str, now: float) -> bool:
    """The snippet of docs/reference/destinations.md."""
    fields = dict(part.split("=", 1) for part in header.split(","))
    expected = hmac.new(key, fields["t"].encode() + b"." + body, hashlib.sha256).hexdigest()
    return hmac.compare_digest(expected, fields["v1"]) and abs(now - int(fields["t"])) <= 300


def smtp(address: tuple[str, int], security: str, folder: Path, **changes: Any) -> SmtpConfig:
    known: dict[str, Any] = {"host": address[0], "port": address[1], "security": security, "sender": "cfa@example.org"}
    if security != "plain":
        login = {"username": "fivenines", "password_file": written(folder, "s3cret", "password")}
        known |= {"ca_file": folder / "mail.pem", **login}
    return SmtpConfig(**{**known, "recipients": ("night@example.org",), **changes})


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:Requiring AUTH:UserWarning")
@pytest.mark.parametrize("security", ["plain", "starttls", "tls"])
async def test_mails_about_an_incident_are_one_thread(tmp_path: Path, security: str) -> None:
    """On a real server, over each kind of connection, all reply to the first. A repeated message has the same id."""
    mailbox = Mailbox()
    async with mail_server(mailbox, tmp_path, security) as address:
        place = SmtpDestination("mail", smtp(address, security, tmp_path), CONTEXT)
        page = replace(notification(), title="shop, az1: HTTP 500 on POST /orders")
        ticket_labels = {**page.labels, "severity": "ticket"}
        over = replace(page, notify="resolve", incident=replace(OVER, summary="shop: HTTP 503 on 3 checks"))
        for one in (replace(page, notify="ticket", labels=ticket_labels), page, page, over):
            await place.send(one, EPOCH)
        await place.send_together([notification(), notification("resolve", one=OVER)], EPOCH)
    ticket, trigger, again, resolve, both = mailbox.mails
    assert trigger["Message-ID"] == again["Message-ID"]
    assert len({mail["Message-ID"] for mail in mailbox.mails}) == 4
    assert [mail["In-Reply-To"] for mail in (ticket, trigger, resolve, both)] == [
        None, ticket["Message-ID"], trigger["Message-ID"], None,
    ]  # fmt: skip
    assert resolve["References"].split() == [ticket["Message-ID"], trigger["Message-ID"]]
    assert trigger["Subject"] == "PAGE shop, az1: HTTP 500 on POST /orders"
    assert (resolve["Subject"], ticket["Subject"][:6]) == (f"Re: {trigger['Subject']}", "TICKET")
    assert resolve.get_body(("plain",)).get_content().startswith("RESOLVED ")
    assert trigger["X-Fivenines-Alert"] == "CustomerFacingAlarm"
    assert both["Message-ID"] != trigger["Message-ID"]
    assert both["Subject"].strip().startswith("RESOLVED (+1 more) ")
    assert f"{CONSOLE}/incidents/i-one" in trigger.get_body(("plain",)).get_content()
    assert mailbox.encrypted == [security != "plain"] * 5


async def test_only_deferred_recipients_of_a_mail_are_retried(tmp_path: Path) -> None:
    """A permanently rejected recipient is noted, and reaching nobody is a failure."""
    recipients = ("ann@x.test", "ben@x.test", "eve@x.test")
    mailbox = Mailbox(refuses_for={"ben@x.test": "450 4.2.0 greylisted", "eve@x.test": "550 5.1.1 unknown"})
    async with mail_server(mailbox, tmp_path) as address:
        place = SmtpDestination("mail", smtp(address, "plain", tmp_path, recipients=recipients), CONTEXT)
        with pytest.raises(DeliveryFailed, match="450 4") as deferred:
            await place.send(notification(), EPOCH)
        assert (deferred.value.only, deferred.value.permanent) == (("ben@x.test",), False)
        del mailbox.refuses_for["ben@x.test"]
        assert await place.send(replace(notification(), only=deferred.value.only), EPOCH) is None
        assert "eve@x.test: 550" in (await place.send(notification("resolve", one=OVER), EPOCH) or "")
        mailbox.refuses_for = dict.fromkeys(recipients, "550 5.7.1 not you")
        with pytest.raises(DeliveryFailed, match="550") as refused:
            await place.send(notification(), EPOCH)
        assert (refused.value.only, refused.value.permanent) == ((), True)
    assert mailbox.reached == [["ann@x.test"], ["ben@x.test"], ["ann@x.test", "ben@x.test"]]
    (name,) = mailbox.greeted
    assert "." in name.strip("."), "EHLO takes a whole host name or an address literal"


async def test_a_mail_server_that_refuses_is_a_failed_delivery(tmp_path: Path) -> None:
    """A refused mail, a wrong password and an unknown certificate each say so, without the password."""
    async with mail_server(Mailbox(refuses="552 too much"), tmp_path) as address:
        with pytest.raises(DeliveryFailed, match="552") as caught:
            await SmtpDestination("mail", smtp(address, "plain", tmp_path), CONTEXT).send(notification(), EPOCH)
        assert caught.value.permanent
    async with mail_server(Mailbox(), tmp_path, "starttls") as address:
        config = smtp(address, "starttls", tmp_path)
        written(tmp_path, "wr0ng", "password")
        with pytest.raises(DeliveryFailed, match="login") as caught:
            await SmtpDestination("mail", config, CONTEXT).send(notification(), EPOCH)
        assert "wr0ng" not in str(caught.value)
        untrusting = smtp(address, "starttls", tmp_path, ca_file=None)
        with pytest.raises(DeliveryFailed, match=r"(?i)certificate"):
            await SmtpDestination("mail", untrusting, CONTEXT).send(notification(), EPOCH)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::DeprecationWarning")
async def test_apprise_delivers_a_message_or_reports_the_failure_without_the_url(tmp_path: Path) -> None:
    """This uses the real library, with a rejected message and an unknown URL."""
    receiver = Receiver()
    async with serving(receiver.application()) as url:
        address = written(tmp_path, url.replace("http://", "json://") + "/SECRET")
        place = AppriseDestination("apprise", address, CONTEXT)
        await place.send(notification(), EPOCH)
        receiver.status = 500
        with pytest.raises(DeliveryFailed) as refused:
            await place.send(notification(), EPOCH)
        written(tmp_path, "SECRET")
        with pytest.raises(DeliveryFailed) as unknown:
            await place.send(notification(), EPOCH)
        await place.close()
    assert receiver.got[0]["type"] == "failure"
    assert f"{CONSOLE}/incidents/i-one" in receiver.got[0]["message"]
    assert "SECRET" not in f"{refused.value}{unknown.value}"
    assert unknown.value.permanent


def test_without_apprise_the_error_says_what_to_install(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setitem(__import__("sys").modules, "apprise", None)
    with pytest.raises(RuntimeError, match=r"python -m pip install 'apprise>=2.1'"):
        AppriseDestination("apprise", tmp_path, CONTEXT)
    assert by_apprise.REMEDY


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ({"kind": "webhook"}, "needs url or url_file"),
        ({"kind": "webhook", "url": "https://user:hidden@x.test"}, "must not hold a user or a password"),
        ({"kind": "webhook", "url": "ftp://x.test"}, "is not an http"),
        ({"kind": "pagerduty", "url": "https://x.test"}, "routing_key_file"),
        ({"kind": "slack", "url": "https://x.test", "url_file": "x"}, "needs url_file or url"),
        ({"kind": "webhook", "url": "https://x.test", "group_seconds": 5}, "group_seconds is for"),
        ({"kind": "webhook", "url": "https://x.test", "fallback": "nobody"}, "no destination is called nobody"),
    ],
)
def test_an_invalid_destination_is_rejected_without_quoting_its_password(change: dict[str, Any], problem: str) -> None:
    with pytest.raises(ValidationError, match=problem) as caught:
        CfaConfig.model_validate({"destinations": [change]})
    assert "hidden" not in str(caught.value.errors(include_input=False))


def test_unencrypted_mail_is_allowed_only_on_this_machine() -> None:
    """Plain SMTP to another machine is refused, and so is a line break in an address."""
    with pytest.raises(ValidationError, match="only for a server on loopback"):
        SmtpConfig(host="mail.example.org", security="plain", sender="a@b.c", recipients=("d@e.f",))
    with pytest.raises(ValidationError, match="not a mail address"):
        SmtpConfig(sender="a@b.c\nBcc: x@y.z", recipients=("d@e.f",))
    assert checked_url("https://x.test/a") == "https://x.test/a"
    assert Destination(kind="log").accepted_severities == {"page", "ticket"}


def test_pages_of_two_regions_in_the_same_second_are_two_mails() -> None:
    """A mailbox keeps only one of two mails with the same id."""
    pages = [replace(notification(), labels={**notification().labels, "region": name}) for name in ("eu", "us")]
    assert (
        len({build_mail(page, CONTEXT, "a@example.org", ["b@example.org"], EPOCH)["Message-ID"] for page in pages}) == 2
    )
