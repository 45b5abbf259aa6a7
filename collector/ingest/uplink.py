"""Recognize failed checks from a location that had lost its own network, and count them as unobserved (pure).

A canary cannot tell a broken uplink from an outage of everything it probes, so it spools its failures as usual. The
collector decides when they arrive. A failed check becomes unobserved only if all of this holds for its start time:

* The location (zone) sent nothing to the collector. Canaries report every second, so such a *silence* is easy to see.
* No target responded to the location during that silence.
* Another location was reporting and saw the same check succeed, and no other location saw it fail.

Anything else counts. That includes whatever is unknown, such as the time before this process started.
"""

import math
from collections import Counter, deque
from collections.abc import Iterator
from dataclasses import dataclass, field, replace

import msgspec

from fivenines_core.wire.codec import Batch
from fivenines_core.wire.observation import Level, Observation, OperationClass, Outcome, Vantage
from fivenines_core.wire.series import LATENCY_BOUNDS_MS, Reading, Unobserved

NO_UPLINK = "no_uplink"
SILENCE_SECONDS = 3.0
"""A longer gap between two batches of a location is a silence."""
START_MARGIN_SECONDS = 2.0
"""How far the loss of an uplink may be from the last batch before it: a reporting period, and some clock offset."""
RECONNECT_SECONDS = 7.0
"""How long a silence can outlast the loss of an uplink, because of the canary's send timeouts and backoff."""
MIN_CUT_SECONDS = 4.0
"""A shorter time without responses may be just the pause between two probes."""
SUCCESS_VALID_SECONDS = 3_600.0
"""A location's latest success holds until its next result, but no longer than this."""
SPANS_MAX = 32
LOCATIONS_MAX = 1_000
CHECKS_MAX = 100_000


@dataclass(slots=True)
class _Silence:
    """A gap in a location's batches. ``cut_from`` and ``cut_until`` enclose the part in which no target responded."""

    since: float
    until: float
    cut_from: float
    cut_until: float

    def record_response(self, second: int) -> None:
        """Narrow the part without responses."""
        if second <= self.since + START_MARGIN_SECONDS:
            self.cut_from = max(self.cut_from, second)
        else:
            self.cut_until = min(self.cut_until, second + 1)

    def was_cut_off(self, at: float) -> bool:
        """Return True if no target responded throughout the silence, and ``at`` lies in that time."""
        return (
            self.cut_from <= at < self.cut_until
            and self.cut_until - self.cut_from >= MIN_CUT_SECONDS
            and self.cut_until >= self.until - RECONNECT_SECONDS
        )


@dataclass(slots=True)
class _Location:
    """A location's contact with the collector. ``silences`` is complete from ``known_since`` on."""

    known_since: float
    last_batch_at: float
    silences: deque[_Silence] = field(default_factory=deque)

    def record_batch(self, batch: Batch, at: float) -> None:
        """Record the arrival of a batch, and the responses in it that fall into a silence."""
        if at - self.last_batch_at > SILENCE_SECONDS:
            self.silences.append(_Silence(self.last_batch_at, at, self.last_batch_at - START_MARGIN_SECONDS, at))
            if len(self.silences) > SPANS_MAX:
                self.known_since = self.silences.popleft().until
        self.last_batch_at = at
        oldest = min((reading.at for reading in batch.readings), default=math.inf)
        for silence in self.silences:
            if oldest <= silence.until:
                for reading in batch.readings:
                    for second in _response_seconds(reading):
                        silence.record_response(second)

    def was_reporting(self, at: float, now: float) -> bool:
        """Return True if the location's batches were arriving at ``at``."""
        known_until = self.last_batch_at if now - self.last_batch_at > SILENCE_SECONDS else now
        return self.known_since <= at <= known_until and not any(
            silence.since < at < silence.until for silence in self.silences
        )


@dataclass(slots=True)
class _CheckHistory:
    """One check's results from one location. An outage lasts from the success before it to the success after it."""

    first_success: float = math.inf
    last_success: float = -math.inf
    last_failure: float = -math.inf
    outages: list[tuple[float, float]] = field(default_factory=list)

    def record(self, reading: Reading) -> None:
        """Add a reading. Readings may arrive out of order, because a timeout is reported long after its start."""
        at = reading.at
        if any(count and outcome.is_bad for outcome, count in reading.counts.items()):
            self._record_failure(at)
        elif reading.counts.get(Outcome.SUCCESS):
            self.first_success, self.last_success = min(self.first_success, at), max(self.last_success, at)
            if at > self.last_failure and self.outages and self.outages[-1][1] == math.inf:
                self.outages[-1] = (self.outages[-1][0], at)

    def _record_failure(self, at: int) -> None:
        self.last_failure = max(self.last_failure, at)
        since, until = (self.last_success, math.inf) if at >= self.last_success else (at, self.last_success)
        while self.outages and (self.outages[-1][1] >= since or len(self.outages) >= SPANS_MAX):
            earlier_since, earlier_until = self.outages.pop()
            since, until = min(since, earlier_since), max(until, earlier_until)
        self.outages.append((since, until))

    def was_failing(self, at: float) -> bool:
        """Return True if ``at`` lies in an outage."""
        return any(since <= at < until for since, until in self.outages)

    def has_success_for(self, at: float) -> bool:
        """Return True if there was a success before ``at`` that had not expired."""
        return self.first_success <= at <= self.last_success + SUCCESS_VALID_SECONDS


