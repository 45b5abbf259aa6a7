"""Durable storage of bulk counters: log, checkpoint and sealed intervals, and the state rebuilt from them (shell).

The folder holds ``log-*.bin``, ``state-<segment>.bin``, ``names-*.bin`` (:mod:`collector.bulk.checkpoint`) and
``sealed/``. Methods block; each belongs either to the writer's thread or to the housekeeping thread, as marked below
(:mod:`collector.bulk.writer`).
"""

import logging
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from collector.bulk import checkpoint
from collector.bulk.admission import Admission, Decision, Limits, Registered, Taken, read
from collector.bulk.checkpoint import Snapshot
from collector.bulk.log import Log
from collector.bulk.refusals import BulkRefusedError
from collector.bulk.sealed import Sealed, SealedIntervals
from collector.bulk.tally import Tally
from collector.ledger.file import LedgerError
from fivenines_core.io.durable_files import replace_durably
from fivenines_core.wire.column_batch import decode

logger = logging.getLogger("collector")


@dataclass(frozen=True, slots=True)
class Kept:
    """A snapshot to be written as a checkpoint; ``segment`` is the first log segment that it does not cover."""

    segment: int
    snapshot: Snapshot


class CounterStore:
    """The bulk counters in memory and on disk. Acknowledged counts survive kill -9."""

    def __init__(self, folder: Path, limits: Limits) -> None:
        self._folder = folder
        self._limits = limits
        self.sealed = SealedIntervals(folder / "sealed")
        self.sealing: dict[int, Tally] = {}
        self.first_segment = 1
        self._load()

    def close(self) -> None:
        """Close the log."""
        self.log.close()

    def _load(self) -> None:
        """Load the checkpoint and replay the log; raises :class:`LedgerError` if either is damaged."""
        self.log = Log(self._folder)
        self.admission = self._restored()
        records = 0
        for frame in self.log.replay(self.first_segment):
            self.admission.replay(decode(frame), frame)
            records += 1
        if records:
            logger.info("counters: %d records of the log read again, cursor %d", records, self.admission.cursor)

    def _restored(self) -> Admission:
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

    def apply(self, bodies: Sequence[bytes], *, at: float) -> list[Decision | BulkRefusedError]:
        """Ingest all ``bodies`` with one fsync, durable on return. If it raises, call :meth:`recover`."""
        decisions: list[Decision | BulkRefusedError] = []
        for body in bodies:
            try:
                decisions.append(self.admission.take(read(body), body, at=at))
            except BulkRefusedError as rejection:
                decisions.append(rejection)
        records = [a.record for a in decisions if isinstance(a, Taken | Registered) and a.record is not None]
        if records:
            self.log.append(records)
        for decision in decisions:
            if isinstance(decision, Taken):
                self.admission.count(decision.told, decision.increments)
        return decisions

    def recover(self) -> None:
        """Truncate what was not durable after an error, and reload the state; raises ``OSError`` if that fails too."""
        self.log.mend()
        self.log.close()
        self.sealing.clear()
        self._load()

    def take_out(self, start: int) -> tuple[Tally, int]:
        """Detach an open interval for sealing; return its counts and the cursor up to which they are complete."""
        counts = self.sealing[start] = self.admission.tallies.pop(start)
        return counts, self.admission.cursor

    def put_back(self, start: int, tally: Tally) -> None:
        """Reopen the counts after sealing failed, unless :meth:`recover` has already reloaded them from the log."""
        if self.sealing.pop(start, None) is tally:
            self.admission.tallies.setdefault(start, Tally()).merge(tally)

    def has_sealed(self, one: Sealed) -> None:
        """Record that the interval's counts are now in its sealed file."""
        if self.sealing.pop(one.start, None) is None:
            # The state was reloaded meanwhile, so it holds counts from the log that the file has too. Reload it again,
            # now that the file exists.
            self.log.close()
            self._load()
        self.admission.through[one.start] = one.through

    def keep(self, *, forget_before: float) -> Kept:
        """Forget idle senders, start a new log segment and return a snapshot of the state to write."""
        self.admission.senders.forget(forget_before)
        return Kept(self.log.roll(), checkpoint.snapshot(self.admission))

    def has_kept(self, kept: Kept, *, feed_bytes: int) -> None:
        """Record that the checkpoint is on disk, and delete older segments while the log exceeds ``feed_bytes``."""
        self.first_segment = kept.segment
        self.log.drop(before=kept.segment, keep_bytes=feed_bytes)

    # --- the housekeeping thread --------------------------------------------------------------------------------------

    def seal(self, start: int, tally: Tally, through: int) -> Sealed:
        """Write the interval's next version; raises ``OSError``."""
        return self.sealed.write(start, tally, through, self.admission.dictionary)

    def write(self, kept: Kept) -> None:
        """Write a checkpoint, and delete the one before it; raises ``OSError``."""
        names = self._folder / kept.snapshot.names
        if not names.exists():
            replace_durably(names, checkpoint.names_file(kept.snapshot))
        state = self._folder / f"state-{kept.segment:010d}.bin"
        replace_durably(state, checkpoint.state_file(kept.snapshot, kept.segment))
        for pattern, current in (("state-*.bin", state), ("names-*.bin", names)):
            for path in self._folder.glob(pattern):
                if path != current:
                    path.unlink(missing_ok=True)
