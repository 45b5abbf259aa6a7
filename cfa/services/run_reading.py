"""Read what the parts' failing intervals in a period do not show about their runs of failures (shell).

That is how a run goes on beyond the period, and whether a part was idle or healthy between two failures. Both are read
coarsely first, and only where they can change a figure. A part's counts by one source are a *line*.

Both matter for *lasting* runs (:mod:`cfa.uptime.requests.runs`), in which the time between failures is downtime too.
"""

import asyncio
from collections.abc import Callable, Collection, Iterable, Sequence

from cfa.services.chunks import chunks_of_parts, split
from cfa.services.ledgers import LedgerSource
from cfa.services.request_reading import read_failing_parts
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.ledger.edge_walk import EdgeWalk, Summed
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.requests.runs import DAYS, REACH_SECONDS, SURROUNDING_SECONDS
from fivenines_core.model.spans import Span, insert, union
from fivenines_core.model.time_units import HOUR_SECONDS

DETAILED_CHUNK_SECONDS = 2 * HOUR_SECONDS
"""All intervals of all parts are read for at most this long a time at once."""
SUMMED_SECONDS = (6 * HOUR_SECONDS, HOUR_SECONDS)
"""The lengths of the sums that are tried before single intervals. The ledger keeps each hour's sums ready."""

type Unknown = dict[int, list[Span]]
"""By line, the times of which it is not yet known whether they had a success."""


class RunReader:
    """Adds to the ``counts`` of a period what is needed from before and after it.

    ``inside`` holds the lines' sums for each chunk of the period, in order. The period's edges are whole intervals.
    """

    def __init__(
        self, counts: PartCounts, ledger: LedgerSource, calculator: UptimeCalculator, inside: Sequence[Summed]
    ) -> None:
        self._counts = counts
        self._ledger = ledger
        self._calculator = calculator
        self._inside = inside
        self._start, _ = inside[0].span
        _, self._end = inside[-1].span

    async def read_earlier(self) -> None:
        """Follow the runs that may have begun before the period."""
        margin = chunks_of_parts(self._calculator.inventory, self._start - SURROUNDING_SECONDS, self._start)
        further = chunks_of_parts(
            self._calculator.inventory, self._start - REACH_SECONDS, self._start - SURROUNDING_SECONDS
        )
        await self._walk(self._inside, margin[::-1], further[::-1])

    async def read_later(self) -> None:
        """Follow the runs that may go on after the period, and find out which of them are still open."""
        now = self._calculator.at
        if self._end >= now:
            return
        margin_end = min(now, self._end + SURROUNDING_SECONDS)
        margin = chunks_of_parts(self._calculator.inventory, self._end, margin_end)
        further = chunks_of_parts(self._calculator.inventory, margin_end, min(now, self._end + REACH_SECONDS))
        walk = await self._walk(self._inside[::-1], margin, further if margin_end < now else [])

        def unknown_of(line: int) -> list[Span]:
            return self._counts.successes.unknown_in_open_run(line, self._counts.requests_of_line(line), now)

        await _read_successes(self._counts, self._ledger, walk.unsettled_lines(), unknown_of)

    async def _walk(self, inside: Sequence[Summed], margin: Sequence[Span], further: Sequence[Span]) -> EdgeWalk:
        """Read sums outwards from one edge until no run can go further, then the failures of the runs that cross it.

        All three lists begin at that edge. ``margin`` holds the chunks next to the period, whose failing intervals have
        already been read for all lines, and ``further`` holds the chunks beyond those.
        """
        counts = self._counts
        # A line without requests in the period was down in it if a run has failures on both sides. The silence between
        # them is limited, so they are looked for only that far out. If the period reaches to the present, there is no
        # later failure, and no such run.
        seconds_for_idle_lines: float = 0
        if self._end < self._calculator.at:
            seconds_for_idle_lines = DAYS.max_silence_seconds - (self._end - self._start)
        walk = EdgeWalk(inside, counts.line_count, seconds_for_idle_lines)
        for span in (*margin, *further):
            if walk.is_finished:
                break
            summed = counts.by_line(span, await self._ledger.totals("tables", *span, "summed"))
            counts.successes.add_sums(span, summed.good)
            walk.step(summed)
        for (start, end), lines in walk.failing_times().items():
            if (start, end) not in margin:
                counts.add_failing(
                    await read_failing_parts(self._calculator, self._ledger, int(start), int(end)), lines
                )
        return walk


async def read_silences(counts: PartCounts, ledger: LedgerSource) -> None:
    """Find out whether the parts that seem dead, or that had an outage, had a success between their failures."""

    def unknown_of(line: int) -> list[Span]:
        return counts.successes.unknown_in_runs(line, counts.requests_of_line(line))

    def pauses_of(line: int) -> list[Span]:
        return counts.successes.unknown_in_pauses(line, counts.requests_of_line(line))

    lines = counts.lines_with_many_failures()
    await _read_successes(counts, ledger, lines, unknown_of)
    await _read_intervals(counts, ledger, await _unknown(lines, pauses_of))


async def _read_successes(
    counts: PartCounts, ledger: LedgerSource, lines: Collection[int], unknown_of: Callable[[int], list[Span]]
) -> None:
    """Read ever shorter sums, and at last single intervals, for as long as any line has unknown times that matter."""
    unknown = await _unknown(lines, unknown_of)
    for seconds in SUMMED_SECONDS:
        lines_by_time: dict[Span, set[int]] = {}
        for line, times in unknown.items():
            for start, end in times:
                for since in range(int(start // seconds * seconds), int(end), seconds):
                    lines_by_time.setdefault((since, since + seconds), set()).add(line)
        for span, own in lines_by_time.items():
            summed = counts.by_line(span, await ledger.totals("tables", *span, "summed"))
            for line in own:
                counts.successes.add_sum(line, span, has_success=bool(summed.good[line]))
        unknown = await _unknown(unknown.keys(), unknown_of)
    await _read_intervals(counts, ledger, unknown)


async def _read_intervals(counts: PartCounts, ledger: LedgerSource, unknown: Unknown) -> None:
    """Read the ``unknown`` times interval by interval. Times that are close together are read in one go."""
    together: list[Span] = []
    for span in union(span for times in unknown.values() for span in times):
        insert(together, *span, max_gap=DETAILED_CHUNK_SECONDS / 4)
    for start, end in together:
        for chunk in split(int(start), int(end), DETAILED_CHUNK_SECONDS):
            counts.add_intervals(chunk, await ledger.totals("tables", *chunk, "all"), unknown)


async def _unknown(lines: Iterable[int], unknown_of: Callable[[int], list[Span]]) -> Unknown:
    """Return the times that ``unknown_of`` gives for each line, without the lines that have none."""
    unknown = {}
    for line in lines:
        if times := unknown_of(line):
            unknown[line] = times
        await asyncio.sleep(0)  # the alarm engine shares this event loop
    return unknown
