"""Divide Apprise plugins into receivers, such as one topic or chat, and give each a name (pure).

The library Apprise turns each URL of a destination's URL file into a *plugin*, which sends to all of that URL's
targets. When only some targets fail, a retry must not message the others again. So each target becomes a *receiver* of
its own, and the stored notification lists the names of the receivers that it has yet to reach.
"""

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
            # Empty all of the copy's lists of targets, and then put this one target back.
            single = copy.copy(plugin)
            for list_name in lists:
                setattr(single, list_name, [])
            setattr(single, name, [target])
            copies.append(single)
    # A plugin's length is its number of requests, retries included. It is divided only if it makes one request for each
    # target. One that sends to several targets in a single request stays whole.
    request_count = len(plugin) // (getattr(plugin, "retry", 0) + 1)
    if request_count > 1 and len(copies) == request_count:
        return copies
    return [plugin]


def lacks_target(plugin: Any) -> bool:
    """Return whether a plugin needs a target and has none. Apprise accepts such a URL, and then fails to send."""
    # Some plugins have a form of URL without a target, and then send to the account's owner, for example.
    needs_target = all("{targets}" in template or "{topic}" in template for template in plugin.templates)
    has_target_list = any(isinstance(vars(plugin).get(name), list) for name in TARGET_LISTS)
    # Some keep further targets under names of their own, such as ``devices``, so every list or mapping counts.
    may_have_target = any(
        value for name, value in vars(plugin).items() if isinstance(value, list | dict) and "invalid" not in name
    )
    return needs_target and has_target_list and not may_have_target


@lru_cache(maxsize=1024)
def receiver_name(url: str) -> str:
    """Return a name that is safe to store and to show: the URL's scheme, and a digest of the URL.

    Whoever knows a topic's name can read it. The digest is deliberately slow, so that nobody can guess that name.
    """
    # A plugin may write the same URL with its targets or parameters in another order, so the URL's pieces are sorted.
    parts = sorted(re.split(r"[/?&,]|%2C", url))  # %2C is an encoded comma
    digest = hashlib.pbkdf2_hmac("sha256", " ".join(parts).encode(), salt=b"fivenines", iterations=50_000, dklen=6)
    return f"{_scheme(url)}:{digest.hex()}"


def is_owed(receiver: str, only: Sequence[str], receivers: Sequence[str]) -> bool:
    """Return whether ``receiver`` still needs a notification.

    ``only`` names the receivers that the notification has yet to reach, and is empty before the first attempt.
    ``receivers`` names all that the URL file has now. If a name in ``only`` is no longer among them, somebody may have
    corrected a wrong URL. Its new name is unknown, so every receiver with the same scheme gets the notification.
    """
    gone = {_scheme(name) for name in only if name not in receivers}
    return not only or receiver in only or _scheme(receiver) in gone


def _scheme(name: str) -> str:
    """Return the scheme of a name or URL without the "s" for TLS: both ``ntfy`` and ``ntfys`` give ``ntfy``."""
    return name.partition(":")[0].rstrip("s")
