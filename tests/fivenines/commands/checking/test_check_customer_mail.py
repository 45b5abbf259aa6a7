"""``fivenines config check --ask`` tries the account that mails customers, and sends nobody a mail."""

import asyncio
import json
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.commands.checking.check_customer_mail import check_customer_mail
from fivenines.config import parse
from tests.cfa.mail_server import Mailbox, mail_server
from tests.ports import free_port

SENDER = "sla@example.org"


async def error_of(mailbox: Mailbox, folder: Path, security: str = "plain", **settings: str) -> str | None:
    async with mail_server(mailbox, folder, security) as (host, port):
        account = {"server": f"{host}:{port}", "from": SENDER, "security": security, **settings}
        result = await check_customer_mail(parse(json.dumps({"customer_mail": account}), "fivenines.yaml").cfa)
    assert mailbox.mails == []
    return result.error


@pytest.mark.parametrize(
    ("command", "reply", "error"),
    [
        ("nowhere", "", None),
        ("RCPT", "550 5.1.1 User unknown", None),
        ("MAIL", "550 5.7.1 Not allowed", f"mail from {SENDER} was refused (SMTP 550 5.7.1 Not allowed)"),
        ("RCPT", "550 Sender verify failed", f"mail from {SENDER} was refused (SMTP 550 Sender verify failed)"),
    ],
)
async def test_the_sender_must_be_accepted_but_needs_no_mailbox(tmp_path, command, reply, error):
    mailbox = Mailbox()
    mailbox.refuse_at(command, reply, [SENDER])
    assert await error_of(mailbox, tmp_path) == error


@pytest.mark.slow
@pytest.mark.parametrize(("password", "error"), [("s3cret", None), ("wrong", "the login was refused (SMTP 535 5.7.8)")])
async def test_the_login_is_tried(tmp_path, password, error):
    (tmp_path / "password").write_text(password)
    files = {"password_file": str(tmp_path / "password"), "ca_file": str(tmp_path / "mail.pem")}
    assert await error_of(Mailbox(), tmp_path, "starttls", username="fivenines", **files) == error


@pytest.mark.slow
async def test_an_unknown_certificate_fails_with_the_remedy(tmp_path):
    assert "ca_file" in await error_of(Mailbox(), tmp_path, "starttls")


def test_the_teams_server_is_left_alone_without_customers():
    settings = {"notify": {"mail": {"to": "ops@example.org", "server": f"127.0.0.1:{free_port()}"}}}
    assert asyncio.run(check_customer_mail(parse(json.dumps(settings), "fivenines.yaml").cfa)) is None


@pytest.mark.slow
def test_a_closed_port_fails_the_command(tmp_path):
    path, port = tmp_path / "fivenines.yaml", free_port()
    account = {"server": f"127.0.0.1:{port}", "from": SENDER}
    path.write_text(json.dumps({"customer_mail": account, "state_dir": str(tmp_path / "state")}))
    command = ["config", "check", "--ask", "--config", str(path)]
    done = CliRunner().invoke(app, command)
    assert done.exit_code == 1
    assert f"FAILS  customer_mail  from {SENDER}  cannot connect to 127.0.0.1 on port {port}" in done.stdout
    assert json.loads(CliRunner().invoke(app, [*command, "--json"]).stdout)["customer_mail"]["ok"] is False
