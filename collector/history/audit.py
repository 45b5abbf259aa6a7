"""Check the integrity of the Parquet history, the long-term store of the ledger's request counts (shell).

The audit checks that the files match their manifests, that no manifest is missing or altered, and that no file is
unlisted. It also checks that the roll-ups and the SQLite index agree with the detailed rows, and that every version is
present exactly once.

A *manifest* lists the files of one hour or day (as its ``parts``), with their checksums and the versions of intervals
that they hold. An hour has the detailed files of the kind ``intervals``, and *roll-ups* that sum them. A day has only
roll-ups. A manifest is *live* until retention deletes its files.
"""

import hashlib
import io
import sqlite3
from collections.abc import Mapping, Sequence
from itertools import groupby
from operator import itemgetter
from pathlib import Path
from typing import NamedTuple

import msgspec
import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from collector.audit.report import Audit, find_gaps
from collector.history import arrow, layout, manifest
from collector.history.index import FILE_NAME
from collector.history.manifest import Manifest, ManifestError, ManifestFile
from collector.history.plan import ManifestCatalog
from collector.history.reading import History
from collector.history.storage import HistoryStorage
from collector.ledger.file import HistoryUnavailable
from fivenines_core.io.read_only_database import connect_read_only
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.counts import OUTCOME_COLUMNS


def audit_history(storage: HistoryStorage, audit: Audit, recorded: Mapping[str, str] | None = None) -> None:
    """Read and check every file. ``recorded`` maps path to digest for the manifests listed in a ledger's SQLite file.

    Raises :class:`HistoryUnavailable` if the history cannot be read at all.
    """
    paths = set(storage.list())
    manifests, removed = _load_manifests(storage, paths, audit)
    for path, digest in (recorded or {}).items():
        if path not in manifests and path in paths:
            continue  # damaged, and already reported
        if path not in manifests:
            audit.add_finding("manifest_missing", path, "the ledger lists it, but it is missing from the history")
        elif manifests[path].digest != digest:
            audit.add_finding("manifest_changed", path, "it is not the one that the ledger wrote")
    _check_chains(manifests, audit)
    listed_paths = {file.path for entry in manifests.values() for file in entry.parts}
    for path in sorted(paths - listed_paths - set(manifests) - removed):
        if not path.startswith("manifests/"):
            audit.add_finding("unknown_file", path, "no manifest names it: a reader of the folder would count it")
    live = {path: entry for path, entry in manifests.items() if layout.removal_marker_path(path) not in removed}
    checker = _FileChecker(storage, paths, audit)
    for path, entry in live.items():
        if entry.seconds != DAY_SECONDS:
            checker.check_hour(path, entry)
            audit.checked["versions"] += len(entry.versions)
    _check_versions(live, audit)
    checker.check_days(live)


def _load_manifests(storage: HistoryStorage, paths: set[str], audit: Audit) -> tuple[dict[str, Manifest], set[str]]:
    """Return the readable manifests by path, and the paths of the markers that retention leaves for deleted files."""
    manifests: dict[str, Manifest] = {}
    removed = {path for path in paths if path.endswith(".removed.json")}
    for path in sorted(candidate for candidate in paths - removed if candidate.startswith("manifests/")):
        audit.checked["manifests"] += 1
        try:
            entry = manifest.decode(storage.read(path))
        except (ManifestError, HistoryUnavailable, FileNotFoundError) as error:
            audit.add_finding("damaged_manifest", path, str(error))
            continue
        if path != entry.path:
            audit.add_finding("manifest_misplaced", path, "it names another hour, ledger or number")
        manifests[path] = entry
    return manifests, removed


def _check_chains(manifests: Mapping[str, Manifest], audit: Audit) -> None:
    """Check that each ledger's manifests are numbered without gaps, and that each has the previous one's digest."""
    for ledger in sorted({entry.ledger for entry in manifests.values()}):
        chain = {entry.serial: (path, entry) for path, entry in manifests.items() if entry.ledger == ledger}
        for first, last in find_gaps(chain):
            audit.add_finding("manifest_missing", f"ledger {ledger}", f"manifests {first}–{last} are missing")
        for serial, (path, entry) in sorted(chain.items()):
            if serial - 1 in chain:
                previous_path, previous = chain[serial - 1]
                if entry.previous != previous.digest:
                    audit.add_finding("manifest_changed", previous_path, f"{path} does not follow this manifest")


class _Sum(NamedTuple):
    rows: int
    outcomes: list[int]


