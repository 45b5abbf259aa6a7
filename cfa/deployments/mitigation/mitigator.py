"""Run automatic mitigation: poll the incidents, call hooks, record the actions and undo them afterwards (shell).

A hook is a configured command or URL that mitigates an incident, for example by draining a zone.
:mod:`cfa.deployments.mitigation.decision` decides when to call one. Each action is written to a journal before its hook
is called. After a crash or a power failure, an action that may have run is therefore not repeated.
"""

import json
import logging
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from aiohttp import web

from cfa.config.mitigation import Hook, MitigationConfig
from cfa.deployments.mitigation import hooks as mitigation_hooks
from cfa.deployments.mitigation.decision import (
    MitigationDecision,
    MitigationInputs,
    MitigationReason,
    MitigationRecord,
    UndoReason,
    decide,
    decide_undo,
    idempotency_key,
    track_recovery,
)
from cfa.deployments.mitigation.hooks import HookFailed, Verb
from cfa.engine.views import StatusOverview
from cfa.incidents.incident import Incident
from fivenines_core.io.durable_files import replacing
from fivenines_core.io.tasks import repeat_forever

logger = logging.getLogger("cfa.mitigation")

_REASON_TEXTS = {
    MitigationReason.BLIND: "too few canaries report",
    MitigationReason.LONE_WITNESS: "fewer than two canary hosts see the failure",
    MitigationReason.MANY_ZONES: "more than one zone fails",
    MitigationReason.REDUNDANCY: "too many zones are out of traffic already",
    MitigationReason.VELOCITY: "the limit of actions in an hour is reached",
}

POLL_SECONDS = 0.5
CHECK_SECONDS = 5.0
"""Interval between health checks of a component that was taken out of service."""
MAX_JOURNAL_ENTRIES = 200
"""Number of most recent actions that the journal keeps."""

type Note = Callable[[str, str], Awaitable[None]]
"""A function that adds a line to an incident's timeline, given the incident id and the text."""
type CallHook = Callable[[Hook, Verb, dict[str, Any]], Awaitable[bool]]


