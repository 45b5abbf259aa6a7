"""Accumulate the collector's request counts as running totals with few, bounded labels, for Prometheus (pure).

Totals are kept per cell, which here means one set of label values.

There are no labels for hosts, partitions, addresses or storage nodes; only the collector's database has that detail.
The level of a count (a single attempt, or a call with its retries) selects the metric's name, so that nobody adds
levels together. Label sets beyond the limit are counted under ``_other``, so the totals stay correct, and are also
counted as overflow. A service has cells for 200 parts at most, whatever its ``parts_max``; the rest are in
``service/other``. The *published* parts, which a status page or a report names, are outside both limits.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from math import inf

from msgspec import structs

from collector.ledger.health_spans import GAP_SECONDS
from collector.ledger.part_sums import PartSums
from fivenines_core.model.resources import is_untrusted
from fivenines_core.wire import traffic
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS, Level, Source
from fivenines_core.wire.counts import BUCKETS, EMPTY, OUTCOMES, CountVector, count_vector_of, merge
from fivenines_core.wire.part import Part
from fivenines_core.wire.series import Health, PartReadings, Reading, Series, Unobserved

CELL_LABELS = ("vantage", "zone", "endpoint", "operation", "connection", "table", "recused")
MISSED_LABELS = ("vantage", "zone", "endpoint", "operation", "connection", "reason")
CELLS_MAX = 2000
"""The limit on label sets, for cells and for unobserved probes each. A cell has at most 7 counters and 13 buckets."""
OTHER = "_other"
TEXT_MAX = 100
"""The maximum length of a label value. Longer values are cut and end in ``…``."""

BOUNDS: tuple[str, ...] = (*(f"{bound / 1000:g}" for bound in LATENCY_BOUNDS_MS), "+Inf")
"""The ``le`` labels of the latency buckets, in seconds."""

NAMES: dict[tuple[str, str], tuple[str, str]] = {
    (Source.CANARY, Level.ATTEMPT): ("canary_probe_attempts", "canary_probe_duration_seconds"),
    (Source.CANARY, Level.CALL): ("canary_probe_calls", "canary_probe_call_duration_seconds"),
    (Source.CANARY, Level.CONFIRM): ("canary_confirm_probes", "canary_confirm_probe_duration_seconds"),
    (Source.CUSTOMER, Level.ATTEMPT): ("customer_attempts", "customer_attempt_duration_seconds"),
    (Source.CUSTOMER, Level.CALL): ("customer_calls", "customer_call_duration_seconds"),
    (Source.SERVER, Level.ATTEMPT): ("server_requests", "server_request_duration_seconds"),
    (Source.SERVER, Level.CALL): ("server_calls", "server_call_duration_seconds"),
    # No client sends these combinations. They are listed so that a client that did could not crash the metrics page.
    (Source.CUSTOMER, Level.CONFIRM): ("customer_confirm_attempts", "customer_confirm_attempt_duration_seconds"),
    (Source.SERVER, Level.CONFIRM): ("server_confirm_requests", "server_confirm_request_duration_seconds"),
}
"""The names of the counter (without ``_total``) and the histogram, by source and level."""
MISSED = "canary_probe_unobserved"
"""The name of the counter (without ``_total``) of planned probes that gave no usable result."""

Cell = tuple[str, ...]
"""The level, then the values of :data:`CELL_LABELS`."""
LEVEL = 0
LABEL_VALUES = slice(1, None)
SOURCE = LABEL_VALUES.start + CELL_LABELS.index("vantage")
_RESOURCE = LABEL_VALUES.start + CELL_LABELS.index("table")
Missed = tuple[str, ...]
"""The values of :data:`MISSED_LABELS`."""
type Sample = tuple[str, tuple[tuple[str, str], ...], int]
"""Metric name, labels (without those that are empty), value."""


@dataclass(slots=True)
class ChangedKeys:
    """The keys of the totals that an update has changed."""

    cells: set[Cell] = field(default_factory=set)
    missed: set[Missed] = field(default_factory=set)


@dataclass(slots=True)
class ExportTotals:
    """All exported totals.

    ``cells`` holds the outcome and latency counts of each label set. ``missed`` counts unobserved probes, which were
    planned but gave no usable result. ``hosts`` holds each host's latest health report, as (is untrusted, time).
    ``overflow`` counts updates that exceeded ``cells_max``, the limit on label sets.
    """

    cells: dict[Cell, CountVector] = field(default_factory=dict)
    missed: dict[Missed, int] = field(default_factory=dict)
    hosts: dict[str, tuple[bool, float]] = field(default_factory=dict)
    overflow: int = 0
    cells_max: int = CELLS_MAX
    _cell_of: dict[tuple[Series, bool], Cell] = field(default_factory=dict)
    _part_sums: dict[Series, PartSums] = field(default_factory=dict)
    _published_resources: frozenset[str] = frozenset()
    _published_cells: set[Cell] = field(default_factory=set)

    def set_published_parts(self, names: Iterable[str]) -> None:
        """Give these parts their own cells from now on. What they have added to ``other`` stays there."""
        self._published_resources = frozenset(map(_truncate, names))
        self._published_cells = {cell for cell in self.cells if cell[_RESOURCE] in self._published_resources}

    def update_health(self, host: str, reports: Iterable[Health], at: float) -> bool:
        """Record a host's health reports, and return True if the host is untrusted.

        If ``reports`` is empty, the host's previous report applies, for up to a minute. The ledger uses the same rule.

        A batch carries at most one report, so only the first is read.
        """
        was_untrusted, reported_at = self.hosts.get(host, (False, -inf))
        report = next(iter(reports), None)
        if report is None:
            return was_untrusted and at <= reported_at + GAP_SECONDS
        if report.at >= reported_at:
            self.hosts[host] = (report.untrusted, report.at)
        return report.untrusted

    def add_readings(self, readings: Iterable[Reading], *, untrusted: bool, changed: ChangedKeys | None = None) -> None:
        """Add readings to their cells, noting the cells in ``changed`` if it is given."""
        for reading in readings:
            cell = self._cell(reading.series, is_untrusted(reading.series, host_is_untrusted=untrusted))
            self.cells[cell] = merge(self.cells.get(cell, EMPTY), count_vector_of(reading))
            if changed is not None:
                changed.cells.add(cell)

    def add_parts(self, by_part: Iterable[PartReadings]) -> None:
        """Add a service's scraped counts. They reach their cells with the next :meth:`settle_parts`."""
        for parts in by_part:
            series = structs.replace(parts.series, host="", software_version=None)
            if series not in self._part_sums:
                self._part_sums[series] = PartSums(series, parts.at)
            self._part_sums[series].add(parts)

    def settle_parts(self, changed: ChangedKeys | None = None) -> None:
        """Bring the cells of parts up to date, noting them in ``changed`` if it is given."""
        for sums in self._part_sums.values():
            sums.keep_only(self._exported_parts(sums))
            self.add_readings(sums.readings(), untrusted=False, changed=changed)
        self._part_sums.clear()

    def _exported_parts(self, sums: PartSums) -> set[str]:
        """Return the parts that are published or have a cell already, and as many others as there is room for."""
        service = sums.series.resource
        prefix = str(Part(service, ""))
        # A part's ``table`` label is a text such as ``api/acme``. ``other`` and the published parts take up no room.
        of_source = (cell[_RESOURCE] for cell in self.cells if cell[SOURCE] == sums.series.source)
        taking_room = {resource for resource in of_source if resource.startswith(prefix)}
        taking_room -= {str(Part(service, traffic.OTHER))}
        taking_room -= self._published_resources
        exported = set()
        for part in sorted(sums.parts - {traffic.OTHER}):
            resource = _truncate(str(Part(service, part)))
            if resource in self._published_resources:
                exported.add(part)
            elif resource in taking_room or len(taking_room) < traffic.DEFAULT_PARTS_MAX:
                taking_room.add(resource)
                exported.add(part)
        return exported

    def add_unobserved(self, zone: str, unobserved: Iterable[Unobserved], changed: ChangedKeys | None = None) -> None:
        """Add planned probes that gave no usable result."""
        for probes in unobserved:
            values = (Source.CANARY, zone, probes.check, probes.operation, probes.connection, probes.reason)
            key = tuple(map(_truncate, values))
            if key not in self.missed and len(self.missed) >= self.cells_max:
                self.overflow += 1
                key = (Source.CANARY.value, OTHER, "", "", "", OTHER)
            self.missed[key] = self.missed.get(key, 0) + probes.count
            if changed is not None:
                changed.missed.add(key)

    def _cell(self, series: Series, untrusted: bool) -> Cell:
        """Return the cell for a series, or the ``_other`` cell if a new one would exceed the limit."""
        cache_key = (series, untrusted)
        cell = self._cell_of.get(cache_key)
        if cell is None:
            cell = cell_of(series, untrusted=untrusted)
            is_full = len(self.cells) - len(self._published_cells) >= self.cells_max
            if cell[_RESOURCE] in self._published_resources:
                self._published_cells.add(cell)
            elif is_full and cell not in self.cells:
                self.overflow += 1
                return (series.level.value, series.source.value, OTHER, OTHER, "", "", OTHER, _flag(untrusted))
            if len(self._cell_of) >= 20 * self.cells_max:  # many series share a cell, so the cache needs its own limit
                self._cell_of.clear()
            self._cell_of[cache_key] = cell
        return cell


