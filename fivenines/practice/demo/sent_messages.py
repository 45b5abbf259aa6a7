"""Read back the messages that the alarm engine has sent to ``pages.log`` (shell)."""

import datetime as dt
import os
import re
from pathlib import Path
from typing import NamedTuple

TAIL_BYTES = 32 * 1024
ENTRY = re.compile(r"^([A-Z]+ .*) · (\d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ) · (\S+)\n((?:.+\n)+)\n", re.MULTILINE)
"""Matches one message: a heading ``FIRST LINE · TIME · KEY``, the lines of the body, and an empty line."""


class SentMessage(NamedTuple):
    """One entry of the log. ``key`` identifies it."""

    first_line: str
    at: dt.datetime
    key: str
    lines: list[str]


def sent_since(path: Path, since: float) -> list[SentMessage]:
    """Return the complete messages at the end of the log from the second ``since`` on, newest first."""
    try:
        with path.open("rb") as file:
            size = file.seek(0, os.SEEK_END)
            file.seek(max(0, size - TAIL_BYTES))
            entries = ENTRY.findall(file.read().decode(errors="replace"))
    except OSError:  # the first message creates the file
        return []
    sent = [
        SentMessage(first, dt.datetime.fromisoformat(at), key, body.splitlines()) for first, at, key, body in entries
    ]
    return [message for message in reversed(sent) if message.at.timestamp() >= int(since)]
