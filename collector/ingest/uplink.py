"""Recognize failed checks from a canary host that had lost its own network, and count them as unobserved (pure).

A canary cannot tell a broken uplink from an outage of everything it probes, so it spools its failures as usual. The
collector decides when they arrive. A failed check becomes unobserved only if all of this holds for its start time:

* The host sent nothing to the collector. Canaries report every second, so such a *silence* is easy to see.
* No target responded to the host during that silence.
* No other host saw the same check fail.
* Another host was reporting and saw the check succeed. For a check that no reporting host runs, it is enough that this
  holds for another check of the silent host.

Anything else counts, and so does whatever is unknown. :mod:`collector.ingest.cut_off` covers the centre's own canaries.
"""

import math
from collections import Counter, deque
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from itertools import islice
from typing import NamedTuple

import msgspec

from collector.ingest.cut_off import CutOffDetector
from collector.ingest.responses import MIN_CUT_SECONDS, START_MARGIN_SECONDS, got_response, response_seconds
from fivenines_core.model.resources import is_check
from fivenines_core.wire.categories import BAD, Level, Outcome, Source
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import Reading, Unobserved

NO_UPLINK = "no_uplink"
SILENCE_SECONDS = 3.0
"""A longer gap between two batches of a host is a silence."""
RECONNECT_SECONDS = 7.0
"""How long a silence can outlast the loss of an uplink, because of the canary's send timeouts and backoff."""
RESULT_VALID_SECONDS = 3_600.0
"""A host's latest result holds until its next result, but no longer than this."""
SHARED_CHECKS_MAX = 20
"""The number of other checks that are tried as evidence for one failure."""
SPANS_MAX = 32
"""The number of silences that are remembered for a host, and of outages for each of its checks."""
HOSTS_MAX = 1_000
HISTORIES_MAX = 500_000
"""The limit on the checks of all hosts together. Each takes about 250 bytes."""


@dataclass(slots=True)
class _Silence:
    """A gap in a host's batches. ``cut_from`` and ``cut_until`` enclose the part in which no target responded."""

    since: float
    until: float
    cut_from: float
    cut_until: float

    def record_response(self, second: int) -> None:
        """Narrow the part without responses. A response near the start delays its beginning; a later one ends it."""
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

    def away_from_edges(self, at: float) -> float:
        """Return the time nearest to ``at`` that lies well inside this silence.

        If the collector itself was away, all hosts were silent then. Near the edges some may have been reporting,
        because hosts do not fall silent and reconnect at the same moment.
        """
        return max(self.since + SILENCE_SECONDS, min(at, self.until - RECONNECT_SECONDS))


@dataclass(slots=True)
class _Contact:
    """A host's contact with the collector. ``silences`` is complete from ``known_since`` on."""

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
                    for second in response_seconds(reading):
                        silence.record_response(second)

    def was_reporting(self, at: float, now: float) -> bool:
        """Return True if the host's batches were arriving at ``at``."""
        is_silent_now = now - self.last_batch_at > SILENCE_SECONDS  # such a silence is listed only once it has ended
        known_until = self.last_batch_at if is_silent_now else now
        return self.known_since <= at <= known_until and not any(
            silence.since < at < silence.until for silence in self.silences
        )


class _Outage(NamedTuple):
    since: float
    until: float


@dataclass(slots=True)
class _CheckHistory:
    """One check's results from one host. An outage lasts from the success before it to the success after it."""

    first_success: float = math.inf
    last_success: float = -math.inf
    last_failure: float = -math.inf
    outages: list[_Outage] = field(default_factory=list)

    def record(self, reading: Reading) -> None:
        """Add a reading. Readings may arrive out of order, because a timeout is reported long after its start."""
        at = reading.at
        if any(map(reading.counts.get, BAD)):
            self._record_failure(at)
        elif reading.counts.get(Outcome.SUCCESS):
            self.first_success = min(self.first_success, at)
            self.last_success = max(self.last_success, at)
            if at > self.last_failure and self.outages and self.outages[-1].until == math.inf:
                self.outages[-1] = self.outages[-1]._replace(until=at)

    def _record_failure(self, at: int) -> None:
        self.last_failure = max(self.last_failure, at)
        # A failure that is reported after a later success ends with that success. Any other has no end yet.
        outage = _Outage(at, self.last_success) if at < self.last_success else _Outage(self.last_success, math.inf)
        # Join outages that overlap. At the limit, join the latest ones too, which can only make more failures count.
        while self.outages and (self.outages[-1].until >= outage.since or len(self.outages) >= SPANS_MAX):
            earlier = self.outages.pop()
            outage = _Outage(min(outage.since, earlier.since), max(outage.until, earlier.until))
        self.outages.append(outage)

    def was_failing(self, at: float) -> bool:
        """Return True if ``at`` lies in an outage. Outages expire, because the host may no longer run the check."""
        return at <= self.last_failure + RESULT_VALID_SECONDS and any(
            since <= at < until for since, until in self.outages
        )

    def has_success_for(self, at: float) -> bool:
        """Return True if there was a success before ``at`` that had not expired."""
        return self.first_success <= at <= self.last_success + RESULT_VALID_SECONDS