class UplinkFilter:
    """Follows all canaries' batches, and replaces the failures that only measured a lost uplink."""

    def __init__(self) -> None:
        self._locations: dict[str, _Location] = {}
        self._histories: dict[str | None, dict[str, _CheckHistory]] = {}
        """By check, then by zone."""

    def apply(self, batch: Batch, at: float, *, trusted: bool = True) -> Batch:
        """Return the batch to store for one that arrived at ``at``: the same object, unless failures were replaced.

        The results of a host that is not ``trusted`` are no evidence about other locations.
        """
        is_canary = batch.readings[0].series.vantage is Vantage.CANARY if batch.readings else batch.health is not None
        if not is_canary:
            return batch
        if len(self._locations) > LOCATIONS_MAX or len(self._histories) > CHECKS_MAX:
            self._locations.clear()
            self._histories.clear()
        self._locations.setdefault(batch.zone, _Location(at, at)).record_batch(batch, at)
        batch = self._replace_failures(batch, at)
        for reading in batch.readings if trusted else ():
            if reading.series.operation is OperationClass.CHECK:
                by_zone = self._histories.setdefault(reading.series.endpoint, {})
                if batch.zone not in by_zone:
                    by_zone[batch.zone] = _CheckHistory()
                by_zone[batch.zone].record(reading)
        return batch

    def _replace_failures(self, batch: Batch, now: float) -> Batch:
        readings: list[Reading] = []
        unobserved: list[Unobserved] = []
        changed = False
        for reading in batch.readings:
            dropped = [failure for failure in reading.failures if self._is_uplink_failure(batch.zone, failure, now)]
            if not dropped:
                readings.append(reading)
                continue
            changed = True
            if counts := Counter(reading.counts) - Counter(failure.outcome for failure in dropped):
                kept = tuple(failure for failure in reading.failures if failure not in dropped)
                readings.append(replace(reading, counts=dict(counts), failures=kept))
            if reading.series.level is Level.ATTEMPT:  # only planned probes can be unobserved
                unobserved += map(_as_unobserved, dropped)
        if not changed:
            return batch
        return msgspec.structs.replace(batch, readings=tuple(readings), unobserved=(*batch.unobserved, *unobserved))

    def _is_uplink_failure(self, zone: str, failure: Observation, now: float) -> bool:
        if failure.operation is not OperationClass.CHECK or _got_response(failure):
            return False
        if not any(silence.was_cut_off(failure.at) for silence in self._locations[zone].silences):
            return False
        others = {name: history for name, history in self._histories.get(failure.endpoint, {}).items() if name != zone}
        return not any(history.was_failing(failure.at) for history in others.values()) and any(
            history.has_success_for(failure.at) and self._locations[name].was_reporting(failure.at, now)
            for name, history in others.items()
        )


def _got_response(observation: Observation) -> bool:
    """Return True if the target sent something. A refusal or a reset may come from the location's own gateway."""
    return (
        observation.outcome not in (Outcome.UNREACHABLE, Outcome.TIMEOUT)
        or observation.status is not None
        or observation.reason.startswith("certificate_")
    )


def _response_seconds(reading: Reading) -> Iterator[int]:
    """Yield the seconds in which the reading's target responded.

    A probe that starts without an uplink can succeed once it is back, so its latency is added to its start. A success
    in the last latency bucket has no known end, and is left out.
    """
    if reading.counts.get(Outcome.SUCCESS) and not reading.latency:
        yield reading.at
    for bound_ms, count in zip(LATENCY_BOUNDS_MS, reading.latency, strict=False):
        if count:
            yield reading.at + int(bound_ms // 1000)
    for failure in reading.failures:
        if _got_response(failure) and math.isfinite(ended := failure.at + failure.total_ms / 1000):
            yield int(ended)


def _as_unobserved(failure: Observation) -> Unobserved:
    return Unobserved(
        endpoint=failure.endpoint,
        connection=failure.connection,
        operation=failure.operation,
        at=int(failure.at),
        count=1,
        reason=NO_UPLINK,
    )
