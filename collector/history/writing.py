"""Write sealed ledger intervals to the history as Parquet files (shell).

Each file is read back and verified. The manifest that lists the files is written last, and only then do they count.
"""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass

import pyarrow as pa

from collector.history import arrow, layout
from collector.history.arrow import Dimensions, Slice
from collector.history.manifest import HistoryUnavailable, Manifest, Part, SealedVersion
from collector.history.store import Store
from collector.ledger.columns import Table


@dataclass(frozen=True, slots=True)
class SealedTable:
    """A sealed version of an interval, ready to write; the first column of ``table`` is a series id."""

    start: int
    version: int
    sealed_at: float
    cause: str
    table: Table


@dataclass(frozen=True, slots=True)
class Place:
    """The position of a ledger's next manifest in its chain: its serial number and the digest of the previous one."""

    ledger: str
    serial: int
    previous: str


class HistoryWriter:
    """Writes one ledger's files. Methods block for as long as the store takes."""

    def __init__(self, store: Store) -> None:
        self._store = store

    def write_hour(
        self, place: Place, hour: int, number: int, sealed: Sequence[SealedTable], dimensions: Dimensions, *, at: float
    ) -> Manifest:
        """Write the files and manifest for versions of one hour's intervals.

        Raises :class:`HistoryUnavailable`; files written before that do not count, because no manifest lists them.
        """
        ordered = sorted(sealed, key=lambda version: (version.start, version.version))
        slices = [Slice(version.start, version.version, version.table) for version in ordered]
        stem = layout.hour_stem(hour, place.ledger, number)
        parts = [
            self._put("intervals", layout.intervals(hour, zone, stem), table, arrow.INTERVAL_GROUP_ROWS)
            for zone, table in arrow.interval_tables(dimensions, place.ledger, slices).items()
        ]
        for kind in layout.ROLLUPS:
            table = arrow.rollup_table(dimensions, place.ledger, kind, slices)
            parts.append(self._put(kind, layout.hourly(kind, hour, stem), table, arrow.ROLLUP_GROUP_ROWS))
        versions = tuple(
            SealedVersion(version.start, version.version, version.sealed_at, version.cause, version.table.shape[1])
            for version in ordered
        )
        path = layout.hour_manifest(hour, place.ledger, number)
        return self._finish(path, place, hour, layout.HOUR_SECONDS, number, versions, parts, at)

    def write_day(
        self,
        place: Place,
        day: int,
        number: int,
        versions: Sequence[SealedVersion],
        rollups: dict[str, pa.Table],
        *,
        at: float,
    ) -> Manifest:
        """Write a day's roll-ups (from :meth:`collector.history.reading.History.day_rollups`) and their manifest."""
        parts = [
            self._put(kind, layout.daily(kind, day, place.ledger, number), table, arrow.ROLLUP_GROUP_ROWS)
            for kind, table in rollups.items()
        ]
        path = layout.day_manifest(day, place.ledger, number)
        return self._finish(path, place, day, layout.DAY_SECONDS, number, tuple(versions), parts, at)

    def _put(self, kind: str, path: str, table: pa.Table, group_rows: int) -> Part:
        data = arrow.encode(table, group_rows=group_rows)
        digest = hashlib.sha256(data).hexdigest()
        self._store.write(path, data)
        if hashlib.sha256(self._store.read(path)).hexdigest() != digest:
            raise HistoryUnavailable(f"{self._store.address}: {path} came back different from what was written")
        return Part(path=path, kind=kind, bytes=len(data), sha256=digest, rows=table.num_rows, sums=arrow.sums(table))

    def _finish(  # noqa: PLR0917
        self,
        path: str,
        place: Place,
        start: int,
        seconds: int,
        number: int,
        versions: tuple[SealedVersion, ...],
        parts: list[Part],
        at: float,
    ) -> Manifest:
        manifest = Manifest(
            ledger=place.ledger,
            serial=place.serial,
            previous=place.previous,
            start=start,
            seconds=seconds,
            number=number,
            written_at=at,
            versions=versions,
            parts=tuple(parts),
        ).signed()
        self._store.write(path, manifest.encode())
        return manifest
