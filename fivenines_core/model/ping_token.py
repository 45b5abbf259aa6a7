"""Validate the token in a job's ping URL (pure)."""

import re

_TOKEN = re.compile(r"[A-Za-z0-9_-]{16,128}")


def validate_ping_token(token: str) -> str:
    """Return ``token``; raise ``ValueError``, without quoting it, if it is easy to guess or does not fit in a URL."""
    if not _TOKEN.fullmatch(token):
        raise ValueError("a ping token has 16 to 128 letters, digits, '-' or '_'; make one with `openssl rand -hex 16`")
    return token
