"""The evaluator: a state machine that turns probe results and operator actions into incident events (pure).

:mod:`cfa.engine.engine` passes it each entry of the feed. For each entry, :meth:`Evaluator.step` updates the
statistics, runs the detectors, and returns the incidents that opened, changed or closed. The attributes are described
in :mod:`cfa.engine.evaluator_state`.

A canary runs checks of ordinary services, and probes of DynamoDB tables. A canary host that proves faulty itself is
untrusted (``recused`` in JSON), and its probes of tables are ignored. The evaluator is "blind" while no canary reports
at all.

The detectors' events pass through triage. An incident's *figures* are its current statistics, such as the number of
failures.

The evaluator never reads a clock: it takes the time from entries, actions and :meth:`Evaluator.tick`. The same inputs
in the same order therefore give the same events with the same incident ids, and a replay from a snapshot after kill -9
pages nobody twice.
"""

from collections.abc import Collection, Iterable
from dataclasses import replace
from functools import partial
from math import ceil
from typing import Self

from msgspec import structs

from cfa.config import CfaConfig
from cfa.config.burn_rates import BurnRates
from cfa.config.policy import BLIND_SECONDS, KEEP_CLOSED_SECONDS
from cfa.detectors.fleet.status import fleet_status
from cfa.detectors.rules import no_canaries
from cfa.engine import handover, snapshots
from cfa.engine.evaluator_state import EvaluatorState
from cfa.incidents.actions import RESOLVED, ActionRejection, OperatorAction, RecordedAction, validate_action
from cfa.incidents.incident import FIGURES, Incident, IncidentEvent, with_figures
from cfa.incidents.removal import NO_LONGER_WATCHED, is_removed
from cfa.incidents.source import DetectorKind
from cfa.statistics.request_windows import counts_tables
from fivenines_core.model.resources import is_check, trusted_readings, without_owner
from fivenines_core.wire.categories import Source
from fivenines_core.wire.feed_time import feed_time
from fivenines_core.wire.fleet import Fleet
from fivenines_core.wire.ping import Ping
from fivenines_core.wire.series import FeedEntry