type Sums = dict[tuple[int, int], _Sum]
"""The sums by an interval's start and version."""


class _FileChecker:
    """Checks files against their manifests, and keeps the sums of intact files for checking the daily roll-ups."""

    def __init__(self, storage: HistoryStorage, paths: set[str], audit: Audit) -> None:
        self._storage = storage
        self._paths = paths
        self._audit = audit
        self._sums: dict[str, Sums] = {}

    def check_hour(self, path: str, hour_manifest: Manifest) -> None:
        """Check an hour's files against its manifest, and its roll-ups against its intervals."""
        expected_rows = {(v.start, v.version): v.rows for v in hour_manifest.versions}
        file_sums = [(file, self._check_file(file)) for file in hour_manifest.parts]  # None for a bad file
        for file, sums in file_sums:
            for start, version in (sums or {}).keys() - expected_rows.keys():
                self._audit.add_finding(
                    "unknown_version", file.path, f"interval {start} version {version} is not in {path}"
                )
        if any(sums is None for _, sums in file_sums):
            return
        interval_sums = _add_sums([sums for file, sums in file_sums if file.kind == "intervals" and sums])
        for (start, version), rows in expected_rows.items():
            actual_rows = interval_sums.get((start, version), _Sum(0, [])).rows
            if actual_rows != rows:
                self._audit.add_finding(
                    "rows_differ", path, f"interval {start} version {version}: {actual_rows} rows, not {rows}"
                )
        for file, sums in file_sums:
            if file.kind in layout.ROLLUPS and _drop_row_counts(sums or {}) != _drop_row_counts(interval_sums):
                self._audit.add_finding(
                    "sums_differ", file.path, f"{path}: the roll-up does not add up to the intervals"
                )

    def check_days(self, live: Mapping[str, Manifest]) -> None:
        """Check that each daily roll-up equals the sum of the versions that its manifest lists."""
        catalog = ManifestCatalog()
        for path, entry in live.items():
            catalog.add(path, entry)
        for path, entry in live.items():
            if entry.seconds == DAY_SECONDS:
                wanted = {sealed.start: sealed.version for sealed in entry.versions}
                hours = [read.manifest for read in catalog.plan_hours(entry.ledger, wanted)]
                for file in entry.parts:
                    self._check_day_file(path, file, wanted, hours)

    def _check_day_file(
        self, path: str, file: ManifestFile, wanted: Mapping[int, int], hours: Sequence[Manifest]
    ) -> None:
        """Compare a daily roll-up with those of its ``hours``. ``wanted`` has its version of each interval, by start."""
        sums = self._check_file(file)
        hourly_paths = [hourly.path for hour in hours for hourly in hour.files_of_kind(file.kind)]
        if sums is None or any(hourly_path not in self._sums for hourly_path in hourly_paths):
            return  # a bad file has been reported already
        wanted_sums = [_only_versions(self._sums[hourly_path], wanted) for hourly_path in hourly_paths]
        if _drop_row_counts(sums) != _drop_row_counts(_add_sums(wanted_sums)):
            self._audit.add_finding("sums_differ", file.path, f"{path}: the day does not add up to its hours")

    def _check_file(self, file: ManifestFile) -> Sums | None:
        """Return the file's sums, or record a finding and return None if it does not match its manifest."""
        if file.path not in self._paths:
            self._audit.add_finding("file_missing", file.path, "a manifest names it")
            return None
        self._audit.checked["files"] += 1
        data = self._storage.read(file.path)
        if len(data) != file.bytes or hashlib.sha256(data).hexdigest() != file.sha256:
            problem = f"its SHA-256 differs from its manifest's ({len(data)} bytes, expected {file.bytes})"
            self._audit.add_finding("damaged_file", file.path, problem)
            return None
        try:
            table = pq.read_table(io.BytesIO(data))
        except (pa.ArrowException, OSError) as error:
            self._audit.add_finding("damaged_file", file.path, f"not a Parquet file: {error}")
            return None
        self._audit.checked["rows"] += table.num_rows
        if table.num_rows != file.rows or arrow.sum_count_columns(table) != file.sums:
            self._audit.add_finding("sums_differ", file.path, "rows or sums are not those of its manifest")
            return None
        self._sums[file.path] = _sum_by_version(table)
        return self._sums[file.path]


def _only_versions(sums: Sums, wanted: Mapping[int, int]) -> Sums:
    return {(start, version): total for (start, version), total in sums.items() if wanted.get(start) == version}


