"""Write the mails to subscribers, as text and as HTML (shell).

Mail clients drop style sheets, so all styles are inline. The text sets no colour, and follows the client's theme.
"""

import re
import string
from collections.abc import Sequence
from dataclasses import dataclass
from email.message import EmailMessage
from html import escape
from urllib.parse import quote

from cfa.customers.subscriptions.mailings import Mailing
from cfa.customers.subscriptions.subscription import Subscription
from cfa.customers.subscriptions.topics import Heading
from cfa.delivery.destinations.mail import UnencodedHeader, message_id, new_message
from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.wire.api_subscriptions import CONFIRM_WITHIN_DAYS

MAX_SUBJECT_CHARS = 200
MAX_NAME_CHARS = 60
_SPECIAL_IN_NAME = re.compile(r'[][()<>@,:;"\\?]')
"""These would change the meaning of a sender's name that has lost its quotes, or that is taken for encoded text."""
_AMBER = "#b45309"
_BLUE = "#1d63d1"
_GREEN = "#1b7f3b"
_GREY = "#8c959f"
_COLOURS: dict[Heading, str] = {"Update": _AMBER, "Notice": _AMBER, "Resolved": _GREEN, "Planned maintenance": _BLUE}
_FONT = "font:16px/1.5 -apple-system,'Segoe UI',Roboto,Helvetica,Arial,sans-serif"


@dataclass(frozen=True, slots=True, kw_only=True)
class _Body:
    headline: str
    colour: str
    text: str
    facts: Sequence[tuple[str, str]] = ()
    button: str
    button_url: str
    footer: str


class Letters:
    """The mails of the status page with this title and address."""

    def __init__(self, title: str, url: str, sender: str) -> None:
        self._title = one_line(title)
        self._url = quote(url, safe=string.punctuation)  # a header takes only ASCII
        self._folder = self._url.removesuffix("/")
        self._sender = sender

    def confirmation(self, subscription: Subscription, now: float) -> EmailMessage:
        """Return the mail that asks an address's owner to confirm. Its body has nothing that the visitor typed."""
        body = _Body(
            headline="Confirm your subscription",
            colour=_BLUE,
            text="Please confirm that you want to get this status page's incident updates, notices and planned "
            f"maintenance by email. The link works for {CONFIRM_WITHIN_DAYS} days.",
            button="Confirm subscription",
            button_url=f"{self._folder}/confirm?token={subscription.confirm_token}",
            footer="If you did not ask for this, you can ignore this email.",
        )
        return self._mail(subscription, body, f"confirmation {subscription.requested_at}", now)

    def news(self, subscription: Subscription, mailing: Mailing, now: float) -> EmailMessage:
        """Return one subscriber's copy of a mailing."""
        news = mailing.news
        body = _Body(
            headline=f"{news.heading}: {news.services}" if news.services else news.heading,
            colour=_COLOURS.get(news.heading, _GREY),
            text=news.text,
            facts=news.facts,
            button="View the status page",
            button_url=self._url,
            footer="You get this email because you subscribed to this status page.",
        )
        return self._mail(subscription, body, f"mailing {mailing.number} {mailing.at}", now)

    def _mail(self, subscription: Subscription, body: _Body, key: str, now: float) -> EmailMessage:
        unsubscribe_url = f"{self._folder}/unsubscribe?token={subscription.token}"
        name = shorten(one_line(_SPECIAL_IN_NAME.sub(" ", self._title)), MAX_NAME_CHARS)
        mail = new_message(f'"{name}" <{self._sender}>', [subscription.address], now)
        mail["Subject"] = shorten(one_line(f"[{self._title}] {body.headline}"), MAX_SUBJECT_CHARS)
        # A mail that is repeated after a crash has the same id, and many mailboxes keep one copy.
        mail["Message-ID"] = UnencodedHeader("Message-ID", message_id(self._sender, f"{subscription.token} {key}"))
        mail["List-Unsubscribe"] = UnencodedHeader("List-Unsubscribe", f"<{unsubscribe_url}>")
        mail["List-Unsubscribe-Post"] = "List-Unsubscribe=One-Click"
        mail.set_content(_text(self._title, body, unsubscribe_url), cte="quoted-printable")
        mail.add_alternative(_html(self._title, body, unsubscribe_url), subtype="html", cte="quoted-printable")
        return mail


def _text(title: str, body: _Body, unsubscribe_url: str) -> str:
    paragraphs = [
        f"{title}\n{body.headline}",
        body.text,
        "\n".join(f"{label}: {text}" for label, text in body.facts),
        f"{body.button}:\n{body.button_url}",
        f"-- \n{body.footer}\nUnsubscribe: {unsubscribe_url}",
    ]
    return "\n\n".join(filter(None, paragraphs))


def _html(title: str, body: _Body, unsubscribe_url: str) -> str:
    facts = "".join(f"<div><b>{escape(label)}:</b> {_lines(text)}</div>" for label, text in body.facts)
    return f"""<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<meta name="color-scheme" content="light dark"><title>{escape(body.headline)}</title></head>
<body style="margin:0"><div style="max-width:560px;margin:0 auto;padding:20px;{_FONT};overflow-wrap:anywhere">
<p style="margin:0;padding-bottom:10px;border-bottom:4px solid {body.colour};font-weight:bold">{escape(title)}</p>
<h1 style="font-size:22px;line-height:1.3;margin:20px 0 12px">{escape(body.headline)}</h1>
<p style="margin:0 0 16px">{_lines(body.text)}</p>
<div style="font-size:14px">{facts}</div>
<table role="presentation" cellpadding="0" cellspacing="0" border="0" style="margin:20px 0 28px"><tr>
<td bgcolor="{_BLUE}" style="border-radius:6px;mso-padding-alt:11px 20px"><a href="{escape(body.button_url)}"
style="display:block;padding:11px 20px;color:#ffffff;font-weight:bold;text-decoration:none">{body.button}</a></td>
</tr></table>
<p style="margin:0;padding-top:12px;border-top:1px solid {_GREY};font-size:13px">{body.footer}
<a href="{escape(unsubscribe_url)}" style="color:inherit">Unsubscribe</a></p>
</div></body></html>
"""


def _lines(text: str) -> str:
    return "<br>".join(escape(line) for line in text.splitlines())
