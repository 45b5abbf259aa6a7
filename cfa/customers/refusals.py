"""Keep a ticket open while a customer lacks a report because the mail server has refused an address (shell)."""

import asyncio
from collections.abc import Callable, Sequence
from math import inf

from cfa.config import CfaConfig
from cfa.customers.sent import SentReport, SentReports
from fivenines_core.io.handover import carry_over
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import InternalProblemKind

COMPONENT = "not delivered"
POLL_SECONDS = 10.0
UPDATE_SECONDS = 600.0
"""A server that refuses a thousand addresses in turn must not send the team a thousand updates."""
REPORTED_SECONDS = 30 * 86_400.0


class RefusalTicket:
    """The background task. It works from the stored records, so a restart neither loses nor repeats the ticket."""

    def __init__(self, config: CfaConfig, sent: SentReports, clock: Callable[[], float]) -> None:
        self._addresses = {customer.name: set(customer.to) for customer in config.customers}
        self._sent = sent
        self._clock = clock
        self._reported_at = -inf
        carry_over(self, "_reported_at", settings=self._addresses)

    async def run(self) -> None:
        """Run until cancelled."""
        while True:
            self.update()
            await asyncio.sleep(POLL_SECONDS)

    def update(self) -> None:
        """Report the refusals that have not been dealt with, or that none is left."""
        now = self._clock()
        reports = [report for report in self._sent.refused_since(now - REPORTED_SECONDS) if self._is_lacking(report)]
        if not reports:
            INTERNAL_PROBLEMS.clear(InternalProblemKind.REPORT_REFUSED, COMPONENT)
            self._reported_at = -inf
        elif now - self._reported_at >= UPDATE_SECONDS:
            problems = [
                f"{report.customer}, {report.period}, to {address}: {reason}"
                for report in reports
                for address, reason in report.sent.refused.items()
            ]
            INTERNAL_PROBLEMS.report(
                InternalProblemKind.REPORT_REFUSED, COMPONENT, list_problems(problems), since=reports[0].refused_at
            )
            self._reported_at = now

    def _is_lacking(self, report: SentReport) -> bool:
        """Return whether a present address lacks the report. So correcting an address is not enough without sending."""
        if report is not self._sent.latest(report.customer, report.period):
            return False
        sent = report.sent
        return bool(self._addresses.get(report.customer, set()) - {*sent.delivered, *sent.waiting, *sent.cancelled})


def list_problems(problems: Sequence[str]) -> str:
    """Join problems for a ticket. Their number comes first, because a long text is cut."""
    return problems[0] if len(problems) == 1 else f"{len(problems):,} in all: {'; '.join(problems)}"
