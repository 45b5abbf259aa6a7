"""Count a log's requests by host, route and user agent, and find those with most of the downtime (pure).

Each host, route and user agent is a *kind* of request, so every request is of up to three kinds.
"""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence

import numpy as np

from cfa.reports.model.failing_kinds import FailingKind
from collector.logs.judging import Requests
from collector.logs.labels import as_label
from collector.logs.lines.columns import NOT_READ, Column, ParsedLines
from collector.logs.lines.log_format import HOST, PATH, USER_AGENT
from collector.logs.verdicts import FAILURES, Verdict, have_verdict
from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.model.routes import VALUE_LENGTH_MAX, routes_of
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.interval import INTERVAL_SECONDS

ROWS_OF_EACH_FIELD = 3
LEAST_SHARE = 0.01
VALUES_MAX = 100_000
"""If more values of a field have succeeded, the rarer half is forgotten."""
AGENT_LENGTH_MAX = 160


class KindTally:
    """The failures and the successes of a log, by kind."""

    def __init__(self) -> None:
        self._fields = [_FieldTally(field) for field in (HOST, PATH, USER_AGENT)]

    def add(self, lines: ParsedLines, requests: Requests) -> None:
        """Add some lines. Those that have failed must have their path."""
        has_failed = have_verdict(requests.verdict, FAILURES)
        is_good = requests.verdict == Verdict.GOOD
        starts = (requests.ended_at[has_failed] // INTERVAL_SECONDS).astype(np.int64) * INTERVAL_SECONDS
        for tally in self._fields:
            column = lines.columns[tally.field]
            tally.add_failures(column.where(has_failed), starts)
            tally.add_successes(column.where(is_good))

    def worst(self, costs: Mapping[int, float], downtime_seconds: float) -> list[FailingKind]:
        """Return the kinds with the largest shares of the downtime, the largest first.

        ``costs`` has the seconds that one failure costs in each interval of the period, by its start.
        """
        kinds = [kind for tally in self._fields for kind in tally.worst(costs, downtime_seconds)]
        return sorted(kinds, key=lambda kind: (-round(kind.downtime_share, 2), kind.successes))


class _FieldTally:
    """The requests by their value in one field. In place of a path, the value is its route."""

    def __init__(self, field: str) -> None:
        self.field = field
        self._failures = Counter[tuple[str, int]]()
        """By value, and by the start of their interval."""
        self._successes = Counter[str]()
        self._all_successes = 0
        self._successes_are_estimated = False

    def add_failures(self, column: Column, starts: Ints) -> None:
        values = self._values_in(column)
        of_lines = (values[index] for index in column.indexes.tolist())
        self._failures.update(zip(of_lines, starts.tolist(), strict=True))

    def add_successes(self, column: Column) -> None:
        self._all_successes += len(column.indexes)
        counts = np.bincount(column.indexes)
        if NOT_READ in column.values:
            # In a large log, only a sample of the successes has its path. Those stand for the others.
            self._successes_are_estimated = True
            counts[column.values.index(NOT_READ)] = 0
            counts = counts * len(column.indexes) // max(1, int(counts.sum()))
        for value, count in zip(self._values_in(column), counts.tolist(), strict=True):
            self._successes[value] += count
        if len(self._successes) > VALUES_MAX:
            self._successes = Counter(dict(self._successes.most_common(VALUES_MAX // 2)))
            self._successes_are_estimated = True

    def worst(self, costs: Mapping[int, float], downtime_seconds: float) -> list[FailingKind]:
        in_period = {(value, start): count for (value, start), count in self._failures.items() if start in costs}
        intervals_by_value = Counter(value for value, _ in in_period)
        names = self._names_of([value for value, _ in intervals_by_value.most_common()])
        failures = Counter[str]()
        shares: defaultdict[str, float] = defaultdict(float)
        for (value, start), count in in_period.items():
            failures[names[value]] += count
            shares[names[value]] += count * costs[start] / downtime_seconds
        successes = Counter[str]()
        for value, count in self._successes.items():
            successes[_name_of(self.field, value)] += count

        listed = [name for name, share in shares.items() if name and share >= LEAST_SHARE]
        listed.sort(key=lambda name: -shares[name])
        return [
            FailingKind(
                name=name,
                downtime_share=shares[name],
                failures=failures[name],
                successes=successes[name],
                successes_are_estimated=self._successes_are_estimated,
                success_share=successes[name] / self._all_successes if self._all_successes else 1.0,
            )
            for name in listed[:ROWS_OF_EACH_FIELD]
        ]

    def _values_in(self, column: Column) -> list[str]:
        return routes_of(column.values) if self.field == PATH else column.values

    def _names_of(self, failing: Sequence[str]) -> dict[str, str]:
        """Return each value's row name, given the most often ``failing`` first. A scanner tries many routes, which so share one."""
        names = {value: _name_of(self.field, value) for value in failing}
        if self.field != PATH or self._successes_are_estimated:
            return names
        # A rarely read page under /wiki has no success either, but others like it have.
        working = set(map(_first_segment, self._successes))
        dead = [route for route in failing if names[route] and _first_segment(route) not in working]
        if len(dead) > 1:
            example = shorten(one_line(dead[0]), VALUE_LENGTH_MAX)
            names |= dict.fromkeys(dead, f"{len(dead):,} routes that never worked (such as {example})")
        return names


def _name_of(field: str, value: str) -> str:
    """Return the name of a value's kind, or "" if the line lacks the field."""
    if value in ("", "-"):
        return ""
    label = one_line(as_label(field, value))
    if field == PATH:
        return f"route {shorten(label, VALUE_LENGTH_MAX)}"
    if field == USER_AGENT:
        return f"user agent “{shorten(label, AGENT_LENGTH_MAX)}”"
    return f"host {shorten(label, VALUE_LENGTH_MAX)}" if label else "bare IP address"


def _first_segment(route: str) -> str:
    return route.removeprefix("/").partition("/")[0]
