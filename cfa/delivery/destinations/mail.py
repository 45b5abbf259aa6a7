"""Send notifications by SMTP, with all mails about one incident in one mail thread (shell).

A mail's Message-ID is derived from its notification. A mail that is sent twice after a crash therefore has the same id,
and many mailboxes keep one copy. Later mails refer to both the incident's first ticket and its first page (RFC 5322
§3.6.4), because a given recipient may have received the ticket but not the page, or the reverse. Later mails also keep
the first subject, which Gmail needs for threading.

This uses aiosmtplib rather than the blocking smtplib. An unresponsive server would hold a worker thread until the
socket times out at each step, whereas a coroutine is cancelled with the attempt and closes its connection.
"""

import asyncio
import contextlib
import datetime as dt
import hashlib
import logging
import socket
from collections.abc import Sequence
from dataclasses import replace
from email.headerregistry import BaseHeader, UnstructuredHeader
from email.message import EmailMessage
from email.policy import Policy
from email.utils import format_datetime
from functools import partial

import aiosmtplib

from cfa.config import CfaConfig
from cfa.config.destinations import Destination, SmtpConfig
from cfa.delivery.destinations.http import read_secret
from cfa.delivery.destinations.layout import WordedNotification, digest_entries, digest_headline
from cfa.delivery.destinations.mail_greeting import greeting, machine_name
from cfa.delivery.destinations.mail_headers import LiteralMessage
from cfa.delivery.destinations.mail_html import mail_html
from cfa.delivery.destinations.mail_replies import is_about_sender, is_final, without_token
from cfa.delivery.destinations.mail_token import access_token, discard_token
from cfa.delivery.destinations.port import AccountRefused, DeliveryFailed
from cfa.delivery.destinations.private_ca import private_ca_advice
from cfa.incidents.notification import Notification
from cfa.messages.compose import compose
from cfa.messages.message import Message, MessageContext
from fivenines_core.io.client_tls import client_tls
from fivenines_core.io.lookup_threads import in_own_thread
from fivenines_core.io.names import addresses_of
from fivenines_core.io.tcp import connect_to_ip
from fivenines_core.model.plain_text import one_line

logger = logging.getLogger("cfa.delivery.destinations.mail")

PORTS = {"starttls": 587, "tls": 465, "plain": 25}
CONNECT_SECONDS = 30.0
RESPONSE_SECONDS = 600.0
"""A server may take minutes per command, and ten for a message that it already has (RFC 5321 §4.5.3.2)."""
QUIT_SECONDS = 5.0
DEFAULT_REGION = "local"
"""The region's name if the configuration sets none. It is left out of subjects."""


