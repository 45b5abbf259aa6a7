"""Send many mails over one SMTP connection, and classify the failures (shell).

A server's reply often repeats the recipient, whose address must reach no log or ticket. So a reply leaves this module
only as its codes, or with the addresses masked.
"""

import contextlib
import re
from dataclasses import dataclass
from email.message import EmailMessage

import aiosmtplib

from cfa.config.destinations import SmtpConfig
from cfa.delivery.customer_mail.quota import is_about_quota
from cfa.delivery.destinations.mail import QUIT_SECONDS, RESPONSE_SECONDS, open_session
from cfa.delivery.destinations.mail_replies import (
    LOGIN_CODES,
    is_about_sender,
    is_final,
    without_addresses,
    without_token,
)
from cfa.delivery.destinations.mail_token import access_token
from cfa.delivery.destinations.port import DeliveryFailed
from fivenines_core.model.plain_text import one_line, shorten

MAX_MAILS_PER_SESSION = 100
MAX_REPLY_CHARS = 200
"""Microsoft 365 follows its reason with thousands of characters of diagnostics."""
_CLOSING = 421
_ENHANCED_CODE = re.compile(r"[245]\.\d{1,3}\.\d{1,3}(?= |$)")
_FORBIDDEN_BY_POLICY = re.compile(r"[45]\.7\.")
_FAILURES = (DeliveryFailed, aiosmtplib.SMTPException, OSError, ValueError)


@dataclass(frozen=True, slots=True)
class MailFailure:
    """A failed attempt to send a mail.

    If it ``is_about_mailbox``, there is nothing for an operator to repair. If it ``stops_all``, the server takes no
    mail for anybody. That is also so if it ``is_about_quota`` or ``is_about_login``.
    """

    problem: str
    is_permanent: bool = False
    is_about_mailbox: bool = False
    stops_all: bool = False
    is_about_quota: bool = False
    is_about_login: bool = False


class MailConnection:
    """A connection that is opened when it is needed. Providers block a client that logs in for every mail."""

    def __init__(self, server: SmtpConfig) -> None:
        self._server = server
        self._client: aiosmtplib.SMTP | None = None
        self._token: str | None = None
        self._mails_in_session = 0

    async def try_account(self) -> MailFailure | None:
        """Log in and begin a mail, without sending one. Return None if the server has accepted the sender so far."""
        sender = self._server.sender
        try:
            client = await self._session()
            await client.mail(sender)
            await client.rcpt(sender)  # some servers judge the sender only once they know a recipient
        except _FAILURES as error:
            failure = self._classify(error, sender)
            return failure if failure.stops_all else None  # the sender's address need not take mail
        finally:
            await self.quit()
        return None

    async def send(self, mail: EmailMessage, address: str) -> MailFailure | None:
        """Send one mail, and return None if the server has accepted it."""
        if self._mails_in_session >= MAX_MAILS_PER_SESSION:
            await self.quit()
        is_reused = self._client is not None
        failure = await self._attempt(mail, address)
        if is_reused and failure and self._may_be_due_to_old_session(failure):
            failure = await self._attempt(mail, address)
        if failure and failure.is_about_login and self._server.oauth2:  # the token was dropped, and a new one may do
            failure = await self._attempt(mail, address)
        return failure

    def _may_be_due_to_old_session(self, failure: MailFailure) -> bool:
        if failure.stops_all:  # some servers take only a few mails in one session
            return True
        # The token may have expired since the login, and no standard says with which code a server refuses mail then.
        return self._server.oauth2 is not None and failure.is_permanent

    async def _attempt(self, mail: EmailMessage, address: str) -> MailFailure | None:
        try:
            client = await self._session()
            self._mails_in_session += 1
            sender = self._server.sender
            await client.send_message(mail, sender=sender, recipients=[address], timeout=RESPONSE_SECONDS)
        except _FAILURES as error:
            failure = self._classify(error, address)
            await self.quit()  # servers slow a session down once it has had errors
            return failure
        return None

    async def _session(self) -> aiosmtplib.SMTP:
        if self._client is None:
            self._token = await access_token(self._server)
            self._client = await open_session(self._server, self._token)
        return self._client

    def _classify(self, error: Exception, address: str) -> MailFailure:
        if isinstance(error, aiosmtplib.SMTPRecipientsRefused):
            return self._refusal(error.recipients[0])
        if isinstance(error, aiosmtplib.SMTPResponseException):
            return self._refusal(error)
        if self._client is None:  # the server has not been told any address
            return MailFailure(str(error) or type(error).__name__, stops_all=True)
        if isinstance(error, aiosmtplib.SMTPNotSupported) and not address.isascii():
            return MailFailure("the mail server takes only ASCII addresses", is_permanent=True, is_about_mailbox=True)
        if isinstance(error, ValueError) and not isinstance(error, OSError):  # a certificate's error is both
            return MailFailure(f"the mail cannot be encoded ({type(error).__name__})", is_permanent=True)
        return MailFailure(f"the connection failed ({type(error).__name__})", stops_all=True)

    def _refusal(self, reply: aiosmtplib.SMTPResponseException) -> MailFailure:
        """Classify a reply by its code (RFC 5321 §4.2.1), its enhanced code (RFC 3463) and its words.

        A wrong password or sender can be repaired, and must not cost anybody a mail. So even a 5xx is retried then.
        """
        codes = f"SMTP {reply.code}"
        if enhanced := _ENHANCED_CODE.match(reply.message):
            codes += f" {enhanced[0]}"
        if is_about_quota(reply.message):
            return MailFailure(
                f"the account has reached a quota or rate limit ({codes})", stops_all=True, is_about_quota=True
            )
        if isinstance(reply, aiosmtplib.SMTPAuthenticationError):  # its words may repeat the password
            return MailFailure(f"the login was refused ({codes})", stops_all=True, is_about_login=True)
        if isinstance(reply, aiosmtplib.SMTPSenderRefused) or is_about_sender(reply.message):
            return MailFailure(f"mail from {self._server.sender} was refused ({self._quote(reply)})", stops_all=True)
        is_permanent = is_final(reply.code)
        if reply.code not in (_CLOSING, *LOGIN_CODES):
            if isinstance(reply, aiosmtplib.SMTPRecipientRefused):
                is_about_mailbox = _FORBIDDEN_BY_POLICY.match(reply.message) is None
                return MailFailure(f"the recipient was refused ({codes})", is_permanent, is_about_mailbox)
            if isinstance(reply, aiosmtplib.SMTPDataError):
                return MailFailure(f"the mail was refused ({self._quote(reply)})", is_permanent)
        return MailFailure(f"the session or login was refused ({codes})", stops_all=True)

    def _quote(self, reply: aiosmtplib.SMTPResponseException) -> str:
        """Return the start of a reply, without the token and without anybody else's address."""
        server = self._server
        words = without_token(one_line(reply.message), server.username, self._token)
        words = without_addresses(words, apart_from=(server.sender, server.username))
        return f"SMTP {reply.code} {shorten(words, MAX_REPLY_CHARS)}"

    async def quit(self) -> None:
        """End the session, if there is one."""
        if self._client is not None:
            with contextlib.suppress(aiosmtplib.SMTPException, OSError):
                await self._client.quit(timeout=QUIT_SECONDS)
        self.close()

    def close(self) -> None:
        """Drop the connection without waiting."""
        if self._client is not None:
            self._client.close()
        self._client = None
        self._mails_in_session = 0
