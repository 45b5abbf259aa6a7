"""Keep the record of watched time and outages up to date while the alarm engine runs (pure)."""

from collections.abc import Iterable, Sequence
from copy import replace
from http import HTTPStatus
from math import ceil, floor, inf
from typing import NamedTuple

from cfa.config.policy import BLIND_SECONDS, GRACE_SECONDS
from cfa.uptime.record import MEMORY_SECONDS, RETENTION_SECONDS, FailingTime, RecordedOutage, WatchedTime
from cfa.uptime.recorded_traffic import TrafficByService
from cfa.uptime.uncounted_probes import CountedInterval, follow_count
from fivenines_core.model.inventory import UNLISTED_CHECK, Inventory
from fivenines_core.model.late_counts import GAP_SECONDS
from fivenines_core.model.resources import owner_of
from fivenines_core.model.spans import Span, Stretch, clip, insert, length, subtract, union, whole_second
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.interval import INTERVAL_SECONDS, whole_intervals
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.progress import LostTime, ReadProgress, ServiceSource
from fivenines_core.wire.series import CutOff, PartReadings, Reading, TrafficTimes
from fivenines_core.wire.traffic import ALL_SOURCES, TrafficSource

RESEAL_SECONDS = 180.0
"""The ledger's queries show a count for a finished interval within this time."""


class OpenTime(NamedTuple):
    """A failing time, and the parts or the whole that may still prolong it (:mod:`cfa.engine.failing_times`)."""

    time: FailingTime
    failing_parts: list[str]


