"""Keep the reports that have been released to customers, and who is still owed each (shell)."""

import asyncio
import hashlib
import json
from collections.abc import Sequence
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from cfa.customers.releasing import Stated
from cfa.state.database import EngineDatabase
from fivenines_core.wire.api_customers import SentVersion


class ReportKey(NamedTuple):
    """Names one version of a customer's report."""

    customer: str
    period: str
    version: int

    @property
    def id(self) -> str:
        """A name for its row and its folder, which is safe whatever the customer is called."""
        return hashlib.sha256(json.dumps(self).encode()).hexdigest()[:24]


class SentReport(msgspec.Struct, frozen=True):
    """The stored record of a released report."""

    customer: str
    period: str
    sent: SentVersion
    baseline: Stated | None = None
    """Its figures when the present rules for downtime first gave them. Only a move from these is a change.

    0.4.0 had other rules, so its reports have none until their period has been computed again.
    """

    @property
    def key(self) -> ReportKey:
        """The name of this version."""
        return ReportKey(self.customer, self.period, self.sent.version)


class SentReports:
    """The records in memory, written through to the database. ``has_work`` is set whenever an address begins to wait."""

    def __init__(self, database: EngineDatabase) -> None:
        self._database = database
        self._reports: dict[ReportKey, SentReport] = {}
        self.has_work = asyncio.Event()

    async def load(self) -> None:
        """Read the records. The documents stay in the database."""
        decoder = msgspec.json.Decoder(SentReport)
        reports = map(decoder.decode, await self._database.run(self._database.customer_reports))
        self._reports = {report.key: report for report in reports}

    def get(self, key: ReportKey) -> SentReport | None:
        """Return one record."""
        return self._reports.get(key)

    def versions(self, customer: str, period: str) -> tuple[SentVersion, ...]:
        """Return what a customer has been sent for a period, oldest first."""
        versions: list[SentVersion] = []
        while report := self.get(ReportKey(customer, period, len(versions) + 1)):
            versions.append(report.sent)
        return tuple(versions)

    def latest(self, customer: str, period: str) -> SentReport | None:
        """Return the record of the last version that a customer has been sent for a period."""
        return self.get(ReportKey(customer, period, len(self.versions(customer, period))))

    def without_baseline(self) -> list[SentReport]:
        """Return the latest versions that have no baseline yet."""
        reports = [report for report in self._reports.values() if report.baseline is None]
        return [report for report in reports if report is self.latest(report.customer, report.period)]

    def waiting(self) -> list[SentReport]:
        """Return the reports that some address waits for. A correction comes after the report that it corrects."""
        reports = [report for report in self._reports.values() if report.sent.waiting]
        return sorted(reports, key=lambda report: (report.sent.version, report.sent.released_at))

    async def document(self, key: ReportKey) -> bytes:
        """Return a packed report as it was released."""
        return await self._database.run(self._database.customer_document, key.id)

    async def add(self, released: Sequence[tuple[SentReport, bytes]]) -> None:
        """Store new reports with their documents. No mail leaves before that."""
        rows = [(report.key.id, msgspec.json.encode(report), document) for report, document in released]
        await self._database.run(self._database.add_customer_reports, rows)
        self._reports |= {report.key: report for report, _ in released}
        self.has_work.set()

    async def send_again(self, key: ReportKey, addresses: Sequence[str]) -> None:
        """Let further addresses, or those that were refused, wait for a report."""
        sent = self._reports[key].sent
        sent = replace(sent, waiting=(*sent.waiting, *addresses), refused={})
        await self.update(replace(self._reports[key], sent=sent))
        self.has_work.set()

    async def finish(self, key: ReportKey, address: str, refusal: str | None) -> None:
        """Record that the mail server has accepted a report for one address, or has refused it for good."""
        sent = self._reports[key].sent
        sent = replace(sent, waiting=tuple(other for other in sent.waiting if other != address))
        if refusal is None:
            sent = replace(sent, delivered=(*sent.delivered, address))
        else:
            sent = replace(sent, refused=sent.refused | {address: refusal})
        await self.update(replace(self._reports[key], sent=sent))

    async def update(self, report: SentReport) -> None:
        """Replace a record. Its document stays as it is."""
        self._reports[report.key] = report
        await self._database.run(self._database.update_customer_report, report.key.id, msgspec.json.encode(report))
