"""Queue operator actions (acknowledge, silence, resolve, ...) for the evaluator, and replay them on restart (shell).

The engine's loop applies actions between feed entries. Each is committed with its events before the caller gets a
response. After a restart, the actions since the snapshot are applied again at the same feed positions.
"""

import asyncio
from collections import deque
from collections.abc import Iterable

from cfa.engine.evaluator import Judgement
from cfa.incidents.actions import Action, Recorded, Refusal
from cfa.incidents.incident import IncidentEvent

WAITING_MOST = 64

Answer = Recorded | Refusal


class Actions:
    """New actions waiting to be applied, and stored ones waiting to be replayed. ``queued`` wakes the engine's loop."""

    def __init__(self, evaluator: Judgement) -> None:
        self._judge = evaluator
        self._script: deque[Recorded] = deque()
        self._waiting: list[tuple[Action, asyncio.Future[Answer]]] = []
        self._made: list[Recorded] = []
        self.asked = asyncio.Event()

    def follow(self, known: Iterable[Recorded]) -> None:
        """Load the stored actions that the evaluator's snapshot does not include."""
        self._script = deque(sorted(known, key=lambda recorded: recorded.number))

    def replay(self, before: int) -> list[IncidentEvent]:
        """Replay the actions that precede entry ``before``. Their events were already notified under the same ids."""
        events: list[IncidentEvent] = []
        while self._script and self._script[0].after < before:
            events += self._judge.act(self._script.popleft())
        return events

    async def ask(self, action: Action) -> Answer:
        """Queue an action and return its result once it is durable or rejected."""
        if len(self._waiting) >= WAITING_MOST:
            return Refusal("too_many", f"{WAITING_MOST} actions wait already; try again in a second")
        future: asyncio.Future[Answer] = asyncio.get_running_loop().create_future()
        self._waiting.append((action, future))
        self.asked.set()
        return await future

    def take_asked(self) -> list[tuple[Action, asyncio.Future[Answer]]]:
        """Empty the queue and return the actions whose callers still wait. The loop must complete each future."""
        self.asked.clear()
        waiting, self._waiting = self._waiting, []
        return [(action, future) for action, future in waiting if not future.done()]

    def refusal(self, action: Action, at: float) -> Refusal | None:
        """Return the reason why an action cannot be applied now, or None if it can."""
        if self._script:
            return Refusal("catching_up", "the alarm engine has just started and is catching up; try again in a moment")
        return self._judge.refuses(action, at)

    def do(self, action: Action, *, after: int, at: float) -> tuple[Recorded, list[IncidentEvent]]:
        """Apply a new action after the entry ``after``. The caller must commit it through :meth:`made`."""
        recorded = Recorded(number=self._judge.triage.applied + 1, after=after, at=at, action=action)
        self._made.append(recorded)
        return recorded, self._judge.act(recorded)

    def made(self) -> tuple[Recorded, ...]:
        """Return the actions applied since the last call, to be stored with the next commit."""
        actions, self._made = tuple(self._made), []
        return actions
