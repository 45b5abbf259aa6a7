"""Turn the raw samples of a service's counters in Prometheus into five-minute counts and slots (pure).

The increases are computed as they are live, because Prometheus' ``increase`` extrapolates, and misses a series that is
born with its first failure.

Each increase becomes a row with the columns ``START`` (of its interval), ``SERIES`` (a number), ``GOOD`` and
``FAILED``. Summed, the rows give the counts of the intervals. Those near failures are also spread over ten-second
slots.

A series may have no sample for over five minutes because its process was not scraped. The time without scrapes is a
*hole*. The requests that the next sample shows are spread evenly over it, and get no slots. If the process has
restarted in the hole, they are spread over only the time since then, which is estimated.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from math import ceil, inf

import numpy as np

from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.ingest.named_parts import NamedParts
from collector.ingest.shape import COUNT_MAX
from collector.ledger.grouping import firsts_of_runs
from collector.ledger.past_counts import FAILED, GOOD, SERIES, START, PastCounts
from collector.ledger.slot_sums import SlotSums, totals_of
from collector.scrape.error_counter import ERRORS_LABEL
from collector.scrape.history_increases import AT, REQUESTS, SINCE, Scrapes, increases_of
from collector.scrape.history_samples import SeriesSamples
from collector.scrape.observers import Observers
from collector.scrape.outcomes import OutcomeRules
from collector.scrape.prometheus_response import QueryResponse, QuerySeries
from collector.scrape.prometheus_series import counters_and_errors, do_errors_lack, with_renamed_status
from collector.scrape.prometheus_websockets import WebSockets
from collector.scrape.series_tracker import Process, process_of
from collector.scrape.websockets import websocket_metrics
from fivenines_core.model.late_counts import GAP_SECONDS, portions
from fivenines_core.model.resources import without_owner
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire.arrays import Floats, Ints
from fivenines_core.wire.categories import OperationClass, Outcome
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of, intervals_between
from fivenines_core.wire.part import Part
from fivenines_core.wire.series import PartReadings, Series
from fivenines_core.wire.totals import Totals
from fivenines_core.wire.traffic import OTHER, SOURCE_BY_NAME

SCRAPE_SECONDS_MAX = 60
QUIETEST_MINUTE_SHARE = 0.1
"""A minute is taken to have at least this share of its interval's requests, which is half of the average minute's."""
_FIRST_AND_LAST = np.array([0, -1])
_COLUMNS = {Outcome.SUCCESS: GOOD, Outcome.SERVER_FAULT: FAILED}
_COVERED_SINCE, _COVERED_UNTIL = FAILED + 1, FAILED + 2
"""The row of a single sample has the columns of :class:`PastCounts`, and then the whole seconds that it covers."""


class HistoryCounter:
    """Applies a source's settings to the history of its counters.

    Slots are kept where at least ``kept_share`` of a minute's requests have failed.
    """

    def __init__(
        self,
        counters: ServiceCounters,
        target: ScrapeTarget,
        named: NamedParts,
        replica_labels: Collection[str],
        kept_share: float,
    ) -> None:
        self._config = counters
        self._rules = OutcomeRules(counters)
        self._named = named
        self._observers = Observers(counters.counted_by, target)
        self._replica_labels = replica_labels
        self._kept_share = kept_share

    def count(self, all_series: Sequence[SeriesSamples], span: Span) -> PastCounts:
        """Count the samples within a span. They must begin before it, so that each series has a baseline."""
        since, until = span
        countable, is_undivided = self._countable(all_series)
        counters, scrapes = self._with_scrapes(countable)
        all_increases = increases_of(counters, since, self._replica_labels, self._websockets(all_series))

        series_numbers: dict[Series, int] = {}
        tally = _Tally(since)
        for counter, increases in zip(counters, all_increases, strict=True):
            labels = counter.labels
            column = _COLUMNS.get(self._rules.outcome_of(labels))
            # Excluded requests have no column, and an idle series must not take the room of a named part.
            if column is None or not increases.size:
                continue
            series = self._series(labels, OTHER if is_undivided else self._named.name_in(labels))
            number = series_numbers.setdefault(series, len(series_numbers))
            tally.add(increases, scrapes[self._scraper_of(labels)], number, column)

        samples = tally.sample_rows()
        all_rows = np.concatenate([samples[:, :_COVERED_SINCE], tally.hole_rows()])
        rows = np.column_stack(self._added_up(all_rows[:, [START, SERIES]], all_rows))
        rows = np.pad(rows, ((0, 0), (0, 1)))  # no request is known to have been refused
        watched = clip(union([*_scraped_time(scrapes.values()), *tally.holes]), *span)
        counts = PastCounts(span, watched, list(series_numbers), rows, holes=tally.holes)

        # Both ends need slots even if they are healthy, since failures may lie just outside.
        ends = [interval_of(since), interval_of(ceil(until) - 1)]
        gets_slots = np.isin(samples[:, START], ends + _intervals_near_failures(counts, self._kept_share))
        readings = list(self._readings(samples[gets_slots], counts.series))
        return replace(counts, slots=self._slots(readings, *ends), samples=readings)

    def _added_up(self, keys: Ints, rows: Ints) -> tuple[Ints, Ints, Ints]:
        """Sum the ``rows`` that have the same row in ``keys``, like SQL's GROUP BY.

        Return the sorted keys that have requests, their good requests, and their failed ones.
        """
        order = np.lexsort(keys.T[::-1])  # it sorts by the last column that it is given first
        keys = keys[order]
        firsts = firsts_of_runs(keys)
        good = np.add.reduceat(rows[order, GOOD], firsts)
        failed = np.add.reduceat(rows[order, FAILED], firsts)
        if not self._config.bad:  # the errors are among the requests of total
            good = np.maximum(0, good - failed)
        has_requests = good + failed > 0
        return keys[firsts[has_requests]], good[has_requests], failed[has_requests]

    def _readings(self, samples: Ints, all_series: Sequence[Series]) -> Iterator[PartReadings]:
        """Yield a reading for each distinct time that ``samples`` cover, with each part's requests in it."""
        source = SOURCE_BY_NAME[self._config.counted_by]
        series = Series(source=source, host="", zone="", operation=OperationClass.CHECK, resource=self._config.service)
        names, part_of_series = np.unique(
            np.array([without_owner(each.resource) for each in all_series], object), return_inverse=True
        )
        keys = np.column_stack([samples[:, [_COVERED_SINCE, _COVERED_UNTIL]], part_of_series[samples[:, SERIES]]])
        keys, good, failed = self._added_up(keys, samples)
        # A key is the covered time and the part's number. The keys are sorted, so the rows of one time lie together.
        times = keys[:, :-1]
        parts = names[keys[:, -1]]
        for first, end in pairwise([*firsts_of_runs(times), len(times)]):
            counts = {}
            for outcome, requests in ((Outcome.SUCCESS, good), (Outcome.SERVER_FAULT, failed)):
                rows = first + np.flatnonzero(requests[first:end])
                if rows.size:
                    counts[outcome] = dict(zip(parts[rows].tolist(), requests[rows].tolist(), strict=True))
            since, until = times[first].tolist()
            yield PartReadings(series=series, at=until - 1, counts=counts, covered_seconds=until - since)

    def _slots(self, readings: Iterable[PartReadings], first_interval: int, last_interval: int) -> Totals:
        """Return the slots that are worth keeping. A *sheet* holds one source's slots in one interval.

        The first and last intervals, and any beyond them, keep all their slots. The time next to this span is counted
        separately, and may add failures to them.
        """
        sums = SlotSums()
        for parts in readings:
            sums.add_parts(parts)
        sheets = sums.worth_keeping(self._kept_share)
        for (start, source), sheet in sums.sheets.items():
            if not first_interval < start < last_interval:
                sheets[start, source] = sheet
        return totals_of(sheets)

    def _countable(self, all_series: Sequence[SeriesSamples]) -> tuple[list[SeriesSamples], bool]:
        """Return the series of ``total`` and ``errors``, and whether their requests cannot be divided into parts.

        Series from before they got the labels in the settings are left out.
        """
        # The rules that pick the series take a response, but look only at the labels and the first and last samples.
        # So they get an outline of each series with just those, and ``by_outline`` leads back to the whole series.
        outlines = QueryResponse("success")
        by_outline = {}
        for series in all_series:
            outline = QuerySeries(dict(series.labels), series.where(_FIRST_AND_LAST).pairs())
            outlines.data.result.append(outline)
            by_outline[id(outline)] = series
        counters, errors = counters_and_errors(outlines, self._config)
        if not counters and not self._config.bad:  # without their total, the errors would be all requests
            return [], False
        names = set[str]().union(*(outline.metric for outline in counters))
        if counters and self._rules.missing_labels(names.__contains__):
            return [], False
        renamed = set(map(id, with_renamed_status(self._rules, counters)))
        counters = [outline for outline in counters if id(outline) not in renamed]
        countable = [by_outline[id(outline)] for outline in counters]
        for outline in errors:
            countable.append(by_outline[id(outline)]._replace(labels={**outline.metric, ERRORS_LABEL: outline.name}))
        return countable, do_errors_lack(self._config.part, counters, errors)

    def _websockets(self, all_series: Sequence[SeriesSamples]) -> WebSockets:
        names = websocket_metrics(self._config)
        response = QueryResponse("success")
        for series in all_series:
            if series.labels.get("__name__") in names:
                response.data.result.append(QuerySeries(dict(series.labels), series.pairs()))
        return WebSockets(response, self._replica_labels)

    def _scraper_of(self, labels: Mapping[str, str]) -> Process:
        """Return the process, and which server of a pair has scraped it. Each server has its own times."""
        return (*process_of(labels), *map(labels.get, self._replica_labels))

    def _with_scrapes(self, all_series: list[SeriesSamples]) -> tuple[list[SeriesSamples], dict[Process, Scrapes]]:
        """Return the counters' valid samples, in the order in which to count them, and the scrapes of each process."""
        by_process: defaultdict[Process, list[SeriesSamples]] = defaultdict(list)
        for series in all_series:
            counter = series.where((series.values >= 0) & (series.values < inf))
            if counter.times.size:
                by_process[self._scraper_of(counter.labels)].append(counter)
        scrapes = {process: Scrapes(counters) for process, counters in by_process.items()}
        # If two Prometheus servers scrape a process, all samples of the one that comes first here are counted, and only
        # later ones of the other. So the server whose samples begin earlier comes first, or else the one that has more.
        in_order = sorted(scrapes, key=lambda each: (scrapes[each].first_interval, -len(scrapes[each].times)))
        return [scrapes[process].with_zeros(each) for process in in_order for each in by_process[process]], scrapes

    def _series(self, labels: Mapping[str, str], part: str) -> Series:
        observer = self._observers.of(labels)
        return Series(
            source=SOURCE_BY_NAME[self._config.counted_by],
            host=observer.host,
            zone=observer.zone,
            operation=OperationClass.CHECK,
            resource=str(Part(self._config.service, part if self._named.admit(part) else OTHER)),
        )