def _drop_row_counts(sums: Sums) -> dict[tuple[int, int], list[int]]:
    """Return only the outcomes, for comparing a roll-up with files that have the same requests in more rows."""
    return {key: counts for key, (_, counts) in sums.items()}


def _add_sums(all_sums: Sequence[Sums]) -> Sums:
    total: Sums = {}
    for sums in all_sums:
        for key, (rows, counts) in sums.items():
            current = total.get(key, _Sum(0, [0] * len(counts)))
            total[key] = _Sum(current.rows + rows, [a + b for a, b in zip(current.outcomes, counts, strict=True)])
    return total


def _sum_by_version(table: pa.Table) -> Sums:
    if not table.num_rows:
        return {}
    starts, versions = arrow.read_starts(table), table["version"].to_numpy().astype(np.int64)
    # ``keys`` has a column for each distinct pair of start and version, and ``key_index`` each row's pair.
    keys, key_index = np.unique(np.stack([starts, versions]), axis=1, return_inverse=True)
    key_index = key_index.reshape(-1)
    rows = np.bincount(key_index, minlength=keys.shape[1])
    counts = np.zeros((len(OUTCOME_COLUMNS), keys.shape[1]), dtype=np.int64)
    for row, name in enumerate(OUTCOME_COLUMNS):
        if name in table.column_names:  # slots have no outcomes
            np.add.at(counts[row], key_index, table[name].to_numpy())
    return {
        (int(start), int(version)): _Sum(int(rows[i]), counts[:, i].tolist())
        for i, (start, version) in enumerate(keys.T)
    }


def _check_versions(live: Mapping[str, Manifest], audit: Audit) -> None:
    """Check that each interval's versions count from 1 without gaps, and that none is in two files."""
    versions: dict[tuple[str, int], list[int]] = {}
    for path, entry in live.items():
        if entry.seconds == DAY_SECONDS:  # it repeats the versions of its hours
            continue
        for sealed in entry.versions:
            present = versions.setdefault((entry.ledger, sealed.start), [])
            if sealed.version in present:
                audit.add_finding(
                    "version_twice", path, f"interval {sealed.start} version {sealed.version} is in another file, too"
                )
            present.append(sealed.version)
    for (ledger, start), present in versions.items():
        for first, last in find_gaps(present):
            audit.add_finding(
                "version_missing", f"ledger {ledger}, interval {start}", f"versions {first}–{last} are missing"
            )


def audit_index(folder: Path, storage: HistoryStorage, audit: Audit) -> None:
    """Recompute the index in ``folder``, if there is one, and report differences. A collector may be running."""
    path = folder / FILE_NAME
    if not path.exists():
        return
    history = History(storage)
    database = connect_read_only(path)
    try:
        history.refresh()
        manifests = {entry.digest: entry for entry in history.catalog.manifests.values()}
        database.execute("BEGIN")  # one snapshot
        # The table ``files`` lists the indexed manifests, and ``shares`` has their counts by selection.
        unchecked = {digest for (digest,) in database.execute("SELECT digest FROM files")}
        rows = database.execute("SELECT digest, subject, body FROM shares ORDER BY digest")
        for digest, digest_rows in groupby(rows, key=itemgetter(0)):
            unchecked.discard(digest)
            _compare_sums(
                history, manifests.get(digest), {selection: body for _, selection, body in digest_rows}, audit
            )
        for digest in unchecked:  # indexed spans without any rows
            _compare_sums(history, manifests.get(digest), {}, audit)
    except sqlite3.DatabaseError as error:
        audit.add_finding(
            "damaged_file", str(path), f"cannot be read: {error}; a collector that starts without it rebuilds it"
        )
    except ManifestError, HistoryUnavailable, FileNotFoundError:
        return  # already reported by the audit of the history
    finally:
        database.close()
        history.close()


def _compare_sums(history: History, manifest: Manifest | None, indexed: dict[str, bytes], audit: Audit) -> None:
    """Report a finding if the index's counts for a manifest differ from those recomputed from its files."""
    if manifest is None:  # retention has removed it; the index will catch up
        return
    audit.checked["indexed spans"] += 1
    expected = {
        selection: msgspec.json.encode(counts) for selection, counts in history.read_selection_counts(manifest).items()
    }
    wrong = sorted(
        selection for selection in indexed.keys() | expected.keys() if indexed.get(selection) != expected.get(selection)
    )
    if wrong:
        detail = f"{len(wrong)} sums of the span that begins at {manifest.start} are not those of its files, the first of {wrong[0]}"
        audit.add_finding("sums_differ", FILE_NAME, detail)
