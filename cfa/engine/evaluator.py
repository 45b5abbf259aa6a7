"""The whole judgement as one value: feed entries and operators' actions in, incident events out (pure).

The only clock is ``FeedEntry.received_at`` (and the ``at`` of an action or a :meth:`Judgement.tick`): the same entries
and actions in the same order give the same events with the same incident ids, so a replay from a snapshot after kill -9
pages nobody twice.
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
    """Windows, evidence, scope, quadrant, materiality and alarm, composed."""

    def step(self, entry: FeedEntry) -> list[IncidentEvent]:
        """Takes one entry in; the incident events that follow from it, in order."""
        if (at := feed_time(self.at, entry.received_at)) < self.at:
            self._set_back(ceil(self.at - at))
        elif self.canary_at is not None and self.at and at - self.at > BLIND_SECONDS:
            self.canary_at += at - self.at  # nothing at all arrived: a clock was set forward, or the collector was away
        self.at = at
        self.intake.advance(self.at)
        self.servers.forget(self.at)
        lost = [*self._miss(self.at), *(event for one in self.counted for event in one.evaluate(self.at))]
        if entry.host not in self.witnesses.recused:
            for one in self.counted:
                one.take(entry)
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
        found = [*self._miss(self.at), *self._look(self.at), *self._evaluate(), *self._detect()]
        return self.triage.tell([*lost, *found, *self._end_removed()], self.at)

    def _end_removed(self) -> list[IncidentEvent]:
        removed = self.config.removed
        known = [one.incident for one in self.triage.incidents.values() if removed and one.incident.state == "open"]
        gone = [one.id for one in known if is_removed(one, self._place(one.scope), removed, self.at)]
        return [event for identity in gone for event in self._resolve(identity, NO_LONGER_WATCHED)]

    def _set_back(self, seconds: int) -> None:
        """The collector's clock was set back: all that is remembered moves with it, but for the mutes that are planned."""
        planned = {name: mute for name, mute in self.triage.mutes.items() if mute.is_planned(self.at)}
        snapshots.set_back(self, seconds)
        self.triage.mutes |= planned

    def tick(self, at: float) -> list[IncidentEvent]:
        """Nothing arrived until ``at``: data grow stale, which is INSUFFICIENT_DATA and never an incident by itself."""
        at = max(at, self.at)
        return self.triage.tell([*self._miss(at, no_canaries.NOTICED_SECONDS), *self._look(at)], at)

    def refuses(self, action: Action, at: float) -> Refusal | None:
        """Why an action cannot be done now, or None."""
        known = {incident.id: incident for incident in self.incidents()}
        return refusal(action, max(at, self.at), known, self.triage.mutes)

    def act(self, recorded: Recorded) -> list[IncidentEvent]:
        """An operator's action in its place between entries; the events that follow from it."""
        self.at = max(self.at, recorded.at)
        self.triage.applied = recorded.number
        action = recorded.action
        closed: list[IncidentEvent] = []
        if action.kind == "resolve":
            self.triage.sign(action, self.at)
            closed = self._resolve(action.subject)
        return [*self.triage.take(action, self.at), *self.triage.tell(closed, self.at)]

    def _resolve(self, identity: str, reason: str = RESOLVED) -> list[IncidentEvent]:
        """Closes an incident because an operator or the configuration says so."""
        events = self.canaries.resolve(identity, self._scene(), reason)
        if events:
            self._settle()
        for key in [key for key, one in self.others.open.items() if one.id == identity]:
            events += self.others.take(Detection(Signal.CLEAR, reason, self.at, key=key))
            for detector in self.detectors:
                if detector.key == key:
                    detector.resolved()
        return events + [e for one in self.counted for e in one.incidents.resolve(identity, one.fleet, reason)]

    def incidents(self) -> list[Incident]:
        """Open incidents and those closed lately, newest first."""
        found = [c.incident for c in (*self.canaries.open, *self.canaries.closed) if c.incident is not None]
        found += [
            *self.others.open.values(),
            *self.others.closed,
            *(i for one in self.counted for i in one.incidents.told),
        ]
        return sorted(map(self.triage.view, found), key=lambda i: (i.opened_at, i.id), reverse=True)

    def status(self, at: float, most: int | None = None) -> dict[str, object]:
        """The body of ``GET /v1/status`` (``docs/reference/api.md``); ``most``: only so many scopes of each kind."""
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
            "incidents_open": sum(one.state == "open" for one in self.incidents()),
            "false_pages_per_year": self.config.false_pages_per_year,
            "mutes": [asdict(mute) for mute in self.triage.in_force(max(at, self.at))],
        }

    def overview(self, at: float) -> dict[str, object]:
        """The part of the status for which nothing is counted: whether canaries are heard, and how the servers are."""
        age = None if self.canary_at is None else max(0.0, at - self.canary_at)
        blind = age is None or age > BLIND_SECONDS
        state = "INSUFFICIENT_DATA" if blind else "ALARM" if self.canaries.open else "OK"
        return {"data_age_seconds": age, "state": state, "targets": targets_view(self.servers)}

    def availability(self, at: float, most: int | None = None) -> list[dict[str, object]]:
        """The ``availability`` part of the status: every scope seen × side, with its windows, as of ``at``."""
        self.intake.windows.advance(max(at, self.at))
        return availability_view(self.intake, max(at, self.at), most)

    def snapshot(self) -> bytes:
        """Everything that :meth:`restore` needs, as versioned msgpack."""
        return snapshots.dump(self)

    @classmethod
    def restore(cls, config: CfaConfig, data: bytes) -> Self:
        """The judgement as it was at :meth:`snapshot`; raises ``ValueError`` on another version or damaged bytes."""
        judgement = cls(config)
        snapshots.load(judgement, data)
        return judgement

    def _hear(self, entry: FeedEntry) -> None:
        """A canary's entry: its health first, then what it saw."""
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
        """A host's word of the last minute is taken back, at once and everywhere; what it said before its last return never counted."""
        rows = self.intake.attempts.rows()
        lately = rows.compress(rows["received"] >= self.at - SCAN_WINDOW_SECONDS)
        node = self.intake.cube.node(("observer", (host,)))
        if node >= 0 and len(lately):
            # what it said before its last return was taken back then, or never counted
            counted = lately["received"] > self.witnesses.returned_at.get(host, 0.0)
            self.intake.retract(lately.compress(counted & self.intake.cube.covered(node, lately["place"])))
        self.intake.weigh_anew(self.witnesses.believed(self.intake.cube, lately))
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
                case.node
                for case in (*self.canaries.open, *self.canaries.closed)
                if case.tally.last_failure_at > self.at - REMEMBERED_SECONDS
            ),
        )

    def _burning(self) -> NDArray[np.int8] | None:
        """The burn-rate rules that are met, where they are wanted."""
        rules, allowed = self.config.burn_rates, np.array(self.intake.allowed_by_node)
        return severities(self.intake.windows, allowed, rules) if rules and len(allowed) else None

    def _threshold(self) -> float:
        return self.intake.evidence.log_threshold(self.config.false_pages_each)

    def _silent_zones(self) -> tuple[str, ...]:
        """Zones that had canaries, none of which is heard any more."""
        heard: dict[str, float] = {}
        for host, zone in self.witnesses.zones.items():
            heard[zone] = max(heard.get(zone, 0.0), self.witnesses.heard_at[host])
        return tuple(sorted(zone for zone, at in heard.items() if at < self.at - BLIND_SECONDS / 3))

    def _miss(self, at: float, patience: float = 0.0) -> list[IncidentEvent]:
        """Whether nobody asks any more: a matter of the monitoring, told once."""
        since = self.canary_at
        if since is None or (at - since <= BLIND_SECONDS + patience and no_canaries.KEY not in self.others.open):
            return []
        region = self.config.region
        servers = self.servers.about({"region": region}, since, 0)
        return self.others.take(no_canaries.silence(region, at, since, servers))

    def _look(self, at: float) -> list[IncidentEvent]:
        """Whether the canaries are heard at all; open incidents are told once when that changes."""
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
        scene = self._scene()
        scan, explanations = self._explain(scene)
        self.canaries.observe(explanations, scene)
        if self._recuse_lone(explanations, scene):
            scene = self._scene()
            scan, explanations = self._explain(scene)
            self.canaries.observe(explanations, scene)
        events = self.canaries.evaluate(explanations, scan, scene)
        if any(event.event == "closed" for event in events):
            self._settle()
        return events

    def _detect(self) -> list[IncidentEvent]:
        """What others than the canaries show."""
        events: list[IncidentEvent] = []
        for detector in self.detectors:
            found = detector.evaluate(self.at, self.others.open.get(detector.key))
            events += self.others.take(found) if found else []
        return events

    def _explain(self, scene: Scene) -> tuple[Scan | None, tuple[Explanation, ...]]:
        scan = scene.scan(self.canaries.explained(scene), self.canaries.favoured)
        return scan, () if scan is None else scan.explain()

    def _recuse_lone(self, explanations: tuple[Explanation, ...], scene: Scene) -> bool:
        """A host that alone sees failures, while another beside it sees the same targets well, is recused."""
        found = False
        for e in explanations:
            stable = e.kind == "observer" and self.canaries.is_stable(e.node, self.at, STABLE_PAGE_SECONDS)
            since = scene.rows.compress(scene.rows["at"] >= scene.since)
            if stable and self.witnesses.contradicted(self.intake.cube, since, e):
                host = self.intake.cube.nodes[e.node][1][0]
                self.witnesses.recuse(host, self.at)
                self._disbelieve(host)
                found = True
        return found

    def _settle(self) -> None:
        """After a close: its evidence is spent; with nothing open, the episode is over."""
        keep = np.zeros(self.intake.evidence.size, np.bool_)
        keep[[case.node for case in self.canaries.open]] = True
        self.intake.evidence.reset(keep)
        if not self.canaries.open:
            rows = self._scene().rows
            told = max((case.told_until for case in self.canaries.closed), default=0.0)
            later = rows["at"][(rows["bad"] > 0) & (rows["at"] > told)]
            self.episode_at = float(later.min()) if len(later) else None  # what failed before is told
            self.failed_at = self.intake.last_bad_at
            self.canaries.forget_candidates()
