"""Keep a copy of the ledger's bookmarks, which say how far each log and each Prometheus has been counted (shell)."""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping

from collector.ingest.submission import Bookmark, ScrapeSubmission, Submission
from collector.ledger.writer import BusyError, LedgerWriter, StorageUnavailableError
from collector.migrations.bookmarks import converted_bookmarks
from fivenines_core.model.renames import Renames

RETRY_SECONDS = 1.0


class Bookmarks:
    """The bookmarks of the configured ``owners``, under the current names of their services.

    Those of a removed source are deleted. If it came back, it would count again what another has counted meanwhile.
    """

    def __init__(
        self, writer: LedgerWriter, stored: Iterable[Bookmark], owners: Collection[str], renames: Renames
    ) -> None:
        self._writer = writer
        self._by_owner: defaultdict[str, dict[str, bytes]] = defaultdict(dict)
        self.note(stored)
        self._outdated: list[Bookmark] = []
        for owner, bookmarks in self._by_owner.items():
            self._outdated += converted_bookmarks(owner, bookmarks)
        self.note(self._outdated)
        for former in self._by_owner.keys() - owners:
            current = renames.name(former)
            for name, body in self._by_owner[former].items():
                self._outdated.append(Bookmark(former, name, None))
                if current in owners and current not in self._by_owner:
                    self._outdated.append(Bookmark(current, name, body))
        self.note(self._outdated)
        writer.status.on_stored.append(self._on_stored)

    async def start(self) -> None:
        """Store the conversions, renames and deletions. Call it before any source runs."""
        if self._outdated:
            await self.store(ScrapeSubmission(zone="", bookmarks=tuple(self._outdated)))

    def of(self, owner: str) -> Mapping[str, bytes]:
        """Return an owner's bookmarks by name."""
        return self._by_owner[owner]

    async def store(self, submission: ScrapeSubmission) -> None:
        """Store counts and their bookmarks, however long that takes."""
        while True:
            try:
                await self._writer.submit(submission)
            except BusyError, StorageUnavailableError:
                await asyncio.sleep(RETRY_SECONDS)
            else:
                return

    def note(self, bookmarks: Iterable[Bookmark]) -> None:
        """Take in bookmarks that the ledger has stored."""
        for owner, name, body in bookmarks:
            if body is None:
                self._by_owner[owner].pop(name, None)
            else:
                self._by_owner[owner][name] = body

    def _on_stored(self, submission: Submission, _received_at: float) -> None:
        if isinstance(submission, ScrapeSubmission):
            self.note(submission.bookmarks)
