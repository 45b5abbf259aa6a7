"""Describe all that has failed during an alert about traffic, for its *all-clear*, the message that resolves it (pure).

A ``FailingTraffic`` is the description of the failures at one tick. While the alert is open, ``add`` takes in each such
description, and ``count_ended`` each failure that ends. ``describe`` and ``note`` then sum them up.
"""

from collections.abc import Sequence
from dataclasses import replace

import msgspec

from cfa.alerts.model.alert import Alert
from cfa.alerts.model.faults import TOGETHER_SECONDS
from cfa.detectors.traffic.model.report import TrafficFailure
from cfa.messages.traffic import named_parts
from fivenines_core.model.formatting import duration
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.traffic import MAX_WORST_PARTS, FailedShare, FailingTraffic

MUCH_WORSE_FACTOR = 2
LONG_COUNT_SECONDS = 90.0
"""A longer count, as after a server was unreadable, dates a failure so roughly that the all-clear says so."""


class Retrospect(msgspec.Struct, omit_defaults=True):
    """The worst moment of an alert, and the parts that have failed during it.

    The latest description would not do for the all-clear: it may show only the tail of the failure, or only the last
    of several tenants.
    """

    at_its_worst: FailingTraffic | None = None
    parts: dict[str, float] = {}
    """The highest share of each part that messages have named."""
    part_count: int = 0
    """How many parts have failed at least. Only the worst are named, so it may exceed the number of ``parts``."""
    unmuted_since: Timestamp | None = None
    """The start of the first failure that was not muted, if the alert began with muted parts."""
    failed_requests: dict[str, int] = {}
    requests: dict[str, int] = {}
    """The requests of all failures that have ended, by source."""
    longest_count_seconds: float = 0.0
    """The longest of the counts in which those failures began or ended."""
    missing_share: float | None = None
    """The share of the good requests that had not come back when one of them ended."""

    def add(self, traffic: FailingTraffic) -> None:
        """Take in the description of a tick."""
        if self.at_its_worst is None or traffic.share > self.at_its_worst.share:
            self.at_its_worst = traffic
        if traffic.is_limited_to_parts:
            for part in traffic.worst_parts:
                self.parts[part.name] = max(part.share, self.parts.get(part.name, 0.0))
            self.part_count = max(self.part_count, traffic.part_count, len(self.parts))

    def count_ended(self, failure: TrafficFailure) -> None:
        """Add the requests of a failure that has just ended."""
        source = failure.source
        self.failed_requests[source] = self.failed_requests.get(source, 0) + failure.failed_requests
        self.requests[source] = self.requests.get(source, 0) + failure.requests
        for since, until in (failure.first_count, failure.last_count):
            self.longest_count_seconds = max(self.longest_count_seconds, until - since)
        self.missing_share = failure.missing_share or self.missing_share

    def leave_out(self, part: str) -> None:
        """Forget a muted part, which the all-clear is not about."""
        if part not in self.parts:
            return
        del self.parts[part]
        self.part_count -= 1
        if self.at_its_worst and self.at_its_worst.is_limited_to_parts:
            self.at_its_worst = None

    def describe(self, latest: FailingTraffic) -> FailingTraffic:
        """Return the description for the all-clear."""
        traffic = latest
        # Describe the worst moment instead of the latest, if the latest would understate the failure.
        if worst := self.at_its_worst:
            has_narrowed = latest.is_limited_to_parts and not worst.is_limited_to_parts
            if has_narrowed or worst.share > MUCH_WORSE_FACTOR * latest.share:
                traffic = worst
        traffic = replace(traffic, unmuted_since=self.unmuted_since)
        if not traffic.has_stopped:
            traffic = replace(traffic, missing_share=self.missing_share)
        source = traffic.sources[0].name
        # A description counts only the failures that were open at its time, and only up to then.
        if self.failed_requests.get(source, 0) > traffic.failures:
            traffic = replace(traffic, failures=self.failed_requests[source], requests=self.requests[source])
        if not self.parts or (traffic.only_part and self.part_count == 1):
            return traffic
        # Name the worst of all parts that have failed during the alert, and not only those of that one moment.
        parts = [FailedShare(name, share) for name, share in self.parts.items()]
        parts.sort(key=lambda part: part.share, reverse=True)
        return replace(
            traffic,
            worst_parts=tuple(parts[:MAX_WORST_PARTS]),
            part_count=self.part_count,
            lowest_part_share=parts[-1].share,
            only_part=None,
        )

    def note(self, alert: Alert, traffic: FailingTraffic, still_muted: Sequence[str]) -> str:
        """Return remarks on what ``traffic``, the description in the all-clear, leaves out.

        ``still_muted`` are the muted parts that go on failing.
        """
        # If checks have failed, the title is theirs, and names no part.
        have_checks_failed_later = (
            not alert.only_traffic and alert.checks_failed_since - alert.started_at > TOGETHER_SECONDS
        )
        remarks = []
        if still_muted:
            remarks.append(f"muted, and still failing: {named_parts(traffic, still_muted)}")
        elif self.parts and (have_checks_failed_later or not traffic.is_limited_to_parts):
            parts = named_parts(traffic, list(self.parts), self.part_count)
            remarks.append(f"for some of that time, only {parts} failed")
        if alert.only_traffic and self.longest_count_seconds > LONG_COUNT_SECONDS:
            remarks.append(f"the times are estimates, because one count covers {duration(self.longest_count_seconds)}")
        return "; ".join(remarks)
