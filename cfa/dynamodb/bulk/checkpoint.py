"""Save the per-table request counts and their incidents to disk, and restore them after a restart (shell).

A checkpoint is a folder of files. It records the position (cursor) in the collector's feed up to which counts are
included, and later entries are read from the feed again. The counts of the rolling windows consist of immutable chunks,
so each chunk is written only once, to its own file.

A checkpoint first writes the new chunks and the state of the failure test. It then replaces ``manifest.bin``, which
holds the incidents and lists all the other files. A crash at any point therefore leaves either the previous checkpoint
or the new one intact.
"""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import msgspec
from numpy.typing import NDArray

from cfa.dynamodb.bulk.array_file import read_arrays, write_arrays
from cfa.dynamodb.tables.block import RowBlock
from cfa.dynamodb.tables.columns import PackedColumn
from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.rings import SlotChunk, Slots
from cfa.migrations.readers.checkpoints import upgrade_manifest

VERSION = 4
MANIFEST = "manifest.bin"


class _SavedBlock(msgspec.Struct, frozen=True):
    """The manifest's entry for the rolling windows of one ``RowBlock``."""

    rows: int
    now: int
    chunks_made: int = msgspec.field(name="made")
    slots: list[dict[int, list[str]]]
    """For each segment of the windows, the files of each slot's chunks."""

    def chunk_files(self) -> set[str]:
        return {file for segment in self.slots for files in segment.values() for file in files}


class _Manifest(msgspec.Struct, frozen=True):
    """The content of ``manifest.bin``. ``cursor``, ``received_at`` and ``at`` are those of the ``CounterSet``."""

    version: int
    cursor: int
    received_at: float
    at: int | None
    names_file: str = msgspec.field(name="names")
    evidence_file: str = msgspec.field(name="state")
    """The state of the failure test: the arrays of ``tables``, followed by those of ``rollups``."""
    incidents: dict[str, Any]
    tables: _SavedBlock
    """The counts of single tables."""
    rollups: _SavedBlock
    """The totals of their groups."""

    def reusable_files(self) -> set[str]:
        """Return the files that never change, so that the next checkpoint need not write them again."""
        return {self.names_file, *self.tables.chunk_files(), *self.rollups.chunk_files()}


