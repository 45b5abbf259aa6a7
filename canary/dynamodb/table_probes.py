"""Prepare, start, evaluate and record one canary host's probes of one DynamoDB table (shell).

Most probes come from the regular schedule, as ticks. Two kinds of extra probe follow a failure
(:mod:`canary.dynamodb.extra_probes`). The quarantine repeats a probe that failed on this host, with the same
partition key. A confirmation repeats a probe that a collector has reported as failed.

Responses are evaluated and recorded in batches, ``EVALUATE_DELAY_SECONDS`` after the first one arrives, to keep the CPU
caches warm (see :mod:`canary.schedule.open_loop`). Their recorded times are still those of their arrival.
"""

import asyncio
import logging
from collections.abc import Callable, Coroutine
from functools import partial
from time import monotonic

import msgspec

from canary.client.attempt import AttemptRequest, new_call_id
from canary.client.classify import SUCCESS, Verdict, classify_response, failed
from canary.client.trace import Trace
from canary.dynamodb import requests
from canary.dynamodb.extra_probes import QuarantineTarget
from canary.dynamodb.host_context import HostContext
from canary.dynamodb.pooled_attempt import PooledAttempt, prepare_attempt
from canary.dynamodb.probes import KEYED, OperationBuilder, PendingOperation, ProbeTurn, check_content
from canary.dynamodb.rejections import WAIT_SECONDS, RejectionTracker
from canary.dynamodb.rotation import address_index
from canary.dynamodb.store import ProbedTable
from canary.reporting.probe_errors import log_probe_error
from canary.reporting.recorder import ProbeResult
from canary.schedule.confirmations import Confirmation
from canary.schedule.plan import PartitionKey
from canary.schedule.schedule import Tick
from fivenines_core.wire.categories import Level, Phase
from fivenines_core.wire.own_faults import CANARY_FAULT, OWN_FAULTS

logger = logging.getLogger("canary")

EVALUATE_DELAY_SECONDS = 0.02


class TableProbe(msgspec.Struct):
    """One probe of a table. ``at`` is its intended start in UTC, and ``started`` its actual monotonic start time.

    ``quarantined`` or ``confirmation`` is set if it is an extra probe of that kind. ``pooled`` is the prepared attempt
    on an open connection, if there is one.
    """

    tick: Tick
    operation: PendingOperation
    request: AttemptRequest
    at: float
    quarantined: QuarantineTarget | None
    confirmation: Confirmation | None
    pooled: PooledAttempt | None = None
    started: float = 0.0


