"""Divide Apprise plugins into receivers, such as one topic or chat, and name them for the outbox (pure)."""

import copy
import hashlib
import re
from collections.abc import Sequence
from functools import lru_cache
from typing import Any

TARGET_LISTS = ("targets", "topics", "channels", "rooms", "users")
"""The attributes in which plugins keep the targets of a URL."""


def for_each_target(plugin: Any) -> list[Any]:
    """Return a copy of the plugin for each target, or the plugin itself if it does not send to them one by one."""
    lists = {name: value for name in TARGET_LISTS if isinstance(value := vars(plugin).get(name), list)}
    copies = []
    for name, targets in lists.items():
        for target in targets:
            single = copy.copy(plugin)
            for each in lists:
                setattr(single, each, [])
            setattr(single, name, [target])
            copies.append(single)
    # A plugin's length is its number of requests, retries included. One that batches its targets makes fewer.
    request_count = len(plugin) // (getattr(plugin, "retry", 0) + 1)
    if request_count > 1 and len(copies) == request_count:
        return copies
    return [plugin]


@lru_cache(maxsize=1024)
def receiver_name(url: str) -> str:
    """Return a URL's scheme and a digest of the rest. The digest is slow to compute, because a topic is a password."""
    parts = sorted(re.split(r"[/?&,]|%2C", url))  # plugins write sets in any order
    digest = hashlib.pbkdf2_hmac("sha256", " ".join(parts).encode(), salt=b"fivenines", iterations=50_000, dklen=6)
    return f"{_scheme(url)}:{digest.hex()}"


def is_owed(receiver: str, only: Sequence[str], receivers: Sequence[str]) -> bool:
    """Return whether one of the file's ``receivers`` still needs a notification that is for ``only``.

    A name that is no longer in the file may be a URL that was corrected, so all receivers of its scheme stand in.
    """
    gone = {_scheme(name) for name in only if name not in receivers}
    return not only or receiver in only or _scheme(receiver) in gone


def _scheme(name: str) -> str:
    """Return the scheme of a name or URL, which is the same with and without TLS."""
    return name.partition(":")[0].rstrip("s")
