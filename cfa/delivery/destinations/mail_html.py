"""Lay out messages as the HTML part of a mail (pure).

Mail clients drop style sheets, so all styles are inline and the layout uses tables. Text and page set no colours of
their own and follow the client's light or dark theme. The buttons come before the details, so that they are on a
phone's first screen however many services fail.
"""

from collections.abc import Sequence
from html import escape

from cfa.delivery.destinations.layout import Tone, WordedNotification
from cfa.messages.message import Fact, Link, Message
from fivenines_core.model.plain_text import shorten
from fivenines_core.model.unbroken import with_unbroken_values

MAX_TITLE_CHARS = 200

_COLOURS: dict[Tone, str] = {"failure": "#c62828", "warning": "#b45309", "info": "#1d63d1", "success": "#1b7f3b"}
"""Backgrounds on which white text has a contrast of at least 4.5:1."""
_GREY = "#8c959f"
_FONT = "font:16px/1.45 -apple-system,'Segoe UI',Roboto,Helvetica,Arial,sans-serif"
_WRAP = "word-break:break-word;overflow-wrap:anywhere"
_TABLE = 'table role="presentation" cellpadding="0" cellspacing="0" border="0"'


def mail_html(entries: Sequence[WordedNotification]) -> str:
    """Return an HTML document with one or several messages."""
    messages = f'\n<hr style="border:0;border-top:1px solid {_GREY};margin:24px 0">\n'.join(map(message_html, entries))
    return (
        '<!DOCTYPE html>\n<html lang="en"><head><meta charset="utf-8">'
        '<meta name="viewport" content="width=device-width,initial-scale=1">'
        '<meta name="color-scheme" content="light dark"></head>\n'
        f'<body style="margin:0"><div style="max-width:600px;padding:16px;{_FONT};{_WRAP}">\n{messages}\n</div></body></html>\n'
    )


def message_html(entry: WordedNotification) -> str:
    """Return the HTML of one message."""
    message = entry.message
    colour = _COLOURS[entry.tone]
    badge = f"background:{colour};color:#ffffff;font-size:14px;padding:3px 8px;border-radius:4px;vertical-align:2px"
    title = escape(shorten(message.title, MAX_TITLE_CHARS))
    headline = f'<span style="{badge}">{escape(message.heading)}</span> {title}'
    lines = [
        f'<h1 style="font-size:20px;line-height:1.35;margin:0 0 10px">{headline}</h1>',
        f'<p style="margin:0 0 16px">{escape(message.lead)}</p>',
        _buttons(message, colour),
        *_services(message),
        *map(_fact, message.facts),
    ]
    return with_unbroken_values("\n".join(lines))


def _buttons(message: Message, colour: str) -> str:
    cells = [_button(message.link, colour)]
    if message.runbook:
        cells.append(_button(message.runbook, "#57606a"))
    row = '<td width="10"></td>'.join(cells)
    return f'<{_TABLE} style="margin:0 0 18px"><tr>{row}</tr></table>'


def _button(link: Link, colour: str) -> str:
    """Return a table cell, which carries the colour and the padding because Outlook ignores both on a link."""
    style = "display:block;padding:11px 20px;color:#ffffff;font-weight:bold;text-decoration:none"
    return (
        f'<td bgcolor="{colour}" style="border-radius:6px;mso-padding-alt:11px 20px">'
        f'<a href="{escape(link.url)}" style="{style}">{escape(link.label)}</a></td>'
    )


def _services(message: Message) -> list[str]:
    if not message.services:
        return []
    cell = f"border-bottom:1px solid {_GREY};padding:6px 8px 6px 0"
    rows = [
        f'<tr valign="top"><td width="32%" style="{cell}"><b>{escape(row.service)}</b></td><td style="{cell}">{escape(row.text)}</td></tr>'
        for row in message.services
    ]
    return [f'<{_TABLE} width="100%" style="margin:0 0 16px;font-size:15px">', *rows, "</table>"]


def _fact(fact: Fact) -> str:
    label = escape(fact.label)
    text = escape(fact.text)
    if not fact.is_quote:
        return f'<p style="margin:0 0 8px"><b>{label}:</b> {text}</p>'
    quote = f"margin:0 0 12px;padding:4px 12px;border-left:3px solid {_GREY};font:14px/1.45 Menlo,Consolas,monospace"
    return f'<p style="margin:0 0 4px"><b>{label}:</b></p><div style="{quote}"><code style="font:inherit">{text}</code></div>'
