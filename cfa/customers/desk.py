"""Join the customers' present figures with what they have been sent, and release or cancel reports (shell)."""

import asyncio
from collections.abc import Callable, Iterable

from msgspec.structs import replace

from cfa.config import CfaConfig
from cfa.customers.documents import Draft
from cfa.customers.drafts import Computed, Drafts
from cfa.customers.releasing import credit_differs, next_document, next_version, state_of, stated
from cfa.customers.sent import ReportKey, SentReport, SentReports
from cfa.reports.model.period import Period
from fivenines_core.wire.api_customers import CancelResult, CustomerRow, ReportState, SendResult, SentVersion


class Desk:
    """The one way in which a report is released, by an operator or automatically."""

    def __init__(self, config: CfaConfig, drafts: Drafts, sent: SentReports, clock: Callable[[], float]) -> None:
        self._config = config
        self._drafts = drafts
        self._sent = sent
        self._clock = clock
        self._pages = {page.customer: page for page in config.status_pages}
        self._releasing = asyncio.Lock()

    @property
    def storage_problem(self) -> str:
        """The reason why no report can be released or mailed now, or ""."""
        return self._sent.storage_problem

    async def drafts(self, period: Period) -> Computed:
        """Return the drafts with their states and pages. Raises ``ReportFailed`` or ``FeedUnavailable``."""
        computed = await self._drafts.get(period)
        for draft in computed.drafts:
            latest = self._sent.latest(draft.row.name, draft.row.period)
            if latest and not latest.has_baseline:
                await self._sent.update(latest.with_baseline(stated(draft.row.lines)))
        return computed._replace(drafts=[self._with_state(draft, computed.at) for draft in computed.drafts])

    def _with_state(self, draft: Draft, computed_at: float) -> Draft:
        page = self._pages.get(draft.row.name)  # a removed customer has none
        released = self._sent.released(draft.row.name, draft.row.period)
        row = replace(
            draft.row,
            sent=self._sent.versions(draft.row.name, draft.row.period),
            withdrawn=tuple(version for version in released if version.is_withdrawn),
            page_path=page.path if page else "",
            page_url=self._config.status_page_url(page) if page else "",
        )
        latest = self._sent.latest(row.name, row.period)
        state = state_of(row, computed_at, latest.baseline if latest else None)
        return Draft(replace(row, state=state, credit_differs=credit_differs(row)), draft.document)

    async def release(self, computed: Computed, is_wanted: Callable[[CustomerRow], bool], by: str | None) -> SendResult:
        """Release the wanted drafts and corrections. An unchanged report goes only to the addresses that lack it.

        Raises ``NotStoredError`` while the database is only in memory.
        """
        # A caller that hangs up must not leave reports in the database that the sender does not know of.
        return await asyncio.shield(self._release(computed, is_wanted, by))

    async def _release(
        self, computed: Computed, is_wanted: Callable[[CustomerRow], bool], by: str | None
    ) -> SendResult:
        released: list[tuple[SentReport, bytes]] = []
        queued = []
        skipped: dict[str, ReportState] = {}
        async with self._releasing:
            for earlier in computed.drafts:
                draft = self._with_state(earlier, computed.at)  # two operators may have pressed the button at once
                row = draft.row
                state = row.state
                assert state is not None
                if not is_wanted(row):
                    skipped[row.name] = state
                elif (row.is_unsent or row.is_outdated) and row.to:
                    report = SentReport(row.name, row.period, next_version(row, by, self._clock()))
                    released.append((report.with_baseline(stated(row.lines)), next_document(draft)))
                    queued.append(row.name)
                elif state in ("sending", "sent", "refused", "cancelled") and row.unreached:
                    await self._sent.send_again(ReportKey(row.name, row.period, row.sent[-1].version), row.unreached)
                    queued.append(row.name)
                else:
                    skipped[row.name] = state if row.to else "no_address"
                await asyncio.sleep(0)  # marking a thousand corrections must not hold up a page
            await self._sent.add(released)
        corrections = tuple(report.customer for report, _ in released if report.sent.is_correction)
        return SendResult(queued=tuple(queued), corrections=corrections, skipped=skipped)

    def has_released(self, customer: str, period: str) -> bool:
        """Return whether there is a report for a period, also if its customer has been removed since."""
        return bool(self._sent.released(customer, period))

    async def cancel(self, is_wanted: Callable[[SentReport], bool], by: str) -> CancelResult:
        """Cancel the wanted reports among those that wait. It needs no figures, since mail leaves while they are computed."""
        return await asyncio.shield(self._cancel(is_wanted, by))

    async def _cancel(self, is_wanted: Callable[[SentReport], bool], by: str) -> CancelResult:
        async with self._releasing:
            keys = [report.key for report in self._sent.waiting() if is_wanted(report)]
            reports = await self._sent.cancel(keys, by, self._clock())
        return CancelResult(
            cancelled=_by_customer(reports, lambda sent: set(sent.cancelled) - set(sent.waiting)),
            delivered=_by_customer(reports, lambda sent: sent.delivered),
            under_way=_by_customer(reports, lambda sent: sent.waiting),
        )


def _by_customer(
    reports: Iterable[SentReport], addresses_of: Callable[[SentVersion], Iterable[str]]
) -> dict[str, tuple[str, ...]]:
    found: dict[str, set[str]] = {}
    for report in reports:
        for address in addresses_of(report.sent):
            found.setdefault(report.customer, set()).add(address)
    return {customer: tuple(sorted(addresses)) for customer, addresses in found.items()}
