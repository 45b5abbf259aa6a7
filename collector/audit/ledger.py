"""Check the integrity of a ledger's SQLite file, and find batches that never arrived (shell).

The audit checks SQLite's own pages, the contents of each sealed row, and that no version or interval is missing.
"""

import json
import sqlite3
from collections import defaultdict
from itertools import pairwise
from pathlib import Path

import numpy as np

from collector.audit.report import Audit, find_gaps, find_gaps_in_ranges
from collector.ledger import columns
from collector.ledger.columns import COUNTS, FLAG_BITS, ID
from collector.ledger.file import database_path
from collector.ledger.slot_tables import add_up
from collector.migrations.ledger import show_as_migrated
from fivenines_core.io.read_only_database import connect_read_only
from fivenines_core.wire.interval import INTERVAL_SECONDS

type Senders = dict[tuple[str, str], list[tuple[int, int]]]
"""The ranges of batch sequence numbers that any collector has received, by host and ``boot`` (its process run)."""


def audit_file(folder: Path, audit: Audit, senders: Senders) -> dict[str, str]:
    """Check the ledger's file, add its batch numbers to ``senders``, and return its manifests' digests by path.

    Reads only; a collector may be running. Raises ``FileNotFoundError`` when there is no ledger.

    A manifest lists the Parquet files to which an hour or a day was exported.
    """
    path = database_path(folder)
    if not path.exists():
        raise FileNotFoundError(f"{path} does not exist: give the collector's folder with --data-dir")
    database = connect_read_only(path)
    try:
        database.execute("BEGIN")  # one snapshot
        show_as_migrated(database)
        _check_integrity(database, path, audit)
        _check_sealed_rows(database, path, audit)
        _check_slots(database, path, audit)
        _check_versions(database, path, audit)
        _check_coverage(database, path, audit)
        _collect_senders(database, senders)
        audit.checked["exclusions"] += _query_number(database, "SELECT count(*) FROM exclusions")
        rows = database.execute("SELECT serial, name, digest FROM manifests ORDER BY serial").fetchall()
        for first, last in find_gaps(serial for serial, _, _ in rows):
            audit.add_finding("manifest_missing", f"{path} table manifests", f"numbers {first}–{last} are missing")
    except sqlite3.DatabaseError as error:
        audit.add_finding("damaged_file", str(path), f"cannot be read: {error}")
        return {}
    finally:
        database.close()
    return {name: digest for _, name, digest in rows}


def _query_number(database: sqlite3.Connection, query: str) -> int:
    (number,) = database.execute(query).fetchone()
    return int(number)


def _check_integrity(database: sqlite3.Connection, path: Path, audit: Audit) -> None:
    for (message,) in database.execute("PRAGMA integrity_check"):
        if message != "ok":
            audit.add_finding("damaged_file", str(path), str(message).splitlines()[0])
    audit.checked["files"] += 1


def _check_sealed_rows(database: sqlite3.Connection, path: Path, audit: Audit) -> None:
    """Check that each version unpacks, is sorted, and has the same sums as its summary."""
    series_count = _query_number(database, "SELECT count(*) FROM series")
    if series_count != _query_number(database, "SELECT coalesce(max(id), 0) FROM series"):
        audit.add_finding("series_missing", f"{path} table series", "the numbers of the series have holes")
    for start, version, summary, body in database.execute("SELECT start, version, summary, body FROM sealed"):
        location = f"{path} table sealed, start {start} version {version}"
        audit.checked["versions"] += 1
        try:
            table, summary_table = columns.unpack_table(body), columns.unpack_table(summary)
        except ValueError as error:
            audit.add_finding("damaged_row", location, str(error))
            continue
        audit.checked["rows"] += table.shape[1]
        if not np.array_equal(table[COUNTS].sum(axis=1), summary_table[COUNTS].sum(axis=1)):
            audit.add_finding("sums_differ", location, "the summary does not add up to the body")
        if table.size and (table.min() < 0 or not 1 <= table[ID].min() <= table[ID].max() <= series_count):
            audit.add_finding("damaged_row", location, "a count below zero, or a series that is not there")
        keys = table[ID] * columns.FLAGS + table[FLAG_BITS]
        if np.any(np.diff(keys) <= 0):
            audit.add_finding("damaged_row", location, "rows out of order, or twice")


def _check_slots(database: sqlite3.Connection, path: Path, audit: Audit) -> None:
    """Check that each row of slots unpacks."""
    for table, packed in (("slots", "own, parts"), ("recent_slots", "body")):
        for start, *pieces in database.execute(f"SELECT start, {packed} FROM {table}"):  # noqa: S608
            try:
                add_up(pieces)
            except sqlite3.DatabaseError as error:
                audit.add_finding("damaged_row", f"{path} table {table}, start {start}", str(error))


_ALL_VERSIONS = "SELECT start, version FROM sealed UNION SELECT start, version FROM exports ORDER BY 1, 2"


def _check_versions(database: sqlite3.Connection, path: Path, audit: Audit) -> None:
    """Check that each interval's versions count from 1 without gaps, including those exported to the history."""
    versions: dict[int, list[int]] = defaultdict(list)
    for start, version in database.execute(_ALL_VERSIONS):
        versions[start].append(version)
    for start, present in versions.items():
        for first, last in find_gaps(present):
            audit.add_finding("version_missing", f"{path}, interval {start}", f"versions {first}–{last} are missing")


def _check_coverage(database: sqlite3.Connection, path: Path, audit: Audit) -> None:
    """Check that no interval is missing between the first and the last; those without data must be sealed as empty."""
    starts = [
        start
        for (start,) in database.execute(
            "SELECT start FROM sealed UNION SELECT start FROM exports UNION SELECT start FROM running"
            " UNION SELECT start FROM unobserved ORDER BY 1"
        )
    ]
    (last,) = database.execute(
        "SELECT max(start) FROM (SELECT start FROM sealed UNION SELECT start FROM exports)"
    ).fetchone()
    audit.checked["intervals"] += len(starts)
    for before, after in pairwise(starts):
        # Gaps after the last sealed interval are no finding: they are filled only once a later one is sealed.
        if after - before > INTERVAL_SECONDS and last is not None and before < last:
            missing = f"{before + INTERVAL_SECONDS}–{min(after, last) - INTERVAL_SECONDS}"
            audit.add_finding(
                "interval_missing", f"{path}", f"intervals {missing} are neither sealed, nor empty, nor unobserved"
            )


def _collect_senders(database: sqlite3.Connection, senders: Senders) -> None:
    for host, boot, seen in database.execute("SELECT host, boot, seen FROM senders"):
        senders.setdefault((host, boot), []).extend((first, last) for first, last in json.loads(seen))


def audit_senders(senders: Senders, audit: Audit) -> None:
    """Report lost batches: gaps in the sequence numbers of a sender's process run, across all audited collectors."""
    for (host, boot), ranges in sorted(senders.items()):
        audit.checked["senders"] += 1
        for first, last in find_gaps_in_ranges(ranges):
            audit.add_finding("batch_missing", f"sender {host}, boot {boot}", f"batches {first}–{last} never arrived")