class Evaluator(EvaluatorState):
    """The state machine that updates the statistics, runs all detectors and triages their incidents."""

    # --- Entries of the feed ---

    def step(self, entry: FeedEntry) -> list[IncidentEvent]:
        """Ingest one feed entry and return the resulting incident events, in order.

        Each stage is called through ``faults.run``, which reports an exception under the given name and returns no
        events, so that the other stages still run.

        There are two clocks. ``feed_at`` is the time of this entry. ``at`` is the evaluator's present, which may be
        later, because timers and operator actions advance it too.
        """
        # A delayed result may still carry the name that its service had before it was renamed.
        entry = self.config.inventory.renames.entry(entry)
        # ``by_part`` holds request counts by tenant, route or table. Each table of a ``dynamodb:`` service is judged by
        # itself, so those counts are expanded into separate readings.
        if entry.by_part and not self.config.inventory.has_traffic_alert(entry.by_part[0].series.resource):
            entry = entry.expanded()
        self._advance_clock(entry.received_at)
        run = self.faults.run
        is_from_canary = entry.source is Source.CANARY

        # First apply the passing of time. Missing canaries are looked for both before and after the entry is ingested:
        # before, to notice a gap in their reports, and after, to close that incident if this entry ends the gap.
        run("statistics", self.statistics.advance, self.at)
        run("requests", self.requests.windows.advance, self.at)
        run("servers", self.servers.prune, self.at)
        events = run("canaries", partial(self._detect_missing_canaries, is_reporting=_is_sign_of_life(entry)), self.at)
        for detector in self.counter_detectors:
            events += run("counters", detector.evaluate, self.at)
        events += run("traffic", handover.tick_traffic, self, self.feed_at)
        events += run("slow responses", handover.tick_slowness, self, self.feed_at)

        self._ingest(entry)

        events += run("canaries", self._detect_missing_canaries, self.at)
        events += run("canaries", self._update_blindness, self.at)
        if self.store_probes and not self.is_blind:
            events += run("tables", self.store_probes.evaluate, self.at)
        # A cut-off says that the central machine had lost its own network, so its canaries' failures are taken back.
        if entry.cut_off:
            events += run("checks", self.alerts.retract, entry.cut_off, self.feed_at)
        elif is_from_canary:
            events += run("checks", handover.ingest_checks, self, entry, self.feed_at)
        if is_from_canary:
            events += run("locations", self.fleet.step, entry, self.feed_at)
        events += self.rules.evaluate(self.at)
        events += run("removed services", self._resolve_removed)
        return self._triage(events, self.at)

    def _ingest(self, entry: FeedEntry) -> None:
        """Pass an entry to the statistics and the detectors."""
        run = self.faults.run
        if entry.host not in self.observers.untrusted:
            run("requests", self.requests.ingest, entry, self.config.inventory)
            run("counters", self._prepare_counters, entry)
            for detector in self.counter_detectors:
                run("counters", detector.ingest, entry)
        is_of_counters = entry.source is not Source.CANARY and (entry.readings or entry.by_part or entry.targets)
        # The first request counts create the detector for traffic. It then gets the canaries' entries too, so that it
        # can subtract their probes from the servers' counts.
        if self.traffic or (is_of_counters and self.config.inventory.services):
            run("traffic", handover.ingest_traffic, self, entry, self.feed_at)
        if self.slowness:
            run("slow responses", self.slowness.ingest, entry, self.feed_at)
        if entry.traffic_times:
            run(f"service {entry.traffic_times.service}", self.recorder.record_times, entry.traffic_times, self.feed_at)
        if entry.source is Source.CANARY:
            run("statistics", self._ingest_canary_entry, entry)
        elif entry.source is Source.SERVER:
            run("servers", self.servers.ingest, entry)
            run("servers", self.request_outcomes.ingest, entry)

        # This is asked again, because the entry itself may have made its host untrusted.
        is_trusted = entry.host not in self.observers.untrusted
        self.rules.ingest(entry, is_trusted=is_trusted)
        if not is_trusted:
            entry = structs.replace(
                entry,
                readings=trusted_readings(entry.readings, host_is_untrusted=True),
                excluded=trusted_readings(entry.excluded, host_is_untrusted=True),
            )
        # ``excluded`` counts earlier attempts that are to be taken out of the statistics, as at an operator's request.
        run("statistics", self.statistics.exclude, entry.excluded)
        run("versions", self.versions.ingest, entry, self.at)
        run("versions", self.deployments.ingest, entry, self.feed_at)

    def _prepare_counters(self, entry: FeedEntry) -> None:
        """Prepare the detection of failures in the requests to tables that servers and customers count.

        Such counts create their detector when they first arrive. A canary's entry instead adds to ``probed_resources``,
        the tables whose request counts that detector ignores because probes already cover them.
        """
        if entry.source is not Source.CANARY:
            if counts_tables(entry, self.config.inventory):
                self.require_counters()
            return
        for reading in entry.readings:
            series = reading.series
            self.probed_resources.add(series.resource)
            # An endpoint in ``endpoint_via`` probes the host of another endpoint. The servers there count the table
            # ``shop/checkout`` as plain ``checkout``, so add that name too.
            if series.check in self.config.endpoint_via:
                self.probed_resources.add(without_owner(series.resource))

    def _ingest_canary_entry(self, entry: FeedEntry) -> None:
        """Ingest a canary's entry: its health reports first, then its results."""
        self.observers.record_report(entry.host, entry.zone, self.at)
        for health in entry.health:
            has_lost_trust = self.observers.apply_self_check(health, self.at)
            if has_lost_trust:
                self._retract_host(health.host)
        self.statistics.ingest(entry, trusted=entry.host not in self.observers.untrusted)
        if _is_sign_of_life(entry):
            self.canary_at = self.at
        # The first probe of a table creates the detector for tables. From then on, that detector sees every canary's
        # entry, to start or extend its current run of failed probes.
        probes_store = any(not is_check(reading.series.operation) for reading in entry.readings)
        if self.store_probes or probes_store:
            self.require_store_probes().follow_episode(entry)

    def _resolve_removed(self) -> list[IncidentEvent]:
        """Close the open incidents about services or checks that were removed from the configuration."""
        if not self.config.removed:
            return []
        events = []
        for triaged in self.triage.incidents.values():
            incident = triaged.incident
            # A removed service's monitor ends its alert by itself, and the others of its incident stay open.
            if incident.state == "closed" or incident.source is DetectorKind.CHECKS:
                continue
            full_scope = self.scopes.expand(incident.scope)  # adds what contains it, such as a check's service
            if is_removed(incident, full_scope, self.config.removed, self.at):
                events += self._resolve(incident.id, NO_LONGER_WATCHED)
        return events

    # --- Time ---

    def tick(self, at: float) -> list[IncidentEvent]:
        """Advance the clock to ``at`` without a feed entry, so that a lack of canary reports is noticed.

        If the canaries are silent, that opens a ticket, and the open alerts about tables become INSUFFICIENT_DATA.
        """
        at = max(at, self.at)
        events = self._detect_missing_canaries(at, no_canaries.TIMER_GRACE_SECONDS)
        events += self._update_blindness(at)
        return self._triage(events, at)

    def _advance_clock(self, received_at: float) -> None:
        """Move the clock to an entry's time.

        The collector's clock counts as set back only if this entry is older than the previous entry (``feed_at``). An
        entry may also be older than ``self.at``, which timers and operator actions advance too. Such an entry has
        merely waited to be read, and leaves ``self.at`` as it is.
        """
        # ``feed_time`` ignores a small step backwards, for which it returns ``feed_at``.
        at = feed_time(self.feed_at, float(received_at))
        has_advanced_since_start = self.at > self.started_at
        has_jumped_in_this_run = has_advanced_since_start and at - self.at > BLIND_SECONDS
        if at < self.feed_at:
            self._set_back(ceil(self.feed_at - at))
        elif has_jumped_in_this_run and self.canary_at is not None:
            # The time jumped with neither entries nor ticks in between: a clock was set forward, or the collector was
            # away. That is no silence of the canaries, so move the time of their last report forward by the jump.
            self.canary_at += at - self.at
        self.at = max(self.at, at)
        self.feed_at = at

    def _set_back(self, seconds: int) -> None:
        """Shift all stored times after the collector's clock was set back.

        Planned mutes, those that start in the future or repeat, keep their calendar times.
        """
        planned = {name: mute for name, mute in self.triage.mutes.items() if mute.is_planned(self.at)}
        snapshots.set_back(self, seconds)
        self.triage.mutes |= planned

    def _detect_missing_canaries(
        self, at: float, grace_seconds: float = 0.0, *, is_reporting: bool = False
    ) -> list[IncidentEvent]:
        """Open or close the single incident that reports that no canary is sending results.

        ``is_reporting`` is true if a canary's entry is about to be ingested. Canaries that keep restarting leave many
        short gaps, which share a second ticket.
        """
        if self.canary_at is None:
            return []
        are_silent = at - self.canary_at > BLIND_SECONDS + grace_seconds
        tickets = self.rules.tickets
        if not are_silent and no_canaries.KEY not in tickets.open:
            # Only the ticket about repeated gaps may be open. It ends once there has been no gap for a while.
            all_clear = no_canaries.detect_steadiness(at, self.gap_ended_at, tickets)
            return tickets.record(all_clear) if all_clear else []
        if are_silent and not is_reporting and no_canaries.awaits_first_report(at, self.started_at):
            return []
        region = self.config.region
        if are_silent and is_reporting:  # a gap ends with this entry
            repeated = no_canaries.detect_repeated_gap(region, (self.canary_at, at), self.gap_ended_at, tickets)
            self.gap_ended_at = at
            if repeated:
                return tickets.record(repeated)
        server_status = self.servers.assess({"region": region}, since=self.canary_at, client_failures=0)
        ticket_or_all_clear = no_canaries.detect_silence(
            region, at, self.canary_at, server_status, ends_now=is_reporting
        )
        return tickets.record(ticket_or_all_clear)

    def _update_blindness(self, at: float) -> list[IncidentEvent]:
        """Track whether any canary is reporting, and update the open incidents about tables when that changes."""
        if self.canary_at is None:
            return []
        is_blind = at - self.canary_at > BLIND_SECONDS
        if is_blind == self.is_blind:
            return []
        self.is_blind = is_blind
        self.at = max(self.at, at)
        if self.store_probes is None:
            return []
        return self.store_probes.set_blind(self.at, is_blind=is_blind)

    # --- Jobs ---

    def step_jobs(self, pings: Iterable[tuple[str, Ping]], at: float) -> list[IncidentEvent]:
        """Apply the pings by which scheduled jobs report their runs, and check the jobs' deadlines.

        Each ping comes with the name of its service. Pings are not in the feed, so a replay does not repeat this step.
        """
        run = self.faults.run
        events = []
        # Each ping is triaged before the next, because the detector asks triage whether a job's failure had paged.
        for service, ping in pings:
            ping_events = run(f"job {service}", self.jobs.receive, service, ping, at)
            events += self.triage.process_events(ping_events)
        timed_events = run("jobs", self.jobs.evaluate, at)
        if not self.config.inventory.expects_results:
            timed_events += run("canaries", self._forget_canaries, at)
        events += self.triage.process_events(timed_events)
        return events + self._report_again_after_fault(at)

    def _forget_canaries(self, at: float) -> list[IncidentEvent]:
        """Stop waiting for canaries once only jobs are configured, and close all incidents that are not about jobs.

        No feed entry will arrive that could close those incidents.
        """
        if self.canary_at is None:
            return []
        self.at = max(self.at, at)
        self.canary_at = None
        self.observers.zones = {}
        self.observers.last_seen_at = {}
        events = []
        for incident in self.incidents():
            if incident.state == "open" and incident.source is not DetectorKind.JOB:
                events += self._resolve(incident.id, NO_LONGER_WATCHED)
        return events

    # --- Burn rates ---

    def step_burn_rates(self, rates: BurnRates, at: float) -> list[IncidentEvent]:
        """Apply the optional burn-rate rules. The rates are not in the feed, so a replay does not repeat this step."""
        events = self.faults.run("burn rates", self.burn_rates.evaluate, rates, max(at, self.at))
        return self.triage.process_events(events)

    # --- Operator actions ---

    def check_action(self, action: OperatorAction, at: float) -> ActionRejection | None:
        """Return the reason why an action cannot be applied now, or None if it can."""
        known = {incident.id: incident for incident in self.incidents()}
        return validate_action(action, max(at, self.at), known, self.triage.mutes)

    def act(self, recorded: RecordedAction) -> list[IncidentEvent]:
        """Apply an operator's action between two entries and return the resulting events."""
        self.triage.applied = recorded.number  # the sequence number of the last action applied
        action = recorded.action
        if action.kind == "deployed":  # it leaves the clock alone, so that it can change no page's timing
            self.deployments.record(action.services[0], action.object_id, recorded.at, action.by)
            return []
        if action.mute is not None and action.mute.revision > 0:
            # A team's mute is revised at a start, when older results may still wait in the feed. Moving the clock past
            # them would make the canaries seem silent. The next entry or tick applies the mute to the alerts.
            return self.triage.apply_action(action, self.at)
        self.at = max(self.at, recorded.at)
        run = self.faults.run
        events = self._with_current_figures(run("operator actions", self.triage.apply_action, action, self.at))
        closed: list[IncidentEvent] = []
        if action.kind == "resolve":
            closed = run("operator actions", self._resolve, action.object_id, RESOLVED, action.services)
            self.triage.record_manual_close(action, closed, self.at)
        return events + self._triage(closed, self.at)

    def _resolve(self, incident_id: str, reason: str, services: Collection[str] = ()) -> list[IncidentEvent]:
        """Close an incident that an operator resolved, or whose service or check is no longer configured.

        With ``services``, only their alerts end. Only the incidents of the services' own alerts can have several.
        """
        if services and incident_id in self.alerts.groups.registry.state.open:
            return self.alerts.resolve(incident_id, reason, self.at, services)
        events = []
        for detector in self.detectors.values():
            events += detector.resolve(incident_id, reason, self.at)
        return events

    # --- Incidents ---

    def _triage(self, events: list[IncidentEvent], at: float) -> list[IncidentEvent]:
        """Pass the detectors' events through triage, and add the events that time has caused, as when a mute ends."""
        processed = self.triage.process_events(events)
        processed += self._with_current_figures(self.triage.review_all(at))
        return processed + self._report_again_after_fault(at)

    def _with_current_figures(self, events: list[IncidentEvent]) -> list[IncidentEvent]:
        """Return the events with the detectors' current figures.

        Triage makes its own events from its copy of an incident, whose figures may be hours old.
        """
        if not events:
            return []
        current = {incident.id: incident for incident in self.faults.run("figures", self.incidents)}
        return [replace(event, incident=with_figures(event.incident, current)) for event in events]

    def incidents(self) -> list[Incident]:
        """Return the open and recently closed incidents, newest first."""
        current = []
        for detector in self.detectors.values():
            for incident in detector.incidents():
                # Leave out a closed incident that triage has forgotten. Only the database still has the notes that
                # operators wrote on it, so the stored version must be used.
                if incident.state == "open" or incident.id in self.triage.incidents:
                    current.append(self._with_triage(incident))
        return sorted(current, key=lambda incident: (incident.opened_at, incident.id), reverse=True)

    def _with_triage(self, incident: Incident) -> Incident:
        """Return an incident with its alerts, mutes and notes, or unchanged if triage raises an exception."""
        try:
            return self.triage.view(incident)
        except Exception as error:  # noqa: BLE001 -- the barrier reports it
            self.faults.handle(f"incident {incident.id}", error)
            return incident

    def _report_again_after_fault(self, at: float) -> list[IncidentEvent]:
        """Return an event for every incident, if an exception may have lost one (:mod:`cfa.engine.after_fault`)."""
        if not self._report_after_fault.is_due(at):
            return []
        self._report_after_fault.record_start(at)
        events = []
        for name, detector in self.detectors.items():
            # An incident about checks keeps changing between its events. Triage needs the incident as it was in the
            # event that may have been lost, which is what ``last_reported`` returns.
            list_incidents = self.alerts.groups.last_reported if detector is self.alerts else detector.incidents
            for incident in self.faults.run(name, list_incidents):
                # Triage has forgotten the operators' notes on an incident that closed long ago. A new event would
                # overwrite the stored incident with a version that lacks them.
                if incident.closed_at is not None and at - incident.closed_at >= KEEP_CLOSED_SECONDS:
                    continue
                event = IncidentEvent(incident=incident, event="updated", at=at, reason=FIGURES)
                # If triage fails again and returns nothing, pass the event on without mutes, so that no page is lost.
                events += self.triage.process_events([event]) or [event]
        return events

    # --- Views ---

    def locations(self, at: float) -> Fleet:
        """Return the body of ``GET /v1/locations``."""
        return fleet_status(self.fleet, self.config.inventory, max(at, self.at))

    # --- Snapshots ---

    def snapshot(self) -> bytes:
        """Serialise everything that :meth:`restore` needs as versioned msgpack."""
        return snapshots.dump(self)

    @classmethod
    def restore(cls, config: CfaConfig, data: bytes) -> Self:
        """Rebuild an evaluator from a :meth:`snapshot`. Raises ``ValueError`` if it is unsupported or damaged."""
        evaluator = cls(config)
        snapshots.load(evaluator, data)
        return evaluator


def _is_sign_of_life(entry: FeedEntry) -> bool:
    """Return whether an entry shows that a canary is running."""
    return entry.source is Source.CANARY and bool(entry.readings or entry.unobserved or entry.health)