class SmtpDestination:
    """A mail destination. It connects for each mail: mails are rare, and an idle connection would be dead by then."""

    refresh_seconds: float | None = None
    """None, because an open incident need not be mailed again periodically."""

    def __init__(self, name: str, config: SmtpConfig, context: MessageContext) -> None:
        self.name = name
        self._config = config
        self._context = context

    async def send(self, notification: Notification, now: float) -> str | None:
        """Send one mail, and return a remark if some addresses were refused for good. Raises ``DeliveryFailed``.

        After a partial delivery, ``notification.only`` lists the recipients that still need the mail. Empty means all.
        """
        return await self._post(self._build([notification], now), notification.only)

    async def send_together(self, notifications: Sequence[Notification], now: float) -> str | None:
        """Send each recipient one mail with the notifications that it has yet to get. Raises ``DeliveryFailed``.

        The exception tells the caller which notifications have reached everybody (``accepted``), and which recipients
        still need each of the others (``left``). Both identify a notification by its key.
        """
        everybody = self._config.recipients
        remark = None
        failure = None
        recipients_left: dict[str, list[str]] = {notification.key: [] for notification in notifications}
        for keys, recipients in self._audiences(notifications).items():
            message = self._build([notification for notification in notifications if notification.key in keys], now)
            is_for_everybody = len(recipients) == len(everybody)
            only = () if is_for_everybody else tuple(recipients)
            try:
                remark = await self._post(message, only) or remark
            except DeliveryFailed as error:
                failure = error
                # ``error.only`` names who still needs this mail. It is empty if all of ``recipients`` do.
                for key in keys:
                    recipients_left[key] += error.only or recipients
        if failure is None:
            return remark
        failure.accepted = frozenset(key for key, names in recipients_left.items() if not names)
        # A notification that has reached nobody gets an empty tuple, which means that the retry goes to everybody.
        failure.left = {
            key: tuple(names) if len(names) < len(everybody) else () for key, names in recipients_left.items()
        }
        raise failure

    def _audiences(self, notifications: Sequence[Notification]) -> dict[tuple[str, ...], list[str]]:
        """Group the recipients by the keys of the notifications that they have yet to get."""
        audiences: dict[tuple[str, ...], list[str]] = {}
        for recipient in self._config.recipients:
            keys = tuple(each.key for each in notifications if not each.only or recipient in each.only)
            if keys:
                audiences.setdefault(keys, []).append(recipient)
        return audiences

    def _build(self, notifications: Sequence[Notification], now: float) -> EmailMessage:
        config = self._config
        if len(notifications) > 1:
            return build_digest(notifications, self._context, config.sender, config.recipients, now)
        return build_mail(notifications[0], self._context, config.sender, config.recipients, now)

    async def _post(self, message: EmailMessage, only: tuple[str, ...]) -> str | None:
        """Send to the recipients in ``only``, or to all if it is empty. Return a remark if some were refused for good.

        Raises ``DeliveryFailed`` if the mail has reached nobody, or if the server has deferred some recipients (4xx).
        Once somebody has the mail, only the deferred recipients are retried.
        """
        recipients = [name for name in self._config.recipients if not only or name in only]
        if not recipients:  # the remaining recipients are no longer configured
            return None
        refused = await send_mail(self._config, message, recipients)
        if not refused:
            return None
        text = "; ".join(f"refused for {name}: {code} {reply}" for name, (code, reply) in refused.items())
        deferred = tuple(name for name, (code, _) in refused.items() if not is_final(code))
        # If ``only`` is set, an earlier attempt has reached the other recipients.
        has_reached_somebody = bool(only) or len(refused) < len(recipients)
        if not has_reached_somebody:
            raise DeliveryFailed(text, permanent=not deferred)
        if deferred:
            raise DeliveryFailed(text, only=deferred)
        # One mistyped address must not make the others get the mail again and again.
        logger.error("%s: %s; the others have it", self.name, text)
        return text

    async def close(self) -> None:
        """Do nothing: no connection is kept between mails."""


async def send_mail(config: SmtpConfig, message: EmailMessage, recipients: list[str]) -> dict[str, tuple[int, str]]:
    """Send one mail, and return the SMTP code and text of each rejected recipient. Raises ``DeliveryFailed``."""
    token = await access_token(config)
    masked = partial(without_token, username=config.username, token=token)
    try:
        client = await open_session(config, token)
        try:
            refused, _ = await client.send_message(
                message, sender=config.sender, recipients=recipients, timeout=RESPONSE_SECONDS
            )
            with contextlib.suppress(aiosmtplib.SMTPException, OSError):  # the server has the message by now
                await client.quit(timeout=QUIT_SECONDS)
        finally:
            client.close()
    except aiosmtplib.SMTPRecipientsRefused as error:
        return {rejection.recipient: (rejection.code, masked(rejection.message)) for rejection in error.recipients}
    except aiosmtplib.SMTPAuthenticationError as error:
        # The reply may repeat what was sent. A password is too short to be recognised in it, so it is left out then.
        reply = f"{error.code} {masked(error.message)}" if token else str(error.code)
        raise DeliveryFailed(f"the login was refused ({reply})") from None
    except aiosmtplib.SMTPResponseException as error:
        is_about_mail = isinstance(error, aiosmtplib.SMTPDataError) and not is_about_sender(error.message)
        kind = DeliveryFailed if is_about_mail else AccountRefused
        raise kind(f"SMTP {error.code} {masked(error.message)}", permanent=is_final(error.code)) from None
    except (aiosmtplib.SMTPException, OSError) as error:
        text = masked(str(error)) or type(error).__name__
        raise DeliveryFailed(text + private_ca_advice(text)) from None
    return {name: (response.code, masked(response.message)) for name, response in refused.items()}


