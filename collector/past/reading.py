"""Import earlier counts from an access log or a Prometheus, the newest first, and store them piece by piece (shell).

A source *owes* the times that are still to be read: those that the setting ``past`` asks for, and gaps in which the
collector was off. Each piece is stored in one transaction with a *bookmark* that lists what is still owed. So reading
continues after a restart, and nothing counts twice.

There are three kinds of bookmark. ``_Planned`` says where the past ends, and how far back it has been planned. Planning
turns the time before that into an ``_Owed``, less the weeks and months in ``_Judged``. Each gap gets an ``_Owed`` too.
"""

import asyncio
import logging
import sqlite3
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple, Protocol

import msgspec
from msgspec import msgpack
from msgspec.structs import replace

from collector.config import CollectorConfig, VerdictRule
from collector.ingest.submission import Bookmark, ScrapeSubmission
from collector.ledger.bookmarks import Bookmarks
from collector.ledger.ledger import Ledger
from collector.ledger.past_counts import PastCounts
from collector.ledger.writer import LedgerWriter, StorageUnavailableError
from collector.past.plan import StoredCounts
from collector.queries.ledger import LedgerReader
from fivenines_core.model.formatting import duration
from fivenines_core.model.retrying import backoff_seconds
from fivenines_core.model.spans import Span, clip, length, subtract, union
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.series import TrafficTimes
from fivenines_core.wire.traffic import SOURCE_BY_NAME, TrafficSource

logger = logging.getLogger("collector")

MONTH_SECONDS = 32 * DAY_SECONDS
"""Planning looks this much further back, so that it sees the whole of the month in which the past begins."""
PIECE_ROWS = 5_000
PIECE_SECONDS = DAY_SECONDS
"""One transaction stores at most about this much, so that no failed probe waits long for the ledger."""
RETRY_SECONDS = 5.0
RETRY_SECONDS_MAX = 3_600.0
_PLANNED, _OWED, _JUDGED = "planned", "owed ", "judged"
"""The names of the bookmarks. There may be several that begin with ``_OWED``."""


class PastUnreadableError(Exception):
    """The past cannot be read now. The message gives the cause, without secrets."""


class History(Protocol):
    """The log files, or the Prometheus, of a source."""

    async def prepare(self, since: float) -> float:
        """Do a step of the work that precedes reading, and return the fraction of it that is done."""

    async def read(self, since: float, until: float) -> PastCounts:
        """Return the counts of this time, or only of its last intervals. The caller then asks for the rest."""

    async def close(self) -> None:
        """Release the resources that reading has used. Reading may begin again afterwards."""


class _Planned(msgspec.Struct):
    """The past ends at ``until``. From ``since`` on, it has been read or is owed."""

    since: float
    until: float
    empty_until: float | None = None
    """The start of the oldest interval that had data, or the end of the first piece read if none had any.

    The past before it looked empty. It is None until a piece has been read.
    """


class _Owed(msgspec.Struct):
    """The ``spans`` that remain to be read. ``total_seconds`` is their length at first, for showing the progress."""

    spans: list[Span]
    total_seconds: float


class _Judged(msgspec.Struct):
    """The weeks and months that the import skips, because they had a verdict (objective met or missed) before it.

    They were first listed at the time ``at``, and the list covers the service's past from ``since`` on.
    """

    at: float
    since: float
    periods: list[Span]


class PastSource(NamedTuple):
    """A log or a Prometheus. Its bookmarks are stored under ``name``, and ``past_seconds`` is its setting ``past``."""

    name: str
    service: str
    counted_by: TrafficSource
    past_seconds: float
    is_log: bool = False


@dataclass(frozen=True, slots=True)
class LedgerAccess:
    """The components that all logs and Prometheus servers share. The lock ``turn`` lets one at a time read its past."""

    config: CollectorConfig
    writer: LedgerWriter
    reader: LedgerReader
    bookmarks: Bookmarks
    clock: Callable[[], float]
    turn: asyncio.Lock = field(default_factory=asyncio.Lock)


