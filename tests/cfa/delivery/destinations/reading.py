"""Read mails and Slack messages as their clients do."""

import html
import re
from email import message_from_bytes, policy

from cfa.delivery.destinations.layout import WordedNotification
from cfa.delivery.destinations.slack_message import build_message
from cfa.messages.compose import compose

ENVELOPE = ("fivenines@example.org", ["night@example.org"], 0.0)


def parts(mail):
    """Return the subject, the text and the HTML, as a mail client decodes them."""
    assert mail.as_bytes().isascii()
    received = message_from_bytes(mail.as_bytes(), policy=policy.default)
    assert received.get_content_type() == "multipart/alternative"
    return received["Subject"].strip(), *(part.get_content() for part in received.iter_parts())


def text_of(document):
    return html.unescape(re.sub(r"<.+?>", "", document)).replace("\N{NO-BREAK SPACE}", " ")


def elements(value, *kinds):
    """Yield the Slack elements of some types, at any depth."""
    if isinstance(value, dict) and value.get("type") in kinds:
        yield value
    elif isinstance(value, dict | list):
        for child in value.values() if isinstance(value, dict) else value:
            yield from elements(child, *kinds)


def slack_message(notification, context):
    return build_message(WordedNotification(notification, compose(notification, context)))
