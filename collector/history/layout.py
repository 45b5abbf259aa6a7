"""File paths and column names of the Parquet history, as documented in ``docs/internals/ledger.md`` (pure).

The history is the long-term store of the ledger's request counts. ``LEDGER`` below is the ledger's name::

    intervals/date=2026-11-24/zone=az1/13-LEDGER-1.parquet   every series of the hour 13:00–14:00 UTC
    hourly/tables/date=2026-11-24/13-LEDGER-1.parquet        that hour, summed by resource
    hourly/cells/date=2026-11-24/13-LEDGER-1.parquet         that hour, summed by zone and check
    hourly/slots/date=2026-11-24/13-LEDGER-1.parquet         that hour's slots, if it has any
    daily/tables/date=2026-11-24/LEDGER-1.parquet            the whole day, summed by resource
    daily/cells/date=2026-11-24/LEDGER-1.parquet             the whole day, summed by zone and check
    manifests/date=2026-11-24/13-LEDGER-1.json               the list of the hour's files
    manifests/date=2026-11-24/day-LEDGER-1.json              the list of the day's files

The summed files are called *roll-ups*. A *manifest* is written after the files that it lists, and readers ignore files
that no manifest lists.

Files are never changed. If an interval's counts are corrected later, the new version goes into a new file beside the
old ones, with the next number at the end of its name. A daily roll-up holds only the newest versions.
"""

import datetime as dt
import re
import string
from collections.abc import Mapping

import msgspec

from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS
from fivenines_core.wire.counts import LATENCY_COLUMNS, OUTCOME_COLUMNS

NO_ZONE = "_none"
"""The folder name used for series that have no zone.

Hive's default name for a missing value is read as null, which pandas cannot load into a dictionary column.
"""

DIMENSIONS: tuple[str, ...] = (
    "table", "vantage", "level", "operation", "endpoint", "connection", "host", "partition", "router", "router_zone", "node", "node_zone",
)  # fmt: skip
"""A series' dimensions in the order by which the rows of a file are sorted; the zone is in the path."""
COUNT_COLUMNS = (*OUTCOME_COLUMNS, *LATENCY_COLUMNS)
"""The column name of each element of :data:`fivenines_core.wire.counts.CountVector`."""
ROLLUPS: dict[str, tuple[str, ...]] = {
    "tables": ("table", "vantage", "level", "operation", "at_node"),
    "cells": ("zone", "endpoint", "vantage", "level", "operation", "at_node"),
}
"""The roll-ups and their dimensions, in sort order. ``at_node`` marks requests counted again at a storage node."""
SUMMED = {
    **ROLLUPS,
    "checks": ("table", *ROLLUPS["cells"]),
    "latency": ("table", "vantage", "level", "operation"),
    "locations": ("zone", *ROLLUPS["tables"]),
    "hosts": ("zone", "host", *ROLLUPS["tables"]),
    "slots": ("table", "vantage", "level", "operation"),
}
"""The kinds of totals and their dimensions. Those without files of their own are summed from the per-series rows."""


def format_date(at: int) -> str:
    """Format the UTC date as a partition value."""
    return dt.datetime.fromtimestamp(at, dt.UTC).strftime("%Y-%m-%d")


def hour_of(start: int) -> int:
    """Return the start of the UTC hour that contains an interval."""
    return start // HOUR_SECONDS * HOUR_SECONDS


def day_of(start: int) -> int:
    """Return the start of the UTC day that contains an interval."""
    return start // DAY_SECONDS * DAY_SECONDS


def hour_stem(hour: int, ledger: str, number: int) -> str:
    """Return the name of an hour's files, without the extension."""
    return f"{hour % DAY_SECONDS // HOUR_SECONDS:02d}-{ledger}-{number}"


def intervals_path(hour: int, zone: str, stem: str) -> str:
    """Return the path of the file with one zone's series for an hour."""
    return f"intervals/date={format_date(hour)}/zone={_escape_zone(zone)}/{stem}.parquet"


def _escape_zone(zone: str) -> str:
    """Return a zone's folder name, percent-encoded as in a URL; readers of Hive partitions decode it."""
    if not zone:
        return NO_ZONE
    plain = string.ascii_letters + string.digits + "-" + ("_" if zone != NO_ZONE else "")
    return "".join(chr(byte) if chr(byte) in plain else f"%{byte:02X}" for byte in zone.encode())


def parse_zone(path: str) -> str:
    """Return the zone in a path built by :func:`intervals_path`."""
    folder = path.split("/zone=", 1)[1].split("/", 1)[0]
    if folder == NO_ZONE:
        return ""
    return re.sub(rb"%([0-9A-F]{2})", lambda match: bytes([int(match[1], 16)]), folder.encode()).decode()


def hourly_path(kind: str, hour: int, stem: str) -> str:
    """Return the path of an hour's roll-up."""
    return f"hourly/{kind}/date={format_date(hour)}/{stem}.parquet"


def daily_path(kind: str, day: int, ledger: str, number: int) -> str:
    """Return the path of a day's roll-up."""
    return f"daily/{kind}/date={format_date(day)}/{ledger}-{number}.parquet"


def hour_manifest_path(hour: int, ledger: str, number: int) -> str:
    """Return the path of the manifest of an hour's files."""
    return f"manifests/date={format_date(hour)}/{hour_stem(hour, ledger, number)}.json"


def day_manifest_path(day: int, ledger: str, number: int) -> str:
    """Return the path of the manifest of a day's roll-ups."""
    return f"manifests/date={format_date(day)}/day-{ledger}-{number}.json"


def removal_marker_path(manifest: str) -> str:
    """Return the path of the marker that says retention deleted a manifest's files; the manifest itself stays."""
    return manifest.removesuffix(".json") + ".removed.json"


def selection_key(where: Mapping[str, str]) -> str:
    """Return the canonical string for a set of dimension values, used as a key in the index."""
    return msgspec.json.encode(where, order="sorted").decode()
