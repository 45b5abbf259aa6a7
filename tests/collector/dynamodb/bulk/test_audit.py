"""``fivenines ledger verify`` checks the counters' folder, and names any damaged file."""

from collections.abc import Callable
from pathlib import Path

import pyarrow.parquet as pq
import pytest

from collector.audit.report import Audit
from collector.dynamodb.bulk.audit import audit_counters
from tests.collector.dynamodb.bulk.frames import NOW, counts, names, open_storage

HOST = "az1-a"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A store with a sealed interval of two versions, a checkpoint, and a log that goes on behind it."""
    storage = open_storage(tmp_path)
    storage.apply([names(HOST, range(4))], at=NOW)
    for version in (1, 2):
        storage.apply([counts(HOST, version, NOW, {"success": {0: 5, 3: 1}})], at=NOW)
        start = next(iter(storage.admission.open_intervals))
        storage.finish_sealing(storage.seal(start, *storage.begin_sealing(start)))
    kept = storage.begin_checkpoint(forget_before=0)
    storage.write_checkpoint(kept)
    storage.finish_checkpoint(kept, feed_bytes=10**9)
    storage.apply([counts(HOST, 3, NOW + 300, {"timeout": {1: 2}})], at=NOW)
    storage.close()
    return tmp_path


def audited(folder: Path) -> tuple[Audit, dict[tuple[str, str], list[tuple[int, int]]]]:
    audit, senders = Audit(), {}
    audit_counters(folder, audit, senders)
    return audit, senders


def test_an_intact_folder_has_no_findings(folder: Path, tmp_path: Path) -> None:
    """Batches after the checkpoint are checked too. Neither a torn tail nor a missing folder is a finding."""
    audit, senders = audited(folder)
    assert audit.findings == []
    assert audit.checked == {"files": 6, "counter_records": 4, "counter_versions": 2, "counter_rows": 4}
    assert senders == {(f"{HOST} (counters)", "b1"): [(1, 3)]}
    newest = max(folder.glob("log-*.bin"))
    newest.write_bytes(newest.read_bytes() + b"5NL1 and so on")
    assert audited(folder)[0].findings == []
    assert audited(tmp_path / "elsewhere")[0].checked == {}


def flip(path: Path) -> None:
    data = bytearray(path.read_bytes())
    data[len(data) // 2] ^= 1
    path.write_bytes(data)


def swap(folder: Path) -> None:
    """The first version's rows under the second one's name."""
    first, second = sorted(folder.glob("sealed/*.parquet"))
    second.write_bytes(first.read_bytes())


@pytest.mark.parametrize(
    ("damage", "kind"),
    [
        (lambda folder: flip(min(folder.glob("log-*.bin"))), "damaged_file"),
        (lambda folder: flip(next(folder.glob("state-*.bin"))), "damaged_file"),
        (lambda folder: flip(next(folder.glob("names-*.bin"))), "damaged_file"),
        (lambda folder: next(folder.glob("names-*.bin")).unlink(), "file_missing"),
        (lambda folder: next(folder.glob("sealed/*-v1-*.parquet")).unlink(), "version_missing"),
        (lambda folder: next(folder.glob("sealed/*-v2-*.parquet")).write_bytes(b"PAR1"), "damaged_file"),
        (swap, "sums_differ"),
        (lambda folder: (folder / "sealed" / "mine.parquet").write_bytes(b""), "unknown_file"),
    ],
)
def test_each_kind_of_damage_is_named_with_its_file(folder: Path, damage: Callable[[Path], object], kind: str) -> None:
    damage(folder)
    found = audited(folder)[0].findings
    assert kind in {one.kind for one in found}
    assert all(str(folder) in one.place for one in found)


def test_a_later_version_with_lower_counts_is_found(folder: Path) -> None:
    second = next(folder.glob("sealed/*-v2-*.parquet"))
    pq.write_table(pq.read_table(second).slice(1), second)
    assert [finding.kind for finding in audited(folder)[0].findings] == ["sums_differ"]
