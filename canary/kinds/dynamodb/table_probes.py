"""One host's probes of one table (shell): what each asks, how it is started, and what came of it.

Answers are judged and recorded together, a moment (``JUDGE_SECONDS``) after the first of them, for the same reason for which
questions are made together (:mod:`canary.open_loop`). Their times are those of their arrival.
"""

import asyncio
import logging
from collections.abc import Callable, Coroutine
from functools import partial
from time import monotonic

import msgspec

from canary.client.attempt import Request, new_call_id
from canary.client.classify import SUCCESS, Verdict, answered, failed
from canary.client.pooled_attempt import PooledAttempt
from canary.client.trace import Trace
from canary.kinds.dynamodb import requests
from canary.kinds.dynamodb.host_parts import HostParts
from canary.kinds.dynamodb.probes import KEYED, Asked, Questions, Turn, judged
from canary.kinds.dynamodb.refusals import WAIT_SECONDS, Refusals
from canary.kinds.dynamodb.store import Store
from canary.reporting.recorder import Seen
from canary.schedule.extra_probes import Confirmation, Place
from canary.schedule.plan import Key, address_index
from canary.schedule.schedule import Tick
from fivenines_core.wire.observation import Level, Phase
from fivenines_core.wire.own_faults import OWN_FAULTS

logger = logging.getLogger("canary")

JUDGE_SECONDS = 0.02


class Probe(msgspec.Struct):
    """One probe. ``at``: its intended start in UTC; ``place``: the quarantine asks again; ``extra``: another zone has seen a failure.

    ``pooled``: the attempt, where it is ready to start; ``started``: monotonic, of other attempts.
    """

    tick: Tick
    asked: Asked
    request: Request
    at: float
    place: Place | None
    extra: Confirmation | None
    pooled: PooledAttempt | None = None
    started: float = 0.0