class _Tally:
    """Books the increases after ``since`` in intervals. ``holes`` has the times without samples that had requests."""

    def __init__(self, since: float) -> None:
        self._since = since
        self.holes: set[Span] = set()
        self._of_samples = [np.zeros((0, _COVERED_UNTIL + 1), np.int64)]
        self._of_holes: list[list[int]] = []

    def sample_rows(self) -> Ints:
        """Return a row for each sample that does not end a hole."""
        return np.concatenate(self._of_samples)

    def hole_rows(self) -> Ints:
        """Return the rows among which the requests of holes are spread evenly."""
        return np.array(self._of_holes, np.int64).reshape(-1, FAILED + 1)

    def add(self, increases: Floats, scrapes: Scrapes, series: int, column: int) -> None:
        """Add the increases of one counter to a series' column of good or failed requests."""
        increases = increases[~scrapes.are_withheld(increases[:, AT])]  # several workers responded in turn then
        ends_hole = np.zeros(len(increases), bool)
        for row in np.flatnonzero(increases[:, AT] - increases[:, SINCE] > INTERVAL_SECONDS):
            since, at, requests = increases[row].tolist()
            # The requests before a restart are lost, and the process may have been dead. Nothing is spread over that.
            since = max(since, scrapes.restarts.get(at, since))
            if at - since <= INTERVAL_SECONDS:  # it has only just come back
                continue
            # A series that is back had no requests while its process was scraped without it, as after a restart.
            since = max(since, scrapes.before(at))
            increases[row, SINCE] = since
            if at - since > GAP_SECONDS:
                ends_hole[row] = True
                self._add_hole((max(self._since, since), at), requests, series, column)
        self._add_samples(increases[~ends_hole], series, column)

    def _add_hole(self, hole: Span, requests: float, series: int, column: int) -> None:
        self.holes.add(hole)
        for portion in portions(*hole):
            row = [portion.interval, series, 0, 0]
            row[column] = min(portion.of(requests), COUNT_MAX)
            self._of_holes.append(row)

    def _add_samples(self, increases: Floats, series: int, column: int) -> None:
        until = np.ceil(increases[:, AT])
        # A sample is booked in the interval of the last second that it covers.
        starts = (until - 1) // INTERVAL_SECONDS * INTERVAL_SECONDS
        # If a sample reached further back, its slots would book it in two intervals.
        since = np.ceil(np.maximum(increases[:, SINCE], starts - GAP_SECONDS))
        rows = np.zeros((len(increases), _COVERED_UNTIL + 1), np.int64)
        rows[:, START] = starts
        rows[:, SERIES] = series
        rows[:, column] = np.minimum(increases[:, REQUESTS], COUNT_MAX)
        rows[:, _COVERED_SINCE] = np.minimum(since, until - 1)
        rows[:, _COVERED_UNTIL] = until
        self._of_samples.append(rows)


