"""Mail that logs in with OAuth2: no trouble with the token loses a mail, or shows a secret."""

import json
import logging

import pytest

from cfa.config.report import Receiver
from cfa.delivery.customer_mail.connection import MailConnection
from cfa.delivery.destinations.mail import SmtpDestination, new_message
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.reports.publishing.edition import MAIL_HTML, MAIL_TEXT, Edition
from cfa.reports.publishing.receivers import deliver
from fivenines.config import ConfigError, parse
from fivenines_core.io import oauth2
from tests.cfa.delivery.destinations.samples import CONTEXT, notification
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.shell_world import EPOCH
from tests.cfa.token_login import MAILBOX, REFUSED, microsoft_365

ANN = "ann@example.org"
CLIENT = {"token_url": "https://login.example/token", "client_id": "me", "client_secret": "hush-hush"}


@pytest.fixture
async def tenant(tmp_path, monkeypatch, caplog):
    caplog.set_level(logging.DEBUG)
    async with microsoft_365(tmp_path, monkeypatch) as tenant:
        yield tenant
    own_records = [record for record in caplog.get_records("call") if record.name != "mail.log"]  # aiosmtpd's
    assert not tenant.is_revealed_by(*map(caplog.handler.format, own_records))


def team_server(settings):
    return parse(json.dumps({"notify": {"mail": {"to": ANN} | settings}}), "fivenines.yaml").cfa.mail_server


def customers_server(settings):
    return parse(json.dumps({"customer_mail": settings}), "fivenines.yaml").cfa.customer_mail_server


async def page(settings):
    """Return the failure of a page, or None."""
    try:
        await SmtpDestination("mail", team_server(settings), CONTEXT).send(notification(), EPOCH)
    except DeliveryFailed as error:
        return error
    return None


async def report(settings, folder):
    """Return the failure of a weekly report, or None."""
    for name in (MAIL_TEXT, MAIL_HTML):
        (folder / name).write_text("all is well")
    edition = Edition(period="2026-W43", made_at=0, headline="met", files=[MAIL_HTML])
    failures = await deliver(edition, folder, Receiver(smtp=team_server(settings)), [ANN], EPOCH)
    return failures.get(ANN)


async def statement(connection):
    return await connection.send(new_message(MAILBOX, [ANN], EPOCH), ANN)


async def failures_of_all(settings, folder):
    """Try each way of sending, and return the texts of their failures, none of which may be final."""
    connection = MailConnection(customers_server(settings))
    of_statement = await statement(connection)
    await connection.quit()
    errors = [await page(settings), await report(settings, folder)]
    assert of_statement is None or (of_statement.stops_all and not of_statement.is_permanent)
    assert not any(error and error.permanent for error in errors)
    return [str(error) for error in errors if error] + ([of_statement.problem] if of_statement else [])


@pytest.mark.slow
async def test_pages_reports_and_statements_share_one_token(tenant, tmp_path):
    assert await failures_of_all(tenant.settings, tmp_path) == []
    assert tenant.logins == tenant.issued * 3
    assert tenant.encrypted == [True] * 3
    assert {mail["From"] for mail in tenant.mails} == {MAILBOX}


@pytest.mark.slow
async def test_a_token_is_renewed_early_and_outlasts_a_failed_renewal(tenant, monkeypatch):
    monkeypatch.setattr(oauth2, "RENEWAL_RATIO", 0.0)
    await page(tenant.settings)
    await page(tenant.settings)
    tenant.outage = {"status": 503}
    assert await page(tenant.settings) is None
    first, second = tenant.issued
    assert tenant.logins == [first, second, second]


@pytest.mark.slow
async def test_a_refused_token_is_replaced(tenant, tmp_path):
    tenant.accepts_logins = False
    texts = await failures_of_all(tenant.settings, tmp_path)
    assert texts[0] == f"the login was refused ({REFUSED} *** in ***)"
    assert len(texts) == 3
    assert len(set(tenant.logins)) == len(tenant.logins) == 4, "a statement tries a second token at once"
    assert not tenant.is_revealed_by(*texts)
    tenant.accepts_logins = True
    assert await failures_of_all(tenant.settings, tmp_path) == []


@pytest.mark.slow
@pytest.mark.parametrize("command", ["MAIL", "RCPT", "DATA"])
@pytest.mark.parametrize("refusal", [REFUSED, "530 5.7.57 Client not authenticated to send mail", "garbled"])
async def test_a_token_that_expires_right_after_the_login_is_no_final_refusal(tenant, tmp_path, command, refusal):
    tenant.expires_at_login = True
    tenant.lifetime_seconds = 1
    tenant.checked_at = command
    tenant.refusal = refusal
    texts = await failures_of_all(tenant.settings, tmp_path)
    assert len(texts) == 3
    assert not any("the login was refused" in text for text in texts)
    assert not tenant.is_revealed_by(*texts)


