"""Tell the separate faults of one alert apart, so that each keeps its own times and title (pure).

An alert stays open while a flapping service is watched, and takes in whatever else fails meanwhile. Parts that begin to
fail together are one *fault*, and the service as a whole (``WHOLE``) counts like a part here. This is only a record
for people: no page depends on it.

A tenant with few requests shows its failure late, so "together" also depends on when it last worked:

    12:00  acme begins to fail, and goes on failing   the fault's ``since``
    12:01  that is noticed                            the fault's ``found_at``
    12:05  bolt begins to show failures               ``failing_since``

If bolt last worked at 11:58 (``worked_at``), it may have been broken since 12:00, and joins acme's fault. If it still
worked at 12:03, it gets a fault of its own.
"""

from collections.abc import Sequence
from dataclasses import replace

import msgspec

from cfa.detectors.traffic.model.report import WHOLE, TrafficFailure
from cfa.messages.traffic import how_requests_fail
from fivenines_core.wire.incident import MAX_FAULTS, Fault
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.traffic import MAX_WORST_PARTS, FailedShare, FailingTraffic

TOGETHER_SECONDS = 30.0
"""Failures that begin at most this far apart have begun together."""


class _FaultSoFar(msgspec.Struct, omit_defaults=True):
    """A fault that may still be going on.

    It has failed from ``since`` to ``until``, and was first noticed at ``found_at``. If checks have failed in it,
    ``summary`` says how. Otherwise it describes the tick at which its failures were the highest share of all the
    service's requests, ``worst_share``.
    """

    since: Timestamp
    until: Timestamp
    found_at: Timestamp
    failing_parts: set[str] = msgspec.field(name="subjects", default=set())
    summary: str = ""
    worst_share: float = 0.0
    involves_checks: bool = msgspec.field(default=False, name="have_checks_failed")  # the name in snapshots
    """True from the first failure of checks on, also after they have recovered."""
    do_checks_fail: bool = False
    does_traffic_fail: bool = False

    @property
    def is_failing(self) -> bool:
        return self.do_checks_fail or self.does_traffic_fail

    def takes_in(self, part_or_whole: str, failing_since: float, worked_at: float) -> bool:
        """Return whether a failure belongs to this fault. ``worked_at`` matters only for a part."""
        was_over_by_then = not self.is_failing and failing_since > self.until
        if was_over_by_then:
            return False
        began_together = abs(failing_since - self.since) <= TOGETHER_SECONDS
        if part_or_whole in self.failing_parts or began_together:
            return True
        if part_or_whole == WHOLE:
            return False
        showed_later = failing_since > self.since
        has_worked_meanwhile = worked_at > self.found_at
        return showed_later and not has_worked_meanwhile


class FaultLog(msgspec.Struct, omit_defaults=True):
    """The faults of one alert, in the order in which they were found."""

    entries: list[_FaultSoFar] = []

    def follow_checks(self, since: float, summary: str, now: float, *, pause_seconds: float) -> None:
        """Record that checks fail. A pause of up to ``pause_seconds`` since their last failure was no recovery."""
        entry = next((each for each in reversed(self.entries) if each.involves_checks), None)
        has_recovered = entry is not None and not entry.do_checks_fail and since - entry.until > pause_seconds
        if entry is None or has_recovered:
            entry = self._entry_for(WHOLE, since, worked_at=since, now=now)  # ``worked_at`` is unused for WHOLE
        entry.summary = summary
        entry.involves_checks = True
        entry.do_checks_fail = True

    def end_checks(self, up_since: float) -> None:
        """Record that the checks work again."""
        for entry in self.entries:
            if entry.do_checks_fail:
                entry.do_checks_fail = False
                entry.until = max(entry.until, up_since)

    def follow_traffic(self, failures: Sequence[TrafficFailure], description: FailingTraffic, now: float) -> None:
        """Take in those of a tick's failures that deserve a page."""
        assigned: list[tuple[_FaultSoFar, TrafficFailure]] = []
        for failure in failures:
            entry = self._entry_for(failure.part, failure.since, failure.worked_at, now)
            entry.until = max(entry.until, failure.until)
            assigned.append((entry, failure))
        for entry in self.entries:
            failing = [failure for owner, failure in assigned if owner is entry]
            entry.does_traffic_fail = any(map(_goes_on, failing))
            if not failing or entry.involves_checks:  # the summary of the checks is never replaced
                continue
            share_of_service = sum(each.share_of_all for each in failing)
            is_worst = entry.does_traffic_fail and share_of_service > entry.worst_share
            if is_worst or not entry.summary:
                entry.summary = how_requests_fail(_narrowed(description, failing))
                entry.worst_share = share_of_service

    def _entry_for(self, part_or_whole: str, since: float, worked_at: float, now: float) -> _FaultSoFar:
        """Add a part or the whole to the newest fault that fits, preferring one that has it already, and return it.

        If none fits, a new fault begins. Once the log is full, the last fault takes in everything else.
        """
        fitting = [each for each in reversed(self.entries) if each.takes_in(part_or_whole, since, worked_at)]
        if fitting:
            entry = next((each for each in fitting if part_or_whole in each.failing_parts), fitting[0])
        else:
            if len(self.entries) < MAX_FAULTS:
                self.entries.append(_FaultSoFar(since=since, until=since, found_at=now))
            entry = self.entries[-1]
        entry.failing_parts.add(part_or_whole)
        return entry

    def faults(self, service: str, started_at: float, ended_at: float | None) -> list[Fault]:
        """Return the faults of an alert that began at ``started_at``. ``ended_at`` is None while its service fails.

        The first fault is given the alert's start, and the fault that ends last is given the alert's end.
        """
        last_to_end = max(self.entries, key=lambda each: (each.is_failing, each.until), default=None)
        faults = []
        for entry in self.entries:
            since = started_at if entry is self.entries[0] else max(started_at, entry.since)
            ends_with_alert = entry.is_failing or (entry is last_to_end and bool(ended_at))
            until: float | None
            if not ends_with_alert:
                until = max(since, entry.until)
            elif ended_at is None:
                until = None  # still open
            else:
                until = max(since, ended_at)
            fault = Fault(
                service=service,
                since=since,
                until=until,
                found_at=entry.found_at,
                summary=entry.summary,
                parts=() if WHOLE in entry.failing_parts else tuple(sorted(entry.failing_parts)[:MAX_WORST_PARTS]),
            )
            faults.append(fault)
        return faults


def _goes_on(failure: TrafficFailure) -> bool:
    """Return whether it still fails. One can end without having worked again, as when its source is removed."""
    return failure.is_failing and not failure.end_reason


def _narrowed(traffic: FailingTraffic, failures: Sequence[TrafficFailure]) -> FailingTraffic:
    """Return the description of a service's traffic as if it had only these failures."""
    is_limited_to_parts = not any(failure.is_general for failure in failures)
    if not is_limited_to_parts:
        return replace(traffic, only_part=None, is_limited_to_parts=False)
    # Two sources may report the same part. Its higher share is sorted last, and so is the one that is kept.
    shares = {each.part: each.share for each in sorted(failures, key=lambda each: each.share)}  # of its own requests
    parts = sorted((FailedShare(name, share) for name, share in shares.items()), key=lambda part: -part.share)
    return replace(
        traffic,
        worst_parts=tuple(parts[:MAX_WORST_PARTS]),
        part_count=len(parts),
        lowest_part_share=parts[-1].share,
        only_part=None,
        is_limited_to_parts=True,
    )