@dataclass(slots=True)
class _Host:
    """A canary host's contact with the collector, and the history of each check that it runs."""

    contact: _Contact
    checks: dict[str | None, _CheckHistory] = field(default_factory=dict)


class UplinkFilter:
    """Follows all canaries' batches, and replaces the failures that only measured a lost uplink."""

    def __init__(self) -> None:
        self._hosts: dict[str, _Host] = {}
        self._history_count = 0
        self.centre = CutOffDetector()
        """It finds the cut-offs of the centre. ``centre.latest`` is the latest one that was proven."""

    def restore_contact(self, host: str, last_batch_at: float) -> None:
        """Record a host's last batch before this process started, unless the host is known already."""
        self._hosts.setdefault(host, _Host(_Contact(last_batch_at, last_batch_at)))

    def apply(self, batch: Batch, at: float) -> Batch:
        """Return the batch to store for one that arrived at ``at``: the same object, unless failures were replaced."""
        is_canary = batch.readings[0].series.source is Source.CANARY if batch.readings else batch.health is not None
        if not is_canary:
            return batch
        self._forget_oldest_hosts()
        host = self._hosts.get(batch.host) or self._hosts.setdefault(batch.host, _Host(_Contact(at, at)))
        silent_since = host.contact.last_batch_at
        if at - silent_since > SILENCE_SECONDS:
            # The silence that ends here may have been the centre's own cut-off. The hosts that went on reporting tell.
            still_reporting = self._reporting(silent_since + MIN_CUT_SECONDS, now=at)
            self.centre.record_return(silent_since, at, still_reporting)
        host.contact.record_batch(batch, at)
        for reading in batch.readings:
            if is_check(reading.series.operation) and reading.series.check not in host.checks:
                host.checks[reading.series.check] = _CheckHistory()
                self._history_count += 1
        if host.contact.silences or self.centre.latest:
            batch = self._replace_failures(batch, at)
        # Only the failures that remain are recorded, as evidence for judging later batches.
        self.centre.record_batch(batch, at)
        for reading in batch.readings:
            if is_check(reading.series.operation):
                host.checks[reading.series.check].record(reading)
        return batch

    def _reporting(self, at: float, now: float) -> list[str]:
        return [name for name, host in self._hosts.items() if host.contact.was_reporting(at, now)]

    def _forget_oldest_hosts(self) -> None:
        """Keep within the limits by dropping the hosts that have been silent longest, such as replaced containers."""
        while len(self._hosts) > HOSTS_MAX or self._history_count > HISTORIES_MAX:
            name = min(self._hosts, key=lambda name: self._hosts[name].contact.last_batch_at)
            self._history_count -= len(self._hosts.pop(name).checks)
            self.centre.forget(name)

    def _replace_failures(self, batch: Batch, now: float) -> Batch:
        readings: list[Reading] = []
        unobserved: list[Unobserved] = []
        changed = False
        for reading in batch.readings:
            dropped = [failure for failure in reading.failures if self._is_uplink_failure(batch.host, failure, now)]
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

    def _is_uplink_failure(self, name: str, failure: Observation, now: float) -> bool:
        """Apply the rule at the top of this module to a failure of the host ``name``, which has arrived ``now``."""
        if not is_check(failure.operation) or got_response(failure):
            return False
        host, at, check = self._hosts[name], failure.at, failure.check
        # A probe that began during the centre's cut-off may time out only after the other failures were retracted.
        if self.centre.latest and self.centre.latest.covers(name, at):
            return True
        silence = next((each for each in host.contact.silences if each.was_cut_off(at)), None)
        if silence is None:
            return False
        others = [other for other in self._hosts.values() if other is not host]
        well_inside = silence.away_from_edges(at)
        reporting = [
            other
            for other in others
            if other.contact.was_reporting(at, now) and other.contact.was_reporting(well_inside, now)
        ]
        if not reporting or _saw_failure(others, check, at):
            return False
        # If no reporting host has a result of this check, any other check of the host can show that it was cut off.
        shared_checks = (shared for other in reporting for shared in other.checks if shared in host.checks)
        return _saw_success(reporting, check, at) or any(
            _saw_success(reporting, shared, at) and not _saw_failure(others, shared, at)
            for shared in islice(shared_checks, SHARED_CHECKS_MAX)
        )


def _saw_failure(hosts: Iterable[_Host], check: str | None, at: float) -> bool:
    return any(check in host.checks and host.checks[check].was_failing(at) for host in hosts)


def _saw_success(hosts: Iterable[_Host], check: str | None, at: float) -> bool:
    return any(check in host.checks and host.checks[check].has_success_for(at) for host in hosts)


def _as_unobserved(failure: Observation) -> Unobserved:
    return Unobserved(
        check=failure.check,
        connection=failure.connection,
        operation=failure.operation,
        at=int(failure.at),
        count=1,
        reason=NO_UPLINK,
    )
