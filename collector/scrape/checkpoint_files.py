"""Keep a checkpoint of each metrics page in a file, and resume from it after a restart (shell).

A checkpoint holds the counters' baselines and a cursor, which is a position in the feed. Counts that were stored after
that position are read from the feed, so that they are not counted again.

If anything is in doubt, a checkpoint is ignored. The time in which the collector was off is then not counted.
"""

import asyncio
import hashlib
import logging
import os
import re
import zlib
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from math import inf
from pathlib import Path

import msgspec

from collector.scrape.checkpoint import Checkpoint, added
from collector.scrape.service_reader import ServiceReader
from fivenines_core.io.durable_files import replacing
from fivenines_core.model.renames import Renames
from fivenines_core.wire.series import PartReadings

logger = logging.getLogger("collector")

VERSION = 1
SAVE_SECONDS = 60.0
PAGE_ENTRIES = 200
RESUME_SECONDS = 5.0
"""The first scrape waits at most this long."""

_FILE_NAME = re.compile(r"(?P<stem>\w+)-(?P<number>[0-9]+)-(?P<address>.+)")

type ReadFeed = Callable[[int, int], Awaitable[tuple[int | None, list[bytes]]]]
"""Given a cursor and a limit, it returns the feed's oldest cursor and the entries after the given one."""


class _Entry(msgspec.Struct):
    """An entry of the feed, without the probes."""

    cursor: int
    by_part: tuple[PartReadings, ...] = ()


_decode_entry = msgspec.json.Decoder(_Entry).decode


class CheckpointFiles:
    """The checkpoints in a ``folder``. ``newest`` returns the cursor of the latest entry in that ``ledger``'s feed."""

    def __init__(
        self, folder: Path, ledger: str, newest: Callable[[], int], read_feed: ReadFeed, renames: Renames
    ) -> None:
        self._renames = renames
        self._folder = folder
        self._ledger = ledger
        self._newest = newest
        self._read_feed = read_feed
        self._saved_at: dict[str, float] = {}

    def _stem(self, reader: ServiceReader, target: str) -> str:
        """Return a name that changes with everything that gives the counters their meaning."""
        identity = f"{VERSION} {self._ledger} {target} {reader.identity}"
        return hashlib.sha256(identity.encode()).hexdigest()[:32]

    def _path(self, reader: ServiceReader, target: str) -> Path:
        return self._folder / f"{self._stem(reader, target)}-{reader.server.number}-{reader.server.address}"

    def _latest_path(self, reader: ServiceReader) -> Path | None:
        """Return a reader's checkpoint. Just after a rename of its service, it is that of a former name."""
        paths = (self._path(reader, name) for name in self._renames.all_names(reader.target.name))
        return next(filter(Path.exists, paths), None)

    async def numbers_by_address(self, reader: ServiceReader) -> dict[str, int]:
        """Return the number under which each of the target's servers stored its counts, if it has a checkpoint."""
        stems = {self._stem(reader, name) for name in self._renames.all_names(reader.target.name)}
        try:
            names = await asyncio.to_thread(os.listdir, self._folder)
        except OSError:
            return {}
        matches = filter(None, map(_FILE_NAME.fullmatch, names))
        return {match["address"]: int(match["number"]) for match in matches if match["stem"] in stems}

    async def save_if_due(self, reader: ServiceReader, now: float) -> None:
        """Save a reader's baselines. Call it between two of its scrapes, when all of its counts are in the feed."""
        if (
            reader.last_snapshot is None
        ):  # until a page has been read, the last run's checkpoint stays for a further restart
            return
        if now - self._saved_at.get(reader.observer.host, -inf) < SAVE_SECONDS:
            return
        self._saved_at[reader.observer.host] = now
        body = msgspec.msgpack.encode(reader.checkpoint(self._newest()))
        try:
            await asyncio.to_thread(_write, self._path(reader, reader.target.name), body)
        except OSError as error:
            logger.info("cannot save the counters of %s: %s", reader.observer.host, error)

    async def discard(self, reader: ServiceReader) -> None:
        """Delete a reader's checkpoint."""
        self._saved_at.pop(reader.observer.host, None)
        with suppress(OSError):
            await asyncio.to_thread(self._path(reader, reader.target.name).unlink)

    async def resume(self, readers: Sequence[ServiceReader], now: float) -> None:
        """Give each reader its baselines, and what it has stored since."""
        try:
            async with asyncio.timeout(RESUME_SECONDS):
                await self._resume(readers, now)
        except Exception as error:  # noqa: BLE001 -- nothing may keep the servers from being scraped
            logger.warning("requests since the last stop are not counted: %r", error)

    async def _resume(self, readers: Sequence[ServiceReader], now: float) -> None:
        checkpoints = await asyncio.to_thread(self._load, readers)
        newest = self._newest()
        if not checkpoints:
            return
        stored: dict[str, PartReadings] = {}
        cursor = min(checkpoint.cursor for checkpoint in checkpoints.values())
        complete_after = cursor  # the feed has no gap after this cursor
        while cursor < newest:
            _, bodies = await self._read_feed(cursor, PAGE_ENTRIES)
            if not bodies:
                return
            for entry in map(_decode_entry, bodies):
                if entry.cursor != cursor + 1:  # the entries before it have expired, or were lost
                    complete_after = entry.cursor - 1
                cursor = entry.cursor
                for parts in entry.by_part:
                    name = self._renames.name(parts.series.host)
                    if name in checkpoints and cursor > checkpoints[name].cursor:
                        stored[name] = added(stored.get(name), parts)
        for reader in readers:
            checkpoint = checkpoints.get(reader.observer.host)
            # The feed must reach the checkpoint and have no gap after it. Otherwise it is unknown what was stored
            # since.
            if checkpoint and complete_after <= checkpoint.cursor <= newest:
                reader.resume(checkpoint, stored.get(reader.observer.host), now)

    def _load(self, readers: Sequence[ServiceReader]) -> dict[str, Checkpoint]:
        """Return the checkpoints by server, and delete those that no reader uses, as after a change of settings."""
        names = {self._latest_path(reader): reader.observer.host for reader in readers}
        checkpoints = {}
        for path in self._folder.glob("*"):
            if path not in names:
                path.unlink()
                continue
            with suppress(zlib.error, msgspec.DecodeError):  # a power cut may have damaged it
                checkpoints[names[path]] = msgspec.msgpack.decode(zlib.decompress(path.read_bytes()), type=Checkpoint)
        return checkpoints


def _write(path: Path, body: bytes) -> None:
    path.parent.mkdir(mode=0o700, exist_ok=True)
    with replacing(path, mode=0o600, durable=False) as file:  # labels may hold tokens
        file.write(zlib.compress(body, 1))
