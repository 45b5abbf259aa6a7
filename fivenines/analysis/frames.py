"""Turn the ledger's sums and the report's incidents into data frames (pure)."""

import datetime as dt
from collections.abc import Iterable, Sequence
from zoneinfo import ZoneInfo

import numpy as np
import pandas as pd

from cfa.reports.model.incidents import Outage, ReportedIncident
from cfa.reports.model.period import Period
from cfa.reports.model.report import source_name
from cfa.services.catalogue import ServiceCatalogue
from cfa.statistics.counting import good_and_bad, is_counted
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.part_detail import PartDetail
from fivenines_core.model.resources import service_of_key
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.totals import TotalKey, Totals

DIMENSIONS = ("service", "check", "location", "table")
PERIOD_FORMATS = {"day": "%Y-%m-%d", "week": "%G-W%V", "month": "%Y-%m"}
STEPS = ("5min", "hour", *PERIOD_FORMATS)
_NOT_COUNTED = -1
"""The number of the group whose rows are dropped."""
OUTAGE_COLUMNS = {
    "incident": "string",
    "episode": "int64",
    "service": "string",
    "checks": "object",
    "locations": "object",
    "title": "string",
    "severity": "string",
    "category": "string",
    "blip": "bool",
    "began_at": "time",
    "ended_at": "time",
    "paged_at": "time",
    "acknowledged_at": "time",
    "duration_seconds": "float64",
    "budget_burned": "float64",
}


class CountFrames:
    """Sums chunks of the ledger by the dimensions ``by`` and by steps of time, keeping only the sums.

    The caller reads the intervals that begin at ``starts``, and asks the ledger for the sums named by ``kind`` and
    ``parts``. If ``parts`` is ``large``, the ledger may add up a service's small parts, which is faster.

    A *group* is one combination of the values of ``by`` and a source, such as ``("shop", "canary")``. The groups are
    numbered as they appear, so that :meth:`add` sums only integers. :meth:`build` turns the numbers back into names.
    """

    def __init__(
        self, starts: range, zone: str, by: str | Sequence[str], every: str | None, inventory: Inventory
    ) -> None:
        self._by = [by] if isinstance(by, str) else list(dict.fromkeys(by))
        if unknown := [name for name in self._by if name not in DIMENSIONS]:
            raise ValueError(f"cannot group by {unknown[0]!r}: choose from {', '.join(DIMENSIONS)}")
        if every not in (None, *STEPS):
            raise ValueError(f"every cannot be {every!r}: choose from {', '.join(STEPS)}")
        self.starts, self._zone, self._every, self._inventory = starts, zone, every, inventory
        self.kind = "checks" if {"check", "location"}.intersection(self._by) else "tables"
        self.parts: PartDetail = "all" if "table" in self._by else "large"
        self.is_report_totals = self.kind == "tables" and every is None
        """True if the sums are those of a report: for the whole time, and not by check or location."""
        self._store = ServiceCatalogue(inventory.services).store
        self._groups: dict[tuple[str | None, ...], int] = {}
        self._chunks = [pd.DataFrame(columns=["start", "group", "good", "bad"], dtype="int64")]

    def add(self, totals: Totals) -> None:
        """Add ledger sums of the kind :attr:`kind`."""
        # ``totals.keys`` has the distinct keys, and ``totals.key`` has each row's index into them.
        group_of_key = np.array([self._group_of(key) for key in totals.keys], dtype=np.int64)
        groups = group_of_key[totals.key]
        good, bad = good_and_bad(totals)
        rows = pd.DataFrame({"start": self._step_starts(totals.start), "group": groups, "good": good, "bad": bad})
        has_counts = totals.counts.any(axis=0)
        self._chunks.append(_sum(rows[(groups != _NOT_COUNTED) & has_counts]))

    def _group_of(self, key: TotalKey) -> int:
        """Return the number of a key's group. A new group gets the next free number."""
        if not is_counted(key):
            return _NOT_COUNTED
        # Counts that name no service belong to the store.
        service = service_of_key(key) or self._store
        names = {"service": service, "check": key.check, "location": key.zone or None, "table": key.resource}
        group = (*(names[name] for name in self._by), source_name(key.source.value, key.level.value))
        return self._groups.setdefault(group, len(self._groups))

    def _step_starts(self, starts: Ints) -> Ints:
        """Return the start of the step that each of these intervals lies in."""
        if self._every is None:
            return np.zeros_like(starts)  # the whole time is one step
        if self._every == "5min":
            return starts
        distinct, indexes = np.unique(starts, return_inverse=True)
        return np.array([self._step_start(at) for at in distinct.tolist()], dtype=np.int64)[indexes]

    def _step_start(self, at: int) -> int:
        local = dt.datetime.fromtimestamp(at, ZoneInfo(self._zone))
        if self._every in PERIOD_FORMATS:
            return Period.parse(local.strftime(PERIOD_FORMATS[self._every]), self._zone).start
        # The local hour's start. Some time zones are not a whole number of hours from UTC.
        return at - 60 * local.minute

    def build(self) -> pd.DataFrame:
        """Return the frame, sorted by time and names. Its name columns are categorical."""
        if self.is_report_totals and self._by == ["service"]:
            self._add_unobserved_services()
        sums = _sum(pd.concat(self._chunks))
        names = pd.DataFrame(list(self._groups), columns=[*self._by, "source"], dtype="category")
        frame = names.take(sums["group"].to_numpy()).reset_index(drop=True)
        if self._every:
            frame.insert(0, "start", _to_times(sums["start"], self._zone))
        frame = frame.assign(good=sums["good"], bad=sums["bad"], requests=sums["good"] + sums["bad"])
        frame["availability"] = frame["good"] / frame["requests"]
        order = [*self._by, "source"]
        return frame.sort_values(["start", *order] if self._every else order, ignore_index=True)

    def _add_unobserved_services(self) -> None:
        """Give each configured service a row, as the report does. Its availability is NaN: unknown."""
        unobserved = self._inventory.services.keys() - {group[0] for group in self._groups}
        groups = [self._groups.setdefault((name, "canary"), len(self._groups)) for name in unobserved]
        self._chunks.append(pd.DataFrame({"start": 0, "group": groups, "good": 0, "bad": 0}, dtype="int64"))