@pytest.mark.parametrize("command", ["MAIL", "RCPT", "DATA"])
@pytest.mark.parametrize("refusal", [REFUSED, "554 5.2.0 access has ended"])
async def test_a_token_that_expires_in_a_kept_session_delays_no_statement(tenant, command, refusal):
    tenant.lifetime_seconds = 1
    tenant.checked_at = command
    tenant.refusal = refusal
    connection = MailConnection(customers_server(tenant.settings))
    assert await statement(connection) is None
    tenant.valid.clear()
    assert await statement(connection) is None
    await connection.quit()
    assert (len(tenant.mails), len(tenant.logins)) == (2, 2)


@pytest.mark.slow
@pytest.mark.parametrize("has_session", [False, True])
async def test_a_token_that_was_revoked_before_its_time_delays_no_statement(tenant, has_session):
    connection = MailConnection(customers_server(tenant.settings))
    assert await (statement(connection) if has_session else page(tenant.settings)) is None
    tenant.valid.clear()
    assert await statement(connection) is None
    await connection.quit()
    assert len(tenant.mails) == 2


async def test_an_unknown_address_is_still_refused_for_good(tenant):
    connection = MailConnection(customers_server(tenant.settings))
    await statement(connection)
    tenant.refuses_for[ANN] = "550 5.1.1 unknown"
    assert (await statement(connection)).is_permanent


@pytest.mark.slow
@pytest.mark.parametrize(
    ("outage", "reason"),
    [
        ({"status": 404}, "HTTP 404"),
        ({"status": 307, "headers": {"Location": "/elsewhere"}}, "HTTP 307"),
        ({"text": "<html>"}, "no usable access_token in the response"),
    ],
)
async def test_mail_waits_while_there_is_no_token(tenant, tmp_path, outage, reason):
    tenant.outage = outage
    assert await failures_of_all(tenant.settings, tmp_path) == [f"no OAuth2 token from 127.77.7.1: {reason}"] * 3
    tenant.outage = None
    assert await failures_of_all(tenant.settings, tmp_path) == []


async def test_a_page_waits_as_long_as_the_token_endpoint_asks(tenant):
    tenant.outage = {"status": 429, "headers": {"Retry-After": "40"}}
    assert (await page(tenant.settings)).wait_seconds == 40


@pytest.mark.slow
async def test_an_expired_secret_is_named_by_its_code_and_a_missing_one_by_its_file(tenant, tmp_path):
    file = tmp_path / "secret"
    tenant.settings["oauth2"] |= {"client_secret": None, "client_secret_file": str(file)}
    assert "cannot be read" in str(await page(tenant.settings))
    file.write_text(tenant.secret)
    right_secret = tenant.secret
    tenant.secret = "another"
    texts = await failures_of_all(tenant.settings, tmp_path)
    tenant.secret = right_secret
    assert [text.endswith(", AADSTS7000222") for text in texts] == [True] * 3
    assert not tenant.is_revealed_by(*texts)
    assert await page(tenant.settings) is None


async def test_no_secret_goes_to_a_token_endpoint_with_an_unknown_certificate(tenant):
    assert "for a private CA, set ca_file" in str(await page(tenant.settings | {"ca_file": None}))
    assert tenant.issued == []


async def test_no_token_goes_to_a_mail_server_that_offers_no_tls(tenant, tmp_path):
    async with mail_server(Mailbox(), tmp_path) as (host, port):
        assert "STARTTLS" in str(await page(tenant.settings | {"server": f"{host}:{port}"}))


@pytest.mark.parametrize("server_of", [team_server, customers_server])
@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"username": None}, "oauth2 needs username"),
        ({"password": "x"}, "oauth2 takes the place of the password"),
        ({"security": "plain"}, "plain is only for a server on loopback"),
        ({"oauth2": CLIENT | {"token_url": "http://login.example/token"}}, "begin token_url with https://"),
    ],
)
def test_a_login_that_is_incomplete_or_unencrypted_is_refused(server_of, changes, problem):
    with pytest.raises(ConfigError, match=problem) as error:
        server_of({"server": "mail.example", "username": MAILBOX, "oauth2": CLIENT} | changes)
    assert CLIENT["client_secret"] not in str(error.value)
