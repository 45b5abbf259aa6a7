"""What a drill sees by the judgement's API, as an on-call engineer does: first that all is well, then incidents and pages (shell)."""

import asyncio
import contextlib
import time
from collections.abc import Callable
from typing import Any

from fivenines.clients.alarm_engine import Unreachable
from fivenines.drills.ground import Judgement, Zones
from fivenines.drills.wholeness import not_whole

Progress = Callable[[str], None]

CALM_SECONDS = 5.0
PATIENCE_SECONDS = 180.0
"""A zone that was down catches up, and its lost replicas are built anew, within two minutes."""
LOOK_SECONDS = 0.5
TELL_SECONDS = 10.0
"""An open incident's figures differ at every look; the same kind of trouble is told again only after so long."""


class DrillFailed(Exception):
    """The drill could not be run at all; says why."""


class Watch:
    """What the judgement has said since the drill began."""

    def __init__(self, judgement: Judgement, since: float) -> None:
        self._judgement = judgement
        self._since = since
        self.incidents: tuple[dict[str, Any], ...] = ()
        self.pages: tuple[dict[str, Any], ...] = ()
        self.recused: set[str] = set()
        self.actions: tuple[dict[str, Any], ...] = ()
        self.blind_at: float | None = None
        """When the judgement first said that no canary is heard."""
        self.is_blind = False
        self._bad: tuple[int, int] | None = None

    @property
    def failed_probes(self) -> int | None:
        """Attempts of canaries that were bad, from the first look to the last; None before there was one."""
        return None if self._bad is None else self._bad[1] - self._bad[0]

    async def look(self) -> None:
        """Ask again; a judgement that is away for a moment is asked at the next look."""
        with contextlib.suppress(Unreachable):
            status, incidents, pages, actions = await asyncio.to_thread(self._ask)
            self.incidents, self.pages, self.actions = tuple(incidents), tuple(pages), tuple(actions)
            self.recused |= {entry["host"] for entry in status["recused"]}
            self.is_blind = status["state"] == "INSUFFICIENT_DATA"
            if self.is_blind and self.blind_at is None:
                self.blind_at = time.time()
            bad = bad_ever(status)
            self._bad = (self._bad[0] if self._bad else bad, bad)

    def _ask(self) -> tuple[dict[str, Any], list[dict[str, Any]], list[dict[str, Any]], list[dict[str, Any]]]:
        judgement = self._judgement
        incidents = [i for i in judgement.incidents("all", self._since) if i["opened_at"] >= self._since]
        return judgement.status(), incidents, judgement.pages(self._since), judgement.mitigations()


def bad_ever(status: dict[str, Any]) -> int:
    """Bad attempts in the whole region in the longest window, of a ``GET /v1/status``."""
    rows = [row for row in status["availability"] if set(row["scope"]) == {"region"}]
    return sum(row["windows"]["30d"]["bad"] for row in rows)


async def until_calm(zones: Zones, judgement: Judgement, progress: Progress) -> None:
    """Until the stack has been well for :data:`CALM_SECONDS`: what went before must not be blamed on a drill.

    Well means: every cell has answered, canaries are heard, no incident is open, every server is up, no witness is recused,
    no probe has failed meanwhile, and every replication group has its replicas and one leader.
    Raises :class:`DrillFailed` when patience ends.
    """
    deadline, calm_since, failed = time.monotonic() + PATIENCE_SECONDS, None, -1
    told, told_at = "", 0.0
    while True:
        trouble, bad = await asyncio.to_thread(_trouble, judgement)
        if trouble is None and bad != failed:
            trouble, failed = (None if failed < 0 else "probes fail"), bad
        if trouble is None and (missing := not_whole(await zones.states(), zones.count)):
            trouble = "; ".join(f"{group}: {why}" for group, why in list(missing.items())[:2])
        now = time.monotonic()
        calm_since = None if trouble else (calm_since or now)
        if calm_since is not None and now - calm_since >= CALM_SECONDS:
            return
        if now > deadline:
            raise DrillFailed(f"the stack is not calm: {trouble}")
        alike = trouble and trouble.partition(":")[0] == told.partition(":")[0]
        if trouble and trouble != told and (not alike or now - told_at >= TELL_SECONDS):
            progress(f"waiting for a calm stack: {trouble}")
            told, told_at = trouble, now
        await asyncio.sleep(LOOK_SECONDS)


def _trouble(judgement: Judgement) -> tuple[str | None, int]:
    """What is wrong as far as the judgement knows, and how many probes have ever failed."""
    try:
        status, opened = judgement.status(), judgement.incidents("open")
    except Unreachable as error:
        return str(error), -1
    bad = bad_ever(status)
    if not status["ready"]:
        return f"{status['cells_answered']} of {status['cells_expected']} cells have answered", bad
    if status["state"] == "INSUFFICIENT_DATA":
        return "no canary is heard", bad
    silent = [target["target"] for target in status["targets"] if not target["up"]]
    recused = [entry["host"] for entry in status["recused"]]
    for what, names in (("open", [i["summary"] for i in opened]), ("silent", silent), ("recused", recused)):
        if names:
            return f"{what}: {', '.join(names)}", bad
    return None, bad
