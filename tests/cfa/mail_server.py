"""A real SMTP server on loopback (aiosmtpd) that keeps what it gets."""

import asyncio
import contextlib
import datetime as dt
import ipaddress
import ssl
from collections.abc import AsyncIterator, Iterable
from email import message_from_bytes, policy
from email.message import EmailMessage
from pathlib import Path
from typing import Any

from aiosmtpd.smtp import SMTP, AuthResult, LoginPassword
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

REFUSALS_OF_SENDER = [
    ("MAIL", "550 5.7.1 Not allowed"),
    ("RCPT", "550 Sender verify failed"),
    ("DATA", "554 5.2.252 SendAsDenied; STOREDRV.Submission.Exception:SendAsDeniedException"),
]
"""The commands at which servers refuse a sender, each with such a reply."""


class Mailbox:
    """An aiosmtpd handler that keeps the accepted mails, and how each arrived."""

    def __init__(self, refuses: str | None = None, refuses_for: dict[str, str] | None = None) -> None:
        """``refuses``: what it says to every mail; ``refuses_for``: to some recipients."""
        self.refuses, self.refuses_for = refuses, refuses_for or {}
        self.refuses_sender: str | None = None
        self.greeted: set[str] = set()
        self.reached: list[list[str]] = []
        self.mails: list[EmailMessage] = []
        self.encrypted: list[bool] = []

    def refuse_at(self, command: str, reply: str, recipients: Iterable[str]) -> None:
        """Give this reply to every ``MAIL``, to the ``RCPT`` of these recipients, or after every ``DATA``."""
        self.refuses_sender = reply if command == "MAIL" else None
        self.refuses_for = dict.fromkeys(recipients, reply) if command == "RCPT" else {}
        self.refuses = reply if command == "DATA" else None

    def accept_all(self) -> None:
        """Stop refusing."""
        self.refuses_sender, self.refuses_for, self.refuses = None, {}, None

    async def handle_MAIL(self, _: SMTP, session: Any, envelope: Any, address: str, options: Any) -> str:  # noqa: N802
        """The sender."""
        if self.refuses_sender:
            return self.refuses_sender
        envelope.mail_from = address
        envelope.mail_options.extend(options)
        return "250 OK"

    async def handle_RCPT(self, _: SMTP, session: Any, envelope: Any, address: str, __: Any) -> str:  # noqa: N802
        """One recipient."""
        self.greeted.add(session.host_name)
        if address in self.refuses_for:
            return self.refuses_for[address]
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server: SMTP, session: Any, envelope: Any) -> str:  # noqa: N802 -- aiosmtpd's name
        """A whole mail."""
        if self.refuses:
            return self.refuses
        found = message_from_bytes(envelope.original_content or envelope.content, policy=policy.default)
        assert isinstance(found, EmailMessage)
        self.mails.append(found)
        self.reached.append(envelope.rcpt_tos)
        self.encrypted.append(server.transport.get_extra_info("ssl_object") is not None)
        return "250 OK"


def _login(server: SMTP, session: Any, envelope: Any, mechanism: str, data: Any) -> AuthResult:
    right = isinstance(data, LoginPassword) and (data.login, data.password) == (b"fivenines", b"s3cret")
    return AuthResult(success=right, handled=right)


def certificate(folder: Path, host: str = "127.77.7.1") -> tuple[Path, Path]:
    """A self-signed certificate and its key; the certificate is its own authority."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, host)])
    now = dt.datetime.now(tz=dt.UTC)
    made = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - dt.timedelta(hours=1))
        .not_valid_after(now + dt.timedelta(hours=1))
        .add_extension(x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(host))]), critical=False)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .sign(key, hashes.SHA256())
    )
    paths = folder / "mail.pem", folder / "mail.key"
    paths[0].write_bytes(made.public_bytes(serialization.Encoding.PEM))
    paths[1].write_bytes(
        key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    return paths


@contextlib.asynccontextmanager
async def mail_server(mailbox: Mailbox, folder: Path, security: str = "plain") -> AsyncIterator[tuple[str, int]]:
    """The server, in the test's loop; with ``starttls`` or ``tls`` it wants the login fivenines / s3cret."""
    context = None
    options: dict[str, Any] = {}
    if security != "plain":
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        context.load_cert_chain(*certificate(folder))
        options = {"authenticator": _login, "auth_required": True, "auth_require_tls": security == "starttls"}
    if security == "starttls":
        options |= {"tls_context": context, "require_starttls": True}
    loop = asyncio.get_running_loop()
    server = await loop.create_server(
        lambda: SMTP(mailbox, hostname="mail.test", loop=loop, **options),
        "127.77.7.1",
        0,
        ssl=context if security == "tls" else None,
    )
    try:
        host, port = server.sockets[0].getsockname()[:2]
        yield host, port
    finally:
        server.close()
