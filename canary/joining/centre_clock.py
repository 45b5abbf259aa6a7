"""Keep the centre's time on a joined canary, whatever this machine's clock says (shell)."""

import contextlib
import time
from pathlib import Path

from canary.joining.folder import SavedClock


def uptime() -> float:
    """Return the seconds on a clock that nobody sets, and that runs on while the machine is suspended."""
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


class CentreClock:
    """An estimate of the centre's UTC time. It starts from ``saved``, or else from this machine's clock.

    It is kept as ``_booted_at``, the time at which this machine booted by the centre's clock, plus :func:`uptime`.
    """

    def __init__(self, saved: SavedClock | None = None) -> None:
        self._boot = _kernel_boot_id()
        self._is_measured = saved is not None
        if saved is not None and self._boot and saved.boot == self._boot:
            self._booted_at = saved.booted_at
        else:
            self._booted_at = time.time() - (saved.offset_seconds if saved else 0.0) - uptime()

    def now(self) -> float:
        """Return the centre's UTC time."""
        return self._booted_at + uptime()

    def correct(self, centre_time: float, round_trip_seconds: float) -> None:
        """Learn from a response that has just arrived, and that left the centre at ``centre_time``.

        The response was under way for no longer than the round trip, which gives a range for the centre's time now. An
        estimate outside that range moves to its nearer end. One inside it stays, so a slow response cannot spoil it.
        """
        now = self.now()
        earliest, latest = centre_time, centre_time + max(0.0, round_trip_seconds)
        corrected = min(max(now, earliest), latest)
        self._booted_at += corrected - now
        self._is_measured = True

    def offset_seconds(self) -> float | None:
        """Return this machine's clock minus the centre's, or None if the centre has never responded."""
        # Adding 0.0 turns a rounded -0.0 into 0.0.
        return round(time.time() - self.now(), 2) + 0.0 if self._is_measured else None

    def saved(self) -> SavedClock | None:
        """Return the estimate for the next start."""
        offset = self.offset_seconds()
        return None if offset is None else SavedClock(offset, self._boot, self._booted_at)


def _kernel_boot_id() -> str:
    with contextlib.suppress(OSError):
        return Path("/proc/sys/kernel/random/boot_id").read_text(encoding="ascii").strip()
    return ""
