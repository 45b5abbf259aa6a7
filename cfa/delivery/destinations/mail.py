"""Mail through an SMTP server, all about one incident as one thread (shell).

The ids of messages follow from the notification: one that was sent twice after a crash has the same id both times, so that many
a mailbox keeps one, and no other message has it. All about an incident are answers to the first ticket and the first page (RFC 5322
§3.6.4), whichever of them somebody has, under the subject of the first: Gmail makes one conversation of them only then.

By aiosmtplib and not by smtplib in a thread: a server that says nothing holds a thread until its socket times out, step by
step; a coroutine ends with the attempt and takes its connection with it.
"""

import asyncio
import contextlib
import datetime as dt
import hashlib
import logging
import socket
from collections.abc import Sequence
from email.message import EmailMessage
from email.utils import format_datetime
from functools import cache

import aiosmtplib

from cfa.config.destinations import SmtpConfig
from cfa.delivery.destinations.http import secret
from cfa.delivery.destinations.page_text import heading, headline, page_text, where
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.destinations.slack_message import ordered, title_of
from cfa.incidents.notification import Notification
from fivenines_core.io.client_tls import client_tls

logger = logging.getLogger("cfa.delivery.destinations.mail")

PORTS = {"starttls": 587, "tls": 465, "plain": 25}
CONNECT_SECONDS, ANSWER_SECONDS = 30.0, 600.0
"""RFC 5321 §4.5.3.2: a server may take minutes for a command, and ten for the message, which it has by then."""
QUIT_SECONDS = 5.0


class SmtpDestination:
    """A connection for each mail: mails are few, and a kept one would be dead when it is needed."""

    refresh_seconds: float | None = None

    def __init__(self, name: str, config: SmtpConfig, console_url: str) -> None:
        self.name = name
        self._config = config
        self._console_url = console_url

    async def send(self, notification: Notification, now: float) -> str | None:
        """One mail; raises ``DeliveryFailed``."""
        config = self._config
        whole = mail(notification, self._console_url, config.sender, config.recipients, now)
        return await self._post(whole, notification.only)

    async def send_together(self, notifications: Sequence[Notification], now: float) -> str | None:
        """One mail about all of them; raises ``DeliveryFailed``."""
        config = self._config
        whole = digest(notifications, self._console_url, config.sender, config.recipients, now)
        return await self._post(whole, notifications[0].only)

    async def _post(self, message: EmailMessage, only: tuple[str, ...]) -> str | None:
        """To those of the recipients whom it has not reached (none: all). Who is deferred (4xx) is tried again, alone."""
        recipients = [name for name in self._config.recipients if name in only or not only]
        if not recipients:  # whoever was left is no recipient any more
            return None
        refused = await transfer(self._config, message, recipients)
        text = "; ".join(f"refused for {name}: {code} {said}" for name, (code, said) in refused.items())
        deferred = tuple(name for name, (code, _) in refused.items() if code < 500)
        if deferred or (len(refused) == len(recipients) and not only):
            some_have_it = only or len(refused) < len(recipients)
            raise DeliveryFailed(text, for_good=not deferred, only=deferred if some_have_it else ())
        if refused:
            logger.error("%s: %s; the others have it", self.name, text)
        return text or None

    async def close(self) -> None:
        """Nothing is held between mails."""


async def transfer(config: SmtpConfig, message: EmailMessage, recipients: list[str]) -> dict[str, tuple[int, str]]:
    """One mail to the server; whom it refused, and how. Raises ``DeliveryFailed``."""
    password = None if config.password_file is None else secret(config.password_file)
    try:
        client = aiosmtplib.SMTP(
            hostname=config.host,
            port=config.port or PORTS[config.security],
            username=config.username,
            password=password,
            local_hostname=await asyncio.to_thread(own_name),
            timeout=CONNECT_SECONDS,
            use_tls=config.security == "tls",
            start_tls=config.security == "starttls",
            tls_context=None if config.security == "plain" else client_tls(config.ca_file),
        )
        try:
            await client.connect()
            refused, _ = await client.send_message(
                message, sender=config.sender, recipients=recipients, timeout=ANSWER_SECONDS
            )
            with contextlib.suppress(aiosmtplib.SMTPException, OSError):  # the server has the message by now
                await client.quit(timeout=QUIT_SECONDS)
        finally:
            client.close()
    except aiosmtplib.SMTPRecipientsRefused as error:
        return {one.recipient: (one.code, one.message) for one in error.recipients}
    except aiosmtplib.SMTPAuthenticationError as error:
        raise DeliveryFailed(f"the login was refused ({error.code})") from None  # its text may repeat what was sent
    except aiosmtplib.SMTPResponseException as error:
        text = f"SMTP {error.code} {error.message}"
        raise DeliveryFailed(text, for_good=500 <= error.code < 600) from None
    except (aiosmtplib.SMTPException, OSError) as error:
        raise DeliveryFailed(str(error) or type(error).__name__) from None
    return {name: (answer.code, answer.message) for name, answer in refused.items()}


