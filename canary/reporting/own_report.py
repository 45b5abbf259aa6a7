"""Build a canary's report on its own software and configuration, and decide when to send it (pure)."""

import math
from collections.abc import Sequence
from dataclasses import replace

from msgspec import structs

from canary.config import CanaryConfig
from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.wire.canary_report import REPORT_SECONDS, UNUSABLE_MAX, CanaryReport, UnusableCheck
from fivenines_core.wire.series import Health

NAME_CHARS, DETAIL_CHARS = 128, 500
"""These are within a collector's limits; it would refuse a whole batch of results for one longer text."""
CLOCK_CHANGE_SECONDS = 1.0
"""A smaller change of the clock offset waits for the next regular report."""


def build_report(config: CanaryConfig, zone: str, version: str, unusable: Sequence[UnusableCheck] = ()) -> CanaryReport:
    """Return the report of a canary in ``zone`` that runs ``config``."""
    return CanaryReport(
        version=_bounded(version),
        digest=_bounded(config.inventory.digests.get(zone, "")),
        checks=len(config.checks) + len(config.endpoints),
        unusable_count=len(unusable),
        unusable=tuple(
            UnusableCheck(check=_bounded(each.check), reason=each.reason, detail=_bounded(each.detail, DETAIL_CHARS))
            for each in unusable[:UNUSABLE_MAX]
        ),
    )


def _bounded(text: str, max_chars: int = NAME_CHARS) -> str:
    return shorten(one_line(text), max_chars)


class ReportTimer:
    """Adds the report to a host's health when it has changed, and every ``REPORT_SECONDS``."""

    def __init__(self) -> None:
        self._sent: CanaryReport | None = None
        self._sent_at = -math.inf

    def attach(self, health: Health, report: CanaryReport, at: float) -> Health:
        """Return the health to send at monotonic time ``at``."""
        if self._sent is not None and at - self._sent_at < REPORT_SECONDS and not _differs(report, self._sent):
            return health
        self._sent, self._sent_at = report, at
        return structs.replace(health, report=report)


def _differs(report: CanaryReport, sent: CanaryReport) -> bool:
    offset, sent_offset = report.clock_offset_seconds, sent.clock_offset_seconds
    if offset is not None and sent_offset is not None and abs(offset - sent_offset) < CLOCK_CHANGE_SECONDS:
        report = replace(report, clock_offset_seconds=sent_offset)
    return report != sent
