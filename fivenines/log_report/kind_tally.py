"""Count a log's failures by doubtful kind, and find the kinds that weigh most among them (pure).

A *kind* is a group of requests whose failures may be no outage (:mod:`fivenines.log_report.doubtful_kinds`). A request
is of several kinds. A kind that also has most of the successes is simply the service's traffic, as the one route of a
GraphQL API is.

The tally counts every failure by kind, and a sample of the successes. Parts and kinds are known by their numbers.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import PurePosixPath
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.config.logs import LoggedRequests
from collector.logs.interval_sums import Sums
from collector.logs.judging import Requests
from collector.logs.labels import as_label
from collector.logs.lines.columns import Column, ParsedLines
from collector.logs.lines.log_format import FLAGS, HOST, PATH, USER_AGENT
from collector.logs.meanings import HEROKUS_IDLE_TIMEOUT
from collector.logs.verdicts import FAILURES, Verdict, have_verdict
from fivenines.log_report import doubtful_kinds
from fivenines.log_report.doubtful_kinds import FELL_IDLE, GAVE_UP, DoubtfulKind, without_a_tenant
from fivenines_core.model.routes import routes_of
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.traffic import OTHER

KINDS_MAX = 100_000
VALUE_LENGTH_MAX = 300
FIRST_SUCCESSES = 20_000
SUCCESSES_OF_A_BLOCK = 150
SAMPLED_BLOCK_EVERY = 3
"""After ``FIRST_SUCCESSES``, only so many successes of every third block count. That shows which kinds are usual."""
WHOLE_SERVICE = -1
"""It stands in place of a part's number."""
_ALL, _GAVE_UP, _FELL_IDLE, _NO_TENANT, _FIRST_VALUE = range(5)
"""The numbers of the kinds. Every request is of the kind ``_ALL``. Each value of a field gets a further number."""
_NO_KIND = -1
"""It stands in place of the number of a value that is empty, too long, or one too many."""
_ROUTE, _FAMILY = "route", "family"
"""These are counted like fields. A path's *family* is its route's first segment with its file name's extension.

So ``/shell1.php`` is of the family ``/*.php``, and the pages under ``/wiki`` have one family, however rarely each is read.
"""

type Weigh = Callable[[Ints], NDArray[np.float64]]
"""A function that returns the weight of one failure in each of the intervals with these starts."""


class Suspect(NamedTuple):
    """A kind with its ``failures`` among ``all_failures``, and its ``share`` of their weight."""

    kind: DoubtfulKind
    share: float
    failures: int
    all_failures: int
    may_have_worked: bool
    """False if it is certain that no such request has succeeded in the whole log."""
    has_worked: bool
    """True if it is certain that one has. In a large log, only a sample of the successes is known."""
    numbers: Sequence[int]
    """The tally's numbers for it. Each of several paths has its own."""

    @property
    def is_dead(self) -> bool:
        """True if its requests are for something that has never worked."""
        return self.kind.can_succeed and not self.may_have_worked


