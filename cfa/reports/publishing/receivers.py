"""List the configured receivers of the report, and deliver it to one by mail or by copying its files (shell)."""

import asyncio
from collections.abc import Iterator
from email.message import EmailMessage
from pathlib import Path

from cfa.config import CfaConfig
from cfa.config.destinations import SmtpConfig
from cfa.config.report import Receiver, ReportConfig
from cfa.delivery.customer_mail.quota import is_about_quota
from cfa.delivery.destinations.mail_replies import is_about_sender, is_final
from cfa.delivery.destinations.port import AccountRefused, DeliveryFailed
from cfa.reports.generating.job_process import run_in_child
from cfa.reports.publishing.edition import MAIL_HTML, MAIL_SUBJECT, MAIL_TEXT, Edition, media_type
from fivenines_core.model.plain_text import one_line, shorten
lazy from cfa.delivery.destinations.mail import message_id, new_message, send_mail

MAX_SUBJECT_CHARS = 200
MAX_ATTACHMENT_BYTES = 7_000_000
"""In base64, attachments of this size stay below Postfix's default ``message_size_limit`` of 10,240,000 bytes."""


class QuotaReached(DeliveryFailed):
    """The mail account has sent too much. This is temporary, even if the SMTP code calls it permanent."""


def list_receivers(config: CfaConfig, report: ReportConfig) -> Iterator[tuple[Receiver, list[str]]]:
    """Yield each receiver with the names (mail addresses, bucket or folder) under which deliveries are recorded.

    Addresses that are configured without a mail server of their own are combined into one receiver, and get one mail.
    The readers of a public report get a mail each, so that none learns of another.
    """

    def groups(addresses: tuple[str, ...]) -> list[tuple[str, ...]]:
        """Return the recipients of each mail."""
        if report.public:
            return [(address,) for address in addresses]
        return [addresses] if addresses else []

    for receiver in report.to:
        if receiver.smtp:
            yield from (_by_mail(receiver.smtp, group) for group in groups(receiver.smtp.recipients))
        elif not receiver.addresses:
            yield receiver, [receiver.bucket or f"{receiver.folder}/"]
    without_server = dict.fromkeys(address for receiver in report.to for address in receiver.addresses)
    for group in groups(tuple(without_server)):
        yield _by_mail(_default_server(config, report, group[0]), group)


def _default_server(config: CfaConfig, report: ReportConfig, address: str) -> SmtpConfig:
    """Return the customers' mail server for a public report, or else the first destination's, or else the local one."""
    if report.public and config.has_own_customer_mail_server:
        assert config.customer_mail_server is not None
        return config.customer_mail_server
    local = SmtpConfig(security="plain", sender=f"fivenines@{address.rpartition('@')[2]}", recipients=(address,))
    return next((each.smtp for each in config.destinations if each.smtp), local)


def _by_mail(server: SmtpConfig, addresses: tuple[str, ...]) -> tuple[Receiver, list[str]]:
    return Receiver(smtp=server.model_copy(update={"recipients": addresses})), list(addresses)


async def deliver(
    edition: Edition, folder: Path, to: Receiver, names: list[str], now: float
) -> dict[str, DeliveryFailed]:
    """Try once to deliver a finished report to ``names``, and return the error for each name that was not reached."""
    try:
        if to.smtp is None:
            await run_in_child("copy", folder, edition.files, to)
            return {}
        refused = await send_mail(to.smtp, await asyncio.to_thread(build_mail, edition, folder, to.smtp, now), names)
    except DeliveryFailed as error:
        if to.smtp and is_about_quota(str(error)):  # it quotes the server's reply
            return dict.fromkeys(names, QuotaReached(str(error)))
        if isinstance(error, AccountRefused):  # it must cost no reader the report
            error.permanent = False
        return dict.fromkeys(names, error)
    except OSError as error:
        return dict.fromkeys(names, DeliveryFailed(str(error)))
    return {name: _refusal(code, reply) for name, (code, reply) in refused.items()}


def _refusal(code: int, reply: str) -> DeliveryFailed:
    text = f"SMTP {code} {reply}"
    if is_about_quota(reply):
        return QuotaReached(text)
    return DeliveryFailed(text, permanent=is_final(code) and not is_about_sender(reply))


def _subject(edition: Edition, folder: Path) -> str:
    if (folder / MAIL_SUBJECT).is_file():
        return (folder / MAIL_SUBJECT).read_text()
    subject = f"{edition.title or 'Availability'} {edition.period}: {edition.headline}"
    return shorten(one_line(subject), MAX_SUBJECT_CHARS)


def build_mail(edition: Edition, folder: Path, smtp: SmtpConfig, now: float) -> EmailMessage:
    """Build the mail. The same report gets the same Message-ID, so a mailbox can drop a repeat sent after a crash."""
    text, html = ((folder / name).read_text() for name in (MAIL_TEXT, MAIL_HTML))
    mail = new_message(smtp.sender, smtp.recipients, now)
    mail["Subject"] = _subject(edition, folder)
    if edition.reply_to:
        mail["Reply-To"] = edition.reply_to
    mail["Message-ID"] = message_id(smtp.sender, "\n".join((edition.key + text, *smtp.recipients)))
    by_suffix = {Path(name).suffix: folder / name for name in edition.files}
    attached = []
    bytes_left = MAX_ATTACHMENT_BYTES
    # Attach the PDF, or the HTML page if there is no PDF, and then the spreadsheets.
    spreadsheets = [folder / name for name in edition.files if name.endswith(".xlsx")]
    for path in (by_suffix.get(".pdf", by_suffix[".html"]), *spreadsheets):
        if (size := path.stat().st_size) <= bytes_left:
            attached.append(path)
            bytes_left -= size
        else:
            note = f"{path.name} is too large for a mail.{'' if edition.public else ' The console has it.'}"
            text += f"\n{note}\n"
            html = html.replace("</body>", f'<p align="center">{note}</p></body>')
    mail.set_content(text, cte="quoted-printable")
    mail.add_alternative(html, subtype="html", cte="quoted-printable")
    for path in attached:
        maintype, subtype = media_type(path.name).split("/")
        params = {"charset": "utf-8"} if maintype == "text" else {}
        mail.add_attachment(path.read_bytes(), maintype=maintype, subtype=subtype, filename=path.name, params=params)
    return mail
