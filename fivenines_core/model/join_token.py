"""The token with which a canary joins the centre: a location's secret, and the pin of the centre's certificate (pure)."""

import base64
import hashlib
import re
from typing import NamedTuple, Self

TOKEN_VARIABLES = ("FIVENINES_TOKEN", "FIVENINES_TOKEN_FILE")
"""The variables that may give a canary its token. No check can read them."""
_FORMAT = re.compile(r"fn1\.(?P<secret>[\w-]{32})\.(?P<pin>[\w-]{43})", re.ASCII)


class JoinToken(NamedTuple):
    """``secret`` is sent as the bearer token; it is 24 random bytes in URL-safe base64. ``pin`` is never sent."""

    secret: str
    pin: str

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parse a token as people paste it. Raises ``ValueError`` with the remedy, and without the token."""
        match = _FORMAT.fullmatch("".join(text.split()).strip("'\""))
        if match is None:
            raise ValueError("this is not a complete token; copy the whole line that `fivenines locations add` printed")
        return cls(match["secret"], match["pin"])

    @property
    def text(self) -> str:
        """The token as it is printed."""
        return f"fn1.{self.secret}.{self.pin}"

    def __repr__(self) -> str:
        """Leave out the secret, so that it reaches no log."""
        return f"JoinToken(pin={self.pin!r})"


def pin_of(certificate_der: bytes) -> str:
    """Return a certificate's SHA-256 digest in URL-safe base64."""
    return base64.urlsafe_b64encode(hashlib.sha256(certificate_der).digest()).decode().rstrip("=")
