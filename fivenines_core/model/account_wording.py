"""Word the account of an objective the same way in the console and the terminal (pure)."""

from fivenines_core.model.budget_window import window_adjective
from fivenines_core.model.formatting import budget_left, downtime_left, duration, objective_percent, roughly
from fivenines_core.wire.api_accounts import Account


def objective_text(account: Account) -> str:
    """Return ``99.9 %``, or for latency ``99 % within 300 ms``."""
    target = objective_percent(account.objective)
    return target if account.limit_ms is None else f"{target} within {account.limit_ms:,g} ms"


def left_text(account: Account) -> str:
    """Return ``3 min 25 s left`` for a budget in time, and ``61 % left`` for any other."""
    if account.remaining is None:
        return "unknown"
    if account.unit == "seconds":
        return downtime_left(account.spent or 0.0, account.allowed or 0.0)
    return budget_left(account.remaining)


def budget_text(account: Account) -> str:
    """Return ``30-day budget of 43 min 12 s: 3 min left``, or ``Monthly budget of 120 slow requests: 61 % left``."""
    if account.remaining is None or account.allowed is None:
        return "Budget unknown"
    if account.unit == "seconds":
        size = duration(account.allowed)
    else:
        size = f"{account.allowed:,.0f} {'failed' if account.limit_ms is None else 'slow'} {account.unit}"
    return f"{window_adjective(account.window).capitalize()} budget of {size}: {left_text(account)}"


def burn_text(account: Account) -> str:
    """Return the last hour's burn rate, such as ``0.4×`` or ``1,250×``."""
    rate = account.burn_rate
    if rate is None:
        return "–"
    if 0 < rate < 0.05:
        return "<0.1×"
    return f"{round(rate, 1):g}×" if rate < 100 else f"{rate:,.0f}×"


def outlook_text(account: Account, now: float) -> str:
    """Say when a budget will be gone at the last hour's rate, or back; "" if neither is in sight."""
    if account.back_at is not None:
        return f"back in {roughly(account.back_at - now)}"
    return "" if account.gone_at is None else f"gone in {roughly(account.gone_at - now)}"


def basis_text(account: Account, now: float) -> str:
    """Say what a latency account has counted, since when, and by which bound if that is not the limit."""
    if account.counted_since is not None and account.counted_since > now:
        return f"The limit is new, and is counted from the next five-minute interval, in {roughly(account.counted_since - now)}"
    if account.spent is None:
        return "No response with a duration has been counted yet"
    counted = "probes" if account.unit == "probes" else f"requests at the {account.source}"
    text = f"{account.spent:,.0f} of {account.successes:,} successful {counted} were slow"
    if account.counted_since is not None:
        text += f" in the last {roughly(now - account.counted_since)}"
    if account.bound_ms is None or account.limit_ms is None:
        return text
    if account.bound_ms < account.limit_ms:
        return f"No request can count as slow, because the histogram ends at {account.bound_ms:,g} ms"
    return f"{text}; the histogram has no bound at the limit, so only those over {account.bound_ms:,g} ms count"
