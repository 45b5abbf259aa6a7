"""Make DynamoDB calls as a customer's SDK would, with retries, backoff and pooled connections (shell).

Each zone has one such stream of calls. Every attempt is counted like any other probe (``Level.ATTEMPT``). The complete
call is counted separately (``Level.CALL``), to show how often a customer's program would have seen an error.
"""

import asyncio
import itertools
import random
from time import monotonic

from canary.client.attempt import AttemptRequest, new_call_id
from canary.client.classify import SUCCESS, Verdict
from canary.client.trace import Trace
from canary.dynamodb import requests
from canary.dynamodb.host_context import HostContext
from canary.dynamodb.probes import OperationBuilder, PendingOperation, ProbeTurn
from canary.dynamodb.retries import FailedAttempt, RetryPolicy
from canary.dynamodb.store import ProbedTable
from canary.dynamodb.table_probes import verdict_of
from canary.reporting.probe_errors import log_probe_error
from canary.reporting.recorder import ProbeResult
from canary.schedule.plan import Cell
from fivenines_core.wire.categories import Connection, Level, OperationClass
from fivenines_core.wire.own_faults import CANARY_FAULT, OWN_FAULTS

OPERATIONS = (OperationClass.WRITE, OperationClass.STRONG_READ, OperationClass.EVENTUAL_READ)
MAX_CALLS = 64
"""The limit of concurrent calls. A call that cannot start counts as unobserved: neither good nor bad."""


class SdkStream:
    """One zone's stream of SDK-like calls, run by its first host."""

    def __init__(self, context: HostContext, seed: int | None = None) -> None:
        self._context = context
        config = context.config.sdk
        self._policy = RetryPolicy(config.retry_mode, config.max_attempts)
        self._endpoints = context.config.endpoints
        self._table_by_endpoint = {
            endpoint.name: probed_table for probed_table in context.tables for endpoint in probed_table.table.endpoints
        }
        self._random = random.Random(seed)
        self._turn = itertools.count(context.host.rank)
        self._free_slots = MAX_CALLS

    async def run(self) -> None:
        """Start a call every cadence until cancelled. A slow call does not delay later ones."""
        cadence = self._context.config.sdk.cadence_seconds
        if not self._table_by_endpoint or not cadence:
            return
        for probed_table in self._context.tables:
            await probed_table.keys.planned.wait()
        # Start at an arbitrary fraction of the cadence that differs between zones, so that calls are unlikely to
        # coincide with each other or with scheduled probes.
        next_at = monotonic() + cadence * ((self._context.host.rank * 0.37 + 0.13) % 1)
        async with asyncio.TaskGroup() as group:
            while True:
                await asyncio.sleep(max(0.0, next_at - monotonic()))
                late = monotonic() - next_at
                cell = self._cell(number := next(self._turn))
                if not self._table_by_endpoint[cell.check].signer.has_key:
                    self._context.recorder.unobserved(cell, next_at, "key_missing")
                elif late > cadence or not self._free_slots:
                    self._context.recorder.unobserved(cell, next_at, "late")
                else:
                    group.create_task(self._call(cell, number, next_at))
                next_at += cadence

    def _cell(self, number: int) -> Cell:
        """Return the cell of call ``number``, rotating through operations and then endpoints."""
        endpoint = self._endpoints[number // len(OPERATIONS) % len(self._endpoints)]
        return Cell(0, endpoint.name, OPERATIONS[number % len(OPERATIONS)], Connection.POOLED)

    async def _call(self, cell: Cell, number: int, intended: float) -> None:
        self._free_slots -= 1
        try:
            await self._run_attempts(cell, number, intended)
        except Exception as error:  # noqa: BLE001 -- counted as unobserved; other calls continue
            log_probe_error(cell.check, error)
            self._context.recorder.unobserved(cell, intended, CANARY_FAULT)
        finally:
            self._free_slots += 1

    async def _run_attempts(self, cell: Cell, number: int, intended: float) -> None:
        probed_table = self._table_by_endpoint[cell.check]
        operation = self._build_operation(cell, number, probed_table)
        # ``cost`` is what the latest retry took from the SDK's retry quota. A success refunds it.
        attempts = cost = 0
        had_failure, began = False, intended
        call_id = new_call_id()
        while True:
            attempts += 1
            trace = await self._context.client.attempt(
                self._request(cell, operation, number, attempts, began=began, call_id=call_id)
            )
            verdict = verdict_of(operation, trace)
            self._record(cell, operation, trace, verdict, began=began, level=Level.ATTEMPT)
            if verdict is SUCCESS:
                self._policy.succeeded(cost)
                break
            had_failure = True
            retry = self._policy.pause(
                attempts, FailedAttempt(verdict.outcome, verdict.reason, trace.status), self._random.random()
            )
            if retry is None:
                break
            pause, cost = retry
            await asyncio.sleep(pause)
            began = monotonic()
        # A failed attempt may still take effect, even after the successful one, so the write then stays pending.
        operation.on_end(verdict is SUCCESS and not had_failure, trace.ended)
        self._record(cell, operation, trace, verdict, began=intended, level=Level.CALL)

    def _build_operation(self, cell: Cell, number: int, probed_table: ProbedTable) -> PendingOperation:
        """Build the cell's operation on the stream's own item in the next partition."""
        context, keys = self._context, probed_table.keys.keys
        calls_per_key = len(OPERATIONS) * len(self._endpoints)
        key = keys[number // calls_per_key % len(keys)]
        builder = OperationBuilder(probed_table.table, context.host, context.all_hosts, context.history)
        item = (key.pk, f"{probed_table.table.region}/{context.host.name}/{cell.check}/sdk")
        probe_turn = ProbeTurn(number, keys, monotonic(), int(context.clock.wall() * 1000))
        if cell.operation is OperationClass.WRITE:
            return builder.write_item(item, key, probe_turn)
        return builder.read_item(item, key, probe_turn, strong=cell.operation is OperationClass.STRONG_READ)

    def _request(
        self, cell: Cell, operation: PendingOperation, number: int, attempt: int, *, began: float, call_id: str
    ) -> AttemptRequest:
        context, signer = self._context, self._table_by_endpoint[cell.check].signer
        endpoint = next(each for each in self._endpoints if each.name == cell.check)
        max_attempts = self._policy.max_attempts
        return AttemptRequest(
            endpoint=endpoint,
            connection=Connection.POOLED,
            turn=number + attempt - 1,  # each retry goes to the next address
            build=lambda host: requests.request(
                operation.request,
                host,
                signer,
                context.clock.wall(),
                call_id=call_id,
                attempt=attempt,
                attempts=max_attempts,
            ),
            deadline=began + context.config.deadline_seconds,
            call_id=call_id,
        )

    def _record(
        self, cell: Cell, operation: PendingOperation, trace: Trace, verdict: Verdict, *, began: float, level: Level
    ) -> None:
        # A refused key, for example, may be the fault of the canary or of the store. Only the scheduled probes find out
        # which, so here it counts as neither good nor bad.
        if verdict.reason in OWN_FAULTS:
            if level is Level.ATTEMPT:
                self._context.recorder.unobserved(cell, began, verdict.reason)
            return
        self._context.recorder.record(
            ProbeResult(
                cell=cell,
                resource=self._table_by_endpoint[cell.check].table.label,
                intended=began,
                started=began,
                at=self._context.clock.wall(began),
                trace=trace,
                verdict=verdict,
                partition=operation.key.partition,
                level=level,
            )
        )