async def open_session(config: SmtpConfig, token: str | None = None) -> aiosmtplib.SMTP:
    """Connect, and log in with the ``token`` or else with the password, if there is one.

    Raises ``DeliveryFailed``, ``OSError`` or an exception of aiosmtplib.
    """
    password = config.password if config.password_file is None else read_secret(config.password_file)
    client = aiosmtplib.SMTP(
        hostname=config.host,
        username=None if token else config.username,  # with a user name, connecting logs in by password
        password=password,
        timeout=CONNECT_SECONDS,
        use_tls=config.security == "tls",
        start_tls=config.security == "starttls",
        tls_context=None if config.security == "plain" else client_tls(config.ca_file),
    )
    own_name = await in_own_thread(machine_name)
    connection = await _connect(config.host, config.port or PORTS[config.security])
    with contextlib.ExitStack() as on_failure:
        on_failure.callback(client.close)
        await client.connect(sock=connection, local_hostname=greeting(own_name, connection.getsockname()[0]))
        if token:
            await _log_in_with_token(client, config, token)
        on_failure.pop_all()
    return client


async def _log_in_with_token(client: aiosmtplib.SMTP, config: SmtpConfig, token: str) -> None:
    assert config.username is not None
    try:
        await client.auth_xoauth2(config.username, token)
    except aiosmtplib.SMTPAuthenticationError:
        discard_token(config, token)
        raise


async def _connect(host: str, port: int) -> socket.socket:
    """Return a connection to the first of the host's addresses that accepts one. Raises ``DeliveryFailed``.

    aiosmtplib would look the name up on the event loop's few threads, which other hanging names can use up.
    """
    try:
        async with asyncio.timeout(CONNECT_SECONDS):
            *others, last = await addresses_of(host)
            for address in others:
                with contextlib.suppress(OSError):
                    return await _connect_to_address(address, port)
            return await _connect_to_address(last, port)
    except TimeoutError:
        raise DeliveryFailed(f"no connection to {host} on port {port} within {CONNECT_SECONDS:g} s") from None
    except OSError as error:
        raise DeliveryFailed(f"cannot connect to {host} on port {port}: {error}") from None


async def _connect_to_address(address: str, port: int) -> socket.socket:
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with contextlib.ExitStack() as on_failure:
        connection = on_failure.enter_context(socket.socket(family))
        connection.setblocking(False)
        await connect_to_ip(asyncio.get_running_loop(), connection, address, port)
        on_failure.pop_all()
    return connection


def message_id(sender: str, key: str) -> str:
    """Return a Message-ID in the sender's domain that is derived from ``key``."""
    return f"<{hashlib.sha256(key.encode()).hexdigest()[:32]}@{sender.rsplit('@', 1)[-1]}>"


class UnencodedHeader(UnstructuredHeader, BaseHeader):
    """A header that lists message ids or URLs, one on each line and unencoded.

    Older Pythons encode a long id when they fold the line, and mail clients then lose the thread (RFC 2047 §5).
    """

    def fold(self, *, policy: Policy) -> str:
        """Return the header as it is sent."""
        if not self.isascii():
            return super().fold(policy=policy)
        return f"{self.name}:" + "".join(f" {each}{policy.linesep}" for each in self.split())