class TableProber:
    """Runs one host's probes of one table.

    ``spawn`` starts a task for an attempt with several steps. ``on_failure`` is called after a failure that the
    quarantine may have to repeat.
    """

    def __init__(
        self,
        context: HostContext,
        probed_table: ProbedTable,
        spawn: Callable[[Coroutine[None, None, None]], object],
        on_failure: Callable[[], None],
    ) -> None:
        self._context = context
        self._probed_table = probed_table
        self._operations = OperationBuilder(probed_table.table, context.host, context.all_hosts, context.history)
        self._spawn = spawn
        self._on_failure = on_failure
        self._endpoints = {endpoint.name: endpoint for endpoint in probed_table.table.endpoints}
        self._finished: list[tuple[TableProbe, Trace | None]] = []
        self._rejections: RejectionTracker[tuple[TableProbe, Trace, Verdict]] = RejectionTracker()
        self._logged_reason = ""

    @property
    def keys(self) -> tuple[PartitionKey, ...]:
        """The partition keys to probe."""
        return self._probed_table.keys.keys

    def prepare(
        self, tick: Tick, quarantined: QuarantineTarget | None = None, confirmation: Confirmation | None = None
    ) -> TableProbe | None:
        """Build the probe for a tick, signed already if its address is known. Return None if it cannot be sent.

        An extra probe passes either ``quarantined`` or ``confirmation``, which may name the partition key to repeat.
        """
        keys, repeated = self.keys, confirmation or quarantined
        if not keys:
            return None
        if not self._probed_table.signer.has_key:
            self._record_setup_fault("key_missing", tick, quarantined, confirmation)
            return None
        try:
            at = self._context.clock.wall(tick.intended)
            wall_ms = int(at * 1000)
            repeated_key = repeated.key if repeated else None
            turn = ProbeTurn(tick.number, keys, tick.intended, wall_ms, repeated_key)
            operation = self._operations.build(tick.cell, turn)
            request = self._request(tick, operation, len(keys), at, confirmation)
            probe = TableProbe(tick, operation, request, at, quarantined, confirmation)
            probe.pooled = prepare_attempt(self._context.client, request, partial(self._on_finished, probe))
        except Exception as error:  # noqa: BLE001 -- counted as unobserved; other probes continue
            self._record_internal_error(error, tick, quarantined, confirmation)
            return None
        return probe

    def _request(
        self, tick: Tick, operation: PendingOperation, key_count: int, at: float, confirmation: Confirmation | None
    ) -> AttemptRequest:
        context, signer, cell, call_id = self._context, self._probed_table.signer, tick.cell, new_call_id()
        return AttemptRequest(
            self._endpoints[cell.check],
            cell.connection,
            address_index(tick.number, cell.index, context.host.rank, key_count),
            lambda host: requests.request(operation.request, host, signer, at, call_id=call_id),
            tick.intended + context.config.deadline_seconds,
            call_id,
            confirmation.address if confirmation else None,
        )

    def start(self, probe: TableProbe) -> None:
        """Start the probe on an open pooled connection if there is one, else in a task that resolves and connects."""
        if probe.pooled is None or not probe.pooled.start():
            probe.pooled, probe.started = None, monotonic()
            self._spawn(self._attempt(probe))

    async def _attempt(self, probe: TableProbe) -> None:
        try:
            self._on_finished(probe, await self._context.client.attempt(probe.request))
        except Exception as error:  # noqa: BLE001
            self._record_internal_error(error, probe.tick, probe.quarantined, probe.confirmation)

    def _on_finished(self, probe: TableProbe, trace: Trace | None = None) -> None:
        """Queue a probe for evaluation. ``trace`` is None for a pooled attempt, whose trace is built only then."""
        if not self._finished:
            asyncio.get_running_loop().call_later(EVALUATE_DELAY_SECONDS, self.evaluate_finished)
        self._finished.append((probe, trace))

    def evaluate_finished(self) -> None:
        """Evaluate and record all probes that have finished since the last call."""
        finished, self._finished = self._finished, []
        for probe, trace in finished:
            try:
                self._evaluate(probe, trace or self._pop_pooled_trace(probe))
            except Exception as error:  # noqa: BLE001
                self._record_internal_error(error, probe.tick, probe.quarantined, probe.confirmation)

    @staticmethod
    def _pop_pooled_trace(probe: TableProbe) -> Trace:
        """Return a pooled attempt's trace, and break its reference cycle with the probe to save GC work."""
        pooled, probe.pooled = probe.pooled, None
        assert pooled is not None
        probe.started = pooled.began
        return pooled.trace(probe.request.call_id)

    def _evaluate(self, probe: TableProbe, trace: Trace) -> None:
        """Record a finished probe, unless the store has rejected the canary's key, clock or table name.

        Such a rejection is held back for a few seconds. It is the store's failure if requests succeed both before and
        after it, and otherwise a mistake in the canary's setup (:mod:`canary.dynamodb.rejections`).
        """
        operation = probe.operation
        verdict = verdict_of(operation, trace)
        operation.on_end(verdict is SUCCESS, trace.ended)
        if verdict is SUCCESS:
            # A warning about a global table's replication lag reaches the alarm engine with a successful probe.
            trace.warning = self._probed_table.freshness.warning(trace.ended)
            for rejected in self._rejections.accepted(probe.started, operation.request.target):
                self._record(*rejected)
        elif self._rejections.hold((probe, trace, verdict), trace.ended, verdict.reason, operation.request.target):
            asyncio.get_running_loop().call_later(WAIT_SECONDS + EVALUATE_DELAY_SECONDS, self._expire_rejections)
            return
        self._record(probe, trace, verdict)

    def _expire_rejections(self) -> None:
        """Record the rejected attempts that no success has followed as the canary's own fault."""
        for reason, (probe, _, verdict) in self._rejections.overdue(monotonic()):
            self._record_setup_fault(reason, probe.tick, probe.quarantined, probe.confirmation, verdict.detail or "")

    def _record(self, probe: TableProbe, trace: Trace, verdict: Verdict) -> None:
        operation, intended = probe.operation, probe.tick.intended
        result = ProbeResult(
            cell=probe.tick.cell,
            resource=self._probed_table.table.label,
            intended=intended,
            started=self._context.recorder.started(intended, probe.started),
            at=probe.at,
            trace=trace,
            verdict=verdict,
            partition=operation.key.partition,
            one_partition=operation.one_partition,
            level=Level.ATTEMPT if probe.confirmation is None else Level.CONFIRM,
        )
        # The recorder returns a reason only if it discards the result as this host's own fault.
        trusted = self._context.recorder.record(result) is None
        if operation.one_partition:
            self._probed_table.keys.observe_partition(operation.key.pk, trace.headers.get("x-partition"))
        # A failed confirmation starts or extends the close watch, which probes this cell frequently. For a scheduled
        # probe, that happens only once the collector has reported its failure back (``TableWorker.on_failure``).
        if probe.confirmation is not None and trusted and verdict.outcome.is_bad:
            self._context.close_watch.failed(probe.tick.cell, trace.address, monotonic())
        if probe.confirmation is None and probe.tick.cell.operation in KEYED:
            self._update_quarantine(probe, verdict, trusted=trusted)

    def _update_quarantine(self, probe: TableProbe, verdict: Verdict, *, trusted: bool) -> None:
        quarantine = self._context.quarantine
        if verdict is SUCCESS and not len(quarantine):  # almost always
            return
        target = QuarantineTarget(probe.tick.cell, probe.operation.key)
        if not trusted:
            quarantine.record_no_result(target)
            return
        quarantine.record_result(target, bad=verdict.outcome.is_bad, at=monotonic())
        if verdict.outcome.is_bad:
            self._on_failure()

    def _record_internal_error(
        self, error: Exception, tick: Tick, quarantined: QuarantineTarget | None, confirmation: Confirmation | None
    ) -> None:
        log_probe_error(tick.cell.check, error)
        self._record_unobserved(CANARY_FAULT, tick, quarantined, confirmation)

    def _record_setup_fault(
        self,
        reason: str,
        tick: Tick,
        quarantined: QuarantineTarget | None,
        confirmation: Confirmation | None,
        detail: str = "",
    ) -> None:
        """Count a probe that the canary's own setup prevented as unobserved, and log each new reason once."""
        if reason != self._logged_reason:
            self._logged_reason = reason
            logger.warning("%s is not watched: %s %s", self._probed_table.table.label, OWN_FAULTS[reason], detail)
        self._record_unobserved(reason, tick, quarantined, confirmation)

    def _record_unobserved(
        self, reason: str, tick: Tick, quarantined: QuarantineTarget | None, confirmation: Confirmation | None
    ) -> None:
        """Count the probe as unobserved (neither good nor bad), unless it was a confirmation.

        If the quarantine requested the probe, let it schedule another.
        """
        if confirmation is None:
            self._context.recorder.unobserved(tick.cell, tick.intended, reason)
        if quarantined is not None:
            self._context.quarantine.record_no_result(quarantined)


def verdict_of(operation: PendingOperation, trace: Trace) -> Verdict:
    """Return an attempt's verdict, checking the transport, the status, the checksum and the content in that order."""
    if trace.verdict is not None:
        return trace.verdict
    verdict = classify_response(trace.status or 0, trace.headers, trace.body)
    if verdict is not SUCCESS:
        return verdict
    wrong = check_content(operation, trace.body, trace.ended)
    return SUCCESS if wrong is None else failed(wrong.reason, Phase.SEMANTIC, wrong.detail)
