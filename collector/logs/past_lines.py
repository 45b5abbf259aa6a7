"""Count the lines that a log's files had before counting began. This runs in a worker of its own (shell)."""

import time
from collections.abc import Collection, Iterator, Mapping
from contextlib import closing
from functools import cached_property, partial
from pathlib import PurePath

import numpy as np
from msgspec import structs
from numpy.typing import NDArray

from collector.config.logs import LoggedRequests
from collector.ingest.batch import FUTURE_SECONDS
from collector.ledger.past_counts import SERIES, PastCounts
from collector.logs.blocks import decoded
from collector.logs.files import LogFileError
from collector.logs.following import positions_in
from collector.logs.interval_sums import Sums
from collector.logs.judging import Judge
from collector.logs.lines.parsing import LogParser
from collector.logs.lines.streams import Block
from collector.logs.listing import Listing
from collector.logs.open_file import Lines, OpenFile
from collector.logs.part_places import PartPlaces
from collector.logs.past_files import distinct_files, require_complete
from collector.logs.positions import WHOLE, SeenFile, find_again
from collector.logs.reader import StreamReader, ValidTimes
from collector.logs.readings import series_of
from collector.logs.served_routes import Successes
from collector.logs.server_gaps import ServerGap
from collector.logs.slot_counts import slot_totals
from collector.logs.tally import Tally
from collector.logs.time_limit import PatternTimeLimit
from collector.logs.whole_log import WholeLog
from fivenines_core.model.spans import Span, clip
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.interval import BAD_MINUTE_SHARE, interval_of
from fivenines_core.wire.part import Part
from fivenines_core.wire.series import Series
from fivenines_core.wire.totals import Totals
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX, OTHER

STEP_SECONDS = 1.0


