"""Choose which Parquet files of the history to read for a query (pure).

The history may hold several *versions* of a five-minute interval, because late data or a correction is written as a new
version in a new file. A query must read each interval exactly once: at its newest version, or at the newest up to a
requested one. For example, if 13:05 was corrected, it is read from the second file of that hour, and the other
intervals from the first.

A *manifest* lists the files of one hour or day, and the versions that they hold. *Roll-ups* are files with summed
counts. Daily roll-ups are preferred to hourly ones where they are up to date.
"""

from collections.abc import Collection, Iterable
from dataclasses import dataclass, field

from collector.history.layout import day_of, hour_of
from collector.history.manifest import Manifest, SealedVersion
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS

Wanted = dict[int, int]
"""The version to read of each interval, by interval start."""


@dataclass(frozen=True, slots=True)
class PlannedRead:
    """A planned read of one manifest's files.

    ``wanted`` gives the version to read of each interval. ``whole`` is true if the files hold nothing else, so that
    their rows need no filtering.
    """

    manifest: Manifest
    wanted: Wanted
    whole: bool


@dataclass(slots=True)
class ManifestCatalog:
    """All manifests of a history, indexed by ledger and time; those whose files retention removed are left out."""

    manifests: dict[str, Manifest] = field(default_factory=dict)
    """The manifests by path."""
    _versions: dict[str, dict[int, dict[int, dict[int, Manifest]]]] = field(default_factory=dict)
    """Ledger → day → start → version → the hour's manifest."""
    _newest: dict[tuple[str, int], Wanted] = field(default_factory=dict)
    """Ledger and day → the newest version of each of the day's intervals."""
    _days: dict[tuple[str, int], list[tuple[Manifest, Wanted]]] = field(default_factory=dict)
    """Ledger and day → the day's roll-up manifests and the versions that each holds, oldest first."""

    def add(self, path: str, manifest: Manifest) -> None:
        """Add a manifest to the catalog."""
        self.manifests[path] = manifest
        if manifest.seconds == DAY_SECONDS:
            days = self._days.setdefault((manifest.ledger, manifest.start), [])
            days.append((manifest, {sealed.start: sealed.version for sealed in manifest.versions}))
            days.sort(key=lambda entry: entry[0].number)
            return
        day = day_of(manifest.start)
        by_start = self._versions.setdefault(manifest.ledger, {}).setdefault(day, {})
        newest = self._newest.setdefault((manifest.ledger, day), {})
        for sealed in manifest.versions:
            by_start.setdefault(sealed.start, {})[sealed.version] = manifest
            newest[sealed.start] = max(newest.get(sealed.start, 0), sealed.version)

    def without(self, paths: Collection[str]) -> ManifestCatalog:
        """Return a new catalog that lacks some manifests. This one stays whole for the queries that are using it."""
        catalog = ManifestCatalog()
        for path, manifest in self.manifests.items():
            if path not in paths:
                catalog.add(path, manifest)
        return catalog

    def ledgers(self) -> list[str]:
        """Return the names of the ledgers that have files in the history."""
        return sorted(self._versions)

    def newest_version(self, ledger: str, start: int, max_version: int | None = None) -> int:
        """Return an interval's newest version up to ``max_version``; 0 if there is none."""
        versions = self._versions.get(ledger, {}).get(day_of(start), {}).get(start, {})
        return max((version for version in versions if max_version is None or version <= max_version), default=0)

    def starts(self, ledger: str, first: int, end: float) -> list[int]:
        """Return the starts of the history's intervals in ``[first, end)``."""
        days = self._versions.get(ledger, {})
        return sorted(s for day in days if first - DAY_SECONDS < day < end for s in days[day] if first <= s < end)

    def plan_hours(self, ledger: str, wanted: Wanted) -> list[PlannedRead]:
        """Return the reads of hourly files that cover ``wanted``."""
        by_serial: dict[int, PlannedRead] = {}
        by_day = self._versions.get(ledger, {})
        for start, version in wanted.items():
            manifest = by_day.get(day_of(start), {}).get(start, {}).get(version)
            if manifest is not None:
                by_serial.setdefault(manifest.serial, PlannedRead(manifest, {}, whole=False)).wanted[start] = version
        return [PlannedRead(read.manifest, read.wanted, _covers_whole_manifest(read)) for read in by_serial.values()]

    def plan_rollups(
        self, ledger: str, first: int, end: float, max_version: int | None, leave: frozenset[int]
    ) -> list[PlannedRead]:
        """Return the roll-up reads for ``[first, end)``, skipping the intervals in ``leave``.

        A daily roll-up is used where it holds the wanted versions, and hourly ones otherwise.
        """
        reads: list[PlannedRead] = []
        for day in sorted(self._versions.get(ledger, {})):
            if not first - DAY_SECONDS < day < end:
                continue
            wanted = self._select_versions(ledger, day, max_version)
            if first <= day and day + DAY_SECONDS <= end and leave.isdisjoint(wanted):
                in_span = wanted  # the usual case of a whole day needs no filtering
            else:
                in_span = {start: wanted[start] for start in wanted if first <= start < end and start not in leave}
            newest_first = reversed(self._days.get((ledger, day), ()))
            daily = next((manifest for manifest, held in newest_first if held == wanted), None)
            if daily is None:
                reads += self.plan_hours(ledger, in_span)
            elif in_span:
                reads.append(PlannedRead(daily, in_span, whole=len(in_span) == len(wanted)))
        return reads

    def _select_versions(self, ledger: str, day: int, max_version: int | None) -> Wanted:
        if max_version is None:
            return self._newest[ledger, day]
        starts = self._versions[ledger][day]
        return {start: version for start in starts if (version := self.newest_version(ledger, start, max_version))}

    def day_is_due(self, ledger: str, day: int) -> bool:
        """Return whether a day is complete and no daily roll-up holds its newest versions yet."""
        newest = self._newest.get((ledger, day), {})
        complete = len(newest) == DAY_SECONDS // INTERVAL_SECONDS
        return complete and all(held != newest for _, held in self._days.get((ledger, day), ()))

    def newest_of_day(self, ledger: str, day: int) -> list[SealedVersion]:
        """Return the newest version of each of a day's intervals, for the manifest of its roll-up."""
        newest = []
        for start, version in sorted(self._newest.get((ledger, day), {}).items()):
            held = self._versions[ledger][day][start][version].versions
            newest.append(next(sealed for sealed in held if (sealed.start, sealed.version) == (start, version)))
        return newest

    def next_number(self, ledger: str, start: int, seconds: int) -> int:
        """Return the number of the next file of an hour or a day."""
        return 1 + max((m.number for m in self.list_manifests(ledger, start, seconds)), default=0)

    def list_manifests(self, ledger: str, start: int, seconds: int) -> list[Manifest]:
        """Return all manifests of an hour or a day, oldest first."""
        if seconds == DAY_SECONDS:
            return [manifest for manifest, _ in self._days.get((ledger, start), ())]
        by_start = self._versions.get(ledger, {}).get(day_of(start), {})
        by_serial: dict[int, Manifest] = {}
        for interval_start, by_version in by_start.items():
            if hour_of(interval_start) == start:
                by_serial |= {manifest.serial: manifest for manifest in by_version.values()}
        return [by_serial[serial] for serial in sorted(by_serial)]

    def days(self, ledger: str) -> Iterable[int]:
        """Return the starts of the days that have any data."""
        return sorted(self._versions.get(ledger, {}))


def _covers_whole_manifest(read: PlannedRead) -> bool:
    """Return whether all of a manifest's versions are wanted. The lengths differ if it has two of one interval."""
    held = read.manifest.versions
    return len(held) == len(read.wanted) and {sealed.start: sealed.version for sealed in held} == read.wanted