class KindTally:
    """The failures of a log, and a sample of its successes, by kind. ``parts`` maps each part's name to its number.

    If ``sees_all_paths``, every line comes with its path, and the tally also notes which kinds have ever succeeded.
    """

    def __init__(self, log: LoggedRequests, parts: Mapping[str, int], *, sees_all_paths: bool = False) -> None:
        self._log = log
        self._parts = parts
        self._sees_all_paths = sees_all_paths
        self._numbers: dict[tuple[str, str], int] = {}
        """The number of the kind of each field and value."""
        self._failures: list[Ints] = [np.zeros((0, 4), np.int64)]
        """Tables with four columns: the start of an interval, the part, the kind and the failures."""
        self._successes = Counter[tuple[int, int]]()
        """The sampled successes, by part (or ``WHOLE_SERVICE``) and kind."""
        self._blocks = 0
        self._have_worked: set[int] = set()

    def add(self, lines: ParsedLines, requests: Requests) -> None:
        """Add some lines. Those that have failed, and a sample of the others, must have their path."""
        has_failed = have_verdict(requests.verdict, FAILURES)
        if has_failed.any():
            self._add_failures(lines.where(has_failed), requests.where(has_failed))
        is_sampled = self._sample_of_successes(lines, requests)
        if is_sampled.any():
            self._add_successes(lines.where(is_sampled), requests.where(is_sampled))
        is_good = requests.verdict == Verdict.GOOD
        if self._sees_all_paths and is_good.any():
            self._note_what_works(lines.where(is_good), requests.where(is_good))

    # --- Suspects ---

    def suspects(self, part: int, least_share: float, weigh: Weigh | None = None) -> list[Suspect]:
        """Return the kinds with over ``least_share`` of a part's failures, which all weigh alike without ``weigh``.

        Failures that weigh nothing, such as those outside a period, are not counted at all.
        """
        self._failures = [np.concatenate(self._failures)]
        (table,) = self._failures
        if part != WHOLE_SERVICE:
            _, parts, _, _ = table.T
            table = table[parts == part]
        starts, _, kinds, counts = table.T
        weight_of_one = weigh(starts) if weigh else np.ones(len(starts))
        size = _FIRST_VALUE + len(self._numbers)
        weights = np.bincount(kinds, counts * weight_of_one, size)
        failures = np.bincount(kinds, counts * (weight_of_one > 0), size)
        if not weights[_ALL]:
            return []
        shares = weights / weights[_ALL]
        suspects = []
        for kind, numbers, may_have_worked in self._candidates(part, shares, least_share):
            share, own = float(shares[numbers].sum()), int(failures[numbers].sum())
            if kind and share > least_share and own >= kind.least_failures:
                has_worked = any(each in self._have_worked or self._successes[WHOLE_SERVICE, each] for each in numbers)
                suspects.append(Suspect(kind, share, own, int(failures[_ALL]), may_have_worked, has_worked, numbers))
        return suspects

    def failures_of(self, suspect: Suspect, sums: Sums) -> Sums:
        """Return a suspect's failures in all parts, in the intervals of some ``sums`` and in order of time."""
        starts, parts, kinds, counts = np.concatenate(self._failures).T
        rows = np.flatnonzero(np.isin(kinds, suspect.numbers) & np.isin(starts, sums.start))
        rows = rows[starts[rows].argsort()]
        return Sums(starts[rows], parts[rows], np.zeros_like(rows), counts[rows])

    def _candidates(
        self, part: int, shares: NDArray[np.float64], least_share: float
    ) -> Iterator[tuple[DoubtfulKind | None, list[int], bool]]:
        """Yield kinds that are not the part's usual traffic, each with its numbers and whether it may have worked."""
        fixed_kinds = {_GAVE_UP: GAVE_UP, _FELL_IDLE: FELL_IDLE, _NO_TENANT: without_a_tenant(self._log)}
        of_fields = {_ROUTE: doubtful_kinds.at_route, HOST: doubtful_kinds.at_host, USER_AGENT: doubtful_kinds.of_agent}
        values = list(self._numbers)
        # A part without any success, such as a dead host, does not show what is usual.
        usual_in = part if self._successes[part, _ALL] else WHOLE_SERVICE
        for number in np.flatnonzero(shares > least_share).tolist():
            if number == _ALL or 2 * self._successes[usual_in, number] > self._successes[usual_in, _ALL]:
                continue
            if number in fixed_kinds:
                yield fixed_kinds[number], [number], self._may_have_worked(number)
                continue
            field, value = values[number - _FIRST_VALUE]
            if field in of_fields:
                yield of_fields[field](value), [number], self._may_have_worked(number)
        failing = {value: self._numbers[field, value] for field, value in values if field == PATH}
        dead = self._dead_paths([path for path, number in failing.items() if shares[number]])
        yield doubtful_kinds.at_dead_paths(dead), [failing[path] for path in dead], False

    def _dead_paths(self, paths: Sequence[str]) -> list[str]:
        """Return those paths of whose family no request has succeeded, and that an option can list."""
        paths = list(filter(doubtful_kinds.PLAIN_PATH.fullmatch, paths))
        families = (self._number_of(_FAMILY, family) for family in _families_of(paths))
        return [path for path, family in zip(paths, families, strict=True) if not self._may_have_worked(family)]

    def _may_have_worked(self, number: int) -> bool:
        return not self._sees_all_paths or number == _NO_KIND or number in self._have_worked

    # --- Counting ---

    def _add_failures(self, lines: ParsedLines, requests: Requests) -> None:
        starts = (requests.ended_at // INTERVAL_SECONDS * INTERVAL_SECONDS).astype(np.int64)
        indexes, kinds = self._kinds_of(lines, requests, with_paths=self._sees_all_paths)
        keys = Counter(zip(starts[indexes].tolist(), requests.part[indexes].tolist(), kinds.tolist(), strict=True))
        self._failures.append(np.array([(*key, failures) for key, failures in keys.items()]))

    def _add_successes(self, lines: ParsedLines, requests: Requests) -> None:
        indexes, kinds = self._kinds_of(lines, requests)
        self._successes.update(zip(requests.part[indexes].tolist(), kinds.tolist(), strict=True))
        self._successes.update((WHOLE_SERVICE, kind) for kind in kinds.tolist())

    def _note_what_works(self, lines: ParsedLines, requests: Requests) -> None:
        _, kinds = self._kinds_of(lines, requests)
        self._have_worked.update(np.unique(kinds).tolist())
        paths = [as_label(PATH, path) for path in lines.columns[PATH].values]
        self._have_worked.update(self._number_of(_FAMILY, family) for family in set(_families_of(paths)))

    def _sample_of_successes(self, lines: ParsedLines, requests: Requests) -> NDArray[np.bool_]:
        self._blocks += 1
        has_first_successes = self._successes[WHOLE_SERVICE, _ALL] >= FIRST_SUCCESSES
        if has_first_successes and self._blocks % SAMPLED_BLOCK_EVERY:
            return np.zeros(len(lines), np.bool_)
        # In a large log, most successes are read without their path.
        is_fully_read = lines.columns[PATH].converted(bool) if lines.has(PATH) else np.ones(len(lines), np.bool_)
        indexes = np.flatnonzero(is_fully_read & (requests.verdict == Verdict.GOOD))
        if has_first_successes:
            step = 1 + len(indexes) // SUCCESSES_OF_A_BLOCK
            indexes = indexes[::step]
        is_sampled = np.zeros(len(lines), np.bool_)
        is_sampled[indexes] = True
        return is_sampled

    def _kinds_of(self, lines: ParsedLines, requests: Requests, *, with_paths: bool = False) -> tuple[Ints, Ints]:
        """Return two arrays that pair the indexes of requests with their kinds. A request has one entry per kind.

        For two requests without any fields, of which the second gave up, they are ``[0, 1, 1]`` and
        ``[_ALL, _ALL, _GAVE_UP]``.
        """
        gave_up = have_verdict(requests.verdict, (Verdict.GAVE_UP, Verdict.GAVE_UP_UNTIMED))
        fell_idle = lines.columns[FLAGS].converted(HEROKUS_IDLE_TIMEOUT.__eq__)
        paths = lines.columns[PATH]
        routes = Column(routes_of(paths.values), paths.indexes)
        of_values = [routes.converted(partial(self._number_of, _ROUTE)), self._numbers_in(lines, HOST)]
        has_met_outage = (requests.verdict != Verdict.GOOD) & ~np.isin(requests.status, doubtful_kinds.TURNED_AWAY)
        for field in (USER_AGENT, PATH) if with_paths else (USER_AGENT,):
            of_values.append(np.where(has_met_outage, _NO_KIND, self._numbers_in(lines, field)))
        # LOST_ROUTE means that a proxy no longer finds what it has recently served. That is an outage and no robot's
        # doing, so such a failure makes none of its values doubtful.
        has_lost_route = requests.verdict == Verdict.LOST_ROUTE
        # Each row has one kind, or ``_NO_KIND``, for every request.
        table = np.array(
            [
                np.full(len(lines), _ALL),
                np.where(gave_up, _GAVE_UP, _NO_KIND),
                np.where(fell_idle, _FELL_IDLE, _NO_KIND),
                np.where(self._without_tenant(lines, requests), _NO_TENANT, _NO_KIND),
                *np.where(has_lost_route, _NO_KIND, of_values),
            ]
        )
        rows, request_indexes = np.nonzero(table != _NO_KIND)
        return request_indexes, table[rows, request_indexes]

    def _without_tenant(self, lines: ParsedLines, requests: Requests) -> NDArray[np.bool_]:
        if self._log.part:
            return np.isin(requests.part, [self._parts[OTHER]] if OTHER in self._parts else [])
        # The log is not divided into parts. Mark the lines whose host names nobody, such as a bare IP address, which
        # has an empty label. An empty host is not marked, because the log may have no hosts at all.
        return lines.columns[HOST].converted(lambda host: bool(host) and not as_label(HOST, host))

    def _numbers_in(self, lines: ParsedLines, field: str) -> Ints:
        """Return for each line the number of the kind of its value in a field."""
        return lines.columns[field].converted(lambda value: self._number_of(field, as_label(field, value)))

    def _number_of(self, field: str, value: str) -> int:
        """Return the number of a value's kind, or ``_NO_KIND``."""
        if 0 < len(value) <= VALUE_LENGTH_MAX and len(self._numbers) < KINDS_MAX:
            self._numbers.setdefault((field, value), _FIRST_VALUE + len(self._numbers))
        return self._numbers.get((field, value), _NO_KIND)


def _families_of(paths: Sequence[str]) -> list[str]:
    segments = (route.removeprefix("/").partition("/")[0] for route in routes_of(paths))
    return [f"/{segment}{PurePosixPath(path).suffix}" for path, segment in zip(paths, segments, strict=True)]