class Journal:
    """The mitigation actions, persisted in a small JSON file that is replaced atomically."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self.taken: list[MitigationRecord] = []
        if path.exists():
            self.taken = [MitigationRecord(**entry) for entry in json.loads(path.read_text())]

    def put(self, action: MitigationRecord) -> None:
        """Add an action, or replace the one with the same key, and write the file before returning."""
        self.taken = [*(t for t in self.taken if t.key != action.key), action][-MAX_JOURNAL_ENTRIES:]
        with replacing(self._path, mode=0o600) as file:
            file.write(json.dumps([asdict(t) for t in self.taken], indent=1).encode())


class Mitigator:
    """The background task that applies and undoes mitigations for one alarm engine.

    ``incidents`` and ``status`` return the engine's current incidents and status. ``leads`` returns False while this
    engine is the standby for another, and then nothing is done. ``clock`` is the clock that dates incidents, and
    ``call`` invokes a hook.
    """

    def __init__(
        self,
        config: MitigationConfig,
        journal: Journal,
        *,
        incidents: Callable[[], Sequence[Incident]],
        status: Callable[[], StatusOverview],
        note: Note,
        leads: Callable[[], bool] = lambda: True,
        clock: Callable[[], float] = time.time,
        call: CallHook = mitigation_hooks.call,
    ) -> None:
        self._config, self._journal, self._call_hook = config, journal, call
        self._incidents, self._status, self._is_active_engine = incidents, status, leads
        self._add_note, self._clock = note, clock
        self._reasons: dict[str, MitigationReason] = {}
        """The latest decision for each open incident, by the incident's id."""
        self._checked_at: dict[str, float] = {}
        """When the health check of each action last ran, by the action's key."""

    async def run(self) -> None:
        """Poll until cancelled."""
        await repeat_forever(self.poll, POLL_SECONDS)

    def view(self) -> dict[str, Any]:
        """Return the mode, the hooks, the decision for each open incident, and the actions, newest first."""
        return {
            "mode": self._config.mode,
            "hooks": [{"name": hook.name, "on": hook.on, "undo": hook.undo} for hook in self._config.hooks],
            "decisions": [{"incident": name, "reason": reason} for name, reason in sorted(self._reasons.items())],
            "actions": [asdict(action) for action in reversed(self._journal.taken)],
        }

    async def get(self, _request: web.Request) -> web.Response:
        """Serve ``GET /v1/mitigations``."""
        return web.json_response(self.view())

    async def poll(self) -> None:
        """Decide on each open incident, track the effect of past actions, and undo those no longer needed."""
        if not self._is_active_engine():
            return
        has_work = self._reasons or self._active_actions() or any(each.state == "open" for each in self._incidents())
        if not has_work:
            return
        inputs = self._build_inputs()
        for incident in [i for i in inputs.incidents if i.state == "open"]:
            choice = decide(self._config, incident, inputs)
            await self._report_decision(incident, choice)
            if choice.hook is not None and choice.reason in (MitigationReason.ACT, MitigationReason.DRY_RUN):
                # The inputs are then built anew, so that this action counts against the limits for the next incident.
                await self._apply(incident, choice.hook, inputs.at)
                inputs = self._build_inputs()
        open_ids = {incident.id for incident in inputs.incidents if incident.state == "open"}
        self._reasons = {name: reason for name, reason in self._reasons.items() if name in open_ids}
        for action in self._active_actions():
            await self._track(action, inputs)

    def _active_actions(self) -> list[MitigationRecord]:
        """Return the completed actions that still have to be tracked or undone."""
        undoable = {hook.name for hook in self._config.hooks if hook.undo}
        done = [action for action in self._journal.taken if action.done_at is not None and action.in_force]
        return [action for action in done if action.hook in undoable or action.recovered_at is None]

    def _build_inputs(self) -> MitigationInputs:
        status = self._status()
        return MitigationInputs(
            at=self._clock(),
            incidents=tuple(self._incidents()),
            blind=status.state == "INSUFFICIENT_DATA",
            zone_of_router={target.target: target.zone for target in status.targets},
            taken=tuple(self._journal.taken),
        )

    async def _report_decision(self, incident: Incident, choice: MitigationDecision) -> None:
        """Log a changed decision, and add it to the incident's timeline if it keeps a matching hook from running."""
        if self._reasons.get(incident.id) is choice.reason:
            return
        self._reasons[incident.id] = choice.reason
        logger.info("%s: %s (%s)", incident.id, choice.reason, choice.hook.name if choice.hook else "no hook")
        reasons_without_note = (
            MitigationReason.ACT,
            MitigationReason.DRY_RUN,
            MitigationReason.TAKEN,
            MitigationReason.YOUNG,
            MitigationReason.OFF,
        )
        if choice.hook is not None and choice.reason not in reasons_without_note:
            why = _REASON_TEXTS.get(choice.reason) or choice.reason.replace("_", " ")
            await self._add_note(incident.id, f"The action “{choice.hook.name}” was not run: {why}.")

    async def _apply(self, incident: Incident, hook: Hook, at: float) -> None:
        """Record an action in the journal and then call its hook, unless this is a dry run."""
        dry = self._config.mode == "dry_run"
        action = MitigationRecord(
            key=idempotency_key(incident, hook),
            hook=hook.name,
            incident=incident.id,
            scope=dict(incident.scope),
            decided_at=at,
            dry_run=dry,
            failures=incident.evidence.failures,
        )
        self._journal.put(action)
        if dry:
            note = f"Nothing was changed. With mitigation set to act, the action “{hook.name}” would run now."
            await self._add_note(incident.id, note)
            return
        body = {"key": action.key, "scope": action.scope, "incident": incident.to_json()}
        try:
            await self._call_hook(hook, "do", body)
        except HookFailed as error:
            self._journal.put(replace(action, error=str(error)))
            logger.warning("%s failed for %s: %s", hook.name, incident.id, error)
            await self._add_note(incident.id, f"{hook.name} failed: {error}")
            return
        self._journal.put(replace(action, done_at=self._clock()))
        await self._add_note(
            incident.id, f"{hook.name} has run, {self._clock() - incident.opened_at:.1f} s after the incident opened"
        )

    async def _track(self, action: MitigationRecord, inputs: MitigationInputs) -> None:
        """Record whether an action has stopped the failures, and undo it if it is no longer needed."""
        updated = track_recovery(action, inputs)
        if updated != action:
            self._journal.put(updated)
            if updated.recovered_at is not None and updated.done_at is not None:
                took = updated.recovered_at - updated.done_at
                await self._add_note(
                    action.incident, f"canaries see no more failures, starting {took:.1f} s after {action.hook} ran"
                )
        if updated.in_force and updated.done_at is not None:
            await self._undo_if_healthy(updated, inputs)

    async def _undo_if_healthy(self, action: MitigationRecord, inputs: MitigationInputs) -> None:
        """Run the hook's health check if nothing else prevents an undo, and undo the action if the check passes."""
        # Without a result of the check, ``UNHEALTHY`` means that every other condition for an undo is met.
        if decide_undo(self._config, action, inputs, healthy=None) is not UndoReason.UNHEALTHY:
            return
        if inputs.at - self._checked_at.get(action.key, 0.0) < CHECK_SECONDS:
            return
        self._checked_at[action.key] = inputs.at
        hook = next(hook for hook in self._config.hooks if hook.name == action.hook)
        body = {"key": action.key, "scope": action.scope, "incident": {"id": action.incident}}
        try:
            healthy = await self._call_hook(hook, "check", body)
            # The check takes time, and another incident may have opened meanwhile.
            if decide_undo(self._config, action, self._build_inputs(), healthy=healthy) is UndoReason.UNDO:
                await self._call_hook(hook, "undo", body)
                self._journal.put(replace(action, undone_at=self._clock()))
                await self._add_note(
                    action.incident,
                    f"{action.hook} is undone: the incident is over and the hook's check reports healthy",
                )
        except HookFailed as error:
            logger.warning("%s cannot be undone yet: %s", action.hook, error)