def cell_of(series: Series, *, untrusted: bool) -> Cell:
    """Return the cell in which a series is counted."""
    return (
        series.level.value,
        series.source.value,
        _truncate(series.zone),
        _truncate(series.check or ""),
        series.operation.value,
        series.connection.value if series.connection else "",
        _truncate(series.resource),
        _flag(untrusted),
    )


def cell_samples(cell: Cell, counts: CountVector) -> Iterator[Sample]:
    """Yield a cell's non-zero outcome counters and, if latency was measured, its cumulative buckets."""
    counter, histogram = NAMES[cell[SOURCE], cell[LEVEL]]
    labels = labels_of(CELL_LABELS, cell[LABEL_VALUES])
    for outcome, count in zip(OUTCOMES, counts, strict=False):
        if count:
            yield f"{counter}_total", (*labels, ("outcome", outcome.value)), count
    latency = counts[len(OUTCOMES) :]
    if any(latency):
        cumulative = 0
        for i in range(BUCKETS):
            cumulative += latency[i]
            yield f"{histogram}_bucket", (*labels, ("le", BOUNDS[i])), cumulative


def missed_sample(key: Missed, count: int) -> Sample:
    """Return the counter sample for unobserved probes."""
    return f"{MISSED}_total", labels_of(MISSED_LABELS, key), count


def labels_of(names: Iterable[str], values: Iterable[str]) -> tuple[tuple[str, str], ...]:
    """Return the label pairs that have a value. Prometheus treats an empty label as absent."""
    return tuple((name, value) for name, value in zip(names, values, strict=True) if value)


def _flag(value: bool) -> str:
    return "true" if value else "false"


def _truncate(text: str) -> str:
    return text if len(text) <= TEXT_MAX else f"{text[: TEXT_MAX - 1]}…"
