"""Share a canary host's open files among its waiting probes, so that hanging checks crowd out no others (pure).

A check is *slow* if its latest probe kept a file open for long. While files are scarce, slow checks take turns, so each
is still probed and can page. A probe of any other check takes the place of a slow one if it must. Times are monotonic.
"""

from dataclasses import dataclass

SLOW_SECONDS = 0.5
MIN_RESERVED_FILES = 112
MIN_CAPACITY = 8
SLOW_CHECKS_RATIO = 7 / 8
"""The part of the capacity that slow checks may fill."""


def probe_capacity(file_limit: int, *, pooled_connections: int, host_count: int) -> int:
    """Return the files that one host's probes may hold. The rest is for the spool, collector, engine and destinations."""
    reserved = max(MIN_RESERVED_FILES, file_limit // 4)
    return max(MIN_CAPACITY, (file_limit - reserved) // host_count - pooled_connections)


@dataclass(slots=True, eq=False)
class ProbeSlot[T]:
    """The files held by one probe of ``check``. ``holder`` is for the caller's use."""

    check: str
    files: int
    since: float
    holder: T | None = None


class ProbeSlots[T]:
    """The waiting probes of one host, which together hold at most ``capacity`` files."""

    def __init__(self, capacity: int) -> None:
        self.capacity = capacity
        self._used = 0
        self._slots: dict[ProbeSlot[T], None] = {}
        """The slots in use, as a set that keeps the order of their start."""
        self._latest: dict[str, ProbeSlot[T]] = {}
        """The slot of each check's latest probe, for as long as that probe is waiting."""
        self._slow: dict[str, ProbeSlot[T]] = {}
        """The latest slot of each slow check."""

    def acquire(
        self, check: str, files: int, timeout_seconds: float, at: float
    ) -> tuple[ProbeSlot[T] | None, list[ProbeSlot[T]]]:
        """Return the slot for a probe, or None if it must be skipped, and the slots whose probes must end for it."""
        if (waiting := self._latest.get(check)) and at - waiting.since >= SLOW_SECONDS:
            self._slow[check] = waiting
        evicted: list[ProbeSlot[T]] = []
        are_files_scarce = self._used + files > self.capacity // 2
        if are_files_scarce:
            if check in self._slow:
                if not self._has_turn(self._slow[check], timeout_seconds, at):
                    return None, []
            elif self._used + files > self.capacity:
                evicted = self._evict(self._used + files - self.capacity, at)
                if not evicted:
                    return None, []
        slot = self._latest[check] = ProbeSlot(check, files, at)
        self._slots[slot] = None
        self._used += files
        if check in self._slow:
            self._slow[check] = slot
        return slot, evicted

    def release(self, slot: ProbeSlot[T], at: float) -> None:
        """Free the files of a probe that has ended. An evicted slot is free already."""
        if slot not in self._slots:
            return
        del self._slots[slot]
        self._used -= slot.files
        if self._latest.get(slot.check) is slot:
            del self._latest[slot.check]
        if at - slot.since >= SLOW_SECONDS:
            self._slow.setdefault(slot.check, slot)
        else:
            self._slow.pop(slot.check, None)

    def forget(self, check: str) -> None:
        """Stop counting a removed or replaced check as slow."""
        self._slow.pop(check, None)

    def _has_turn(self, last: ProbeSlot[T], timeout_seconds: float, at: float) -> bool:
        """Return whether a slow check, whose latest slot is ``last``, may start another probe.

        The probes of slow checks are spaced so that they fit into their files even if all of them time out. If 200 slow
        checks each hold one of 100 files for 30 s, each may start a probe every 60 s.
        """
        max_files = self.capacity * SLOW_CHECKS_RATIO
        spacing_seconds = timeout_seconds * last.files * len(self._slow) / max_files
        return self._used + last.files <= max_files and at - last.since >= spacing_seconds

    def _evict(self, files: int, at: float) -> list[ProbeSlot[T]]:
        """Free that many files, or none. The youngest slow probes go, because the oldest are about to have a result."""
        evicted = []
        for slot in reversed(self._slots):
            if at - slot.since >= SLOW_SECONDS:
                evicted.append(slot)
                if (files := files - slot.files) <= 0:
                    for each in evicted:
                        self.release(each, at)
                    return evicted
        return []