def outage_frame(incidents: Iterable[ReportedIncident], span: Period) -> pd.DataFrame:
    """Return the outages that overlap ``span``, oldest first."""
    rows = [
        [_outage_value(incident, outage, column) for column in OUTAGE_COLUMNS]
        for incident in incidents
        for outage in incident.outages
        if not incident.folded_into and outage.overlaps(span.start, span.end)
    ]
    frame = typed_frame(rows, OUTAGE_COLUMNS, span.zone)
    return frame.sort_values(["began_at", "incident", "service"], ignore_index=True)


def _outage_value(incident: ReportedIncident, outage: Outage, column: str) -> object:
    if column == "title":  # an earlier episode may have had another cause
        return incident.title_during(outage)
    return getattr(outage if hasattr(outage, column) else incident, column)


def typed_frame(rows: Sequence[Sequence[object]], columns: dict[str, str], zone: str) -> pd.DataFrame:
    """Return a frame with these columns and types. The type ``time`` turns epoch seconds into local times."""
    times = [name for name, kind in columns.items() if kind == "time"]
    frame = pd.DataFrame(rows, columns=list(columns)).astype(columns | dict.fromkeys(times, "float64"))
    return frame.assign(**{name: _to_times(frame[name], zone) for name in times})


def _sum(rows: pd.DataFrame) -> pd.DataFrame:
    return rows.groupby(["start", "group"], as_index=False).sum()


def _to_times(seconds: pd.Series[float], zone: str) -> pd.Series[pd.Timestamp]:
    return pd.to_datetime((seconds * 1000).round(), unit="ms", utc=True).dt.as_unit("ms").dt.tz_convert(zone)
