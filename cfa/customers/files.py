"""Keep the files and the mail bodies of the reports that have been released to customers (shell).

A *document* is a report as compressed JSON. Its *edition* is the folder of files that are rendered from it.
"""

import asyncio
import hashlib
from pathlib import Path
from typing import NamedTuple

from cfa.config import CfaConfig
from cfa.customers.documents import as_json
from cfa.customers.sent import ReportKey, SentReports
from cfa.reports.generating.job_process import ReportFailed, run_in_child
from cfa.reports.generating.job_worker import JobWorker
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
        self._writer = JobWorker("write_edition", JOBS)
        self._rendering = asyncio.Lock()

    async def edition(self, key: ReportKey) -> tuple[Edition, Path]:
        """Return a report's edition and folder, which is written first if it is missing. Raises ``ReportFailed``."""
        report = Released(await self._sent.document(key), self._root / key.period / key.id)
        edition = await asyncio.to_thread(report.read)
        if edition is None:
            await self._writer.run(report, self._logo_file)
            edition = await asyncio.to_thread(report.read)
        if edition is None:
            raise ReportFailed(f"the report in {report.folder} cannot be read")
        return edition, report.folder

    async def render(self, document: bytes, file_format: str) -> bytes:
        """Return a packed report in one format, and store nothing. Raises ``ReportFailed``."""
        if file_format == "json":
            return await asyncio.to_thread(as_json, document)
        async with self._rendering:
            encoded: bytes = await run_in_child("render", document, file_format, self._logo_file, program=JOBS)
        return encoded

    async def close(self) -> None:
        """End the process that writes editions."""
        await self._writer.close()
