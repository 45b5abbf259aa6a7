"""Poll the alarm engine during a drill: wait for a healthy stack, then collect incidents and pages (shell)."""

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
"""Long enough for a zone that was down to catch up and rebuild lost replicas, which takes up to two minutes."""
LOOK_SECONDS = 0.5
TELL_SECONDS = 10.0
"""Minimum time between reports of the same kind of problem; an open incident's numbers change at every poll."""


class DrillFailed(Exception):
    """The drill could not be run at all; the message gives the reason."""


class Watch:
    """Collects the incidents, pages, mitigations and untrusted canary hosts reported since the drill began."""

    def __init__(self, judgement: Judgement, since: float) -> None:
        self._judgement = judgement
        self._since = since
        self.incidents: tuple[dict[str, Any], ...] = ()
        self.pages: tuple[dict[str, Any], ...] = ()
        self.recused: set[str] = set()
        self.actions: tuple[dict[str, Any], ...] = ()
        self.blind_at: float | None = None
        """The time at which the alarm engine first reported that it receives no canary results."""
        self.is_blind = False
        self._bad: tuple[int, int] | None = None

    @property
    def failed_probes(self) -> int | None:
        """The number of probes that failed between the first and the latest poll, or None before the first poll."""
        return None if self._bad is None else self._bad[1] - self._bad[0]

    async def look(self) -> None:
        """Refresh the collected state. If the alarm engine is unreachable, keep the old state until the next poll."""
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
        alarm_engine = self._judgement
        incidents = [i for i in alarm_engine.incidents("all", self._since) if i["opened_at"] >= self._since]
        return alarm_engine.status(), incidents, alarm_engine.pages(self._since), alarm_engine.mitigations()


def bad_ever(status: dict[str, Any]) -> int:
    """Return the region's failed probes in the longest window (30 days) of a ``GET /v1/status`` response."""
    rows = [row for row in status["availability"] if set(row["scope"]) == {"region"}]
    return sum(row["windows"]["30d"]["bad"] for row in rows)


async def until_calm(zones: Zones, judgement: Judgement, progress: Progress) -> None:
    """Wait until the stack has been healthy for :data:`CALM_SECONDS`, so that earlier problems do not affect a drill.

    Healthy means that every cell of the probe matrix has a response, canary results arrive, no incident is open, every
    server is up, no canary host is untrusted, no new probe has failed, and every replication group has its replicas and
    one leader. Raise :class:`DrillFailed` on timeout.
    """
    deadline, steady_since, failed = time.monotonic() + PATIENCE_SECONDS, None, -1
    reported, reported_at = "", 0.0
    while True:
        problem, bad = await asyncio.to_thread(_trouble, judgement)
        if problem is None and bad != failed:
            problem, failed = (None if failed < 0 else "probes fail"), bad
        if problem is None and (missing := not_whole(await zones.states(), zones.count)):
            problem = "; ".join(f"{group}: {why}" for group, why in list(missing.items())[:2])
        now = time.monotonic()
        steady_since = None if problem else (steady_since or now)
        if steady_since is not None and now - steady_since >= CALM_SECONDS:
            return
        if now > deadline:
            raise DrillFailed(f"the stack is not calm: {problem}")
        same_kind = problem and problem.partition(":")[0] == reported.partition(":")[0]
        if problem and problem != reported and (not same_kind or now - reported_at >= TELL_SECONDS):
            progress(f"waiting for a calm stack: {problem}")
            reported, reported_at = problem, now
        await asyncio.sleep(LOOK_SECONDS)


def _trouble(judgement: Judgement) -> tuple[str | None, int]:
    """Return the first problem that the alarm engine reports, if any, and the total number of failed probes."""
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
    for label, names in (("open", [i["summary"] for i in opened]), ("silent", silent), ("recused", recused)):
        if names:
            return f"{label}: {', '.join(names)}", bad
    return None, bad