class PastLines:
    """The sums of a log's past. Its methods raise :class:`~collector.logs.files.LogFileError`.

    Call :meth:`read_some` until it returns 1, and then ask for the :meth:`counts` of any time. After an error, begin
    again with a new object.

    ``bookmarks`` say where in each file counting began. A pushed log has a ``cut`` instead, the time at which it began,
    and its past is the earlier lines in its ``past_files``. The ``published`` parts, such as tenants, are always
    counted by name. Slots are kept where at least ``kept_share`` of a minute's requests have failed.

    The sums know a part by its *number*. The judge numbers the parts from 0 in the order in which it meets them, which
    is also the order of its dictionary ``parts``. A part that does not keep its name is stored under that of ``other``.
    """

    def __init__(
        self,
        log: LoggedRequests,
        bookmarks: Mapping[str, bytes],
        published: Collection[str],
        kept_share: float = BAD_MINUTE_SHARE,
        cut: float | None = None,
    ) -> None:
        self._log = log
        self._cut = cut
        self._reaching_the_cut: set[SeenFile] = set()
        """The files that have a line from the cut on, and so were not copied too early."""
        self._published = published
        self._kept_share = kept_share
        self._positions = positions_in(bookmarks)
        self._time_limit = PatternTimeLimit()
        # The busiest parts are known only at the end, so ``_stored_numbers`` applies the log's own limit then.
        self._judge = Judge(log, PartPlaces(HIGHEST_PARTS_MAX, published), self._time_limit)
        self._parser = LogParser(self._judge.fields, log.format)
        self._whole = WholeLog(self._judge)
        self._sums = self._whole.sums
        self._steps: Iterator[float] | None = None

    def read_some(self, since: float, now: float) -> float:
        """Go on reading the files that have lines after ``since``, and return the fraction that is done."""
        if self._steps is None:
            self._steps = self._read_files(since, now)
        deadline = time.monotonic() + STEP_SECONDS
        for fraction in self._steps:
            if fraction < 1 and time.monotonic() > deadline:
                return fraction
        return 1.0

    def _read_files(self, since: float, now: float) -> Iterator[float]:
        with closing(Listing(self._log.files or self._log.past_files)) as listing:
            files = listing.look()
            if errors := [*listing.problems, *listing.warnings]:
                raise LogFileError(errors[0] if self._log.files else f"{errors[0]}; check past_files and the copies")
            ends = self._ends(files, listing)
            wanted = [seen for seen, end in ends.items() if end and seen.modified_at >= since]
            all_bytes = sum(seen.size for seen in wanted)
            done_bytes = 0
            for seen in wanted:
                for fraction in self._read_file(seen, files[seen], ends[seen], now):
                    yield (done_bytes + fraction * seen.size) / all_bytes
                done_bytes += seen.size
        if self._cut is not None:
            require_complete(wanted, self._reaching_the_cut, self._cut)
        self._whole.finish(now)
        # Drop the time before the server logged the part, in which every tenant would seem flawless.
        self._sums.begin_with_named_parts(unnamed=self._judge.parts.get(OTHER))
        lines = self._whole.tally.possible_requests
        if lines and not any(self._requests_by_part.values()):
            part = f" and has a {self._log.part}" if self._log.part else ""
            raise LogFileError(
                f"none of the {lines:,} earlier lines counts{part}; correct the settings, or remove past"
            )

    def _ends(self, files: Mapping[SeenFile, OpenFile], listing: Listing) -> dict[SeenFile, int]:
        """Return the files that hold the past, each with the offset up to which it is read."""
        if self._cut is not None:
            return dict.fromkeys(distinct_files(files, listing.unmatched), WHOLE)
        return {seen: self._positions[name].past_end for name, seen in find_again(self._positions, files).items()}

    def _read_file(self, seen: SeenFile, file: OpenFile, end: int, now: float) -> Iterator[float]:
        """Count the lines before the offset ``end``, and yield the fraction that is done after each block."""
        reader = StreamReader(self._parser, self._judge)
        time_of_pushed_lines = None if self._cut is None else (self._cut, now + FUTURE_SECONDS)
        valid = ValidTimes(now, counted_elsewhere=time_of_pushed_lines)
        add = partial(self._add, file.listed_as, reader, valid)
        tally = Tally()
        lines = Lines(b"", offset=0, has_more=True)
        while lines.has_more:
            further = file.read(lines.offset, end)
            if further is None:
                raise LogFileError(f"{file.path} was rotated while it was read; reading begins again")
            lines = further
            self._time_limit.begin_block()
            for data in self._whole.lost_lines.damage.cut(file.listed_as, lines.data):
                for block in reader.stream.blocks(decoded(data)):
                    tally.add(add(block))
            yield file.fraction_before(lines.offset)
        add(reader.stream.finish())
        if reader.has_line_counted_elsewhere:
            self._reaching_the_cut.add(seen)
        if tally.is_unreadable:
            raise LogFileError(
                f"too many lines of {file.path} are not understood ({tally.unreadable:,}); set format or skip, or move "
                "that file away"
            )

    def _add(self, file: PurePath, reader: StreamReader, valid: ValidTimes, block: Block) -> Tally:
        judged = reader.judge(self._parser.parse(block), valid)
        self._whole.add(block, judged, self._whole.lost_lines.damage.piece_of(file))
        return judged.tally

    def unreadable_lines(self) -> int:
        """Return how many lines could not be read."""
        return self._whole.tally.unreadable

    def served_routes(self, now: float) -> Successes:
        """Return the routes that were served of late, once all files have been read."""
        self._judge.routes.forget_old(now)
        return self._judge.routes.successes

    def server_gaps(self) -> list[ServerGap]:
        """Return the times that single servers lack, once all files have been read."""
        return self._whole.lost_lines.servers.gaps()

    def counts(self, since: float, until: float) -> PastCounts:
        """Return the counts of a time, once all files have been read."""
        sums = self._sums.between(interval_of(since), until)
        begins_at = min(max(since, self._sums.first_at), until)
        refusals = self._sums.refusals.rows(interval_of(begins_at), until, self._judge.parts)
        rows = np.vstack([np.column_stack([*sums, np.zeros_like(sums.start)]), refusals])
        # The result lists only the series that occur in this time, and each row has an index into that list.
        numbers, rows[:, SERIES] = np.unique(self._stored_numbers[rows[:, SERIES]], return_inverse=True)
        series = [self._series[number] for number in numbers]
        watched = clip(self._watched, since, until)
        return PastCounts((since, until), watched, series, rows, self._slots(sums, until), lost=self._whole.lost)

    def _slots(self, sums: Sums, until: float) -> Totals:
        """Return the slots that are worth keeping. Only an interval that has a failure, or may get one, has such."""
        # The past may end within an interval, whose other lines are counted live.
        shared_start = interval_of(until)
        may_have_failure = (sums.failed > 0) | (sums.start == shared_start)
        batches = self._sums.slots_of(sums.start[may_have_failure])
        stored = (batch._replace(part=self._stored_numbers[batch.part]) for batch in batches)
        return slot_totals(stored, self._series, shared_start, kept_share=self._kept_share)

    @cached_property
    def _requests_by_part(self) -> dict[str, int]:
        """The good and failed requests of each part that has a name."""
        requests = np.zeros(len(self._judge.parts))
        for day in {start - start % DAY_SECONDS for start in self._sums.starts()}:
            sums = self._sums.between(day, day + DAY_SECONDS)
            requests += np.bincount(sums.part, sums.good + sums.failed, len(requests))
        return {part: int(requests[number]) for part, number in self._judge.parts.items() if part != OTHER}

    @cached_property
    def _watched(self) -> list[Span]:
        return self._sums.with_lines()

    @cached_property
    def _series(self) -> list[Series]:
        """The series of each part's number."""
        return [
            structs.replace(series_of(self._log), resource=str(Part(self._log.service, part))) for part in self._numbers
        ]

    @cached_property
    def _numbers(self) -> dict[str, int]:
        """The number of each part, and of ``other`` even if every line has a part."""
        return {part: number for number, part in enumerate(dict.fromkeys([*self._judge.parts, OTHER]))}

    @cached_property
    def _stored_numbers(self) -> NDArray[np.int64]:
        """For each part, the number under which it is stored: its own if it keeps its name, or else ``other``'s.

        The published parts keep their names, and so do the ``parts_max`` busiest of the rest.
        """
        places = PartPlaces(self._log.parts_max, self._published)
        places.admit(self._requests_by_part, now=0)  # all parts are admitted at once, so the time does not matter
        return np.array([self._numbers[places.counted_as(part)] for part in self._judge.parts], np.int64)