class StoreProbes:
    """``spawn`` makes a task of an attempt that takes several steps; ``ill`` is called when a place fails."""

    def __init__(
        self,
        parts: HostParts,
        store: Store,
        spawn: Callable[[Coroutine[None, None, None]], object],
        ill: Callable[[], None],
    ) -> None:
        self._parts = parts
        self._store = store
        self._questions = Questions(store.table, parts.host, parts.everyone, parts.history)
        self._spawn = spawn
        self._ill = ill
        self._endpoints = {endpoint.name: endpoint for endpoint in store.table.endpoints}
        self._answers: list[tuple[Probe, Trace | None]] = []
        self._refusals: Refusals[tuple[Probe, Trace, Verdict]] = Refusals()
        self._said = ""

    @property
    def keys(self) -> tuple[Key, ...]:
        """What there is to ask for."""
        return self._store.keys.keys

    def prepare(self, tick: Tick, place: Place | None = None, extra: Confirmation | None = None) -> Probe | None:
        """The question of a tick, signed if it is known where it will go; None when there is nothing to ask."""
        keys, wanted = self.keys, extra or place
        if not keys:
            return None
        if not self._store.signer.has_key:
            self._is_ours("key_missing", tick, place, extra)
            return None
        try:
            at = self._parts.clock.wall(tick.intended)
            turn = Turn(tick.number, keys, tick.intended, int(at * 1000), wanted.key if wanted else None)
            asked = self._questions.ask(tick.cell, turn)
            request = self._request(tick, asked, len(keys), at, extra)
            probe = Probe(tick, asked, request, at, place, extra)
            probe.pooled = self._parts.asker.prepare(request, partial(self._landed, probe))
        except Exception as error:  # noqa: BLE001  # counted, and the others go on
            self._our_fault(error, tick, place, extra)
            return None
        return probe

    def _request(self, tick: Tick, asked: Asked, keys: int, at: float, extra: Confirmation | None) -> Request:
        parts, signer, cell, call_id = self._parts, self._store.signer, tick.cell, new_call_id()
        return Request(
            self._endpoints[cell.endpoint],
            cell.connection,
            address_index(tick.number, cell.index, parts.host.rank, keys),
            lambda host: requests.request(asked.question, host, signer, at, call_id=call_id),
            tick.intended + parts.config.deadline_seconds,
            call_id,
            extra.address if extra else None,
        )

    def start(self, probe: Probe) -> None:
        """Ask now: over an open connection if there is one, otherwise by a task that makes its way step by step."""
        if probe.pooled is None or not probe.pooled.start():
            probe.pooled, probe.started = None, monotonic()
            self._spawn(self._attempt(probe))

    async def _attempt(self, probe: Probe) -> None:
        try:
            self._landed(probe, await self._parts.asker.attempt(probe.request))
        except Exception as error:  # noqa: BLE001
            self._our_fault(error, probe.tick, probe.place, probe.extra)

    def _landed(self, probe: Probe, trace: Trace | None = None) -> None:
        if not self._answers:
            asyncio.get_running_loop().call_later(JUDGE_SECONDS, self.judge)
        self._answers.append((probe, trace))

    def judge(self) -> None:
        """Judge and record all that has come back since the last time."""
        answers, self._answers = self._answers, []
        for probe, trace in answers:
            try:
                self._judge(probe, trace or self._told(probe))
            except Exception as error:  # noqa: BLE001
                self._our_fault(error, probe.tick, probe.place, probe.extra)

    @staticmethod
    def _told(probe: Probe) -> Trace:
        """Of a pooled attempt, which is let go of: the two know each other, and the garbage collector need not find that out."""
        pooled, probe.pooled = probe.pooled, None
        assert pooled is not None
        probe.started = pooled.began
        return pooled.trace(probe.request.call_id)

    def _judge(self, probe: Probe, trace: Trace) -> None:
        asked = probe.asked
        verdict = verdict_of(asked, trace)
        asked.ended(verdict is SUCCESS, trace.ended)
        if verdict is SUCCESS:
            trace.warning = self._store.freshness.warning(trace.ended)
            for refused in self._refusals.accepted(probe.started, asked.question.target):
                self._record(*refused)
        elif self._refusals.refused((probe, trace, verdict), trace.ended, verdict.reason, asked.question.target):
            asyncio.get_running_loop().call_later(WAIT_SECONDS + JUDGE_SECONDS, self._give_up)
            return
        self._record(probe, trace, verdict)

    def _give_up(self) -> None:
        """Nothing has been accepted since: the refused attempts were our own fault."""
        for reason, (probe, _, verdict) in self._refusals.overdue(monotonic()):
            self._is_ours(reason, probe.tick, probe.place, probe.extra, verdict.detail or "")

    def _record(self, probe: Probe, trace: Trace, verdict: Verdict) -> None:
        asked, intended = probe.asked, probe.tick.intended
        seen = Seen(
            cell=probe.tick.cell,
            table=self._store.table.label,
            intended=intended,
            started=self._parts.recorder.started(intended, probe.started),
            at=probe.at,
            trace=trace,
            verdict=verdict,
            partition=asked.key.partition,
            one_partition=asked.one_partition,
            level=Level.ATTEMPT if probe.extra is None else Level.CONFIRM,
        )
        believed = self._parts.recorder.record(seen)
        if asked.one_partition:
            self._store.keys.heard(asked.key.pk, trace.headers.get("x-partition"))
        if probe.extra is not None and believed and verdict.outcome.is_bad:  # those of the plan come back as an ask
            self._parts.close_watch.failed(probe.tick.cell, trace.address, monotonic())
        if probe.extra is None and probe.tick.cell.operation in KEYED:
            self._quarantine(probe, verdict, believed=believed)

    def _quarantine(self, probe: Probe, verdict: Verdict, *, believed: bool) -> None:
        pool = self._parts.quarantine
        if verdict is SUCCESS and not len(pool):  # almost always
            return
        place = Place(probe.tick.cell, probe.asked.key)
        if not believed:
            pool.gave_up(place)
            return
        pool.answered(place, bad=verdict.outcome.is_bad, at=monotonic())
        if verdict.outcome.is_bad:
            self._ill()

    def _our_fault(self, error: Exception, tick: Tick, place: Place | None, extra: Confirmation | None) -> None:
        logger.error("probe of %s failed by our own fault", tick.cell, exc_info=error)
        self._unobserved("canary_fault", tick, place, extra)

    def _is_ours(
        self, reason: str, tick: Tick, place: Place | None, extra: Confirmation | None, detail: str = ""
    ) -> None:
        """The store cannot be asked, by a fault of the canary's set-up; logged once."""
        if reason != self._said:
            self._said = reason
            logger.warning("%s is not watched: %s %s", self._store.table.label, OWN_FAULTS[reason], detail)
        self._unobserved(reason, tick, place, extra)

    def _unobserved(self, reason: str, tick: Tick, place: Place | None, extra: Confirmation | None) -> None:
        """The probe says nothing, and that is told."""
        if extra is None:
            self._parts.recorder.unobserved(tick.cell, tick.intended, reason)
        if place is not None:
            self._parts.quarantine.gave_up(place)


def verdict_of(asked: Asked, trace: Trace) -> Verdict:
    """What came of an attempt: first the way there, then the status, then the checksum, then the content."""
    if trace.verdict is not None:
        return trace.verdict
    verdict = answered(trace.status or 0, trace.headers, trace.body)
    if verdict is not SUCCESS:
        return verdict
    wrong = judged(asked, trace.body, trace.ended)
    return SUCCESS if wrong is None else failed(wrong.reason, Phase.SEMANTIC, wrong.detail)
