"""Every mail greets its relay with a real name, or with the address that it comes from."""

import asyncio

import pytest

from cfa.config.destinations import SmtpConfig
from cfa.delivery.destinations import mail, mail_greeting
from cfa.delivery.destinations.by_apprise import import_apprise
from cfa.delivery.destinations.mail_greeting import greeting
from tests.cfa.mail_server import Mailbox, mail_server


@pytest.mark.parametrize(
    "name",
    ["monitor", "localhost", "localhost.lan", "mon.localdomain", "1.0.0.127.in-addr.arpa", "127.0.1.1", "a_b.test"],
)
def test_a_machine_without_a_real_name_gives_its_address(name):
    assert greeting(name, "192.0.2.7") == "[192.0.2.7]"
    assert greeting(name, "fe80::7%eth0") == "[IPv6:fe80::7]"


async def test_a_session_greets_with_the_address_of_its_connection(tmp_path, monkeypatch):
    monkeypatch.setattr(mail, "machine_name", lambda: "monitor")
    async with mail_server(mailbox := Mailbox(), tmp_path) as (host, port):
        client = await mail.open_session(SmtpConfig.model_construct(host=host, port=port, security="plain"))
        await client.sendmail("a@example.org", "b@example.org", "hello")
        assert mailbox.greeted == {f"[{client.get_transport_info('sockname')[0]}]"}
        await client.quit()


@pytest.mark.slow
async def test_mail_through_apprise_follows_the_same_rule(tmp_path, monkeypatch):
    monkeypatch.setattr(mail_greeting, "machine_name", lambda: "Mon.Example.org.")
    async with mail_server(mailbox := Mailbox(), tmp_path) as (host, port):
        sender = import_apprise().Apprise(f"mailto://{host}:{port}?from=a@example.org&to=b@example.org")
        assert await asyncio.to_thread(sender.notify, "hello")
    assert mailbox.greeted == {"mon.example.org"}