class PastReading:
    """The past and the gaps of one source. ``notes`` tell people its progress, or why it has stopped."""

    def __init__(self, source: PastSource, history: History, ledger: LedgerAccess) -> None:
        self._source = source
        self._history = history
        self._ledger = ledger
        self._bookmarks = ledger.bookmarks.of(source.name)
        self.notes: tuple[str, ...] = ()

    @property
    def is_unfinished(self) -> bool:
        """True while some of the past, or a gap, remains to be read."""
        if _PLANNED not in self._bookmarks:
            return bool(self._source.past_seconds)
        return bool(self._unplanned() or self._owed())

    @property
    def owed_times(self) -> tuple[Span, ...]:
        """The times that remain to be read."""
        spans = [span for owed in self._owed().values() for span in owed.spans]
        if _PLANNED in self._bookmarks and (unplanned := self._unplanned()):
            spans.append(unplanned)
        return tuple(union(spans))

    @property
    def ends_at(self) -> float | None:
        """The end of the past, or None if no past has been asked for, now or earlier."""
        if _PLANNED not in self._bookmarks:
            return None
        planned = self._planned()
        return planned.until if self._source.past_seconds or planned.since < planned.until else None

    async def beginning(self, at: float) -> Bookmark:
        """Return the bookmark that says where a new source's past ends. Its first live counts begin at ``at``."""
        start = interval_of(at)
        try:
            await self._ledger.writer.commit_pending()
            stored = await self._stored_counts(start, start + INTERVAL_SECONDS)
            # Another way of counting may just have been replaced, and the ledger does not show when it stopped.
            # So if this interval has counts already, the past ends before it, and no request counts twice.
            until = start if stored.counted_by(SOURCE_BY_NAME[self._source.counted_by]) else at
        except sqlite3.Error, OSError:  # counting must begin even if the ledger is damaged
            until = start
        return Bookmark(self._source.name, _PLANNED, msgpack.encode(_Planned(since=until, until=until)))

    async def late_beginning(self, now: float) -> Bookmark:
        """Like :meth:`beginning`, for a source that was already counting when it got the setting ``past``.

        Its past ends where its stored counts begin. Only the last ``late_seconds`` are searched for them. No live count
        is added to an older interval, and planning skips those that have counts anyway.
        """
        began_at = now
        with suppress(sqlite3.Error, OSError):  # counting must go on even if the ledger is damaged
            await self._ledger.writer.commit_pending()
            stored = await self._stored_counts(interval_of(now - self._ledger.config.late_seconds), now + 1)
            if counted := stored.counted_by(SOURCE_BY_NAME[self._source.counted_by]):
                began_at, _ = counted[0]
        return await self.beginning(began_at)

    def owing(self, spans: Sequence[Span]) -> Bookmark:
        """Return a bookmark that marks these times as owed, so that :meth:`run` reads them."""
        return Bookmark(self._source.name, f"{_OWED}{spans[0]}", msgpack.encode(_Owed(list(spans), length(spans))))

    async def run(self, wait: Callable[[float], Awaitable[None]] = asyncio.sleep) -> None:
        """Return once nothing is owed. Call it when the source has begun to count. ``wait`` pauses after an error."""
        failures = 0
        while self.is_unfinished:
            try:
                async with self._ledger.turn:
                    await self._plan()
                    for name, owed in self._owed().items():
                        await self._read(name, owed)
                        await self._history.close()
                    await self._ledger.reader.roll_up_parts()
                break
            except (PastUnreadableError, StorageUnavailableError) as error:
                self.notes = (f"the past cannot be read: {error}",)
                logger.warning("%s: %s", self._source.name, *self.notes)
            except Exception:
                self.notes = ("the past cannot be read; the collector's log says why",)
                logger.exception("%s: the past cannot be read", self._source.name)
            finally:
                await self._history.close()
            failures += 1
            await wait(backoff_seconds(failures, RETRY_SECONDS, RETRY_SECONDS_MAX))
        self.notes = ()

    async def look_for_older_data(self) -> None:
        """Check whether the oldest part of the past, which looked empty when it was read, has data after all.

        Thanos omits a store that is down without a warning, which looks like the end of its retention. So the last
        empty interval is read again. If it has data now, the empty time is taken out of the plan, and the next
        :meth:`run` plans and reads it anew.
        """
        if self.is_unfinished or not self._source.past_seconds:
            return
        planned = self._planned()
        if planned.empty_until is None or planned.empty_until <= planned.since:
            return
        try:
            counts = await self._history.read(planned.empty_until - INTERVAL_SECONDS, planned.empty_until)
        except PastUnreadableError:
            return  # the live counting reports a source that cannot be read
        except Exception:
            logger.exception("%s: the past cannot be read", self._source.name)
            return
        if counts.watched:
            shortened = _Planned(since=planned.empty_until, until=planned.until)
            bookmark = Bookmark(self._source.name, _PLANNED, msgpack.encode(shortened))
            await self._ledger.bookmarks.store(ScrapeSubmission(zone="", bookmarks=(bookmark,)))

    def _owed(self) -> dict[str, _Owed]:
        names = sorted((name for name in self._bookmarks if name.startswith(_OWED)), reverse=True)
        return {name: msgpack.decode(self._bookmarks[name], type=_Owed) for name in names}

    # --- Planning ---

    def _planned(self) -> _Planned:
        return msgpack.decode(self._bookmarks[_PLANNED], type=_Planned)

    def _unplanned(self) -> Span | None:
        """Return the time that the setting ``past`` asks for and that is neither read nor owed yet, or None."""
        planned = self._planned()
        oldest_kept = self._ledger.clock() - self._ledger.config.interval_retention_seconds
        since = interval_of(max(planned.until - self._source.past_seconds, oldest_kept))
        return (since, planned.since) if self._source.past_seconds and since < planned.since else None

    async def _plan(self) -> None:
        """Mark the unplanned time as owed, except where it has counts already or its week or month has a verdict."""
        wanted = self._unplanned()
        if wanted is None:
            return
        since, until = wanted
        await self._ledger.writer.commit_pending()
        stored = await self._stored_counts(since - MONTH_SECONDS, self._ledger.clock())
        # If the past ends within an interval, that interval's stored counts are later ones, so its start is still owed.
        counted = clip(stored.counted_by(SOURCE_BY_NAME[self._source.counted_by]), since, interval_of(until))
        judged = self._judged(stored, since)
        bookmarks = [
            Bookmark(self._source.name, _PLANNED, msgpack.encode(replace(self._planned(), since=since))),
            Bookmark(self._source.service, _JUDGED, msgpack.encode(judged)),
        ]
        if spans := subtract([wanted], union([*counted, *judged.periods])):
            bookmarks.append(self.owing(spans))
        if left_out := length(clip(judged.periods, since, until)):
            logger.warning(
                "%s: %s of the past are left out, in weeks or months that have a verdict",
                self._source.name,
                duration(left_out),
            )
        await self._ledger.bookmarks.store(ScrapeSubmission(zone="", bookmarks=tuple(bookmarks)))

    def _judged(self, stored: StoredCounts, since: float) -> _Judged:
        """Return the weeks and months whose objective is already met or missed, and which the import therefore skips.

        The answer is reused for a day. Otherwise importing the servers' past would give those periods a verdict, and
        the clients' past of the same service would be skipped.
        """
        now = self._ledger.clock()
        rule = self._ledger.config.verdicts.get(self._source.service, VerdictRule())
        body = self._ledger.bookmarks.of(self._source.service).get(_JUDGED)
        earlier = msgpack.decode(body, type=_Judged) if body else None
        if earlier is None or now - earlier.at > DAY_SECONDS:
            return _Judged(at=now, since=since, periods=stored.periods_with_verdict(rule, now))
        # This source may reach further back than the one for which the list was made.
        older_periods = stored.periods_with_verdict(rule, earlier.since)
        periods = union([*earlier.periods, *older_periods])
        return _Judged(at=earlier.at, since=min(since, earlier.since), periods=periods)

    async def _stored_counts(self, since: float, until: float) -> StoredCounts:
        stored = StoredCounts(self._source.service)
        for start in range(int(since), int(until), DAY_SECONDS):
            # "large" lets the ledger add up a service's small parts, which is faster.
            stored.add(await self._ledger.reader.totals("tables", start, min(start + DAY_SECONDS, until), "large"))
        return stored

    # --- Reading ---

    async def _read(self, name: str, owed: _Owed) -> None:
        """Read and store the times in the bookmark ``name``, from the newest to the oldest."""
        oldest, _ = owed.spans[0]
        while (fraction := await self._history.prepare(oldest)) < 1:
            self.notes = (f"the past is being read: {100 * fraction:.0f} % of the files",)
        while owed.spans:
            self.notes = (
                f"the past is being read: {100 - 100 * length(owed.spans) / owed.total_seconds:.0f} % is stored",
            )
            since, until = owed.spans[-1]
            counts = await self._history.read(max(since, interval_of(until - PIECE_SECONDS)), until)
            for piece in counts.pieces(PIECE_ROWS):
                owed.spans = subtract(owed.spans, [piece.span])
                body = msgpack.encode(owed) if owed.spans else None  # None deletes the bookmark
                await self._store(piece, Bookmark(self._source.name, name, body))
        # Record the intervals without data as empty, so that they do not look lost. Each call does a limited number.
        while await self._ledger.writer.work(partial(Ledger.fill_gaps, since=int(oldest), at=self._ledger.clock())):
            pass
        self.notes = ()
        logger.info("%s: %s of the past have been read", self._source.name, duration(owed.total_seconds))

    def _plan_after(self, piece: PastCounts) -> tuple[Bookmark, ...]:
        """Return the bookmark with the new ``empty_until``, or none for a piece of a later gap."""
        planned = self._planned()
        _, until = piece.span
        if until > planned.until:
            return ()
        starts = [start for start, _ in piece.watched]
        planned.empty_until = interval_of(min([planned.empty_until or until, *starts]))
        return (Bookmark(self._source.name, _PLANNED, msgpack.encode(planned)),)

    async def _store(self, piece: PastCounts, bookmark: Bookmark) -> None:
        since, until = piece.span
        is_gap = until > self._planned().until
        times = TrafficTimes(
            service=self._source.service,
            source=self._source.counted_by,
            watched=tuple(piece.watched),
            read_back=tuple(piece.watched),
            changed_since=since if piece.rows.size else None,
            past=tuple(piece.hourly_sums()),
            unscraped=tuple(piece.unscraped),
            lost=tuple(piece.lost_within()),
            in_files_until=until if self._source.is_log else None,
            missed=tuple(piece.samples) if is_gap else (),
        )
        submission = ScrapeSubmission(zone="", traffic_times=times, bookmarks=(bookmark, *self._plan_after(piece)))
        clock = self._ledger.clock
        after_seconds = self._ledger.config.seal_after_seconds
        await self._ledger.writer.work(
            lambda ledger: ledger.add_past(piece, submission, at=clock(), after_seconds=after_seconds)
        )
        self._ledger.bookmarks.note(submission.bookmarks)
