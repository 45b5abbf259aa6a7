"""A refusal of the sender is the account's fault in every mail to customers, at whichever command it comes."""

import pytest

from cfa.config.destinations import SmtpConfig
from cfa.config.report import Receiver
from cfa.delivery.customer_mail.connection import MailConnection
from cfa.delivery.destinations.mail import new_message
from cfa.reports.publishing.edition import MAIL_HTML, MAIL_TEXT, Edition
from cfa.reports.publishing.receivers import deliver
from tests.cfa.mail_server import REFUSALS_OF_SENDER, Mailbox, mail_server

SENDER = "sla@example.org"
READER = "it@acme.example"
SPAM = ("DATA", "554 5.7.1 Spam message rejected")


@pytest.fixture
def mailbox():
    return Mailbox()


@pytest.fixture
async def server(mailbox, tmp_path):
    async with mail_server(mailbox, tmp_path) as (host, port):
        yield SmtpConfig(host=host, port=port, security="plain", sender=SENDER, recipients=(READER,))


async def send(server):
    return await MailConnection(server).send(new_message(SENDER, [READER], 0), READER)


@pytest.mark.parametrize(("command", "reply"), REFUSALS_OF_SENDER)
async def test_a_refused_sender_stops_all_mail_for_now(mailbox, server, command, reply):
    mailbox.refuse_at(command, reply, [READER])
    failure = await send(server)
    assert (failure.stops_all, failure.is_permanent, failure.is_about_mailbox) == (True, False, False)
    assert failure.problem == f"mail from {SENDER} was refused (SMTP {reply})"


async def test_a_refused_mail_is_quoted_briefly_and_without_its_reader(mailbox, server):
    mailbox.refuses = f"554 5.7.1 no spam for <{READER}> " + "0A00 " * 80
    failure = await send(server)
    assert (failure.stops_all, failure.is_permanent) == (False, True)
    assert failure.problem.startswith("the mail was refused (SMTP 554 5.7.1 no spam for <***> 0A00")
    assert len(failure.problem) < 250


@pytest.mark.parametrize(("command", "reply"), [*REFUSALS_OF_SENDER, SPAM])
async def test_a_scheduled_report_is_tried_again_if_its_sender_was_refused(mailbox, server, tmp_path, command, reply):
    for name in (MAIL_TEXT, MAIL_HTML):
        (tmp_path / name).write_text("met")
    mailbox.refuse_at(command, reply, [READER])
    edition = Edition(period="2026-11", made_at=0, headline="met", files=[MAIL_HTML])
    failed = await deliver(edition, tmp_path, Receiver(smtp=server), [READER], 0)
    assert failed[READER].permanent == ((command, reply) == SPAM)
