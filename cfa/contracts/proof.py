"""Hold the rows from which a customer can recompute their figure (pure).

A month may have thousands, so they are stored as columns. Only a part, such as a tenant, has counts. Those of a whole
service would tell one customer how busy the others are, so its failures appear as seconds.
"""

from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, fields
from itertools import zip_longest

import numpy as np

from cfa.contracts.intervals import Grid
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.masks import masks_of
from cfa.uptime.requests.downtime import Array, overlap_seconds
from fivenines_core.model.spans import union
from fivenines_core.wire.traffic import TrafficSource

DIGITS = 9


@dataclass(frozen=True, slots=True, kw_only=True)
class ProofRow:
    """An interval or an event with a failure. A value that the contract's rule does not use is None."""

    service: str
    start: int
    seconds: int
    requests: float | None
    failed_requests: float | None
    excused_requests: float | None
    """The requests at the worst source, those that failed, and those of the failed ones that have an excuse."""
    checks_seconds: float
    """The unexcused downtime of the checks. Under a contract by intervals, it is that of all which hit everybody."""
    servers_seconds: float | None
    clients_seconds: float | None
    """Under fivenines' own figure, the unexcused downtime by each source of requests."""
    excuse: str
    is_counted: bool
    """False outside the contract's hours or its period. Such a row costs nothing, but makes an outage longer."""
    downtime_seconds: float
    recorded: str | None = None
    """The public reason of downtime that an operator has recorded. Its seconds are among the ``checks_seconds``."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProofSlots:
    """One source's slots of ten seconds that have requests or downtime, in the intervals that were counted by slots."""

    source: TrafficSource
    start: Sequence[int]
    requests: Sequence[float]
    failed_requests: Sequence[float]
    """Only those without an excuse."""
    downtime_seconds: Sequence[float]


@dataclass(frozen=True, slots=True, kw_only=True)
class Proof:
    """The columns of one service's or part's :class:`ProofRow`, in order of time. One that is not used is empty."""

    service: str
    start: Sequence[int]
    seconds: Sequence[int]
    requests: Sequence[float | None] = ()
    failed_requests: Sequence[float] = ()
    excused_requests: Sequence[float] = ()
    checks_seconds: Sequence[float]
    servers_seconds: Sequence[float] = ()
    clients_seconds: Sequence[float] = ()
    excuse: Sequence[str]
    is_counted: Sequence[bool]
    downtime_seconds: Sequence[float]
    recorded: Sequence[str] = ()
    slots: tuple[ProofSlots, ...] = ()
    period_requests: int | None = None
    elapsed_seconds: float | None = None
    """With ``interval: period``, all requests of the counted time, and how much of that time has passed."""
    seconds_by_line: Mapping[str, Sequence[float]] = field(default_factory=dict)
    """For several lines that are combined, the failed time of each. ``checks_seconds`` has the highest of all."""
    united_seconds: Sequence[float] = ()
    """If they are combined by intervals, the time in which any line's checks failed or its downtime was recorded."""

    def row_at(self, time: int) -> int | None:
        """Return the index of the row in which a time lies, if there is one."""
        index = bisect_right(self.start, time) - 1
        return index if index >= 0 and time < self.start[index] + self.seconds[index] else None

    def rows(self) -> Iterator[ProofRow]:
        """Yield the rows one by one."""
        names = [each.name for each in fields(ProofRow) if each.name != "service"]
        for values in zip_longest(*(getattr(self, name) for name in names)):
            yield ProofRow(service=self.service, **dict(zip(names, values, strict=True)))


def column(values: Array) -> list[float]:
    """Return numbers without floating-point noise."""
    numbers: list[float] = values.round(DIGITS).tolist()
    return numbers


def requests_column(requests: Array) -> list[float | None]:
    """Return the requests of some rows. Intervals without a failed request are not read, so their zero means unknown."""
    return [count or None for count in column(requests)]


def recorded_in(grid: Grid, evidence: UptimeEvidence) -> list[str]:
    """Return the recorded downtime that touches each row, in words for the customer, or nothing if no row has any."""
    texts = np.full(len(grid.start), "", object)
    for outage in evidence.outages:
        if record := outage.by_operator:
            text = f"Recorded downtime: {record.public_reason}" if record.public_reason else "Recorded downtime"
            texts[overlap_seconds([(record.start, record.end)], *grid) > 0] = text
    return texts.tolist() if any(texts) else []


def excuses_in(grid: Grid, evidence: UptimeEvidence) -> Array:
    """Return the excuse that touches each row, in words for the customer, or an empty text."""
    texts = np.full(len(grid.start), "", object)
    for excuse in evidence.excuses:
        if excuse.names_parts:  # it is about another customer's part
            continue
        text = "Planned work"
        if note := excuse.note:
            text = f"Excluded: {note.public_reason}" if note.public_reason else "Excluded"
        masks = masks_of(excuse, evidence.outages, evidence.failing_times)
        texts[overlap_seconds(union((mask.start, mask.end) for mask in masks), *grid) > 0] = text
    return texts
