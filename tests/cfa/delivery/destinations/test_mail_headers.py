"""Text that looks like an encoded word stays text in a mail's headers."""

import email
import email.policy

import pytest
from aiosmtplib.email import flatten_message

from cfa.delivery.destinations.mail import new_message


@pytest.mark.parametrize("utf8", [False, True])
@pytest.mark.parametrize(
    "text", ["=?utf-8?q?M=FCller?= Söhne", "a=?utf-8?q?=0D=0AX:_y?=b", "Ünï =?utf-8?b?YQ==?= " * 12 + "=?"]
)
def test_the_reader_sees_the_subject_and_the_address_as_they_were_given(text, utf8):
    mail = new_message("sla@example.org", ["=?utf-8?q?M=FCller?=@acme.example"], 0)
    mail["Subject"] = text
    sent = flatten_message(mail, utf8=utf8)
    received = email.message_from_bytes(sent, policy=email.policy.default)
    assert received["Subject"] == text
    assert received.keys() == ["From", "To", "Date", "Auto-Submitted", "Subject"]
    assert b"To: =?utf-8?q?M=FCller?=@acme.example\r\n" in sent
    assert max(map(len, sent.splitlines())) <= 78
