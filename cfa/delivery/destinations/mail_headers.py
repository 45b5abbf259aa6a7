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
        """Add a header, and protect its text if Python might decode it."""
        # A ``BaseHeader`` has been parsed already. The ``Content-`` headers must be parsed, as Python reads them
        # itself.
        if "=?" in value and not isinstance(value, BaseHeader) and not name.startswith("Content-"):
            value = _LiteralHeader(value)
            value.name = name
        super().__setitem__(name, value)


class _LiteralHeader(str):
    """A header's text that Python leaves as it is.

    Python takes a value whose attribute ``name`` is the header's name for a finished header. It does not parse such a
    value, and calls its ``fold`` to write it.
    """

    __slots__ = ("name",)
    name: str

    def fold(self, *, policy: Policy) -> str:
        """Return the header as it is sent.

        Text is encoded as a whole, so that a mail client's decoding gives back the original. Addresses must not be
        encoded, and are only put on a line each.
        """
        if self.name in ("From", "To"):
            folded = f"{policy.linesep} ".join(self.split())
        else:
            folded = Header(str(self), "utf-8", header_name=self.name).encode(linesep=policy.linesep)
        return f"{self.name}: {folded}{policy.linesep}"
