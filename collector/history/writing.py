"""Write finished five-minute intervals of the ledger to its long-term history as Parquet files (shell).

Each file is read back and verified. Then the manifest is written. Readers ignore files that no manifest lists, so an
interrupted write has no effect.
"""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass, field

import pyarrow as pa

from collector.history import arrow, layout
from collector.history.arrow import DimensionCodes, IntervalSlice
from collector.history.manifest import Manifest, ManifestFile, SealedVersion
from collector.history.storage import HistoryStorage
from collector.ledger.columns import Table
from collector.ledger.file import HistoryUnavailable
from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS
from fivenines_core.wire.totals import Totals, merge_totals


@dataclass(frozen=True, slots=True)
class SealedTable:
    """The final counts of one interval, ready to write; the first column of ``table`` is a series id.

    An interval gets a new ``version`` whenever its counts are corrected; ``cause`` says why this one was made.
    """

    start: int
    version: int
    sealed_at: float
    cause: str
    table: Table
    slots: Totals = field(default_factory=lambda: Totals.empty("slots"))


@dataclass(frozen=True, slots=True)
class ChainPosition:
    """The position of a ledger's next manifest in the hash chain that links all its manifests.

    ``serial`` is the next manifest's number, and ``previous`` the digest of the manifest before it.
    """

    ledger: str
    serial: int
    previous: str


class HistoryWriter:
    """Writes one ledger's files. Methods block for as long as the storage takes."""

    def __init__(self, storage: HistoryStorage) -> None:
        self._storage = storage

    def write_hour(
        self,
        position: ChainPosition,
        hour: int,
        number: int,
        sealed: Sequence[SealedTable],
        dimensions: DimensionCodes,
        *,
        at: float,
    ) -> Manifest:
        """Write the files and manifest for versions of one hour's intervals.

        Raises :class:`HistoryUnavailable`; files written before that do not count, because no manifest lists them.
        """
        ordered = sorted(sealed, key=lambda version: (version.start, version.version))
        slices = [IntervalSlice(version.start, version.version, version.table) for version in ordered]
        stem = layout.hour_stem(hour, position.ledger, number)
        files = [
            self._write_verified("intervals", layout.intervals_path(hour, zone, stem), table, arrow.INTERVAL_GROUP_ROWS)
            for zone, table in arrow.build_interval_tables(dimensions, position.ledger, slices).items()
        ]
        for kind in layout.ROLLUPS:
            table = arrow.build_rollup_table(dimensions, position.ledger, kind, slices)
            files.append(
                self._write_verified(kind, layout.hourly_path(kind, hour, stem), table, arrow.ROLLUP_GROUP_ROWS)
            )
        slots = merge_totals([version.slots for version in ordered])
        if slots.key.size:
            table = arrow.build_slot_table(position.ledger, slots)
            path = layout.hourly_path("slots", hour, stem)
            files.append(self._write_verified("slots", path, table, arrow.ROLLUP_GROUP_ROWS))
        versions = tuple(
            SealedVersion(version.start, version.version, version.sealed_at, version.cause, version.table.shape[1])
            for version in ordered
        )
        path = layout.hour_manifest_path(hour, position.ledger, number)
        return self._write_manifest(path, position, hour, HOUR_SECONDS, number, versions, files, at)

    def write_day(
        self,
        position: ChainPosition,
        day: int,
        number: int,
        versions: Sequence[SealedVersion],
        rollups: dict[str, pa.Table],
        *,
        at: float,
    ) -> Manifest:
        """Write a day's roll-ups (from :meth:`collector.history.reading.History.build_day_rollups`) and their manifest."""
        files = [
            self._write_verified(
                kind, layout.daily_path(kind, day, position.ledger, number), table, arrow.ROLLUP_GROUP_ROWS
            )
            for kind, table in rollups.items()
        ]
        path = layout.day_manifest_path(day, position.ledger, number)
        return self._write_manifest(path, position, day, DAY_SECONDS, number, tuple(versions), files, at)

    def _write_verified(self, kind: str, path: str, table: pa.Table, group_rows: int) -> ManifestFile:
        data = arrow.encode(table, group_rows=group_rows)
        digest = hashlib.sha256(data).hexdigest()
        self._storage.write(path, data)
        if hashlib.sha256(self._storage.read(path)).hexdigest() != digest:
            raise HistoryUnavailable(f"{self._storage.address}: {path} differs from what was written")
        return ManifestFile(
            path=path,
            kind=kind,
            bytes=len(data),
            sha256=digest,
            rows=table.num_rows,
            sums=arrow.sum_count_columns(table),
        )

    def _write_manifest(  # noqa: PLR0917
        self,
        path: str,
        position: ChainPosition,
        start: int,
        seconds: int,
        number: int,
        versions: tuple[SealedVersion, ...],
        files: list[ManifestFile],
        at: float,
    ) -> Manifest:
        manifest = Manifest(
            ledger=position.ledger,
            serial=position.serial,
            previous=position.previous,
            start=start,
            seconds=seconds,
            number=number,
            written_at=at,
            versions=versions,
            parts=tuple(files),
        ).with_digest()
        self._storage.write(path, manifest.encode())
        return manifest