def _intervals_near_failures(counts: PastCounts, kept_share: float) -> list[int]:
    """Return the intervals in which ``kept_share`` of a part's requests may have failed in one minute, in order.

    Their neighbours are included, because a sample can reach across the end of an interval.
    """
    rows = counts.rows
    _, parts = np.unique([series.resource for series in counts.series], return_inverse=True)
    # A cell is one part in one interval. Each row gets the number of its cell, by which the requests are summed.
    # ``len(parts)`` exceeds every part's number, so no two cells get the same code.
    _, cells = np.unique(rows[:, START] * len(parts) + parts[rows[:, SERIES]], return_inverse=True)
    good, failed = (np.bincount(cells, rows[:, column]) for column in (GOOD, FAILED))
    failed_min = (kept_share * QUIETEST_MINUTE_SHARE * (good + failed)).round(6)
    is_failing = (failed > 0) & (failed >= failed_min)
    failing = set(rows[is_failing[cells], START].tolist())
    return [
        start
        for start in intervals_between(*counts.span)
        if failing & {start - INTERVAL_SECONDS, start, start + INTERVAL_SECONDS}
    ]


def _scraped_time(all_scrapes: Iterable[Scrapes]) -> list[Span]:
    """Return the times in which any process was scraped. Its last sample stands until the next would have come."""
    times: set[float] = set()
    for scrapes in all_scrapes:
        times.update(scrapes.times[~scrapes.are_withheld(scrapes.times)].tolist())
    close = ((before, after) for before, after in pairwise(sorted(times)) if after - before < 2 * INTERVAL_SECONDS)
    return union((before, after + SCRAPE_SECONDS_MAX) for before, after in close)
