"""The evaluator: a state machine that turns feed entries and operator actions into incident events (pure).

:mod:`cfa.engine.engine` passes it each entry of the collector's feed. Its only clock is ``FeedEntry.received_at`` and
the ``at`` of an action or a :meth:`Judgement.tick`. The same entries and actions in the same order therefore give the
same events with the same incident ids, and a replay from a snapshot after kill -9 pages nobody twice.

A recused host is a canary host whose results are not trusted. The evaluator is blind while no canary reports.
"""

from dataclasses import asdict
from math import ceil
from typing import Self

import numpy as np
from numpy.typing import NDArray

from cfa.config import CfaConfig
from cfa.config.policy import (
    BLIND_SECONDS,
    EPISODE_GAP_SECONDS,
    EVALUATION_SECONDS,
    SCAN_LEAD_SECONDS,
    SCAN_WINDOW_SECONDS,
    STABLE_PAGE_SECONDS,
)
from cfa.detectors.counters.views import seen_late
from cfa.detectors.rules import no_canaries
from cfa.detectors.store.context import Scene
from cfa.detectors.store.scan import Explanation, Scan
from cfa.detectors.store.server_view import REMEMBERED_SECONDS
from cfa.engine import snapshots
from cfa.engine.evaluator_state import EvaluatorState
from cfa.engine.views import availability_view, targets_view
from cfa.incidents.actions import RESOLVED, Action, Recorded, Refusal, refusal
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import Detection, Signal
from cfa.incidents.removal import NO_LONGER_WATCHED, is_removed
from cfa.statistics.burn_rate import severities
from cfa.statistics.evidence import lent
from fivenines_core.wire.feed_time import feed_time
from fivenines_core.wire.observation import Vantage
from fivenines_core.wire.series import FeedEntry


