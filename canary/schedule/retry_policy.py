"""Decide when one canary host sends extra requests for one check, in addition to its planned probes (pure).

A check may run only once an hour, and one failure proves nothing. So each address that fails is retried:

1. a quarter of a second after the first failure ended, to confirm it;
2. just after each moment at which the service may page;
3. in between and afterwards with a back-off of at most 30 s, to see the recovery;
4. after a good result, a second after the last failure and again 10 s later, to confirm the recovery;
5. for 10 s after a failure that interrupts a recovery, up to twice a second, to measure an intermittent fault.

Two limits apply, and checks share neither with each other. The setting ``retries`` is an allowance of extra requests
that each planned probe renews. There is also a rate limit, of which a less important request must leave a *reserve*
unspent, so that the retries which decide a page are never held back.

To drive a :class:`RetryPolicy`, pass it every result with ``record_result``, and call ``due`` at the time that
``next_due`` returns. All times are seconds on one monotonic clock.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple

from canary.schedule.retry_state import NEVER, RESOLUTION_SECONDS, Outage, RetryState
from fivenines_core.model.page_after import RECOVERY_SECONDS
from fivenines_core.model.time_units import MINUTE_SECONDS
from fivenines_core.wire.feed_time import SET_BACK_SECONDS

CONFIRM_DELAY_SECONDS = 0.25
PAGE_MARGIN_SECONDS = 0.02
"""A retry starts this long after a wait ends, so that rounding cannot place it before."""
RETURNING_OUTAGE_SECONDS = 120.0
"""An outage that returns soon after it was resolved pages again after this time."""
MIN_BACKOFF_SECONDS, MAX_BACKOFF_SECONDS = 3.0, 30.0
INTERMITTENT_SECONDS, INTERMITTENT_GAP_SECONDS = 10.0, 0.5
SINGLE_FAILURE_RETRIES = 3
"""The limit of extra requests after a failure that no second failure has confirmed."""
WRITING_RETRIES = 2
"""The default of ``retries`` for a check that may write."""
ESSENTIAL_RETRIES = 2
"""No check spends these last ones of its ``retries`` on backing off, or on measuring an intermittent fault."""
MIN_BACKOFF_GROWTH, MAX_BACKOFF_GROWTH = 0.25, 1.0
"""A gap of the back-off is this fraction of the outage's age. With 1.0, the gaps double."""

RATE_FACTOR = 10
"""With its extra requests, a check may send this many times its planned rate, or ``MIN_PER_MINUTE`` if that is more."""
MIN_PER_MINUTE = 10
MAX_PER_SECOND = 4

NO_RESERVE, PAGE_RESERVE, BACKOFF_RESERVE, RELATED_RESERVE = 0, 3, 5, 6
"""The requests per minute that a request must leave unspent, from the most important kind to the least.

``PAGE_RESERVE`` leaves three to confirm a failure and page. ``BACKOFF_RESERVE`` leaves two more, to confirm the
recovery. ``RELATED_RESERVE`` is for probes prompted by a related check, and for samples of an intermittent fault.
"""
RELATED_GAP_SECONDS = 10.0
"""The least time between two probes of a check that the failures of related checks prompt."""
REQUEST_EXPIRY_SECONDS = 10.0
MAX_RESOLVED_ADDRESSES = 16
UNWATCHED_INTERVALS = 3
"""After this many intervals without a result, the alarm engine counts a failure as the start of another outage."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RetrySettings:
    """The facts about a check that its retries depend on.

    Each of ``address_count`` addresses has a planned probe every ``interval_seconds``. ``waits`` are the values of
    ``page_after`` that may be in force. ``retries`` limits the extra requests per planned probe; None means two for a
    check that ``may_write``, and otherwise only the rate limit. Unless ``is_enabled``, failures are not retried.
    """

    interval_seconds: float
    waits: tuple[float, ...]
    address_count: int = 1
    may_write: bool = False
    retries: int | None = None
    is_enabled: bool = True

    @property
    def max_per_minute(self) -> int:
        """The limit of all requests in any minute, planned or not."""
        return max(MIN_PER_MINUTE, int(RATE_FACTOR * MINUTE_SECONDS * self.address_count / self.interval_seconds))

    def planned_within(self, seconds: float) -> int:
        """Return the largest number of planned probes that start within a span of this length."""
        return math.ceil(seconds * self.address_count / self.interval_seconds)


class Trigger(Enum):
    """The reason for an extra request, other than the check's own failure."""

    NEW_CHECK = "new_check"
    UNWATCHED = "unwatched"
    """The canary was away, or a probe gave no result."""
    OTHER_LOCATION = "other_location"
    RELATED_CHECK = "related_check"
    """A check at the same address has failed, or one of a service that needs this check's service."""