class CheckpointFolder:
    """A folder that holds at most one checkpoint."""

    def __init__(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self._folder = folder
        self._written: set[str] = set()

    # --- Writing ---

    def write(self, counter_set: CounterSet, incidents: dict[str, Any]) -> None:
        """Write a checkpoint. Call it only right after an evaluation (tick), when no counts are pending.

        Raises ``OSError``, in which case the previous checkpoint remains valid.
        """
        names_file = self._write_names(counter_set)
        tables = self._write_block("tables", counter_set.tables)
        rollups = self._write_block("rollups", counter_set.rollups)
        evidence_file = self._write_evidence(counter_set)
        manifest = _Manifest(
            version=VERSION,
            cursor=counter_set.cursor,
            received_at=counter_set.received_at,
            at=counter_set.at,
            names_file=names_file,
            evidence_file=evidence_file,
            incidents=incidents,
            tables=tables,
            rollups=rollups,
        )
        write_arrays(self._folder / MANIFEST, manifest, [])
        self._delete_unneeded({MANIFEST, evidence_file, *manifest.reusable_files()})

    def set_aside(self, folder: Path) -> None:
        """Move all files to ``folder`` and start again with an empty folder."""
        self._folder.rename(folder)
        self._folder.mkdir(parents=True)
        self._written = set()

    def _write_names(self, counter_set: CounterSet) -> str:
        """Write the table names and each series' row, unless their number is unchanged; return the file's name."""
        table_index = counter_set.table_index
        name = f"names-{len(table_index.tables)}-{table_index.series}.bin"
        if name not in self._written:
            write_arrays(self._folder / name, [table_index.tables, table_index.vantage], [table_index.row_of_series])
            self._written.add(name)
        return name

    def _write_evidence(self, counter_set: CounterSet) -> str:
        name = f"state-{counter_set.cursor}-{counter_set.at}.bin"
        arrays = [*counter_set.tables.evidence_arrays(), *counter_set.rollups.evidence_arrays()]
        write_arrays(self._folder / name, None, arrays)
        return name

    def _write_block(self, name: str, block: RowBlock) -> _SavedBlock:
        """Write the window counts of the tables or of their group totals, and return their manifest entry."""
        slot_files = [
            {slot: [self._write_chunk(name, chunk) for chunk in chunks] for slot, chunks in slots.items() if chunks}
            for slots in block.rings.slots
        ]
        return _SavedBlock(rows=block.rows, now=block.rings.now, chunks_made=block.rings.chunks_made, slots=slot_files)

    def _write_chunk(self, block: str, chunk: SlotChunk) -> str:
        """Write which columns the chunk has, and the three arrays of each; return the file's name."""
        name = f"{block}-{chunk.number}.part"
        if name not in self._written:
            has_column = [column is not None for column in chunk.columns]
            arrays: list[NDArray[Any]] = []
            for column in chunk.columns:
                if column is not None:
                    arrays += [column.narrow, column.rows, column.extra]
            write_arrays(self._folder / name, has_column, arrays)
            self._written.add(name)
        return name

    def _delete_unneeded(self, needed: set[str]) -> None:
        for path in self._folder.iterdir():
            if path.name not in needed:
                path.unlink(missing_ok=True)
        self._written &= needed

    # --- Reading ---

    def read(self, counter_set: CounterSet) -> dict[str, Any] | None:
        """Load the checkpoint into a new counter set; return the state of its incidents, or None if absent.

        Raises ``OSError``, or ``ValueError`` if it is damaged or of an unsupported version.
        """
        if not (self._folder / MANIFEST).exists():
            return None
        manifest = self._read_manifest()
        self._restore_names(counter_set, manifest.names_file)
        _, arrays = read_arrays(self._folder / manifest.evidence_file)
        evidence = iter(arrays)  # each block takes its own arrays, and leaves the rest
        self._restore_block("tables", counter_set.tables, manifest.tables, evidence)
        self._restore_block("rollups", counter_set.rollups, manifest.rollups, evidence)
        counter_set.resume(manifest.cursor, manifest.received_at, manifest.at)
        self._written = manifest.reusable_files()
        return manifest.incidents

    def _read_manifest(self) -> _Manifest:
        values, _ = read_arrays(self._folder / MANIFEST)
        if values.get("version") in range(1, VERSION):
            upgrade_manifest(values)
        elif values.get("version") != VERSION:
            raise ValueError(f"a checkpoint of version 1 to {VERSION} is needed")
        return msgspec.convert(values, _Manifest)

    def _restore_names(self, counter_set: CounterSet, file: str) -> None:
        (tables, sources), (row_of_series,) = read_arrays(self._folder / file)
        counter_set.table_index.restore(tables, sources, row_of_series)
        counter_set.reserve()

    def _restore_block(self, name: str, block: RowBlock, saved: _SavedBlock, evidence: Iterator[NDArray[Any]]) -> None:
        if saved.rows != block.rows:
            raise ValueError(f"{saved.rows} rows of {name} were saved, but their names give {block.rows}")
        block.restore_evidence(evidence)
        slots: list[Slots] = [
            {slot: [self._read_chunk(chunk) for chunk in chunks] for slot, chunks in segment_slots.items()}
            for segment_slots in saved.slots
        ]
        block.rings.restore(saved.now, slots, saved.chunks_made, saved.rows)

    def _read_chunk(self, name: str) -> SlotChunk:
        has_column, arrays = read_arrays(self._folder / name)
        remaining = iter(arrays)
        columns = tuple(
            PackedColumn(narrow=next(remaining), rows=next(remaining), extra=next(remaining)) if present else None
            for present in has_column
        )
        # The chunk's number is in its file's name, such as ``tables-17.part``.
        number = int(Path(name).stem.rpartition("-")[2])
        return SlotChunk(number, columns)