SUBJECT_MOST = 200


@cache
def own_name() -> str:
    """Who we are in EHLO: a whole host name, else an address literal (RFC 5321 §4.1.1.1)."""
    name = socket.getfqdn()
    if "." in name.strip("."):
        return name
    try:
        return f"[{socket.gethostbyname(socket.gethostname())}]"
    except OSError:
        return "[127.0.0.1]"


def message_id(sender: str, key: str) -> str:
    """``<…@domain>`` from what the message is about."""
    return f"<{hashlib.sha256(key.encode()).hexdigest()[:32]}@{sender.rsplit('@', 1)[-1]}>"


def mail(
    notification: Notification, console_url: str, sender: str, recipients: Sequence[str], now: float
) -> EmailMessage:
    """One notification. The subject says what a locked telephone should show: how urgent, where, and what fails; the text begins with what is new."""
    incident, labels = notification.incident, notification.labels
    found = headed(sender, recipients, now)
    among = ",".join((labels["region"], *recipients))  # two regions may give an incident the same id
    found["Message-ID"] = message_id(sender, f"{notification.key}@{among}")
    first = [message_id(sender, f"{key}@{among}") for key in _beginnings(incident.id)]
    before = first[: first.index(found["Message-ID"])] if found["Message-ID"] in first else first
    if before:
        found["In-Reply-To"] = before[-1]
        found["References"] = " ".join(before)
    subject = f"[{labels['region']}] {title_of(notification)}"
    found["Subject"] = one_line(subject if found["Message-ID"] in first else f"Re: {subject}")
    found["X-Fivenines-Notice"] = notification.key
    found["X-Fivenines-Alert"] = notification.labels["alertname"]
    if notification.notify == "trigger":
        found["Importance"] = "high"
    found.set_content(f"{heading(notification)}: {incident.summary}\n\n{page_text(notification, console_url)}\n")
    return found


def _beginnings(incident: str) -> tuple[str, str]:
    """Keys of the notifications that begin its thread."""
    return f"{incident}/ticket/1", f"{incident}/trigger/1"


def digest(
    notifications: Sequence[Notification], console_url: str, sender: str, recipients: Sequence[str], now: float
) -> EmailMessage:
    """Several notifications in one mail, pages first, each whole. It answers none: that would join their threads."""
    rows = ordered(notifications)
    region = rows[0].labels["region"]
    found = headed(sender, recipients, now)
    found["Subject"] = one_line(f"[{region}] {title_of(*rows)}")
    found["Message-ID"] = message_id(sender, "\n".join((*sorted(one.key for one in rows), region, *recipients)))
    if any(one.notify == "trigger" for one in rows):
        found["Importance"] = "high"
    overview = "\n".join(f"{headline(one)}\n  {where(one.incident.scope)}: {one.incident.summary}" for one in rows)
    whole = "\n\n".join(page_text(one, console_url) for one in rows)
    found.set_content(f"{overview}\n\n{whole}\n")
    return found


def headed(sender: str, recipients: Sequence[str], now: float) -> EmailMessage:
    """An empty mail with the headers that all of ours have."""
    found = EmailMessage()
    found["From"] = sender
    found["To"] = ", ".join(recipients)
    found["Date"] = format_datetime(dt.datetime.fromtimestamp(now, tz=dt.UTC))
    found["Auto-Submitted"] = "auto-generated"
    return found


def one_line(text: str) -> str:
    """One line: a header must hold no line break."""
    return " ".join(text.split())[:SUBJECT_MOST]
