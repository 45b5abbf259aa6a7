"""Rebuild the uplink filter's knowledge of the canary hosts from the ledger when the collector starts (shell)."""

import logging
import sqlite3
import zlib

from collector.ingest.uplink import HOSTS_MAX, UplinkFilter
from fivenines_core.wire.codec import Batch, WireError, decode_feed

logger = logging.getLogger("collector")

REPLAY_BYTES_MAX = 16 * 1024 * 1024
"""The amount of the feed's JSON that is read again, which is about 40 seconds of 1,000 results a second."""
REPLAY_SECONDS_MAX = 900.0


def restore_uplink_filter(database: sqlite3.Connection, newest_at: float) -> UplinkFilter:
    """Return a filter that has seen the end of the feed, and knows since when every other host has been silent."""
    try:
        return _replay(database, newest_at)
    except (WireError, zlib.error) as error:
        logger.warning("cannot read the end of the feed, so failures from before this start all count: %s", error)
        return UplinkFilter()


def _replay(database: sqlite3.Connection, newest_at: float) -> UplinkFilter:
    uplink_filter = UplinkFilter()
    for body in reversed(_read_newest_entries(database, newest_at - REPLAY_SECONDS_MAX)):
        (entry,) = decode_feed(b"[" + body + b"]")
        if entry.cut_off:
            uplink_filter.centre.record_proven(entry.cut_off)
        health = entry.health[0] if entry.health else None
        batch = Batch(
            host=entry.host,
            zone=entry.zone,
            boot="",
            sequence=entry.cursor,
            sent_at=entry.received_at,
            readings=entry.readings,
            health=health,
        )
        uplink_filter.apply(batch, entry.received_at)
    query = "SELECT host, max(last_at) AS at FROM senders GROUP BY host ORDER BY at DESC LIMIT ?"
    for host, last_batch_at in database.execute(query, (HOSTS_MAX // 2,)):
        uplink_filter.restore_contact(host, last_batch_at)
    return uplink_filter


def _read_newest_entries(database: sqlite3.Connection, since: float) -> list[bytes]:
    """Return the newest entries' JSON, newest first."""
    entries, size = [], 0
    for received_at, body in database.execute("SELECT received_at, body FROM feed ORDER BY cursor DESC"):
        if received_at < since or size > REPLAY_BYTES_MAX:
            break
        entries.append(zlib.decompress(body))
        size += len(entries[-1])
    return entries
