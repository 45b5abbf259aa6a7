"""Keep the reports that have been released to customers, and who is still owed each (shell).

A customer is owed a correction if a sent report's figures change, for example through a late count. An upgrade of
fivenines may change them too, by new rules for downtime, and that alone must not mark the report as changed. So each
report has a *baseline*: the figures that the present rules first gave for its period.
"""

import asyncio
import contextlib
import hashlib
import json
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from cfa.customers.releasing import Stated
from cfa.state.database import EngineDatabase
from fivenines_core.wire.api_customers import SentVersion

RULES_VERSION = 2
"""Raise this whenever a new version of fivenines gives past periods other figures. That renews all baselines."""
UNKNOWN_UNTIL = "statements_unknown_until"
"""The key of :attr:`SentReports.unknown_until` in the database's ``meta`` table."""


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
    """Once the rules have changed, it is not valid until its period has been computed again."""
    rules: int = 0
    """The version of the rules that gave the ``baseline``, or 0 while there is none."""
    refused_at: float | None = None
    """When an address was last refused."""

    @property
    def has_baseline(self) -> bool:
        """True if the ``baseline`` is that of the present rules."""
        return self.rules == RULES_VERSION

    def with_baseline(self, baseline: Stated) -> SentReport:
        """Return a copy with the figures that the present rules give."""
        return replace(self, baseline=baseline, rules=RULES_VERSION)

    def with_cancellation(self, by: str, now: float) -> SentReport:
        """Return a copy in which each waiting address is also cancelled."""
        sent = self.sent
        # An address whose mail was under way at an earlier cancellation is in both lists, and is kept only once.
        cancelled = (*_without(sent.cancelled, sent.waiting), *sent.waiting)
        return replace(self, sent=replace(sent, cancelled=cancelled, cancelled_by=by, cancelled_at=now))

    @property
    def key(self) -> ReportKey:
        """The name of this version."""
        return ReportKey(self.customer, self.period, self.sent.version)


