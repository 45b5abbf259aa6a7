"""Say by which bound of a histogram a service's slow requests are really counted (pure)."""

from copy import replace

from cfa.engine.evaluator import Evaluator
from fivenines_core.wire.api_accounts import Account
from fivenines_core.wire.series import PUSHED_DOUBT_SECONDS
from fivenines_core.wire.traffic import SOURCE_OF_ROLE

type SlowBounds = dict[tuple[str, str], float]
"""The bounds in milliseconds that stand in for a limit, by service and source."""


def slow_bounds(evaluator: Evaluator, at: float) -> SlowBounds:
    """Return the bounds that the collector has reported."""
    bounds: SlowBounds = {}
    for state in evaluator.servers.targets.values():
        if state.slow_bound_ms and state.role in SOURCE_OF_ROLE:
            bounds[state.service, SOURCE_OF_ROLE[state.role]] = state.slow_bound_ms
    for name, state in evaluator.servers.pushed.items():
        if state.slow_bound_ms and at - state.at < PUSHED_DOUBT_SECONDS:
            service, _, source = name.partition("/")
            bounds[service, source] = state.slow_bound_ms
    return bounds


def with_bound(account: Account, service: str, bounds: SlowBounds) -> Account:
    """Return a latency account with its bound. A histogram that ends below the limit measures nothing."""
    bound_ms = bounds.get((service, account.source or ""))
    if bound_ms is None or account.limit_ms is None:
        return account
    return replace(account, bound_ms=bound_ms, is_measured=account.is_measured and bound_ms > account.limit_ms)
