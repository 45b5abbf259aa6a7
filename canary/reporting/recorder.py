"""Record each probe result in the counts for the collector and in the Prometheus metrics (shell).

A failure is also reported to the collector immediately. If this canary host may have caused the failure, the host tests
its own network and clock (a self-check).

A request's path is the set of servers that handled it (:mod:`canary.client.path`).
"""

import math
from bisect import bisect_left
from collections.abc import Callable
from time import monotonic

import msgspec

from canary.client.classify import TIMEOUT_REASONS, Verdict
from canary.client.clock import Clock
from canary.client.path import MAX_CACHED_PATHS, PathMap, RequestPath
from canary.client.trace import Trace
from canary.reporting.counts import ResultCounts, SeriesCounter
from canary.reporting.metrics import Metrics
from canary.reporting.probe_stats import ProbeStats
from canary.schedule.plan import Cell, Host
from canary.schedule.schedule import Missed
from canary.self_check.selfcheck import CHECK_SECONDS, LagTicker, SelfCheckRunner
from canary.self_check.stalls import StallLog
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import is_check
from fivenines_core.wire.attributes import (
    CERTIFICATE_EXPIRES_AT,
    CERTIFICATE_REPEAT_SECONDS,
    REMEMBERED_ADDRESS,
    fitting,
)
from fivenines_core.wire.categories import Level, Outcome, Source, bucket_of
from fivenines_core.wire.latency_limit import latency_bounds
from fivenines_core.wire.observation import WARNING_REPEAT_SECONDS, Observation
from fivenines_core.wire.own_faults import HOST_FAULTS, HOST_LAG, LATE, NO_NETWORK, OWN_FAULTS, STILL_RUNNING
from fivenines_core.wire.series import Series

MAX_CACHED_SERIES = 100_000
DROPPED_CONNECTION = frozenset({"connection_reset", "connection_closed", "tls_error"})
"""The failures that a stall of this host can cause, because a server hangs up on a client that stays silent."""
_NO_RESPONSE = (Outcome.UNREACHABLE, Outcome.TIMEOUT)


class ProbeResult(msgspec.Struct, frozen=True, kw_only=True):
    """A finished probe. ``intended`` and ``started`` are monotonic; ``at`` is the intended start in UTC.

    ``resource`` is the DynamoDB table or a check's service. ``one_partition`` is False for a request that touches
    several partitions. ``request_summary`` describes a check's request, such as ``GET https://shop.example/``, and
    ``timeout_seconds`` is its timeout.
    """

    cell: Cell
    resource: str
    intended: float
    started: float
    at: float
    trace: Trace
    verdict: Verdict
    partition: str | None = None
    one_partition: bool = True
    level: Level = Level.ATTEMPT
    request_summary: str | None = None
    timeout_seconds: float = 0.0


def _round(milliseconds: float) -> float:
    """Round to the microsecond, since more digits are only noise on the wire."""
    return round(milliseconds, 3)


def _round_optional(milliseconds: float | None) -> float | None:
    return None if milliseconds is None else _round(milliseconds)


