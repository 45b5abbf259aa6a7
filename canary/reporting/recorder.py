"""Record each probe result in the counts for the collector and in the Prometheus metrics (shell).

A failure also triggers an immediate report and, if it may be this host's fault, a self-check.
"""

from collections.abc import Callable
from time import monotonic

import msgspec

from canary.client.classify import TIMEOUT_REASONS, Verdict
from canary.client.clock import Clock
from canary.client.path import KNOWN_MAX, Map, Path
from canary.client.trace import Trace
from canary.reporting.figures import Figures
from canary.reporting.metrics import Metrics
from canary.reporting.tally import Account, Tally, bucket_of
from canary.schedule.plan import Cell, Host
from canary.self_check.selfcheck import LagTicker, SelfCheckRunner
from fivenines_core.wire.observation import Level, Observation, OperationClass, Outcome, Vantage
from fivenines_core.wire.series import Series

STOOD_STILL_SECONDS = 5.0
"""After a stall this long (a suspended machine, a stopped process), no failure is blamed on the target.

By then a peer has hung up and a response is out of date.
"""


class Seen(msgspec.Struct, frozen=True, kw_only=True):
    """A finished probe. ``intended`` and ``started`` are monotonic; ``at`` is the intended start in UTC.

    ``table`` is the DynamoDB table or a check's service. ``asked`` describes a check's request.
    """

    cell: Cell
    table: str
    intended: float
    started: float
    at: float
    trace: Trace
    verdict: Verdict
    partition: str | None = None
    one_partition: bool = True
    level: Level = Level.ATTEMPT
    asked: str | None = None


def _round(milliseconds: float) -> float:
    """Round to the microsecond, since more digits are only noise on the wire."""
    return round(milliseconds, 3)


def _optional(milliseconds: float | None) -> float | None:
    return None if milliseconds is None else _round(milliseconds)


class Recorder:
    """Records one host's probe results."""

    def __init__(
        self,
        host: Host,
        *,
        clock: Clock,
        paths: Map,
        tally: Tally,
        ticker: LagTicker,
        metrics: Metrics,
        selfcheck: SelfCheckRunner,
        hurry: Callable[[], None],
    ) -> None:
        self._host = host
        self._clock = clock
        self._paths = paths
        self._tally = tally
        self._ticker = ticker
        self._metrics = metrics
        self._selfcheck = selfcheck
        self._hurry = hurry
        self._known: dict[tuple[Cell, str, Level, Path], tuple[Account, Figures]] = {}

    def record(self, seen: Seen) -> bool:
        """Count the result. Return False if it is discarded because this host stalled or has no network."""
        verdict, trace = seen.verdict, seen.trace
        min_stall = 0.0 if verdict.reason in TIMEOUT_REASONS else STOOD_STILL_SECONDS
        is_late = verdict.outcome.is_bad and self._ticker.spoiled(seen.intended, trace.ended, min_stall)
        if is_late or verdict.reason == "no_network":
            if seen.level is Level.ATTEMPT:
                self.unobserved(seen.cell, seen.intended, "host_lag" if is_late else verdict.reason)
            return False
        path = self.path(seen)
        counter, stats = self._books(seen, path)
        total_ms = (trace.ended - seen.intended) * 1000
        if verdict.outcome is Outcome.SUCCESS:
            bucket = bucket_of(total_ms)
            stats.success(bucket, total_ms / 1000)
            counter.success(seen.at, bucket)
            if trace.warning is not None:
                counter.warning(self._observation(msgspec.structs.replace(seen, verdict=trace.warning), path))
            if self._tally.is_full:
                self._hurry()
            return True
        stats.failure(verdict.outcome)
        counter.failure(self._observation(seen, path))
        self._hurry()
        self._doubt(seen)
        return True

    def _doubt(self, seen: Seen) -> None:
        """Trigger a self-check if a store was unreachable or timed out, which may be this host's own fault."""
        lost = seen.verdict.outcome in (Outcome.UNREACHABLE, Outcome.TIMEOUT)
        if lost and seen.cell.operation is not OperationClass.CHECK:
            self._selfcheck.doubt()

    def path(self, seen: Seen) -> Path:
        """Return the attempt's path. A request to several partitions is attributed to one only if it failed there."""
        trace = seen.trace
        if seen.cell.operation is OperationClass.CHECK:
            return self._paths.path_of_check(seen.cell.endpoint, trace.address, trace.headers, seen.at)
        several = not seen.one_partition
        path = self._paths.path(trace.address, trace.headers, None if several else seen.partition)
        if not several or seen.verdict.outcome.is_bad:
            return path
        return msgspec.structs.replace(path, node=None, node_zone=None, partition=None)

    def unobserved(self, cell: Cell, intended: float, reason: str, count: int = 1) -> None:
        """Count ``count`` planned probes as unobserved, the first of them due at monotonic time ``intended``."""
        self._tally.unobserved(cell, self._clock.wall(intended), reason, count)
        self._metrics.unobserved(reason, count)

    def started(self, intended: float, now: float | None = None) -> float:
        """Record the lateness of a probe started at monotonic ``now`` (default: this moment), and return ``now``."""
        now = monotonic() if now is None else now
        self._metrics.started(max(0.0, now - intended))
        return now

    def _books(self, seen: Seen, path: Path) -> tuple[Account, Figures]:
        """Return the counters for the result's series, cached for all probes of the same kind."""
        key = (seen.cell, seen.table, seen.level, path)
        counters = self._known.get(key)
        if counters is None:
            if len(self._known) >= KNOWN_MAX:
                self._known.clear()
            counter = self._tally.account(self._new_series(seen, path))
            counters = self._known[key] = (counter, self._metrics.figures(seen.cell, seen.level))
        return counters

    def _new_series(self, seen: Seen, path: Path) -> Series:
        return Series(
            vantage=Vantage.CANARY,
            host=self._host.name,
            zone=self._host.zone,
            operation=seen.cell.operation,
            table=seen.table,
            endpoint=seen.cell.endpoint,
            connection=seen.cell.connection,
            partition=path.partition,
            router=path.router,
            router_zone=path.router_zone,
            node=path.node,
            node_zone=path.node_zone,
            level=seen.level,
            software_version=path.software_version,
        )

    def _observation(self, seen: Seen, path: Path) -> Observation:
        trace, verdict = seen.trace, seen.verdict
        return Observation(
            at=seen.at,
            endpoint=seen.cell.endpoint,
            connection=seen.cell.connection,
            operation=seen.cell.operation,
            table=seen.table,
            outcome=verdict.outcome,
            reason=verdict.reason,
            partition=path.partition,
            phase=verdict.phase,
            address=trace.address,
            router=path.router,
            router_zone=path.router_zone,
            node=path.node,
            node_zone=path.node_zone,
            status=trace.status,
            request_id=trace.request_id,
            detail=verdict.detail,
            asked=seen.asked,
            lateness_ms=_round(max(0.0, seen.started - seen.intended) * 1000),
            dns_ms=_optional(trace.dns_ms),
            tcp_ms=_optional(trace.tcp_ms),
            tls_ms=_optional(trace.tls_ms),
            http_ms=_optional(trace.http_ms),
            total_ms=_round((trace.ended - seen.intended) * 1000),
            software_version=path.software_version,
        )
