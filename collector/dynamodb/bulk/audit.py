"""Check the integrity of the folder in which the collector stores bulk counters (shell).

The audit reads the write-ahead log, the checkpoint and the Parquet files of finished (*sealed*) intervals. An interval
has one file per *version*, and late counts add a version. The audit also collects the senders' batch numbers, so that
the caller can find missing batches.

It only reads, so a collector may be running. An incomplete record at the very end of the log is not reported: a crash
can leave one, and its data was never acknowledged.
"""

from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from collector.audit.ledger import Senders
from collector.audit.report import Audit, find_gaps
from collector.dynamodb.bulk import checkpoint
from collector.dynamodb.bulk.admission import Admission, AdmissionLimits
from collector.dynamodb.bulk.log import RECORD, is_damage, read_record_length
from collector.dynamodb.bulk.sealed import COLUMN_OF, SEALED_NAME
from fivenines_core.dynamodb.column_batch import FrameError, decode

TRIES = 3
"""The number of attempts to read the checkpoint, which a running collector may replace at any moment."""


def audit_counters(folder: Path, audit: Audit, senders: Senders) -> None:
    """Check a collector's ``counters`` folder, if it exists, and add the batch numbers in it to ``senders``."""
    if not folder.exists():
        return
    _check_sealed_files(folder / "sealed", audit)
    admission, first_segment = _load_checkpoint(folder, audit)
    paths = sorted(folder.glob("log-*.bin"))
    for path in paths:
        is_last = path == paths[-1]
        for frame in _read_frames(path, audit, is_last=is_last):
            audit.checked["counter_records"] += 1
            try:
                decoded = decode(frame)
                if admission is not None and int(path.stem.removeprefix("log-")) >= first_segment:
                    admission.replay(decoded, frame)
            except (FrameError, ValueError, KeyError, IndexError) as error:
                audit.add_finding("damaged_row", str(path), f"a record that cannot be read: {error}")
    if admission is None:
        return
    for sender in admission.senders.by_name.values():
        senders.setdefault((f"{sender.host} (counters)", sender.boot), []).extend(sender.seen)


def _read_frames(path: Path, audit: Audit, *, is_last: bool) -> Iterator[bytes]:
    try:
        data = path.read_bytes()
    except FileNotFoundError:
        return  # a running collector no longer keeps it
    audit.checked["files"] += 1
    offset = 0
    while offset < len(data):
        length = read_record_length(data, offset)
        if length is None:
            if not is_last or is_damage(data, offset):
                audit.add_finding("damaged_file", str(path), f"damaged at byte {offset}")
            return
        yield data[offset + RECORD.size : offset + RECORD.size + length]
        offset += RECORD.size + length


def _load_checkpoint(folder: Path, audit: Audit) -> tuple[Admission | None, int]:
    """Return the checkpoint's state (None if it is unreadable) and the first log segment that it does not cover."""
    for attempt in range(TRIES):
        paths = sorted(folder.glob("state-*.bin"))
        if not paths:
            return Admission(AdmissionLimits(series_max=2**32)), 1
        path = paths[-1]
        try:
            state = checkpoint.read_state(path.read_bytes())
            path = folder / state.names
            admission = checkpoint.restore(state, path.read_bytes(), AdmissionLimits(series_max=2**32), {})
        except FileNotFoundError as error:
            if attempt + 1 == TRIES:
                audit.add_finding("file_missing", str(path), str(error))
        except (ValueError, OSError) as error:
            audit.add_finding("damaged_file", str(path), str(error))
            break
        else:
            audit.checked["files"] += 2  # the state and its file of names
            return admission, state.segment
    return None, 0


def _check_sealed_files(folder: Path, audit: Audit) -> None:
    """Check that every version is readable and sorted, that none is missing, and that counts never shrink."""
    versions: dict[int, list[tuple[int, int, Path]]] = defaultdict(list)
    for path in sorted(folder.glob("*.parquet")):
        if match := SEALED_NAME.fullmatch(path.name):
            versions[int(match[1])].append((int(match[2]), int(match[3]), path))
        else:
            audit.add_finding("unknown_file", str(path), "not a sealed interval's name")
    for start, files in versions.items():
        for first, last in find_gaps(version for version, _, _ in files):
            audit.add_finding("version_missing", f"{folder}, interval {start}", f"versions {first}–{last} are missing")
        through_before = 0
        total_before = 0
        for version, through, path in sorted(files):
            total = _check_sealed_file(path, start, version, audit)
            if total is None:
                continue
            if through < through_before or total < total_before:
                audit.add_finding(
                    "sums_differ", str(path), "it has lower counts or an earlier cursor than the previous version"
                )
            through_before = through
            total_before = total


def _check_sealed_file(path: Path, start: int, version: int, audit: Audit) -> int | None:
    """Check one sealed file and return the sum of its counts; None if it cannot be read."""
    try:
        table = pq.read_table(path, use_threads=False)
    except FileNotFoundError:
        return None  # retention deleted it meanwhile
    except (OSError, pa.ArrowException) as error:
        audit.add_finding("damaged_file", str(path), f"cannot be read: {error}")
        return None
    audit.checked["files"] += 1
    audit.checked["counter_versions"] += 1
    audit.checked["counter_rows"] += table.num_rows
    series = table["series"].to_numpy().astype(np.int64)
    counts = [table[name].to_numpy() for name in COLUMN_OF.values() if name in table.column_names]
    if np.any(np.diff(series) <= 0) or any(len(column) and column.min() < 0 for column in counts):
        audit.add_finding("damaged_row", str(path), "rows out of order, or twice, or a count below zero")
    if np.any(table["start"].to_numpy() != start) or np.any(table["version"].to_numpy() != version):
        audit.add_finding("sums_differ", str(path), "its rows are of another interval or version than its name")
    return sum(int(column.sum()) for column in counts)