class SentReports:
    """The records in memory, written through to the database. ``has_work`` is set whenever an address begins to wait."""

    def __init__(self, database: EngineDatabase) -> None:
        self._database = database
        self._reports: dict[ReportKey, SentReport] = {}
        self._under_way: tuple[ReportKey, str] | None = None
        self._unstored: set[ReportKey] = set()
        """Cancellations that have yet to be stored. If a full disk fails the request, repeating it stores them."""
        self.has_work = asyncio.Event()
        self.unknown_until = 0.0
        """Reports may have been sent until this time of which there is no record, because a restore has lost it."""

    @property
    def storage_problem(self) -> str:
        """The reason why nothing can be released or mailed now, or "". A restart would forget who has a report."""
        return self._database.problem

    async def load(self) -> None:
        """Read the records. The documents stay in the database."""
        decoder = msgspec.json.Decoder(SentReport)
        reports = map(decoder.decode, await self._database.run(self._database.customer_reports))
        self._reports = {report.key: self._without_cancelled(report) for report in reports}
        self.unknown_until = await self._database.run(self._database.meta, UNKNOWN_UNTIL)

    def get(self, key: ReportKey) -> SentReport | None:
        """Return one record."""
        return self._reports.get(key)

    def released(self, customer: str, period: str) -> tuple[SentVersion, ...]:
        """Return all versions of a customer's report for a period, oldest first. Some may have been withdrawn."""
        versions: list[SentVersion] = []
        while report := self.get(ReportKey(customer, period, len(versions) + 1)):
            versions.append(report.sent)
        return tuple(versions)

    def versions(self, customer: str, period: str) -> tuple[SentVersion, ...]:
        """Return what a customer has been sent for a period, oldest first."""
        return tuple(version for version in self.released(customer, period) if not version.is_withdrawn)

    def latest(self, customer: str, period: str) -> SentReport | None:
        """Return the record of the last version that a customer has been sent for a period."""
        versions = self.versions(customer, period)
        return self.get(ReportKey(customer, period, versions[-1].version)) if versions else None

    def without_baseline(self) -> list[SentReport]:
        """Return the latest versions that have no baseline yet."""
        reports = [report for report in self._reports.values() if not report.has_baseline]
        return [report for report in reports if report is self.latest(report.customer, report.period)]

    def waiting(self) -> list[SentReport]:
        """Return the reports that some address waits for. A correction comes after the report that it corrects."""
        reports = [report for report in self._reports.values() if report.sent.waiting]
        return sorted(reports, key=lambda report: (report.sent.version, report.sent.released_at))

    def refused_since(self, since: float) -> list[SentReport]:
        """Return the reports with an address that was refused after this time, the latest first."""
        times = {key: each.refused_at for key, each in self._reports.items() if each.refused_at and each.sent.refused}
        return [self._reports[key] for key in sorted(times, key=lambda key: -times[key]) if times[key] > since]

    def is_waiting(self, key: ReportKey, address: str) -> bool:
        """Return whether an address still waits for a report."""
        return address in self._reports[key].sent.waiting

    async def document(self, key: ReportKey) -> bytes:
        """Return a packed report as it was released."""
        return await self._database.run(self._database.customer_document, key.id)

    async def add(self, released: Sequence[tuple[SentReport, bytes]]) -> None:
        """Store new reports with their documents. No mail leaves before that. Raises ``NotStoredError``."""
        rows = [(report.key.id, msgspec.json.encode(report), document) for report, document in released]
        await self._database.run_on_disk(self._database.add_customer_reports, rows)
        self._reports |= {report.key: report for report, _ in released}
        self.has_work.set()

    async def send_again(self, key: ReportKey, addresses: Sequence[str]) -> None:
        """Let further addresses, or those that were refused or cancelled, wait for a report. Raises ``NotStoredError``."""
        body = msgspec.json.encode(_waiting_again(self._reports[key], addresses))
        await self._database.run_on_disk(self._database.update_customer_report, key.id, body)
        # Another address may have got the report meanwhile, so its record is read again.
        await self.update(_waiting_again(self._reports[key], addresses))
        self.has_work.set()

    async def cancel(self, keys: Collection[ReportKey], by: str, now: float) -> list[SentReport]:
        """Stop the mail of these reports, and return their records. All stop at once, before the first is stored."""
        reports = [self._without_cancelled(self._reports[key].with_cancellation(by, now)) for key in keys]
        self._reports |= {report.key: report for report in reports}
        self._unstored.update(keys)
        for key in list(self._unstored):
            await self.update(self._reports[key])
            self._unstored.discard(key)
        return reports

    @contextlib.contextmanager
    def under_way(self, key: ReportKey, address: str) -> Iterator[None]:
        """Mark the mail that is being handed to the mail server, for which it is too late to be cancelled."""
        self._under_way = (key, address)
        try:
            yield
        finally:
            self._under_way = None
            self._reports[key] = self._without_cancelled(self._reports[key])

    def _without_cancelled(self, report: SentReport) -> SentReport:
        """Return a record in which no cancelled address waits, unless its mail is under way."""
        stopped = [address for address in report.sent.cancelled if (report.key, address) != self._under_way]
        return replace(report, sent=replace(report.sent, waiting=_without(report.sent.waiting, stopped)))

    async def finish(self, key: ReportKey, address: str, refusal: str | None, at: float | None = None) -> None:
        """Record that the mail server has accepted a report for one address, or has refused it for good ``at`` a time."""
        report = self._reports[key]
        sent = report.sent
        sent = replace(sent, waiting=_without(sent.waiting, [address]))
        if refusal is None:
            sent = replace(sent, delivered=(*sent.delivered, address), cancelled=_without(sent.cancelled, [address]))
        elif address not in sent.cancelled:
            sent = replace(sent, refused=sent.refused | {address: refusal})
            report = replace(report, refused_at=at)
        await self.update(replace(report, sent=sent))

    async def update(self, report: SentReport) -> None:
        """Replace a record. Its document stays as it is."""
        self._reports[report.key] = report
        await self._database.run(self._database.update_customer_report, report.key.id, msgspec.json.encode(report))


def _waiting_again(report: SentReport, addresses: Sequence[str]) -> SentReport:
    sent = replace(report.sent, waiting=(*report.sent.waiting, *addresses), refused={}, cancelled=())
    return replace(report, sent=sent)


def _without(addresses: Sequence[str], unwanted: Collection[str]) -> tuple[str, ...]:
    return tuple(address for address in addresses if address not in unwanted)