class Recorder:
    """Records one host's probe results."""

    def __init__(
        self,
        host: Host,
        *,
        clock: Clock,
        paths: PathMap,
        counts: ResultCounts,
        ticker: LagTicker,
        metrics: Metrics,
        selfcheck: SelfCheckRunner,
        flush_now: Callable[[], None],
        inventory: Inventory | None = None,
    ) -> None:
        self._host = host
        self._clock = clock
        self._counts = counts
        self._lag_ticker = ticker
        self._metrics = metrics
        self._selfcheck = selfcheck
        self._flush_now = flush_now
        self._counters: dict[tuple[Cell, str, Level, RequestPath], tuple[SeriesCounter, ProbeStats]] = {}
        self._warned_at: dict[tuple[Cell, Level, Verdict], float] = {}
        self.apply(paths, inventory or Inventory())

    def apply(self, paths: PathMap, inventory: Inventory) -> None:
        """Record further results with these settings."""
        self._paths = paths
        self._latency_bounds = {
            service.name: latency_bounds(service.slow_ms) for service in inventory.services.values() if service.slow_ms
        }
        self._counters.clear()
        self._expiry_sent_at: dict[tuple[Cell, float], float] = {}

    def record(self, result: ProbeResult) -> str | None:
        """Count the result. If it is discarded because this host stalled or is at fault, return the reason."""
        verdict, trace = result.verdict, result.trace
        if verdict.outcome is not Outcome.SUCCESS and (discard_reason := self._discard_reason(result)):
            if result.level is Level.ATTEMPT:  # only a planned probe counts as unobserved, and not a retry
                self.unobserved(result.cell, result.intended, discard_reason)
            return discard_reason
        path = self.path(result)
        counter, stats = self._counters_for(result, path)
        if verdict.outcome is Outcome.SUCCESS:
            # Long stalls of this host are not counted as the service's latency.
            total_ms = self._lag_ticker.running_seconds(result.intended, trace.ended) * 1000
            bucket = bucket_of(total_ms)
            stats.success(bucket, total_ms / 1000)
            # A service with a limit for slow responses has latency buckets of its own.
            bounds = self._latency_bounds.get(result.resource)
            counter.success(result.at, bisect_left(bounds, total_ms) if bounds else bucket)
            has_expiry = self._attach_expiry(result)
            # A success is normally only counted. It is sent in full if it has step times, a warning or an expiry.
            if trace.steps or (trace.warning is not None and self._admit_warning(result, trace.warning)) or has_expiry:
                reported = msgspec.structs.replace(result, verdict=trace.warning or verdict)
                counter.attach_to_success(self._observation(reported, path))
            if self._counts.is_full:
                self._flush_now()
            return None
        if trace.is_address_remembered:
            trace.attributes = fitting({REMEMBERED_ADDRESS: "true"} | (trace.attributes or {}))
        stats.failure(verdict.outcome)
        counter.failure(self._observation(result, path))
        self._flush_now()
        self._request_self_check(result)
        return None

    def _discard_reason(self, result: ProbeResult) -> str | None:
        """Return why a failure may be this host's own fault, or None if it counts against the service."""
        verdict, trace = result.verdict, result.trace
        stalls = self._lag_ticker.stalls(trace.ended)
        is_timeout = trace.has_timed_out or verdict.reason in TIMEOUT_REASONS
        if is_check(result.cell.operation):
            return self._discard_reason_of_check(result, stalls, is_timeout=is_timeout)
        # Whose fault it is that a table refuses the access key is decided earlier, in canary.dynamodb.rejections.
        if verdict.outcome.is_bad and stalls.explains_failure(result.intended, trace.ended, is_timeout=is_timeout):
            return HOST_LAG
        return verdict.reason if verdict.reason in HOST_FAULTS else None

    def _discard_reason_of_check(self, result: ProbeResult, stalls: StallLog, *, is_timeout: bool) -> str | None:
        verdict = result.verdict
        if verdict.reason in OWN_FAULTS or verdict.reason == STILL_RUNNING:
            return verdict.reason
        # The host tests its network every CHECK_SECONDS, so a failed test just before the probe counts too.
        if verdict.outcome in _NO_RESPONSE and self._selfcheck.network_failed_at >= result.started - CHECK_SECONDS:
            return NO_NETWORK
        start, end = result.started, result.trace.ended
        if is_timeout:
            # During a long stall of this host, the probe's connection may have died unnoticed. That discards only a
            # planned probe: a retry does not count towards availability, and may be the last evidence before a page.
            may_be_lost = result.level is Level.ATTEMPT and stalls.has_stood_still(start, end, result.timeout_seconds)
            return HOST_LAG if may_be_lost or stalls.explains_timeout(start, end, result.timeout_seconds) else None
        return HOST_LAG if verdict.reason in DROPPED_CONNECTION and stalls.has_stood_still(start, end) else None

    def _attach_expiry(self, result: ProbeResult) -> bool:
        """Add the certificate's expiry to a success if it is new or due again, and return whether it was."""
        trace = result.trace
        if (expires_at := trace.certificate_expires_at) is None:
            return False
        sent_at = self._expiry_sent_at.get((result.cell, expires_at), -math.inf)
        if result.intended - sent_at < CERTIFICATE_REPEAT_SECONDS:
            return False
        if len(self._expiry_sent_at) >= MAX_CACHED_SERIES:
            self._expiry_sent_at.clear()
        self._expiry_sent_at[result.cell, expires_at] = result.intended
        trace.attributes = fitting((trace.attributes or {}) | {CERTIFICATE_EXPIRES_AT: f"{expires_at:.0f}"})
        return True

    def _admit_warning(self, result: ProbeResult, warning: Verdict) -> bool:
        """Return False if a check has reported the same warning recently."""
        if not is_check(result.cell.operation):
            return True
        key = (result.cell, result.level, warning)
        if result.intended - self._warned_at.get(key, -math.inf) < WARNING_REPEAT_SECONDS:
            return False
        if len(self._warned_at) >= MAX_CACHED_PATHS:
            self._warned_at.clear()
        self._warned_at[key] = result.intended
        return True

    def _request_self_check(self, result: ProbeResult) -> None:
        """Trigger a self-check if a table was unreachable or timed out, which may be this host's own fault."""
        if result.verdict.outcome in _NO_RESPONSE and not is_check(result.cell.operation):
            self._selfcheck.request_check()

    def path(self, result: ProbeResult) -> RequestPath:
        """Return the servers and the partition that handled the attempt.

        For a request that touches several partitions, the storage node and partition are kept only if it failed.
        """
        trace = result.trace
        if is_check(result.cell.operation):
            return self._paths.path_of_check(result.cell.check, trace.address, trace.headers, result.at)
        path = self._paths.path(trace.address, trace.headers, result.partition if result.one_partition else None)
        if result.one_partition or result.verdict.outcome.is_bad:
            return path
        return msgspec.structs.replace(path, node=None, node_zone=None, partition=None)

    def unobserved(self, cell: Cell, intended: float, reason: str, count: int = 1) -> None:
        """Count ``count`` planned probes as unobserved, the first of them due at monotonic time ``intended``."""
        self._counts.unobserved(cell, self._clock.wall(intended), reason, count)
        self._metrics.unobserved(reason, count)

    def missed(self, missed: Missed) -> None:
        """Count planned probes that could not start in time as unobserved."""
        self.unobserved(missed.cell, missed.intended, LATE, missed.count)

    def started(self, intended: float, now: float | None = None) -> float:
        """Record the lateness of a probe started at monotonic ``now`` (default: this moment), and return ``now``."""
        now = monotonic() if now is None else now
        self._metrics.started(max(0.0, now - intended))
        return now

    def _counters_for(self, result: ProbeResult, path: RequestPath) -> tuple[SeriesCounter, ProbeStats]:
        """Return the counters for the result's series, cached for all probes of the same kind."""
        key = (result.cell, result.resource, result.level, path)
        counters = self._counters.get(key)
        if counters is None:
            if len(self._counters) >= MAX_CACHED_SERIES:
                self._counters.clear()
            counter = self._counts.new_counter(self._new_series(result, path))
            counters = self._counters[key] = (counter, self._metrics.stats_for(result.cell, result.level))
        return counters

    def _new_series(self, result: ProbeResult, path: RequestPath) -> Series:
        return Series(
            source=Source.CANARY,
            host=self._host.name,
            zone=self._host.zone,
            operation=result.cell.operation,
            resource=result.resource,
            check=result.cell.check,
            connection=result.cell.connection,
            partition=path.partition,
            address=path.address,
            address_zone=path.address_zone,
            node=path.node,
            node_zone=path.node_zone,
            level=result.level,
            software_version=path.software_version,
        )

    def _observation(self, result: ProbeResult, path: RequestPath) -> Observation:
        trace, verdict = result.trace, result.verdict
        return Observation(
            at=result.at,
            check=result.cell.check,
            connection=result.cell.connection,
            operation=result.cell.operation,
            resource=result.resource,
            outcome=verdict.outcome,
            reason=verdict.reason,
            partition=path.partition,
            phase=verdict.phase,
            peer=trace.address,
            address=path.address,
            address_zone=path.address_zone,
            node=path.node,
            node_zone=path.node_zone,
            status=trace.status,
            request_id=trace.request_id,
            detail=verdict.detail,
            asked=result.request_summary,
            attributes=trace.attributes,
            lateness_ms=_round(max(0.0, result.started - result.intended) * 1000),
            dns_ms=_round_optional(trace.dns_ms),
            tcp_ms=_round_optional(trace.tcp_ms),
            tls_ms=_round_optional(trace.tls_ms),
            http_ms=_round_optional(trace.http_ms),
            total_ms=_round((trace.ended - result.intended) * 1000),
            software_version=path.software_version,
        )
