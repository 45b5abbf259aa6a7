"""Find the doubtful kind of request, if any, that has most of the failures of a service or of a part (pure).

A *kind* is a group of requests whose failures may be no outage: those whose caller gave up, those that fell idle, those
without a tenant, or those for one route. A request may be of several kinds. A kind that also has most of the successes
is simply the service's traffic, as the one route of a GraphQL API is.

The tally counts every failure by kind, and a sample of the successes. Parts and kinds are known by their numbers.
"""

from collections import Counter, defaultdict
from collections.abc import Mapping
from math import inf
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.config.logs import LoggedRequests
from collector.logs.judging import Requests
from collector.logs.labels import as_label
from collector.logs.lines.columns import ParsedLines
from collector.logs.lines.log_format import FLAGS, HOST, PATH
from collector.logs.meanings import HEROKUS_IDLE_TIMEOUT
from collector.logs.verdicts import FAILURES, Verdict, have_verdict
from fivenines.log_report.doubtful_kinds import FELL_IDLE, GAVE_UP, DoubtfulKind, at_route, without_a_tenant
from fivenines_core.model.routes import VALUE_LENGTH_MAX, routes_of
from fivenines_core.model.spans import Span
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.traffic import OTHER

QUARTER_SECONDS = 900
"""Failures are counted by quarters of an hour, because in every time zone a period begins at a full quarter."""
ROUTES_MAX = 50_000
FIRST_SUCCESSES = 20_000
SUCCESSES_OF_A_BLOCK = 50
"""Once ``FIRST_SUCCESSES`` have been counted, at most this many of each block are. That shows which kinds are usual."""
WHOLE_SERVICE = -1
"""It stands in place of a part's number."""
_ALL, _GAVE_UP, _FELL_IDLE, _NO_TENANT, _FIRST_ROUTE = range(5)
"""The numbers of the kinds. The routes are numbered from ``_FIRST_ROUTE`` on. Every request is of the kind ``_ALL``."""
_NO_ROUTE = -1
"""It stands in place of a route's number, for a route that is empty, too long, or one too many."""

_QUARTER_COLUMN = 0


class Majority(NamedTuple):
    """The ``failures`` of one kind, among ``all_failures``."""

    kind: DoubtfulKind
    failures: int
    all_failures: int


