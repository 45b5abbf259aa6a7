"""Queue operator actions (acknowledge, silence, resolve, ...) for the evaluator, and replay them on restart (shell).

The engine's loop applies actions between two entries, and commits each action with its incident events before the
caller gets a response.

After a restart, the evaluator begins from a snapshot of its state. The actions since that snapshot are applied again at
the same positions in the feed.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Iterable
from typing import NamedTuple

from cfa.engine.evaluator import Evaluator
from cfa.incidents.actions import ActionRejection, OperatorAction, RecordedAction
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.team_mutes import revisions_due

MAX_QUEUED = 64

ActionResult = RecordedAction | ActionRejection
CATCHING_UP = ActionRejection(
    "catching_up", "the alarm engine has just started and is catching up; try again in a moment"
)
QUEUE_FULL = ActionRejection("too_many", f"{MAX_QUEUED} actions are already waiting; try again in a second")
OUTDATED = ActionRejection("not_open", "the incident changed while the action waited")
_URGENT = ("acknowledge", "note", "publish", "retract", "resolve", "mute", "expire", "notice", "end_notice", "deployed")
"""The actions that people need during an incident. All others change what customers are owed."""


def needs_disk(action: OperatorAction) -> bool:
    """Return whether an action concerns money, so that it is refused while the database is only in memory."""
    excludes_time = action.mute is not None and action.mute.exclude
    return excludes_time or action.kind not in _URGENT


class QueuedAction(NamedTuple):
    """An action that waits for its turn. It is applied only if ``is_current`` then returns True."""

    action: OperatorAction
    is_current: Callable[[], bool]
    result: asyncio.Future[ActionResult]


class ActionQueue:
    """New actions waiting to be applied, and stored ones waiting to be replayed. ``queued`` wakes the engine's loop."""

    def __init__(self, evaluator: Evaluator) -> None:
        self._evaluator = evaluator
        self._to_replay: deque[RecordedAction] = deque()
        self._waiting: list[QueuedAction] = []
        self._uncommitted: list[RecordedAction] = []
        self._has_revised_mutes = False
        self.queued = asyncio.Event()

    def load_for_replay(self, stored: Iterable[RecordedAction]) -> None:
        """Load the stored actions that the evaluator's snapshot does not include."""
        self._to_replay = deque(sorted(stored, key=lambda recorded: recorded.number))

    @property
    def is_replaying(self) -> bool:
        """True while stored actions wait to be replayed."""
        return bool(self._to_replay)

    def replay(self, before: int) -> None:
        """Replay the stored actions that came before the feed entry with cursor ``before``.

        The resulting events are discarded, because the earlier run has already stored them.
        """
        while self._to_replay and self._to_replay[0].after < before:
            self._evaluator.act(self._to_replay.popleft())

    def revise_team_mutes(self, *, after: int, at: float) -> None:
        """Bring the teams' mutes into line with the configuration, once all stored actions have been replayed."""
        if self._has_revised_mutes or self.is_replaying:
            return
        self._has_revised_mutes = True  # another configuration needs another start
        config = self._evaluator.config
        for action in revisions_due(self._evaluator.triage.mutes.values(), config.inventory, config.region, at):
            self.perform(action, after=after, at=at)

    @property
    def has_uncommitted(self) -> bool:
        """True if an action has been applied, but not yet handed over to be stored."""
        return bool(self._uncommitted)

    async def submit(self, action: OperatorAction, is_current: Callable[[], bool]) -> ActionResult:
        """Queue an action and return its result once it is durable or rejected."""
        if len(self._waiting) >= MAX_QUEUED:
            return QUEUE_FULL
        future: asyncio.Future[ActionResult] = asyncio.get_running_loop().create_future()
        self._waiting.append(QueuedAction(action, is_current, future))
        self.queued.set()
        return await future

    def drain(self) -> list[QueuedAction]:
        """Empty the queue and return the actions whose callers still wait. The loop must complete each future."""
        self.queued.clear()
        waiting = [queued for queued in self._waiting if not queued.result.done()]
        self._waiting = []
        return waiting

    def check(self, action: OperatorAction, at: float) -> ActionRejection | None:
        """Return the reason why an action cannot be applied now, or None if it can."""
        if self._to_replay:
            return CATCHING_UP
        return self._evaluator.check_action(action, at)

    def as_next(self, action: OperatorAction, *, after: int, at: float) -> RecordedAction:
        """Return an action as the journal will have it if it is the next to be applied."""
        return RecordedAction(number=self._evaluator.triage.applied + 1, after=after, at=at, action=action)

    def perform(self, action: OperatorAction, *, after: int, at: float) -> tuple[RecordedAction, list[IncidentEvent]]:
        """Apply a new action at feed cursor ``after``. The caller must commit it through :meth:`pop_uncommitted`."""
        recorded = self.as_next(action, after=after, at=at)
        self._uncommitted.append(recorded)
        return recorded, self._evaluator.act(recorded)

    def pop_uncommitted(self) -> tuple[RecordedAction, ...]:
        """Return the actions applied since the last call, to be stored with the next commit."""
        actions = tuple(self._uncommitted)
        self._uncommitted = []
        return actions