_INSTEAD_OF_PLANNED = (Trigger.NEW_CHECK, Trigger.UNWATCHED)
"""The triggers whose request stands in for a planned probe that has not happened yet, or gave no result."""


class _Candidate(NamedTuple):
    """An extra request that is wanted from ``at`` until ``expires``. ``trigger`` is None for a retry."""

    at: float
    reserve: int
    address: str | None
    trigger: Trigger | None = None
    expires: float = math.inf


class _RateLimit:
    """Limits extra requests per second and per minute, leaving room for the planned probes."""

    def __init__(self, settings: RetrySettings) -> None:
        self.per_minute = settings.max_per_minute - settings.planned_within(MINUTE_SECONDS)
        self._per_second = MAX_PER_SECOND - settings.planned_within(1.0)
        self._starts: list[float] = []

    def free_at(self, reserve: int) -> float:
        """Return the earliest time at which a request leaves ``reserve`` of the minute's limit unspent."""
        return max(self._free_at(self._per_second, 1.0), self._free_at(self.per_minute - reserve, MINUTE_SECONDS))

    def _free_at(self, limit: int, seconds: float) -> float:
        if limit <= 0:
            return math.inf
        if len(self._starts) < limit:
            return -math.inf
        # There is room again once the oldest of the last ``limit`` requests is more than ``seconds`` old.
        return self._starts[-limit] + seconds + PAGE_MARGIN_SECONDS

    def spend(self, at: float) -> None:
        self._starts = [*(start for start in self._starts if at - start <= MINUTE_SECONDS + 1.0), at]


