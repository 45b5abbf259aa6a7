"""Notice when the failure that a page was about has given way to another one (pure).

Tenant elm fails, and somebody acknowledges the page. Just before elm recovers, the load balancer begins to drop
requests. Had that begun a minute later, it would have had its own page. It must not go without one because the alert
never ended in between. The same holds if the alert is open only because a failing source can no longer be read.
"""

from collections.abc import Sequence

import msgspec

from cfa.detectors.checks.traffic_report import WHOLE, TrafficFailure
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.traffic import TrafficSource

OUTLASTED_SECONDS = 30.0
"""Requests that fail so long after a failure has ended are no longer its tail."""


class _Seen(msgspec.Struct):
    """The paged failure, as one source counts it."""

    parts: list[str]
    failed_until: Timestamp
    is_failing: bool = True


class PagedFault(msgspec.Struct):
    """The failure of traffic that people were last told about."""

    by_source: dict[TrafficSource, _Seen] = {}

    def follow(self, failures: Sequence[TrafficFailure], told_at: float) -> None:
        """Note whether it goes on. ``failures`` are those that fail now, by current counts."""
        for seen in self.by_source.values():
            seen.is_failing = False
        older = [each for each in failures if not each.began_after(told_at)]
        for failure in older:
            if failure.source not in self.by_source and failure.is_main:
                parts = [each.part for each in older if each.source == failure.source and each.is_main]
                self.by_source[failure.source] = _Seen(parts, failure.until)
            paged = self.by_source.get(failure.source)
            if paged and failure.part in paged.parts:
                paged.is_failing = True
                paged.failed_until = max(paged.failed_until, failure.until)

    def successor(self, failures: Sequence[TrafficFailure], told_at: float) -> TrafficFailure | None:
        """Return a failure that deserves a page, began after ``told_at``, and has outlasted the paged one."""
        ends = [seen.failed_until for seen in self.by_source.values() if not seen.is_failing]
        if not ends:
            return None
        for failure in failures:
            has_outlasted = failure.failed_after >= min(ends) + OUTLASTED_SECONDS
            if has_outlasted and failure.severity == "page" and self._is_another(failure, told_at):
                return failure
        return None

    def _is_another(self, failure: TrafficFailure, told_at: float) -> bool:
        # In a general failure, chance decides when a small tenant's first request fails. That is no other fault.
        was_general = any(WHOLE in seen.parts for seen in self.by_source.values())
        return failure.began_after(told_at) and (failure.is_main or not was_general)