class KindTally:
    """The failures of a log, and a sample of its successes, by kind. ``parts`` maps each part's name to its number."""

    def __init__(self, log: LoggedRequests, parts: Mapping[str, int]) -> None:
        self._log = log
        self._parts = parts
        self._route_numbers: dict[str, int] = {}
        self._failures: list[Ints] = [np.zeros((0, 4), np.int64)]
        """Tables with four columns: the start of a quarter of an hour, the part, the kind and the failures."""
        self._successes = Counter[tuple[int, int]]()
        """The sampled successes, by part (or ``WHOLE_SERVICE``) and kind."""

    def add(self, lines: ParsedLines, requests: Requests) -> None:
        """Add some lines. Those that have failed, and a sample of the others, must have their path."""
        has_failed = have_verdict(requests.verdict, FAILURES)
        if has_failed.any():
            self._add_failures(lines.where(has_failed), requests.where(has_failed))
        is_sampled = self._sample_of_successes(lines, requests)
        if is_sampled.any():
            self._add_successes(lines.where(is_sampled), requests.where(is_sampled))

    def majorities(self, period: Span = (-inf, inf)) -> dict[int, Majority]:
        """Return the kind with over half of a period's failures, for each part that has one and for the service."""
        table = np.concatenate(self._failures)
        start, end = period
        in_period = (start <= table[:, _QUARTER_COLUMN]) & (table[:, _QUARTER_COLUMN] < end)
        by_part: defaultdict[int, Counter[int]] = defaultdict(Counter)
        for _quarter, part, kind, failures in table[in_period].tolist():
            by_part[part][kind] += failures
            by_part[WHOLE_SERVICE][kind] += failures
        routes = list(self._route_numbers)
        found = {part: self._majority_of(part, by_kind, routes) for part, by_kind in by_part.items()}
        return {part: majority for part, majority in found.items() if majority}

    def _majority_of(self, part: int, failures_by_kind: Counter[int], routes: list[str]) -> Majority | None:
        """Return the first kind that has most of a part's failures, but not most of its successes."""
        fixed_kinds = {_GAVE_UP: GAVE_UP, _FELL_IDLE: FELL_IDLE, _NO_TENANT: without_a_tenant(self._log)}
        all_failures = failures_by_kind[_ALL]
        for number, failures in sorted(failures_by_kind.items()):
            has_most_failures = 2 * failures > all_failures
            has_most_successes = 2 * self._successes[part, number] > self._successes[part, _ALL]
            if number != _ALL and has_most_failures and not has_most_successes:
                kind = fixed_kinds.get(number) or at_route(routes[number - _FIRST_ROUTE])
                if kind and failures >= kind.least_failures:
                    return Majority(kind, failures, all_failures)
        return None

    def _add_failures(self, lines: ParsedLines, requests: Requests) -> None:
        quarters = (requests.ended_at // QUARTER_SECONDS * QUARTER_SECONDS).astype(np.int64)
        indexes, kinds = self._kinds_of(lines, requests)
        keys = Counter(zip(quarters[indexes].tolist(), requests.part[indexes].tolist(), kinds.tolist(), strict=True))
        self._failures.append(np.array([(*key, failures) for key, failures in keys.items()]))

    def _add_successes(self, lines: ParsedLines, requests: Requests) -> None:
        indexes, kinds = self._kinds_of(lines, requests)
        self._successes.update(zip(requests.part[indexes].tolist(), kinds.tolist(), strict=True))
        self._successes.update((WHOLE_SERVICE, kind) for kind in kinds.tolist())

    def _sample_of_successes(self, lines: ParsedLines, requests: Requests) -> NDArray[np.bool_]:
        # In a large log, most successes are read without their path.
        is_fully_read = lines.columns[PATH].converted(bool) if lines.has(PATH) else np.ones(len(lines), np.bool_)
        indexes = np.flatnonzero(is_fully_read & (requests.verdict == Verdict.GOOD))
        if self._successes[WHOLE_SERVICE, _ALL] >= FIRST_SUCCESSES:
            step = 1 + len(indexes) // SUCCESSES_OF_A_BLOCK
            indexes = indexes[::step]
        is_sampled = np.zeros(len(lines), np.bool_)
        is_sampled[indexes] = True
        return is_sampled

    def _kinds_of(self, lines: ParsedLines, requests: Requests) -> tuple[Ints, Ints]:
        """Return two arrays that pair the indexes of requests with their kinds. A request has one entry per kind.

        For two requests without a route, of which the second gave up, they are ``[0, 1, 1]`` and
        ``[_ALL, _ALL, _GAVE_UP]``.
        """
        paths = lines.columns[PATH]
        # A column holds its distinct values, and for each line the index of its value.
        routes_of_distinct_paths = np.array(list(map(self._number_of_route, routes_of(paths.values))))
        routes = routes_of_distinct_paths[paths.indexes]
        marks = {
            _ALL: np.ones(len(lines), np.bool_),
            _GAVE_UP: have_verdict(requests.verdict, (Verdict.GAVE_UP, Verdict.GAVE_UP_UNTIMED)),
            _FELL_IDLE: lines.columns[FLAGS].converted(HEROKUS_IDLE_TIMEOUT.__eq__),
            _NO_TENANT: self._without_tenant(lines, requests),
        }
        indexes = [np.flatnonzero(is_marked) for is_marked in marks.values()]
        kinds = [np.full(len(of_kind), kind) for kind, of_kind in zip(marks, indexes, strict=True)]
        # LOST_ROUTE means that a proxy no longer finds what it has recently served. That is an outage and no robot's
        # doing, so such a failure does not make its route doubtful.
        with_route = np.flatnonzero((routes != _NO_ROUTE) & (requests.verdict != Verdict.LOST_ROUTE))
        return np.concatenate([*indexes, with_route]), np.concatenate([*kinds, routes[with_route]])

    def _without_tenant(self, lines: ParsedLines, requests: Requests) -> NDArray[np.bool_]:
        if self._log.part:
            return np.isin(requests.part, [self._parts[OTHER]] if OTHER in self._parts else [])
        # The log is not divided into parts. Mark the lines whose host names nobody, such as a bare IP address, which
        # has an empty label. An empty host is not marked, because the log may have no hosts at all.
        return lines.columns[HOST].converted(lambda host: bool(host) and not as_label(HOST, host))

    def _number_of_route(self, route: str) -> int:
        """Return the number of a route's kind, or ``_NO_ROUTE``."""
        if 0 < len(route) <= VALUE_LENGTH_MAX and len(self._route_numbers) < ROUTES_MAX:
            self._route_numbers.setdefault(route, _FIRST_ROUTE + len(self._route_numbers))
        return self._route_numbers.get(route, _NO_ROUTE)
