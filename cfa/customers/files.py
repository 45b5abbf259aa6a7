"""Keep the files and the mail bodies of the reports that have been released to customers (shell).

A *document* is a report as compressed JSON. Its *edition* is the folder of files that are rendered from it.
"""

import asyncio
import hashlib
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from cfa.config import CfaConfig
from cfa.customers.documents import as_json
from cfa.customers.sent import ReportKey, SentReports
from cfa.reports.generating.job_process import ReportFailed, run_in_child
from cfa.reports.publishing.edition import Edition, read_edition

JOBS = "cfa.customers.jobs"


class Released(NamedTuple):
    """A packed report, and the folder for its edition."""

    document: bytes
    folder: Path

    @property
    def edition_key(self) -> str:
        """A hash that ties an edition to its document.

        After a backup is restored, another document may get the same version number, and thus the same folder.
        """
        return hashlib.sha256(self.folder.name.encode() + self.document).hexdigest()[:24]

    def read(self) -> Edition | None:
        """Return the edition, or None if it is incomplete or was made from another document."""
        edition = read_edition(self.folder)
        return edition if edition and edition.key == self.edition_key else None


class ReportFiles:
    """An edition is written once, so that neither a new logo nor an upgrade changes what a customer was sent."""

    def __init__(self, config: CfaConfig, sent: SentReports) -> None:
        self._root = config.reports_dir / "customers"
        self._logo_file = config.supplier.logo_file
        self._sent = sent
        self._writing = asyncio.Lock()
        self._rendering = asyncio.Lock()

    async def editions(self, keys: Sequence[ReportKey]) -> list[tuple[Edition, Path]]:
        """Return each report's edition and folder. One process writes all that are missing. Raises ``ReportFailed``."""
        reports = [Released(await self._sent.document(key), self._root / key.period / key.id) for key in keys]
        if missing := await asyncio.to_thread(_without_edition, reports):
            async with self._writing:
                await run_in_child("editions", missing, self._logo_file, program=JOBS)
        return await asyncio.to_thread(_read_all, reports)

    async def render(self, document: bytes, file_format: str) -> bytes:
        """Return a packed report in one format, and store nothing. Raises ``ReportFailed``."""
        if file_format == "json":
            return await asyncio.to_thread(as_json, document)
        async with self._rendering:
            return await run_in_child("render", document, file_format, self._logo_file, program=JOBS)


def _without_edition(reports: Sequence[Released]) -> list[Released]:
    return [report for report in reports if report.read() is None]


def _read_all(reports: Sequence[Released]) -> list[tuple[Edition, Path]]:
    editions = []
    for report in reports:
        edition = report.read()
        if edition is None:
            raise ReportFailed(f"the report in {report.folder} cannot be read")
        editions.append((edition, report.folder))
    return editions
