"""Keep the times of the latest mails, so that a reload does not grant a whole day's rate again (shell)."""

import asyncio
import logging
from collections.abc import Iterable
from pathlib import Path

import msgspec

logger = logging.getLogger("cfa.mail")


class RateFile:
    """A file that exists only once a rate is in use. If it is lost, the count begins again, and no mail is held up."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / "mail-rate.json"
        self._stored: list[float] = []

    def read(self, now: float) -> list[float]:
        """Return the stored times, capped at ``now`` in case the clock has been set back."""
        try:
            self._stored = msgspec.json.decode(self._path.read_bytes(), type=list[float])
        except OSError, msgspec.DecodeError:
            return []
        return [min(at, now) for at in self._stored]

    async def write(self, times: Iterable[float]) -> None:
        """Store the times if they have changed."""
        latest = list(times)
        if latest == self._stored:
            return
        try:
            await asyncio.to_thread(self._path.write_bytes, msgspec.json.encode(latest))
        except OSError as error:
            logger.warning("cannot store the count of mails: %s", error)
        else:
            self._stored = latest
