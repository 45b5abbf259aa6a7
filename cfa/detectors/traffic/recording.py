"""Keep a record for each failure of a service's traffic (pure).

``source_outages`` decides which failed requests belong to which ``outage``. That turns them into downtime by
``measuring``, and keeps it in a ``meter`` for the service and one for each part.

An outage is *due* once it deserves a page or a ticket, and is then stored at each tick. A *notable* one is stored at
its end even without that, and any other is dropped. Its ``cost`` is its downtime so far, of which the ``settled``
portion is final. A *lone client* is one that fails while the others work.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from math import inf

import msgspec

from cfa.detectors.traffic.failure import Failure
from cfa.detectors.traffic.lone_client import LoneClient
from cfa.detectors.traffic.measuring import KnownTimes
from cfa.detectors.traffic.outage import Cost, TrafficOutage
from cfa.detectors.traffic.report import WHOLE
from cfa.detectors.traffic.source import RELABEL_SECONDS, SourceTraffic
from cfa.detectors.traffic.source_outages import SourceOutages, knows_parts
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.spans import Span, Stretch, added_up
from fivenines_core.wire.traffic import UNSPLIT, TrafficSource

Sources = Mapping[TrafficSource, SourceTraffic]
MIN_BALANCER_BLIP_SECONDS = 5.0


class Recording(msgspec.Struct):
    """The outages of each source. Those that have ``ended`` wait to be put on record."""

    by_source: dict[TrafficSource, SourceOutages] = {}
    ended: list[RecordedOutage] = []

    def _open_outages(self) -> list[TrafficOutage]:
        return [outage for outages in self.by_source.values() for outage in outages.open.values()]

    # --- Measuring ---

    def measure(
        self, service: str, sources: Sources, lone_client: LoneClient, totally_down: Sequence[Span], now: float
    ) -> None:
        """Bring the outages up to date. ``totally_down`` has the times in which all checks were down.

        The source that is sampled more often comes first, because its times are used to date the other's failures.
        """
        for name, source in sorted(sources.items(), key=lambda item: item[1].sample_seconds):
            if not source.has_failures:
                continue
            outages = self.by_source.setdefault(name, SourceOutages(name))
            if name == "clients" and lone_client.name:
                self._follow_lone_client(service, outages, source, now)
                continue
            table = source.subjects.history.table()
            assigned = outages.assign(source.subjects, table)
            self._close_replaced(outages, assigned, lone_client)
            for subject, failures in assigned.items():
                outages.follow(service, subject, failures, source, now)

            edges = {at for outage in outages.open.values() for at in outage.failing}
            for outage in outages.open.values():
                # A change of the ``part`` setting discards the counts, so they could not be measured again.
                if now - source.split_at <= RELABEL_SECONDS:
                    outage.settle()
                if outage.settled.until < outage.until:
                    known = self._known_times(outage, sources, totally_down, now)
                    outage.measure(outages.counts_of(outage, source.subjects, table), known, edges, now)
                outage.is_notable |= _may_cost_every_part(outage, sources)

    def _follow_lone_client(self, service: str, outages: SourceOutages, clients: SourceTraffic, now: float) -> None:
        """Keep a single outage without downtime, however many parts the client calls."""
        for subject, outage in list(outages.open.items()):
            if not outage.is_lone_client:
                outage.is_notable = False  # it was only this client's, so it is dropped unless it was due
                self._close(outages, subject)
        outage = outages.follow(service, WHOLE, list(clients.failures.values()), clients, now)
        outage.is_lone_client = True
        outage.since = min(outage.since, outage.until)
        outage.cost = Cost(outage.until)

    def _close_replaced(
        self, outages: SourceOutages, assigned: Mapping[str, Sequence[Failure]], lone_client: LoneClient
    ) -> None:
        """Close the outages whose failure has vanished, or has become another subject's."""
        whole = outages.open.get(WHOLE)
        if whole and whole.is_lone_client:
            # The others have failed since the client was last seen alone.
            whole.cost = Cost(min(whole.until, lone_client.alone_at))
            self._close(outages, WHOLE)
        new = [failure for subject in assigned.keys() - outages.open.keys() for failure in assigned[subject]]
        for subject in sorted(outages.open.keys() - assigned.keys()):
            # The whole may dissolve into parts, and suspected parts may turn out to fail like all others.
            heirs = new if subject == WHOLE else assigned.get(WHOLE, ())
            outage = outages.open[subject]
            if any(heir.counted.since < outage.until for heir in heirs):
                # The outage that takes over will measure the unsettled time, which must not be charged twice.
                outage.cost = outage.settled
            self._close(outages, subject)

    def _close(self, outages: SourceOutages, subject: str) -> None:
        outage = outages.close(subject)
        if outage is None:
            return
        record = outage.recorded()
        # If it was due, even an empty record is needed, to replace the stored one.
        if record.stretches or outage.is_due:
            self.ended.append(record)

    def _known_times(
        self, outage: TrafficOutage, sources: Sources, totally_down: Sequence[Span], now: float
    ) -> KnownTimes:
        """Return an outage's times according to the checks, and to a source that is sampled at least twice as often."""
        source = sources[outage.source]
        if outage.subject != WHOLE:
            # Checks that go down say nothing about a part that was failing already.
            began_by = outage.failing[0] + source.sample_seconds
            totally_down = [(since, until) for since, until in totally_down if since <= began_by]
        for name, outages in self.by_source.items():
            if 2 * sources[name].sample_seconds <= source.sample_seconds:
                subject = outage.subject if outage.knows_parts else UNSPLIT
                return KnownTimes(totally_down, outages.latest_downtime(subject, now))
        return KnownTimes(totally_down)

    def note_zone(self, zone: str | None) -> None:
        """Note the zone of the failures on each reported outage that has lasted a tick. None means no single zone."""
        for outage in self._open_outages():
            is_reported = outage.is_due or outage.incident
            if is_reported and outage.is_ongoing and outage.until - outage.since >= TICK_SECONDS:
                outage.zones.add(zone)

    # --- Records ---

    def take_records(self, sources: Sources, incident: str | None) -> list[RecordedOutage]:
        """Return the outages to put on record, and forget those that are over. ``incident`` is that of the alert."""
        for outage in self._open_outages():
            # Among many tenants, one or another is often suspected for a moment. That is no part of the incident.
            if incident and (outage.is_due or outage.subject == WHOLE):
                outage.incident = outage.incident or incident
                outage.is_notable = True
        for name, outages in self.by_source.items():
            self._close_ended(outages, sources[name])
        records = self.ended + [outage.recorded() for outage in self._open_outages() if outage.is_due]
        self.ended = []
        return records

    def _close_ended(self, outages: SourceOutages, source: SourceTraffic) -> None:
        failures = source.failures
        for part in sorted(outages.open.keys() - failures.keys() - {WHOLE}):
            self._close(outages, part)
        whole = outages.open.get(WHOLE)
        if whole is None:
            return
        # The crowd is the failing parts that are too many for an outage each, and share that of the whole.
        crowd_size = len(source.subjects.failures.keys() - outages.open.keys())
        if crowd_size < outages.crowd_size:
            whole.settle()  # the history has forgotten the failed requests of those that have recovered
        outages.crowd_size = crowd_size
        if not crowd_size and WHOLE not in failures:
            self._close(outages, WHOLE)

    def pending_outages(self, sources: Sources, now: float) -> Iterator[RecordedOutage]:
        """Yield what fails now, or has just ended, but is not on record yet."""
        for outage in self._open_outages():
            fails_now = outage.is_ongoing and not sources[outage.source].is_stale(now)
            if not outage.is_due and (fails_now or outage.is_notable):
                yield outage.recorded()

    # --- For the alert ---

    def downtime(self, counting: Collection[str]) -> tuple[Stretch, ...]:
        """Return the downtime of the open outages, by each source that is ``counting`` for uptime."""
        stretches = []
        for name, outages in self.by_source.items():
            if name in counting:
                stretches += added_up(each for one in outages.open.values() for each in one.cost.overall.stretches)
        return tuple(stretches)

    def downtime_of(self, part: str, sources: Sources, counting: Collection[str]) -> tuple[Stretch, ...]:
        """Return one part's downtime in the open outages, by each source that is ``counting`` for uptime."""
        stretches: list[Stretch] = []
        for outage in self._open_outages():
            if outage.source not in counting or outage.is_lone_client:
                continue
            failure = sources[outage.source].subjects.failures.get(part)
            if part in outage.cost.parts:
                stretches += outage.cost.parts[part].stretches
            elif failure and part not in self.by_source[outage.source].open:  # it is one of a large crowd
                stretches.append(Stretch(failure.counted.since, failure.counted.until, failure.counted.share))
        return tuple(stretches)


def _may_cost_every_part(outage: TrafficOutage, sources: Sources) -> bool:
    """Return whether a source without parts, such as a balancer, saw an outage of a service that has parts.

    No tenant's counts have those failures, so even an outage of a few seconds needs a record.
    """
    seconds = sum(stretch.seconds for stretch in outage.cost.overall.stretches)
    return not outage.knows_parts and seconds >= MIN_BALANCER_BLIP_SECONDS and any(map(knows_parts, sources.values()))


def parts_counted_until(sources: Sources, now: float) -> float:
    """Return the time after which counts by part are still on their way, or infinity if none are expected."""
    delivering = (source for source in sources.values() if knows_parts(source) and not source.is_stale(now))
    return min((source.subjects.history.until for source in delivering), default=inf)
