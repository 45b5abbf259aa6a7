"""Durable storage of the bulk counters, and recovery of their in-memory state after a restart (shell).

Accepted counts are first appended to a write-ahead log (``log-*.bin``). A checkpoint (``state-<segment>.bin`` and
``names-*.bin``) saves the in-memory state, so that a restart replays only the newer part of the log.

All methods block. :mod:`collector.dynamodb.bulk.writer` calls each either on the writer's thread or on the housekeeping thread,
as marked below.
"""

import logging
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from collector.dynamodb.bulk import checkpoint
from collector.dynamodb.bulk.admission import AcceptedFrame, Admission, AdmissionLimits, Decision, RegisteredFrame, read
from collector.dynamodb.bulk.checkpoint import Snapshot
from collector.dynamodb.bulk.counts import IntervalCounts
from collector.dynamodb.bulk.log import CounterLog
from collector.dynamodb.bulk.rejections import BulkRejectedError
from collector.dynamodb.bulk.sealed import SealedFile, SealedIntervals
from collector.ledger.file import LedgerError
from fivenines_core.dynamodb.column_batch import decode
from fivenines_core.io.durable_files import replace_durably

logger = logging.getLogger("collector")


@dataclass(frozen=True, slots=True)
class PendingCheckpoint:
    """A snapshot to be written as a checkpoint; ``segment`` is the first log segment that it does not cover."""

    segment: int
    snapshot: Snapshot


class CounterStorage:
    """The bulk counters in memory and on disk. Acknowledged counts survive kill -9.

    ``admission`` is the in-memory state. ``sealing`` holds the counts of the intervals that are being written to a
    file, by start time. ``first_segment`` is the first log segment that the newest checkpoint does not cover.
    """

    def __init__(self, folder: Path, limits: AdmissionLimits) -> None:
        self._folder = folder
        self._limits = limits
        self.sealed = SealedIntervals(folder / "sealed")
        self.sealing: dict[int, IntervalCounts] = {}
        self.first_segment = 1
        self._load()

    def close(self) -> None:
        """Close the log."""
        self.log.close()

    def _load(self) -> None:
        """Load the checkpoint and replay the log; raises :class:`LedgerError` if either is damaged."""
        self.log = CounterLog(self._folder)
        self.admission = self._restore_checkpoint()
        records = 0
        for frame in self.log.replay(self.first_segment):
            self.admission.replay(decode(frame), frame)
            records += 1
        if records:
            logger.info("counters: %d records of the log read again, cursor %d", records, self.admission.cursor)

    def _restore_checkpoint(self) -> Admission:
        paths = sorted(self._folder.glob("state-*.bin"))
        if not paths:
            admission = Admission(self._limits)
            admission.through = self.sealed.through
            return admission
        path = paths[-1]
        try:
            state = checkpoint.read_state(path.read_bytes())
            path = self._folder / state.names
            names = path.read_bytes()
            admission = checkpoint.restore(state, names, self._limits, self.sealed.through)
        except (ValueError, OSError) as error:
            raise LedgerError(f"{path} cannot be used ({error}): restore the folder of counters from a copy") from error
        self.first_segment = state.segment
        return admission

    # --- the writer's thread ----------------------------------------------------------------------------------------------------

    def apply(self, bodies: Sequence[bytes], *, at: float) -> list[Decision | BulkRejectedError]:
        """Ingest all ``bodies`` with one fsync, durable on return. If it raises, call :meth:`recover`."""
        decisions: list[Decision | BulkRejectedError] = []
        for body in bodies:
            try:
                decisions.append(self.admission.admit(read(body), body, at=at))
            except BulkRejectedError as rejection:
                decisions.append(rejection)
        records = [
            a.record for a in decisions if isinstance(a, AcceptedFrame | RegisteredFrame) and a.record is not None
        ]
        if records:
            self.log.append(records)
        for decision in decisions:
            if isinstance(decision, AcceptedFrame):
                self.admission.count(decision.feed_header, decision.increments)
        return decisions

    def recover(self) -> None:
        """Truncate what was not durable after an error, and reload the state; raises ``OSError`` if that fails too."""
        self.log.repair()
        self.sealing.clear()
        self._load()

    def begin_sealing(self, start: int) -> tuple[IntervalCounts, int]:
        """Detach an open interval for sealing; return its counts and the cursor up to which they are complete."""
        counts = self.sealing[start] = self.admission.open_intervals.pop(start)
        return counts, self.admission.cursor

    def abort_sealing(self, start: int, counts: IntervalCounts) -> None:
        """Reopen the counts after sealing failed, unless :meth:`recover` has already reloaded them from the log."""
        if self.sealing.pop(start, None) is counts:
            self.admission.open_intervals.setdefault(start, IntervalCounts()).merge(counts)

    def finish_sealing(self, sealed: SealedFile) -> None:
        """Record that the interval's counts are now in its sealed file."""
        if self.sealing.pop(sealed.start, None) is None:
            # The state was reloaded meanwhile, so it holds counts from the log that the file has too. Reload it again,
            # now that the file exists.
            self.log.close()
            self._load()
        self.admission.through[sealed.start] = sealed.through

    def begin_checkpoint(self, *, forget_before: float) -> PendingCheckpoint:
        """Forget idle senders, start a new log segment and return a snapshot of the state to write."""
        self.admission.senders.forget(forget_before)
        return PendingCheckpoint(self.log.roll(), checkpoint.take_snapshot(self.admission))

    def finish_checkpoint(self, pending: PendingCheckpoint, *, feed_bytes: int) -> None:
        """Record that the checkpoint is on disk, and delete older segments while the log exceeds ``feed_bytes``."""
        self.first_segment = pending.segment
        self.log.drop(before=pending.segment, keep_bytes=feed_bytes)

    # --- the housekeeping thread --------------------------------------------------------------------------------------

    def seal(self, start: int, counts: IntervalCounts, through: int) -> SealedFile:
        """Write the interval's next version; raises ``OSError``."""
        return self.sealed.write(start, counts, through, self.admission.dictionary)

    def write_checkpoint(self, pending: PendingCheckpoint) -> None:
        """Write a checkpoint, and delete the one before it; raises ``OSError``."""
        names = self._folder / pending.snapshot.names
        if not names.exists():
            replace_durably(names, checkpoint.encode_names_file(pending.snapshot))
        state = self._folder / f"state-{pending.segment:010d}.bin"
        replace_durably(state, checkpoint.encode_state_file(pending.snapshot, pending.segment))
        for pattern, current in (("state-*.bin", state), ("names-*.bin", names), ("*.draft", None)):
            for path in self._folder.glob(pattern):
                if path != current:
                    path.unlink(missing_ok=True)
