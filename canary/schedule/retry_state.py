"""The failures and the recovery that a check's retries follow, in a form that can be stored (pure)."""

import msgspec

from fivenines_core.model.page_after import RECOVERY_SECONDS

RESOLUTION_SECONDS = 1.0
"""Successes are reported by the second, so only one that starts this long after a failure is known to follow it."""
NEVER = -1e18
"""Earlier than any time. Unlike infinity, it can be stored as JSON."""


class Outage(msgspec.Struct):
    """A run of failures at one address, and the recovery from it. Times are probes' starts, except ``retry_from``.

    ``up_at`` is the first success after the latest failure, and ``recovered_at`` the first that the alarm engine can
    be sure came after that failure, because it started at least ``RESOLUTION_SECONDS`` later.
    """

    began_at: float
    retry_from: float
    """No retry starts before this."""
    failed_at: float
    """The latest failure."""
    probed_at: float
    """The latest probe, which may be a retry that has no result yet."""
    succeeded_at: float = NEVER
    up_at: float | None = None
    recovered_at: float | None = None
    is_confirmed: bool = False
    """True once a second probe has failed."""
    extra_count: int = 0
    """The extra requests that have been sent during it."""
    is_intermittent: bool = False
    """True if it began during the recovery from earlier failures."""
    recovery_seconds: float = RECOVERY_SECONDS

    @property
    def is_down(self) -> bool:
        """True if no success has followed the latest failure."""
        return self.succeeded_at <= self.failed_at

    @property
    def is_over(self) -> bool:
        """True if a second success has confirmed the recovery."""
        return self.recovered_at is not None and self.succeeded_at >= self.recovered_at + self.recovery_seconds

    def record(self, started: float, *, is_bad: bool) -> None:
        """Record a result. Probes overlap, so results may arrive in any order.

        After a failure at 10.0 s, successes at 10.3 s and 11.2 s set ``up_at`` to 10.3 and ``recovered_at`` to 11.2. If
        a probe from 10.8 s then times out, ``up_at`` moves to 11.2, and ``recovered_at`` needs a success from 11.8 on.
        """
        self.probed_at = max(self.probed_at, started)
        if is_bad:
            self.failed_at, self.is_confirmed = max(self.failed_at, started), True
        else:
            self.succeeded_at = max(self.succeeded_at, started)
        if is_bad and self.up_at is not None and started > self.up_at - RESOLUTION_SECONDS:
            self.recovered_at = None  # the alarm engine now counts from the latest success
        # Of all successes, only these are remembered. The latest failure may have made some of them worthless.
        successes = [self.recovered_at, self.succeeded_at]
        if not is_bad:
            successes.append(started)
        good_starts = [at for at in successes if at is not None and at > self.failed_at]
        self.recovered_at = min((at for at in good_starts if at >= self.failed_at + RESOLUTION_SECONDS), default=None)
        if self.up_at is None or self.up_at <= self.failed_at:
            self.up_at = min(good_starts, default=None)

    def forget_retry(self, at: float) -> None:
        """Forget a retry that will give no result, so that it is due again from ``at`` on."""
        latest_result_at = max(self.failed_at, self.succeeded_at)
        if self.probed_at > latest_result_at:
            self.probed_at = latest_result_at
            self.retry_from = at
            self.extra_count = max(0, self.extra_count - 1)

    def shifted(self, seconds: float) -> Outage:
        """Return a copy with all times moved. They are the fields whose names end in ``_at`` or ``_from``."""
        times = {name: getattr(self, name) for name in self.__struct_fields__ if name.endswith(("_at", "_from"))}
        return msgspec.structs.replace(self, **{name: at + seconds for name, at in times.items() if at is not None})


class RetryState(msgspec.Struct, frozen=True):
    """The state that a policy keeps across a restart or a change of its check.

    ``spent`` counts against ``retries``. ``result_at`` is the start of the latest probe with a result.
    """

    spent: int = 0
    paused_until: float = NEVER
    outages: tuple[tuple[str | None, Outage], ...] = ()
    result_at: float = NEVER