class UptimeRecorder:
    """Records watched time, the ended outages of checks, and the times in which real requests failed.

    ``watched`` and ``open_times`` are saved in the engine's snapshots. The ``outages`` and ``failing_times``, by service
    and id, are saved as rows of the database.
    """

    def __init__(self, inventory: Inventory) -> None:
        self._checks = {
            name: check for service in inventory.services.values() for name, check in service.checks.items()
        }
        self._inventory = inventory
        self.watched = WatchedTime()
        self.outages: dict[str, dict[str, RecordedOutage]] = {}
        self._unsaved: list[RecordedOutage] = []
        self.failing_times: dict[str, dict[str, FailingTime]] = {}
        self.recorded_traffic: TrafficByService = {}
        self.open_times: dict[str, list[OpenTime]] = {}
        self.parts_over_budget: dict[str, set[str]] = {}
        """By failing service, the parts that are over their error budget (:mod:`cfa.services.parts_over_budget`)."""
        self.earlier_downtime: dict[str, float] = {}
        """By failing service, the seconds of other downtime in its window (:mod:`cfa.services.earlier_downtime`)."""
        self._unsaved_times: dict[str, FailingTime] = {}
        self.reported_at: dict[ServiceSource, float] = {}
        """When the collector last said how far it has read each source."""
        self._has_closed_removed_sources = False
        self._changed_at: dict[float, float] = {}
        """Maps the start of a day to when the ledger last received old counts that reach back into that day."""
        self._counted_intervals: dict[str, CountedInterval] = {}

    # --- Watched time ---

    def record_report(self, at: float) -> None:
        """Record that a canary has reported. Reports at most ``BLIND_SECONDS`` apart join into one span."""
        # The span runs from the start of this second to ``at``, rounded to the nearest second.
        insert(self.watched.running, float(floor(at)), whole_second(at), max_gap=BLIND_SECONDS)

    def record_result(self, service: str, check: str, at: float, now: float) -> None:
        """Count a service as watched from a probe's start, ``at``, until the next result is overdue.

        ``now`` is when the result arrived. Call :meth:`record_report` first, so that ``running`` is not empty.
        """
        settings = self._checks.get(check, UNLISTED_CHECK)
        running = self.watched.running
        running_since, _ = running[-1]
        # If the probe is from before the reports resumed, its canary went on probing while it could not deliver its
        # results. That time was watched too: until the check's next probe, but for at most ``INTERVAL_SECONDS``.
        if at < running_since:
            seconds = min(settings.interval_seconds, INTERVAL_SECONDS)
            insert(running, at, min(now, at + seconds), max_gap=BLIND_SECONDS)

        overdue_at = at + ceil(settings.interval_seconds + settings.timeout_seconds + GRACE_SECONDS)
        spans = self.watched.services.setdefault(service, [])
        if spans and self._continues(spans[-1], at):
            start, end = spans[-1]
            spans[-1] = (start, max(end, overdue_at))
        else:
            insert(spans, at, overdue_at, max_gap=BLIND_SECONDS)

    def record_receiving(self, at: float) -> None:
        """Record that a collector has reported on sources of requests, and close those that are configured no more."""
        insert(self.watched.receiving, at - 1, at, max_gap=2 * BLIND_SECONDS)
        if not self._has_closed_removed_sources:
            self._has_closed_removed_sources = True
            for service in self.watched.progress:
                self._close_removed_sources(service, at)

    def _close_removed_sources(self, service: str, at: float) -> None:
        """Record as lost what a source still owed when it left the settings. It owes nothing from then on."""
        settings = self._inventory.services.get(self._inventory.renames.name(service))
        by_target = self.watched.progress[service]
        for source in {each.source for each in by_target.values()}.difference(settings.part_labels if settings else ()):
            if source not in by_target:  # the silence of a pushed source is no loss
                self._note_skipped(service, source, at)
            for target in [target for target, progress in by_target.items() if progress.source == source]:
                for since, until in by_target.pop(target).owed:
                    self.watched.lose(service, source, LostTime(since, until, "unreadable"))

    def record_traffic(self, service: str, since: float, until: float) -> None:
        """Count a service as watched in a time in which its servers or clients could be read."""
        insert(self.watched.traffic.setdefault(service, []), since, until, max_gap=BLIND_SECONDS)

    def record_log(self, service: str, at: float, *, can_be_read: bool = True) -> None:
        """Note that a service's requests come from an access log at the time ``at``.

        This advances ``logged_until``, up to which a time without lines counts as one without requests. For a log that
        is read from files, and not pushed, it also advances ``followed_until``, up to which such a time is watched.
        """
        watched = self.watched
        settings = self._inventory.services.get(service)
        if settings is None or not settings.has_log_files:
            watched.logged_until[service] = at
        elif can_be_read:
            watched.logged_until[service] = at
            watched.followed_until[service] = at
        elif spans := watched.traffic.get(service):
            # This file cannot be read, but the service's other files may still have lines. Nothing is known about the
            # time after the last of them, so the log is advanced only that far.
            _, last_line_at = spans[-1]
            watched.logged_until[service] = max(last_line_at, watched.logged_until.get(service, NEVER))

    def record_progress(self, service: str, target: str, progress: ReadProgress, at: float) -> None:
        """Note how far the collector has read a target. If it does not know, the time on record stays."""
        by_target = self.watched.progress.setdefault(service, {})
        self.reported_at[service, progress.source] = at
        self._note_skipped(service, progress.source, progress.since)
        if progress.until:
            until = min(progress.until, at)  # the clock of a Prometheus may be ahead
        elif target in by_target:
            until = by_target[target].until
        else:  # no progress of this target is on record yet
            counted_until = max((end for _, end in self.watched.traffic.get(service, ())), default=at)
            until = self._read_until(service, progress.source) or counted_until
        by_target[target] = replace(progress, until=until)

    def record_pushed(self, service: str, source: TrafficSource, since: float, until: float) -> None:
        """Note the time of a count, if its source is pushed. Only a later count shows that no earlier one is on its way."""
        settings = self._inventory.services[service]
        if source not in settings.part_labels or source in settings.polled_sources:
            return
        by_target = self.watched.progress.setdefault(service, {})
        if source not in by_target:
            self._note_skipped(service, source, since)
        if source not in by_target or by_target[source].until < until:
            by_target[source] = ReadProgress(source=source, until=until)

    def _read_until(self, service: str, source: TrafficSource) -> float:
        targets = self.watched.progress.get(service, {}).values()
        return max((target.until for target in targets if target.source == source), default=NEVER)

    def _note_skipped(self, service: str, source: TrafficSource, resumed_at: float) -> None:
        """Note if a source is read again from a later time than it had reached, as when another has replaced it."""
        read_until = self._read_until(service, source)
        if read_until and resumed_at - read_until > GAP_SECONDS:
            self.watched.lose(service, source, LostTime(read_until, resumed_at, "unreadable"))

    def record_redated(self, service: str, since: float, until: float) -> None:
        """Note a time to which the alerts have moved the counts of a writer whose own times are behind."""
        insert(self.watched.redated.setdefault(service, []), since, until, max_gap=INTERVAL_SECONDS)

    def record_times(self, times: TrafficTimes, at: float) -> None:
        """Take in the times that a log or the history in Prometheus has shown."""
        for since, until in times.watched:
            self.record_traffic(times.service, since, until)
        for since, until in times.read_back:
            by_source = self.watched.read_back.setdefault(times.service, {})
            insert(by_source.setdefault(times.source, []), since, until, max_gap=BLIND_SECONDS)
        for since, until in times.unreadable:
            insert(self.watched.unreadable.setdefault(times.service, []), since, until)
            self.watched.lose(times.service, times.source, LostTime(since, until, "unreadable"))
            self._note_skipped(times.service, times.source, until)
        for since, until in times.unscraped:
            self.watched.lose(times.service, times.source, LostTime(since, until, "unscraped"))
        for lost in times.lost:
            self.watched.lose(times.service, times.source, lost)
        if times.in_files_until is not None:
            followed_until = self.watched.followed_until.get(times.service, NEVER)
            self.watched.followed_until[times.service] = max(followed_until, times.in_files_until)
        if times.changed_since is not None:
            self._changed_at[times.changed_since // DAY_SECONDS * DAY_SECONDS] = at

    def counts_valid_until(self, read_at: float) -> float:
        """Return the time up to which counts that were read from the ledger at ``read_at`` are still current.

        That is the start of the earliest day with a change which that read may have missed, or infinity.
        """
        changed_days = (day for day, changed_at in self._changed_at.items() if read_at < changed_at + RESEAL_SECONDS)
        return min(changed_days, default=inf)

    def record_late_count(self, service: str, since: float, until: float) -> None:
        """Note that the failed requests of a time were counted only at its end."""
        insert(self.watched.late.setdefault(service, []), since, until)

    def record_refusals(self, reading: Reading) -> None:
        """Note if probes have failed with a status that the servers count as a success. The ledger has no statuses."""
        service = self._inventory.services.get(reading.series.resource)
        route = service.probed_parts.get(reading.series.check or "") if service else None
        statuses = [each.status for each in reading.failures if each.status and each.outcome is Outcome.SERVER_FAULT]
        if route is not None and any(status < HTTPStatus.INTERNAL_SERVER_ERROR for status in statuses):
            by_route = self.watched.refused_probes.setdefault(reading.series.resource, {})
            insert(by_route.setdefault(route, []), *whole_intervals(reading.at, reading.at + 1))

    def record_possible_probes(self, count: Reading | PartReadings) -> None:
        """Note whether a server's count has room for our probes."""
        name = owner_of(count.series.resource)
        service = self._inventory.services.get(name)
        if service and service.probed_parts:
            uncounted = self.watched.uncounted_probes.setdefault(name, [])
            self._counted_intervals[name] = follow_count(uncounted, self._counted_intervals.get(name), count, service)

    def _continues(self, span: Span, at: float) -> bool:
        """Return whether a result at ``at`` prolongs a service's span.

        It does if the gap since the span's end is short. Time in which no canary ran does not count towards the gap.
        """
        start, end = span
        if at < start:
            return False
        if at <= end:
            return True
        gap_seconds = length(clip(self.watched.running, end, at))
        return gap_seconds <= BLIND_SECONDS

    # --- Outages ---

    def load(self, outages: Iterable[RecordedOutage]) -> None:
        """Add stored outages."""
        for outage in outages:
            self._keep(outage)

    def _keep(self, outage: RecordedOutage) -> None:
        self.outages.setdefault(outage.service, {})[outage.id] = outage

    def record_outage(self, outage: RecordedOutage) -> None:
        """Add or replace an outage that has ended."""
        for name in self._inventory.renames.all_names(outage.service):  # it may have begun under a former name
            self.outages.get(name, {}).pop(outage.id, None)
        self._keep(outage)
        self._unsaved.append(outage)

    def record_late(self, late: RecordedOutage, open_outages: Iterable[RecordedOutage]) -> None:
        """Add the downtime that delayed results have revealed, as far as it is not on record yet.

        If 12:00 to 12:05 is on record and ``late`` lasts from 12:00 to 12:08, then 12:05 to 12:08 is added, under the
        incident of the known outage.
        """
        known = (*open_outages, *self.outages.get(late.service, {}).values())
        overlapping = [each for each in known if each.started_at <= late.ended_at and late.started_at <= each.ended_at]
        # An outage belongs to one incident, so the first match is taken. Open outages come first.
        incident = overlapping[0].incident if overlapping else None
        recorded = [stretch for outage in overlapping for stretch in outage.stretches]
        for stretch in late.stretches:
            # A time is on record only if it was recorded with at least the same share.
            covered = union(each.span for each in recorded if each.share >= stretch.share)
            missing = tuple(Stretch(start, end, stretch.share) for start, end in subtract([stretch.span], covered))
            if missing:
                piece_id = f"{late.id} {missing[0].start}"
                self.record_outage(replace(late, id=piece_id, stretches=missing, incident=incident))

    def downtime_in(self, incident: str, service: str, part: str | None, since: float) -> list[Stretch]:
        """Return the downtime on record of a service or part in an incident, by the sources that count for its uptime.

        Outages that ended before ``since`` are left out. One of the checks counts for every part.
        """
        settings = self._inventory.services.get(service)
        sources = settings.uptime_from if settings else ALL_SOURCES
        stretches: list[Stretch] = []
        if "checks" in sources:
            names = self._inventory.renames.all_names(service)
            for outage in (each for name in names for each in self.outages.get(name, {}).values()):
                if outage.incident == incident and outage.ended_at >= floor(since):
                    stretches += self.watched.while_checked(service, outage.stretches)
        for source, recorded in self.recorded_traffic.get(service, {}).items():
            if source in sources:
                stretches += recorded.stretches(part, incident, floor(since))
        return stretches

    def take_unsaved(self) -> tuple[RecordedOutage, ...]:
        """Return the outages that have changed since the last call."""
        unsaved = tuple(self._unsaved)
        self._unsaved = []
        return unsaved

    def _all_outages(self) -> list[RecordedOutage]:
        return [outage for by_id in self.outages.values() for outage in by_id.values()]

    # --- Failing times ---

    def load_failing_times(self, times: Iterable[FailingTime]) -> None:
        """Add stored times, and end those that are not open in the snapshot, as the replay might never end them."""
        open_ids = {time.id for of_service in self.open_times.values() for time, _ in of_service}
        for time in times:
            self.failing_times.setdefault(time.service, {})[time.id] = time
            if time.id not in open_ids:
                self._record_time(replace(time, is_ongoing=False))

    def record_failing_times(self, service: str, times: Sequence[OpenTime]) -> None:
        """Replace a service's open times. Those in which nothing fails any more have ended."""
        for time, _ in times:
            self._record_time(time)
        self.open_times[service] = [each for each in times if each.failing_parts]

    def end_failing_times(self, service: str) -> None:
        """End a service's open times as they are."""
        for time, _ in self.open_times.pop(service, []):
            self._record_time(replace(time, is_ongoing=False))

    def _record_time(self, time: FailingTime) -> None:
        if self.failing_times.get(time.service, {}).get(time.id) == time:
            return
        for name in self._inventory.renames.all_names(time.service):  # it may have begun under a former name
            self.failing_times.get(name, {}).pop(time.id, None)
        self.failing_times.setdefault(time.service, {})[time.id] = time
        self._unsaved_times[time.id] = time

    def take_unsaved_times(self) -> tuple[FailingTime, ...]:
        """Return the failing times that have changed since the last call."""
        unsaved = tuple(self._unsaved_times.values())
        self._unsaved_times = {}
        return unsaved

    def _all_times(self) -> list[FailingTime]:
        return [time for by_id in self.failing_times.values() for time in by_id.values()]

    # --- Corrections ---

    def record_loss(self) -> None:
        """Start the record afresh, because outages may have been lost from the database.

        Uptime up to the latest report is estimated from now on. The outages that are still in memory are saved again.
        """
        last_report_at = max((end for _, end in self.watched.running), default=NEVER)
        self.watched = WatchedTime(estimated_until=last_report_at)
        self._unsaved = self._all_outages()
        self._unsaved_times = {time.id: time for time in self._all_times()}

    def retract(self, cut_off: CutOff) -> None:
        """Take back the downtime that began with the false failures of a cut-off, and keep what came after it.

        A *cut-off* is a time in which the machine that runs the alarm engine had lost its network, so that its own
        probes failed.
        """
        for outage in self._all_outages():
            began_in_cut_off = any(cut_off.covers(host, outage.started_at) for host in outage.hosts)
            if began_in_cut_off:
                real = tuple(stretch for stretch in outage.stretches if stretch.start >= cut_off.until)
                self.record_outage(replace(outage, stretches=real))

    def prune(self) -> None:
        """Forget old spans and outages.

        Age is measured in the time for which canaries have run, so a clock that jumps ahead loses nothing.
        """
        self.watched.keep(start=self._start_of_last(RETENTION_SECONDS), end=inf)
        oldest = self._start_of_last(MEMORY_SECONDS)
        for outage in self._all_outages():
            if outage.ended_at < oldest:
                del self.outages[outage.service][outage.id]
        for time in self._all_times():
            if time.ended_at < oldest:
                del self.failing_times[time.service][time.id]

    def _start_of_last(self, running_seconds: float) -> float:
        """Return the time at which the last ``running_seconds`` of the canaries' running time began, skipping gaps.

        If they have not run that long yet, return ``NEVER``, which is earlier than every real time.
        """
        for start, end in reversed(self.watched.running):
            if end - start >= running_seconds:
                return end - running_seconds
            running_seconds -= end - start
        return NEVER