class Judgement(EvaluatorState):
    """The state machine that updates the statistics, runs all detectors and triages their incidents."""

    def step(self, entry: FeedEntry) -> list[IncidentEvent]:
        """Ingest one feed entry and return the resulting incident events, in order."""
        if (at := feed_time(self.at, entry.received_at)) < self.at:
            self._set_back(ceil(self.at - at))
        elif self.canary_at is not None and self.at and at - self.at > BLIND_SECONDS:
            self.canary_at += at - self.at  # nothing at all arrived: a clock was set forward, or the collector was away
        self.at = at
        self.intake.advance(self.at)
        self.servers.forget(self.at)
        early_events = [
            *self._miss(self.at),
            *(event for detector in self.counted for event in detector.evaluate(self.at)),
        ]
        if entry.host not in self.witnesses.recused:
            for detector in self.counted:
                detector.take(entry)
        if entry.vantage is Vantage.CANARY:
            self._hear(entry)
            self.refused_canaries.take(entry)
            self.expiring_certificates.take(entry)
            if entry.host not in self.witnesses.recused:
                self.stale_replicas.take(entry)
        elif entry.vantage is Vantage.SERVER:
            self.servers.take(entry)
            self.joins.take(entry)
            self.stalled_archive.take(entry)
        if entry.host not in self.witnesses.recused:
            self.intake.exclude(entry.excluded)
            self.versions.take(entry, self.at)
        events = [*self._miss(self.at), *self._look(self.at), *self._evaluate(), *self._detect()]
        return self.triage.tell([*early_events, *events, *self._end_removed()], self.at)

    def _end_removed(self) -> list[IncidentEvent]:
        removed = self.config.removed
        open_incidents = [
            triaged.incident
            for triaged in self.triage.incidents.values()
            if removed and triaged.incident.state == "open"
        ]
        gone = [
            incident.id
            for incident in open_incidents
            if is_removed(incident, self._place(incident.scope), removed, self.at)
        ]
        return [event for identity in gone for event in self._resolve(identity, NO_LONGER_WATCHED)]

    def _set_back(self, seconds: int) -> None:
        """Shift all stored times after the collector's clock was set back. Planned mutes keep their times."""
        planned = {name: mute for name, mute in self.triage.mutes.items() if mute.is_planned(self.at)}
        snapshots.set_back(self, seconds)
        self.triage.mutes |= planned

    def tick(self, at: float) -> list[IncidentEvent]:
        """Advance to ``at`` without an entry. Stale data is INSUFFICIENT_DATA, which is never an incident by itself."""
        at = max(at, self.at)
        return self.triage.tell([*self._miss(at, no_canaries.NOTICED_SECONDS), *self._look(at)], at)

    def refuses(self, action: Action, at: float) -> Refusal | None:
        """Return the reason why an action cannot be applied now, or None if it can."""
        known = {incident.id: incident for incident in self.incidents()}
        return refusal(action, max(at, self.at), known, self.triage.mutes)

    def act(self, recorded: Recorded) -> list[IncidentEvent]:
        """Apply an operator's action between two entries and return the resulting events."""
        self.at = max(self.at, recorded.at)
        self.triage.applied = recorded.number
        action = recorded.action
        closed: list[IncidentEvent] = []
        if action.kind == "resolve":
            self.triage.sign(action, self.at)
            closed = self._resolve(action.subject)
        return [*self.triage.take(action, self.at), *self.triage.tell(closed, self.at)]

    def _resolve(self, incident_id: str, reason: str = RESOLVED) -> list[IncidentEvent]:
        """Close an incident because an operator resolved it or its subject was removed from the configuration."""
        events = self.canaries.resolve(incident_id, self._scene(), reason)
        if events:
            self._settle()
        for key in [key for key, incident in self.others.open.items() if incident.id == incident_id]:
            events += self.others.take(Detection(Signal.CLEAR, reason, self.at, key=key))
            for detector in self.detectors:
                if detector.key == key:
                    detector.resolved()
        return events + [
            event
            for detector in self.counted
            for event in detector.incidents.resolve(incident_id, detector.fleet, reason)
        ]

    def incidents(self) -> list[Incident]:
        """Return the open and recently closed incidents, newest first."""
        incidents = [
            alert.incident for alert in (*self.canaries.open, *self.canaries.closed) if alert.incident is not None
        ]
        incidents += [
            *self.others.open.values(),
            *self.others.closed,
            *(incident for detector in self.counted for incident in detector.incidents.told),
        ]
        return sorted(map(self.triage.view, incidents), key=lambda i: (i.opened_at, i.id), reverse=True)

    def status(self, at: float, most: int | None = None) -> dict[str, object]:
        """Return the body of ``GET /v1/status`` (``docs/reference/api.md``), with up to ``limit`` scopes per kind."""
        cells = self.intake.matrix.view(max(at, self.at), self.intake.objective.allowed())
        answered, expected = self.intake.matrix.answered, self.config.matrix_cells
        return {
            "at": at,
            "region": self.config.region,
            "objective": self.config.objectives.default,
            "ready": answered >= max(1, expected),
            "cells_answered": answered,
            "cells_expected": expected or len(self.intake.matrix.cells),
            **self.overview(at),
            "matrix": [cell for cell in cells if f"endpoint={cell['endpoint']}" not in self.config.removed],
            "availability": self.availability(at, most),
            "seen_late": seen_late(self.counters.fleet),
            "recused": self.witnesses.view(),
            "incidents_open": sum(incident.state == "open" for incident in self.incidents()),
            "false_pages_per_year": self.config.false_pages_per_year,
            "mutes": [asdict(mute) for mute in self.triage.in_force(max(at, self.at))],
        }

    def overview(self, at: float) -> dict[str, object]:
        """Return the fields of the status that need no counting: data age, alarm state and server health."""
        age = None if self.canary_at is None else max(0.0, at - self.canary_at)
        blind = age is None or age > BLIND_SECONDS
        state = "INSUFFICIENT_DATA" if blind else "ALARM" if self.canaries.open else "OK"
        return {"data_age_seconds": age, "state": state, "targets": targets_view(self.servers)}

    def availability(self, at: float, most: int | None = None) -> list[dict[str, object]]:
        """Return the ``availability`` section of the status: the windows of every observed scope and side at ``at``."""
        self.intake.windows.advance(max(at, self.at))
        return availability_view(self.intake, max(at, self.at), most)

    def snapshot(self) -> bytes:
        """Serialise everything that :meth:`restore` needs as versioned msgpack."""
        return snapshots.dump(self)

    @classmethod
    def restore(cls, config: CfaConfig, data: bytes) -> Self:
        """Rebuild an evaluator from a :meth:`snapshot`. Raises ``ValueError`` if it is unsupported or damaged."""
        evaluator = cls(config)
        snapshots.load(evaluator, data)
        return evaluator

    def _hear(self, entry: FeedEntry) -> None:
        """Ingest a canary's entry: its health reports first, then its results."""
        self.witnesses.hear(entry.host, entry.zone, self.at)
        for health in entry.health:
            if self.witnesses.health(health, self.at):
                self._disbelieve(health.host)
        self.intake.take(entry, believed=entry.host not in self.witnesses.recused)
        if entry.readings or entry.unobserved or entry.health:
            self.canary_at = self.at
        failed = self.intake.last_bad_at
        if failed is not None and failed != self.failed_at:
            if self.failed_at is None or failed - self.failed_at > EPISODE_GAP_SECONDS or self.episode_at is None:
                self.episode_at = min((f.at for r in entry.readings for f in r.failures), default=failed)
            self.failed_at = failed

    def _disbelieve(self, host: str) -> None:
        """Retract a host's results of the last minute from all statistics and open alerts."""
        rows = self.intake.attempts.rows()
        recent = rows.compress(rows["received"] >= self.at - SCAN_WINDOW_SECONDS)
        node = self.intake.cube.node(("observer", (host,)))
        if node >= 0 and len(recent):
            # Results from before the host was last readmitted were either retracted then or never counted.
            counted = recent["received"] > self.witnesses.returned_at.get(host, 0.0)
            self.intake.retract(recent.compress(counted & self.intake.cube.covered(node, recent["place"])))
        self.intake.weigh_anew(self.witnesses.believed(self.intake.cube, recent))
        self.versions.retract(host, self.at - SCAN_WINDOW_SECONDS)
        self.canaries.forget_candidates()
        self.canaries.recount(self._scene())

    def _scene(self) -> Scene:
        intake = self.intake
        rows = self.witnesses.believed(intake.cube, intake.attempts.rows())
        episode = self.episode_at if self.episode_at is not None else self.at
        return Scene(
            at=self.at,
            since=max(self.at - SCAN_WINDOW_SECONDS, episode - SCAN_LEAD_SECONDS),
            region=self.config.region,
            cube=intake.cube,
            rows=rows,
            failures=[f for f in intake.attempts.failures if self.witnesses.believes(f.host, f.received)],
            log_evidence=intake.evidence.log_evidence(),
            change=intake.evidence.change,
            failing_since=intake.windows.failing_since,
            log_threshold=lent(self.intake.evidence.log_evidence(), self._threshold()),
            alone_log_threshold=self._threshold(),
            burning=self._burning(),
            updates_per_year=intake.evidence.updates_per_year(),
            allowed=intake.allowed,
            allowed_by_default=intake.objective.allowed(),
            servers=self.servers,
            joins=self.joins,
            recused=tuple(sorted(self.witnesses.recused)),
            silent=self._silent_zones(),
            blamed=tuple(
                alert.node
                for alert in (*self.canaries.open, *self.canaries.closed)
                if alert.tally.last_failure_at > self.at - REMEMBERED_SECONDS
            ),
        )

    def _burning(self) -> NDArray[np.int8] | None:
        """Return the severity of the burn-rate rules that each node meets, or None without rules or nodes."""
        rules, allowed = self.config.burn_rates, np.array(self.intake.allowed_by_node)
        return severities(self.intake.windows, allowed, rules) if rules and len(allowed) else None

    def _threshold(self) -> float:
        return self.intake.evidence.log_threshold(self.config.false_pages_each)

    def _silent_zones(self) -> tuple[str, ...]:
        """Return the zones in which all canaries have stopped reporting."""
        last_report_at: dict[str, float] = {}
        for host, zone in self.witnesses.zones.items():
            last_report_at[zone] = max(last_report_at.get(zone, 0.0), self.witnesses.heard_at[host])
        return tuple(sorted(zone for zone, at in last_report_at.items() if at < self.at - BLIND_SECONDS / 3))

    def _miss(self, at: float, patience: float = 0.0) -> list[IncidentEvent]:
        """Open or close the single incident that reports that no canary is sending results."""
        since = self.canary_at
        if since is None or (at - since <= BLIND_SECONDS + patience and no_canaries.KEY not in self.others.open):
            return []
        region = self.config.region
        servers = self.servers.about({"region": region}, since, 0)
        return self.others.take(no_canaries.silence(region, at, since, servers))

    def _look(self, at: float) -> list[IncidentEvent]:
        """Track whether any canary is reporting, and update the open incidents once when that changes."""
        blind = self.canary_at is None or at - self.canary_at > BLIND_SECONDS
        if blind == self.is_blind or self.canary_at is None:
            return []
        self.is_blind = blind
        self.at = max(self.at, at)
        return self.canaries.blind(self._scene(), blind=blind) if self.canaries.open else []

    def _needs_evaluation(self) -> bool:
        if self.is_blind or self.at - self.evaluated_at < EVALUATION_SECONDS:
            return False
        if self.canaries.open or any(not r.itself for r in self.witnesses.recused.values()):
            return True
        if self.failed_at is None or self.at - self.failed_at > SCAN_WINDOW_SECONDS:
            return False
        log_evidence = self.intake.evidence.log_evidence()
        evident = bool((log_evidence >= lent(log_evidence, self._threshold())).any())
        return evident or self.intake.attempts.failed_sequence > self.looked_at_sequence

    def _evaluate(self) -> list[IncidentEvent]:
        if not self._needs_evaluation():
            return []
        self.evaluated_at, self.looked_at_sequence = self.at, self.intake.attempts.failed_sequence
        self.witnesses.readmit(self.intake.cube, self.intake.attempts.rows(), self.at)
        context = self._scene()
        scan, explanations = self._explain(context)
        self.canaries.observe(explanations, context)
        if self._recuse_lone(explanations, context):
            context = self._scene()
            scan, explanations = self._explain(context)
            self.canaries.observe(explanations, context)
        events = self.canaries.evaluate(explanations, scan, context)
        if any(event.event == "closed" for event in events):
            self._settle()
        return events

    def _detect(self) -> list[IncidentEvent]:
        """Evaluate the simple detectors (archive, refused canaries, certificates, replicas) and return their events."""
        events: list[IncidentEvent] = []
        for detector in self.detectors:
            detection = detector.evaluate(self.at, self.others.open.get(detector.key))
            events += self.others.take(detection) if detection else []
        return events

    def _explain(self, context: Scene) -> tuple[Scan | None, tuple[Explanation, ...]]:
        scan = context.scan(self.canaries.explained(context), self.canaries.favoured)
        return scan, () if scan is None else scan.explain()

    def _recuse_lone(self, explanations: tuple[Explanation, ...], context: Scene) -> bool:
        """Distrust each host that alone sees failures while a peer finds the same targets healthy.

        Return whether any host was distrusted.
        """
        distrusted = False
        for explanation in explanations:
            stable = explanation.kind == "observer" and self.canaries.is_stable(
                explanation.node, self.at, STABLE_PAGE_SECONDS
            )
            since = context.rows.compress(context.rows["at"] >= context.since)
            if stable and self.witnesses.contradicted(self.intake.cube, since, explanation):
                host = self.intake.cube.nodes[explanation.node][1][0]
                self.witnesses.recuse(host, self.at)
                self._disbelieve(host)
                distrusted = True
        return distrusted

    def _settle(self) -> None:
        """Reset the evidence after an incident has closed, and end the failure episode if none is left open."""
        keep = np.zeros(self.intake.evidence.size, np.bool_)
        keep[[alert.node for alert in self.canaries.open]] = True
        self.intake.evidence.reset(keep)
        if not self.canaries.open:
            rows = self._scene().rows
            reported_until = max((alert.told_until for alert in self.canaries.closed), default=0.0)
            later = rows["at"][(rows["bad"] > 0) & (rows["at"] > reported_until)]
            self.episode_at = float(later.min()) if len(later) else None  # earlier failures are already reported
            self.failed_at = self.intake.last_bad_at
            self.canaries.forget_candidates()
