"""Poll the alarm engine during a drill: wait for a healthy stack, then collect incidents and pages (shell)."""

import asyncio
import contextlib
import time
from collections.abc import Callable
from typing import Any

from fivenines.clients.alarm_engine import EngineUnreachable
from fivenines.practice.demo.shop.names import SERVICE
from fivenines.practice.drills.environment import AlarmEngineApi, ZoneAdminApi
from fivenines.practice.drills.replication_health import find_incomplete_groups
from fivenines_core.wire.part import parse_part

Progress = Callable[[str], None]

STEADY_SECONDS = 5.0
STEADY_TIMEOUT_SECONDS = 180.0
"""Long enough for a zone that was down to catch up and rebuild lost replicas, which takes up to two minutes."""
POLL_SECONDS = 0.5
PROGRESS_INTERVAL_SECONDS = 10.0
"""Minimum time between reports of the same kind of problem; an open incident's numbers change at every poll."""
_UNKNOWN_COUNT = -1


class DrillFailed(Exception):
    """The drill could not be run at all; the message gives the reason."""


class AlarmWatcher:
    """Collects the incidents, pages and automatic mitigations that the alarm engine has reported since ``since``.

    ``recused`` holds the canary hosts that the engine has reported as untrusted. ``actions`` holds the mitigations.
    ``is_blind`` is true while the engine receives no canary results.
    """

    def __init__(self, alarm_engine: AlarmEngineApi, since: float) -> None:
        self._alarm_engine = alarm_engine
        self._since = since
        self.incidents: tuple[dict[str, Any], ...] = ()
        self.pages: tuple[dict[str, Any], ...] = ()
        self.recused: set[str] = set()
        self.actions: tuple[dict[str, Any], ...] = ()
        self.blind_at: float | None = None
        """The time at which the alarm engine first reported that it receives no canary results."""
        self.is_blind = False
        self._failures_at_first_poll: int | None = None
        self._failures_at_latest_poll = 0

    @property
    def failed_probes(self) -> int | None:
        """The number of probes that failed between the first and the latest poll, or None before the first poll."""
        if self._failures_at_first_poll is None:
            return None
        return self._failures_at_latest_poll - self._failures_at_first_poll

    async def poll(self) -> None:
        """Refresh the collected state. If the alarm engine is unreachable, keep the old state until the next poll."""
        with contextlib.suppress(EngineUnreachable):
            status, incidents, pages, actions = await asyncio.to_thread(self._fetch)
            self.incidents, self.pages, self.actions = tuple(incidents), tuple(pages), tuple(actions)
            self.recused |= {entry["host"] for entry in status["recused"]}
            self.is_blind = status["state"] == "INSUFFICIENT_DATA"
            if self.is_blind and self.blind_at is None:
                self.blind_at = time.time()
            self._failures_at_latest_poll = count_failed_probes(status)
            if self._failures_at_first_poll is None:
                self._failures_at_first_poll = self._failures_at_latest_poll

    def _fetch(self) -> tuple[dict[str, Any], list[dict[str, Any]], list[dict[str, Any]], list[dict[str, Any]]]:
        alarm_engine = self._alarm_engine
        incidents = [
            incident
            for incident in alarm_engine.incidents_json("all", self._since)
            if incident["opened_at"] >= self._since
        ]
        return (
            alarm_engine.status_json(),
            incidents,
            alarm_engine.pages_json(self._since),
            alarm_engine.mitigation()["actions"],
        )


def holds_up_drills(incident: dict[str, Any]) -> bool:
    """Return whether drills wait for an incident to close.

    They do not wait for an incident of the demo's sample shop, which stays open for minutes after a second outage.
    """
    scope = incident.get("scope", {})
    # An incident about one of the shop's customers has a scope such as {"table": "shop/NAME"}.
    part = parse_part(scope.get("table", ""))
    is_about_a_tenant = part is not None and part.service == SERVICE
    return scope != {"service": SERVICE} and not is_about_a_tenant


def count_failed_probes(status: dict[str, Any]) -> int:
    """Return the region's failed probes in the longest window (30 days) of a ``GET /v1/status`` response."""
    rows = [row for row in status["availability"] if set(row["scope"]) == {"region"}]
    return sum(row["windows"]["30d"]["bad"] for row in rows)


async def wait_until_steady(zones: ZoneAdminApi, alarm_engine: AlarmEngineApi, progress: Progress) -> None:
    """Wait until the stack has been healthy for :data:`STEADY_SECONDS`, so that earlier problems do not affect a drill.

    Raise :class:`DrillFailed` on timeout. The stack is healthy when all of these hold:

    * Every probe that the canaries are configured to send has had a response, and results keep arriving.
    * No incident but the sample shop's is open, and no new probe has failed.
    * Every server is up, and no canary host is untrusted.
    * Every partition of the store has all its replicas and one leader.
    """
    deadline = time.monotonic() + STEADY_TIMEOUT_SECONDS
    steady_since: float | None = None
    failed_before = _UNKNOWN_COUNT
    reported, reported_at = "", 0.0
    while True:
        problem, failed_probes = await asyncio.to_thread(_find_problem, alarm_engine)
        # The count covers 30 days, so only a change in it shows a new failure. The first reading is the baseline.
        if problem is None and failed_probes != failed_before:
            if failed_before != _UNKNOWN_COUNT:
                problem = "probes fail"
            failed_before = failed_probes
        if problem is None and (missing := find_incomplete_groups(await zones.states())):
            problem = "; ".join(f"{group}: {why}" for group, why in list(missing.items())[:2])
        now = time.monotonic()
        steady_since = None if problem else (steady_since or now)
        if steady_since is not None and now - steady_since >= STEADY_SECONDS:
            return
        if now > deadline:
            raise DrillFailed(f"the stack is not quiet: {problem}")
        # A problem's kind is its text before the colon, such as "open" in "open: TITLE".
        same_kind = problem and problem.partition(":")[0] == reported.partition(":")[0]
        if problem and problem != reported and (not same_kind or now - reported_at >= PROGRESS_INTERVAL_SECONDS):
            progress(f"waiting for a quiet stack: {problem}")
            reported, reported_at = problem, now
        await asyncio.sleep(POLL_SECONDS)


def _find_problem(alarm_engine: AlarmEngineApi) -> tuple[str | None, int]:
    """Return the first problem that the alarm engine reports, if any, and the total number of failed probes."""
    try:
        status, opened = alarm_engine.status_json(), alarm_engine.incidents_json("open")
    except EngineUnreachable as error:
        return str(error), _UNKNOWN_COUNT
    failed_probes = count_failed_probes(status)
    if not status["ready"]:
        return f"{status['cells_answered']} of {status['cells_expected']} cells have answered", failed_probes
    if status["state"] == "INSUFFICIENT_DATA":
        return "no canary reports", failed_probes
    silent = [target["target"] for target in status["targets"] if not target["up"]]
    recused = [entry["host"] for entry in status["recused"]]
    for label, names in (
        ("open", [incident["title"] for incident in opened if holds_up_drills(incident)]),
        ("silent", silent),
        ("recused", recused),
    ):
        if names:
            return f"{label}: {', '.join(names)}", failed_probes
    return None, failed_probes