class RetryPolicy:
    """The extra requests of one check on one host. An address of None stands for whichever is next in rotation."""

    def __init__(self, settings: RetrySettings) -> None:
        self.settings = settings
        self._limit = _RateLimit(settings)
        default_retries = WRITING_RETRIES if settings.may_write else math.inf
        self._retries = default_retries if settings.retries is None else settings.retries
        self._spent = 0
        """The extra requests since the latest planned probe."""
        self._outages: dict[str | None, Outage] = {}
        self._requests: dict[str | None, _Candidate] = {}
        """The waiting requests that have a ``Trigger``, by address. Retries are worked out from ``_outages`` instead."""
        self._paused_until = self._related_request_at = self._result_at = NEVER
        self._planned_address: str | None = None
        self._is_rotating = False
        """True if the host name resolves to several addresses, which then share the planned probes."""

    @property
    def is_idle(self) -> bool:
        """True if no address is failing or recovering, and no extra request is waiting."""
        return not self._outages and not self._requests

    @property
    def _retries_left(self) -> float:
        return self._retries - self._spent

    def state(self, at: float) -> RetryState | None:
        """Return what the check's next policy must know after a restart or a reload, or None if it can start afresh."""
        spent = self._spent if self._retries < math.inf else 0
        # After a restart, a check that writes is probed at once only if ``result_at`` shows that it missed a planned
        # probe. A frequent one can simply wait for its next.
        is_rare_write = self.settings.may_write and not self._is_planned_every(RECOVERY_SECONDS)
        if spent or self._outages or self._paused_until > at or is_rare_write:
            return RetryState(spent, self._paused_until, tuple(self._outages.items()), self._result_at)
        return None

    def resume(self, state: RetryState, shift: float = 0.0) -> None:
        """Go on from another policy's state.

        After a restart, the state's times are on the earlier run's monotonic clock. Adding ``shift`` converts them.
        """
        self._spent, self._paused_until = state.spent, state.paused_until + shift
        self._result_at = state.result_at + shift
        if self.settings.is_enabled:
            self._outages = {address: outage.shifted(shift) for address, outage in state.outages}

    def repeat_unfinished(self, at: float) -> None:
        """Repeat the retries that have no result yet, because none will come."""
        for outage in self._outages.values():
            outage.forget_retry(at)

    def record_clock_set_back(self) -> None:
        """Delay the probes that confirm a recovery, because the system clock has been set back.

        The alarm engine overlooks up to ``SET_BACK_SECONDS`` of such a step. The confirming success would then seem to
        have come too early, and the engine would wait for another.
        """
        for outage in self._outages.values():
            if not outage.is_down:
                outage.recovery_seconds = RECOVERY_SECONDS + SET_BACK_SECONDS

    def confirms_recovery_since(self, address: str | None, started: float) -> float | None:
        """Return when the address came up again, if a probe at ``started`` is late enough to confirm its recovery."""
        outage = self._outages.get(address) or self._outages.get(None)
        if outage is None or outage.up_at is None or started < outage.up_at + RECOVERY_SECONDS - RESOLUTION_SECONDS:
            return None
        return outage.up_at

    def record_result(
        self,
        address: str | None,
        *,
        is_bad: bool,
        started: float,
        ended: float,
        is_planned: bool,
        aimed_at: str | None = None,
    ) -> bool:
        """Record the result of any probe, and return True if it is a first failure.

        ``aimed_at`` is the address that ``due`` named, which the host name may no longer resolve to.
        """
        self._result_at = max(self._result_at, started)
        if is_planned:
            self._record_planned(address)
        address = self._match_outage(address, aimed_at)
        outage = self._outages.get(address)
        max_unwatched_seconds = UNWATCHED_INTERVALS * self.settings.interval_seconds
        if is_bad and outage and started - max(outage.failed_at, outage.succeeded_at) > max_unwatched_seconds:
            del self._outages[address]
            outage = None
        # A failure during a recovery begins a new outage too, but not the late result of a probe from before it.
        is_during_recovery = outage is not None and not outage.is_down and started > outage.succeeded_at
        if is_bad and (outage is None or is_during_recovery):
            self._begin_outage(address, started, ended)
            is_first_failure = outage is None
            return is_first_failure and self.settings.is_enabled
        if outage is not None:
            outage.record(started, is_bad=is_bad)
            if outage.is_over:
                del self._outages[address]
        return False

    def record_no_result(self, aimed_at: str | None, at: float, *, was_sent: bool = True) -> None:
        """Record that an extra request gave no result, through the canary's own fault. One that was not sent is free."""
        if not was_sent:
            self._spent = max(0, self._spent - 1)
        if outage := self._outages.get(aimed_at):
            outage.forget_retry(at + RESOLUTION_SECONDS)

    def record_lost_planned(self) -> None:
        """Record that a planned probe gave no result. Like any planned probe, it renews the allowance of retries."""
        self._spent = 0

    def pause(self, until: float) -> None:
        """Send no extra request before ``until``, because the service asked for that."""
        self._paused_until = max(self._paused_until, until)

    def request(self, trigger: Trigger, address: str | None, at: float) -> None:
        """Ask for one extra request at ``at``.

        A request that replaces a planned probe stays wanted until it is sent or a planned probe has a result. Any other
        expires if the limits hold it back for ``REQUEST_EXPIRY_SECONDS``.
        """
        if trigger in _INSTEAD_OF_PLANNED:
            if trigger is Trigger.NEW_CHECK or self._retries_left > 0:
                self._requests[address] = _Candidate(at, PAGE_RESERVE, address, trigger)
            return
        # An address that is down is being retried already.
        if any(outage.is_down and address in (None, known) for known, outage in self._outages.items()):
            return
        reserve = PAGE_RESERVE
        if trigger is Trigger.RELATED_CHECK:
            if self.settings.may_write or at - self._related_request_at < RELATED_GAP_SECONDS:
                return
            self._related_request_at = at
            reserve = RELATED_RESERVE
        self._drop_expired_requests(at)
        candidate = _Candidate(at, reserve, address, trigger, at + REQUEST_EXPIRY_SECONDS)
        if self._allowed_at(candidate) < math.inf:
            self._requests[address] = candidate

    def next_due(self) -> float:
        """Return the time of the next extra request, which may have passed; infinite if none is wanted."""
        return min(map(self._allowed_at, self._candidates()), default=math.inf)

    def due(self, at: float) -> tuple[str | None, ...]:
        """Return the addresses to probe now, and count those requests as sent."""
        self._drop_expired_requests(at)
        addresses: list[str | None] = []
        while ready := [candidate for candidate in self._candidates() if self._allowed_at(candidate) <= at]:
            chosen = min(ready, key=lambda candidate: (candidate.reserve, candidate.at))
            self._record_start(chosen, at)
            addresses.append(chosen.address)
        return tuple(addresses)

    def _drop_expired_requests(self, at: float) -> None:
        self._requests = {address: request for address, request in self._requests.items() if request.expires >= at}

    def _record_planned(self, address: str | None) -> None:
        """Renew the allowance of retries, drop the requests that stood in for this probe, and notice a rotation."""
        self._spent = 0
        for known in (address, None):
            if known in self._requests and self._requests[known].trigger in _INSTEAD_OF_PLANNED:
                del self._requests[known]
        # If a check with one host name reaches another address than last time, the name resolves to several.
        if address is not None and self.settings.address_count == 1:
            self._is_rotating = self._planned_address not in (None, address)
            self._planned_address = address

    def _match_outage(self, address: str | None, aimed_at: str | None) -> str | None:
        """Return the address under which a result counts, following a host name that moves or does not resolve."""
        if address is None:  # the lookup failed, which continues the outage that was being retried, or else the first
            return aimed_at if aimed_at in self._outages else next(iter(self._outages), None)
        # An outage of an address that the name no longer has, or of the DNS lookup (None), moves to this address.
        for previous in (aimed_at, None):
            if previous != address and previous in self._outages:
                moved = self._outages.pop(previous)
                self._outages.setdefault(address, moved)  # an outage that the address has already takes precedence
        return address

    def _begin_outage(self, address: str | None, started: float, ended: float) -> None:
        if not self.settings.is_enabled:
            return
        is_intermittent = self._outages.pop(address, None) is not None
        self._requests.pop(address, None)
        if len(self._outages) >= max(MAX_RESOLVED_ADDRESSES, self.settings.address_count):
            del self._outages[min(self._outages, key=lambda known: self._outages[known].failed_at)]
        self._outages[address] = Outage(
            began_at=started,
            retry_from=ended + CONFIRM_DELAY_SECONDS,
            failed_at=started,
            probed_at=started,
            is_intermittent=is_intermittent,
        )

    def _record_start(self, candidate: _Candidate, at: float) -> None:
        self._limit.spend(at)
        self._requests.pop(candidate.address, None)
        # A new check's first probe stands for a planned one, and so renews the allowance of retries.
        self._spent = 0 if candidate.trigger is Trigger.NEW_CHECK else self._spent + 1
        if outage := self._outages.get(candidate.address):
            outage.probed_at = max(outage.probed_at, at)
            outage.extra_count += 1

    def _allowed_at(self, candidate: _Candidate) -> float:
        """Return the earliest time at which all limits allow the request; infinite if they do not before it expires."""
        if self._retries_left <= 0 and candidate.trigger is not Trigger.NEW_CHECK:
            return math.inf
        at = max(candidate.at, self._paused_until, self._limit.free_at(candidate.reserve))
        return at if at <= candidate.expires else math.inf

    def _candidates(self) -> Iterator[_Candidate]:
        """Yield the extra requests that are wanted, whether or not the rate limit allows them."""
        paging_address, paging_outage = self._outage_that_may_page()
        if paging_outage is not None and self._retries_left == 1:
            # Spent any earlier, the last retry could leave the page to a planned probe that is far away.
            yield from (each for each in self._requests.values() if each.trigger is Trigger.NEW_CHECK)
            yield _Candidate(self._last_retry_at(paging_outage), NO_RESERVE, paging_address)
            return
        yield from self._requests.values()
        for address, outage in self._outages.items():
            is_single_failure = not outage.is_confirmed and not outage.is_intermittent
            if is_single_failure and outage.extra_count >= SINGLE_FAILURE_RETRIES:
                continue
            # One address is enough to page, so the others must leave the reserve to it.
            min_reserve = NO_RESERVE if paging_outage is None or outage is paging_outage else PAGE_RESERVE
            retries = self._while_down(outage) if outage.is_down else self._while_recovering(outage)
            for at, reserve in retries:
                yield _Candidate(max(at, outage.retry_from), max(reserve, min_reserve), address)
            if outage.is_intermittent and self._retries_left > ESSENTIAL_RETRIES:
                yield from self._while_intermittent(outage, address)

    def _outage_that_may_page(self) -> tuple[str | None, Outage | None]:
        """Return the first address that is down and still has a moment ahead at which it may page, with its outage."""
        for address, outage in self._outages.items():
            if outage.is_down and self._next_page_moment(outage, self.settings.waits):
                return address, outage
        return None, None

    def _last_retry_at(self, outage: Outage) -> float:
        """Return when to spend the last of ``retries``: at a moment at which its failure would page."""
        waits = self.settings.waits
        if self.settings.interval_seconds > MINUTE_SECONDS:
            # A rare check saves it for the longest wait, after which it can page whichever wait is in force.
            waits = (max(waits),)
        moment = self._next_page_moment(outage, waits)
        return max(moment, outage.retry_from) if moment else outage.retry_from

    def _while_down(self, outage: Outage) -> Iterator[tuple[float, int]]:
        """Yield the time and the reserve of each retry that a failing address is waiting for."""
        # The retry that confirms the first failure, unless another probe has started since that.
        if not outage.is_confirmed and outage.probed_at <= outage.began_at:
            yield outage.retry_from, NO_RESERVE
        # The retry whose failure may page.
        waits = (*self.settings.waits, RETURNING_OUTAGE_SECONDS)
        if (moment := self._next_page_moment(outage, waits)) is not None:
            yield moment, NO_RESERVE
        if self._retries_left <= ESSENTIAL_RETRIES:
            return
        # The back-off. Its longest gap leaves no reserve, so that it still applies when the shorter ones are held back.
        if not self._is_planned_every(MAX_BACKOFF_SECONDS):
            yield outage.probed_at + MAX_BACKOFF_SECONDS, NO_RESERVE
        # The gaps double for a rare check, and grow more slowly where the rate limit has room.
        growth = min(MAX_BACKOFF_GROWTH, max(MIN_BACKOFF_GROWTH, MIN_PER_MINUTE / self._limit.per_minute))
        gap = max(MIN_BACKOFF_SECONDS, (outage.probed_at - outage.began_at) * growth)
        if outage.is_confirmed and gap < MAX_BACKOFF_SECONDS and not self._is_planned_every(gap):
            yield outage.probed_at + gap, BACKOFF_RESERVE

    def _while_intermittent(self, outage: Outage, address: str | None) -> Iterator[_Candidate]:
        """Yield the next retry that samples an intermittent fault. These use at most half of the rate limit."""
        gap_at_half_the_limit = 2 * MINUTE_SECONDS / self._limit.per_minute
        at = outage.probed_at + max(INTERMITTENT_GAP_SECONDS, gap_at_half_the_limit)
        if at <= (until := outage.began_at + INTERMITTENT_SECONDS):
            yield _Candidate(max(at, outage.retry_from), RELATED_RESERVE, address, expires=until)

    def _while_recovering(self, outage: Outage) -> Iterator[tuple[float, int]]:
        """Yield the time and the reserve of the retry that confirms a recovery, unless it is already under way."""
        # Results are reported by the second. So a recovery counts only from a success that starts a second after the
        # last failure, which sets ``recovered_at``. Another success must then confirm it.
        if outage.recovered_at is None:
            at = outage.failed_at + RESOLUTION_SECONDS
        else:
            at = outage.recovered_at + outage.recovery_seconds
        if outage.probed_at < at and not self._is_planned_every(RESOLUTION_SECONDS):
            yield at + PAGE_MARGIN_SECONDS, PAGE_RESERVE

    @staticmethod
    def _next_page_moment(outage: Outage, waits: tuple[float, ...]) -> float | None:
        """Return the earliest end of a wait that is later than the latest probe's start, or None if there is none.

        With waits of 10 s and 60 s, that is 10 s into the outage. Once a probe has started after that, it is 60 s.
        """
        moments = (outage.began_at + wait + PAGE_MARGIN_SECONDS for wait in waits)
        return min((moment for moment in moments if moment > outage.probed_at), default=None)

    def _is_planned_every(self, seconds: float) -> bool:
        """Return True if the planned probes alone reach each address at least this often."""
        return not self._is_rotating and self.settings.interval_seconds <= seconds
