"""Shorten the ledger's exclusion of a maintenance window that ends early (shell)."""

import ssl
from pathlib import Path

from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedUnavailable
from cfa.incidents.silence import Mute
from cfa.uptime.excuses import SAME_START_SECONDS


async def shorten_exclusion(
    url: str, token_file: Path | None, tls: ssl.SSLContext | None, window: Mute, *, ends_at: float, by: str
) -> None:
    """Replace the window's exclusion with one that stops at ``ends_at``, if it is in force at this collector.

    Raises :class:`FeedUnavailable` with a sentence that says how far it got.
    """
    problem = f"exclusion {window.exclusion} in the ledger could not be shortened"
    client = CollectorClient(url, token_file, tls)
    try:
        for old in await client.excluded_times():
            # Each collector numbers its own exclusions, so the start must agree too.
            is_own = old.id == window.exclusion and abs(old.start - window.starts_at) < SAME_START_SECONDS
            if not (is_own and old.in_force and ends_at < old.end):
                continue
            await client.add_exclusion({"who": by, "reason": f"maintenance {window.id} ended early", "undoes": old.id})
            problem = f"exclusion {old.id} was removed, but the time until now could not be excluded again"
            if old.start < ends_at:  # a window that has not begun leaves no time to exclude
                span = {"start": old.start, "end": ends_at, "where": old.where}
                await client.add_exclusion({"who": by, "reason": old.reason, **span})
    except FeedUnavailable as error:
        raise FeedUnavailable(f"{problem} ({error})") from error
    finally:
        await client.close()