def build_mail(
    notification: Notification, context: MessageContext, sender: str, recipients: Sequence[str], now: float
) -> EmailMessage:
    """Build the mail for one notification.

    The subject suits a phone's lock screen: severity and what fails. The body begins with what is new.
    """
    incident = notification.incident
    labels = notification.labels
    message = new_message(sender, recipients, now)

    audience = ",".join((labels["region"], *recipients))  # two regions may give an incident the same id
    message["Message-ID"] = message_id(sender, f"{notification.key}@{audience}")
    root_ids = [message_id(sender, f"{key}@{audience}") for key in _thread_root_keys(incident.id)]
    starts_thread = message["Message-ID"] in root_ids
    # A thread starts with the first ticket or the first page. That ticket refers to nothing, that page refers to the
    # ticket that may have come before it, and every later mail refers to both.
    parent_ids = root_ids
    if starts_thread:
        own_position = root_ids.index(message["Message-ID"])
        parent_ids = root_ids[:own_position]
    if parent_ids:
        message["In-Reply-To"] = UnencodedHeader("In-Reply-To", parent_ids[-1])
        message["References"] = UnencodedHeader("References", " ".join(parent_ids))

    content = compose(notification, context)
    urgency = f"{'TEST ' if incident.is_test else ''}{labels['severity'].upper()}"
    # ``notification.title`` stays the same throughout the incident, so that the subject does too.
    lasting_title = notification.title or content.title
    subject = _subject(replace(content, heading=urgency, title=lasting_title), labels["region"])
    message["Subject"] = one_line(subject if starts_thread else f"Re: {subject}")
    message["X-Fivenines-Notice"] = notification.key
    message["X-Fivenines-Alert"] = notification.labels["alertname"]
    is_page = notification.notify == "trigger"
    if is_page:
        message["Importance"] = "high"
    _set_body(message, [WordedNotification(notification, content)])
    return message


def _thread_root_keys(incident: str) -> tuple[str, str]:
    """Return the keys of the notifications that can start a thread: the first ticket and first page ("trigger")."""
    return f"{incident}/ticket/1", f"{incident}/trigger/1"


def build_digest(
    notifications: Sequence[Notification], context: MessageContext, sender: str, recipients: Sequence[str], now: float
) -> EmailMessage:
    """Build one mail with the full text of several notifications, pages first.

    It is not a reply to any earlier mail, because that would join the incidents' threads.
    """
    entries = digest_entries(notifications, context)
    region = notifications[0].labels["region"]  # an alarm engine serves one region
    message = new_message(sender, recipients, now)
    message["Subject"] = one_line(_subject(digest_headline(entries).message, region))
    keys = sorted(notification.key for notification in notifications)
    message["Message-ID"] = message_id(sender, "\n".join((*keys, region, *recipients)))
    if any(notification.notify == "trigger" for notification in notifications):
        message["Importance"] = "high"
    _set_body(message, entries)
    return message


def _subject(content: Message, region: str) -> str:
    """Return a message's first line, preceded by ``[region]`` if the configuration names a region."""
    prefix = "" if region == DEFAULT_REGION else f"[{region}] "
    return replace(content, heading=prefix + content.heading).first_line


def _set_body(message: EmailMessage, entries: Sequence[WordedNotification]) -> None:
    """Add the text and the HTML. Quoted-printable passes through servers that accept only ASCII and short lines."""
    message.set_content("\n\n\n".join(entry.message.text for entry in entries), cte="quoted-printable")
    message.add_alternative(mail_html(entries), subtype="html", cte="quoted-printable")


def new_message(sender: str, recipients: Sequence[str], now: float) -> EmailMessage:
    """Return an empty mail with the common headers."""
    message = LiteralMessage()
    message["From"] = sender
    message["To"] = ", ".join(recipients)
    message["Date"] = format_datetime(dt.datetime.fromtimestamp(now, tz=dt.UTC))
    message["Auto-Submitted"] = "auto-generated"
    return message


def build(name: str, settings: Destination, _config: CfaConfig, context: MessageContext) -> SmtpDestination:
    """Return the client for these settings."""
    assert settings.smtp is not None
    return SmtpDestination(name, settings.smtp, context)
