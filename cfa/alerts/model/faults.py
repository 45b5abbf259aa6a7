"""Tell the separate faults of one alert apart, so that each keeps its own times and title (pure).

An alert stays open while a flapping service is watched, and takes in whatever else fails meanwhile. A *subject* is a
part (a tenant or a route), or the service as a whole. Subjects that begin to fail together are one *fault*. This is
only a record for people: no page depends on it.
"""

from collections.abc import Sequence
from dataclasses import replace

import msgspec

from cfa.detectors.traffic.model.report import MAX_WORST_PARTS, WHOLE, TrafficFailure
from cfa.messages.traffic import how_requests_fail
from fivenines_core.wire.incident import MAX_FAULTS, Fault
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.traffic import FailedShare, FailingTraffic

TOGETHER_SECONDS = 30.0


class _FaultSoFar(msgspec.Struct, omit_defaults=True):
    """A fault so far. Its ``summary`` is that of the checks, or else of the ``worst_share`` of its traffic."""

    since: Timestamp
    until: Timestamp
    found_at: Timestamp
    subjects: set[str] = set()
    summary: str = ""
    worst_share: float = 0.0
    have_checks_failed: bool = False
    do_checks_fail: bool = False
    does_traffic_fail: bool = False

    @property
    def is_failing(self) -> bool:
        return self.do_checks_fail or self.does_traffic_fail

    def takes_in(self, subject: str, since: float, worked_at: float) -> bool:
        """Return whether a failure from ``since`` on belongs to this fault."""
        if not self.is_failing and since > self.until:
            return False
        if subject in self.subjects or abs(since - self.since) <= TOGETHER_SECONDS:
            return True
        # The quiet tenants of a dead shard show their failure one by one.
        return subject != WHOLE and since > self.since and worked_at <= self.found_at


class FaultLog(msgspec.Struct, omit_defaults=True):
    """The faults of one alert, in the order in which they were found."""

    entries: list[_FaultSoFar] = []

    def follow_checks(self, since: float, summary: str, now: float, *, pause_seconds: float) -> None:
        """Record that checks fail. A pause of up to ``pause_seconds`` since their last failure was no recovery."""
        entry = next((each for each in reversed(self.entries) if each.have_checks_failed), None)
        if entry is None or not (entry.do_checks_fail or since - entry.until <= pause_seconds):
            entry = self._entry_for(WHOLE, since, since, now)
        entry.summary = summary
        entry.have_checks_failed = entry.do_checks_fail = True

    def end_checks(self, up_since: float) -> None:
        """Record that the checks work again."""
        for entry in self.entries:
            if entry.do_checks_fail:
                entry.do_checks_fail = False
                entry.until = max(entry.until, up_since)

    def follow_traffic(self, failures: Sequence[TrafficFailure], description: FailingTraffic, now: float) -> None:
        """Take in those of a tick's failures that deserve a page."""
        own: dict[int, list[TrafficFailure]] = {}
        for failure in failures:
            entry = self._entry_for(failure.part, failure.since, failure.worked_at, now)
            entry.until = max(entry.until, failure.until)
            own.setdefault(id(entry), []).append(failure)
        for entry in self.entries:
            failing = own.get(id(entry), [])
            entry.does_traffic_fail = any(each.is_failing and not each.end_reason for each in failing)
            share = sum(each.share_of_all for each in failing)
            is_worst = entry.does_traffic_fail and share > entry.worst_share
            if failing and (is_worst or not entry.summary) and not entry.have_checks_failed:
                entry.summary = how_requests_fail(_narrowed(description, failing))
                entry.worst_share = share

    def _entry_for(self, subject: str, since: float, worked_at: float, now: float) -> _FaultSoFar:
        fitting = [each for each in reversed(self.entries) if each.takes_in(subject, since, worked_at)]
        if not fitting and len(self.entries) < MAX_FAULTS:
            self.entries.append(_FaultSoFar(since=since, until=since, found_at=now))
        entry = max(fitting, key=lambda each: subject in each.subjects, default=self.entries[-1])
        entry.subjects.add(subject)
        return entry

    def faults(self, service: str, started_at: float, ended_at: float | None) -> list[Fault]:
        """Return the faults. The first begins with the alert, and the last to end does so with it."""
        last = max(self.entries, key=lambda each: (each.is_failing, each.until), default=None)
        faults = []
        for entry in self.entries:
            since = started_at if entry is self.entries[0] else max(started_at, entry.since)
            until = ended_at if entry.is_failing or (entry is last and ended_at) else entry.until
            fault = Fault(
                service=service,
                since=since,
                until=None if until is None else max(since, until),
                found_at=entry.found_at,
                summary=entry.summary,
                parts=() if WHOLE in entry.subjects else tuple(sorted(entry.subjects)[:MAX_WORST_PARTS]),
            )
            faults.append(fault)
        return faults


def _narrowed(traffic: FailingTraffic, failures: Sequence[TrafficFailure]) -> FailingTraffic:
    """Return the description of a service's traffic as if it had only these failures."""
    if any(failure.is_general for failure in failures):
        return replace(traffic, only_part=None, is_limited_to_parts=False)
    shares = {each.part: each.share for each in sorted(failures, key=lambda each: each.share)}
    parts = sorted((FailedShare(name, share) for name, share in shares.items()), key=lambda part: -part.share)
    return replace(
        traffic,
        worst_parts=tuple(parts[:MAX_WORST_PARTS]),
        part_count=len(parts),
        lowest_part_share=parts[-1].share,
        only_part=None,
        is_limited_to_parts=True,
    )
