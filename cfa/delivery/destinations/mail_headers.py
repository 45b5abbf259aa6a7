"""Keep text that looks like an encoded word, such as ``=?utf-8?q?M=FCller?=``, as it is in a mail's headers (pure).

Python decodes such text when a header is set (RFC 2047). The result may be other words, a line break, or a mail that
cannot be sent.
"""

from email.header import Header
from email.headerregistry import BaseHeader
from email.message import EmailMessage
from email.policy import Policy
from typing import Any


class LiteralMessage(EmailMessage):
    """A mail whose headers say what they were given."""

    def __setitem__(self, name: str, value: Any) -> None:
        """Add a header."""
        if "=?" in value and not isinstance(value, BaseHeader) and not name.startswith("Content-"):
            value = _LiteralHeader(value)
            value.name = name
        super().__setitem__(name, value)


class _LiteralHeader(str):
    """Python neither parses nor folds a value that has its header's ``name``."""

    __slots__ = ("name",)
    name: str

    def fold(self, *, policy: Policy) -> str:
        """Return the header as it is sent. Text is encoded once more, whereas an address must never be."""
        if self.name in ("From", "To"):
            folded = f"{policy.linesep} ".join(self.split())
        else:
            folded = Header(str(self), "utf-8", header_name=self.name).encode(linesep=policy.linesep)
        return f"{self.name}: {folded}{policy.linesep}"
