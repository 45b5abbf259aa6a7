"""The objectives, windows and burn rates from which the Prometheus rules are generated (pure).

Burn rates and windows come from *The Site Reliability Workbook*, chapter 5 "Alerting on SLOs", table 5-8. It recommends
them for a 99.9 % SLO, but the factors hold for any objective, since they are fractions of its 30-day budget.
"""

from dataclasses import dataclass

OBJECTIVES = ("99.99", "99.999")
"""DynamoDB's objectives for regional and for global tables, in percent. Each gets its own file of alerts."""

GOOD = ("success",)
BAD = ("server_fault", "timeout", "unreachable", "wrong_answer")
"""The bad outcomes, as in ``fivenines_core/wire/observation.py``. ``throttled`` and ``customer_fault`` are neutral."""

SHORT_WINDOWS = ("5m", "30m", "1h")
STEPS: dict[str, str] = {"6h": "5m", "1d": "1h", "3d": "1h", "7d": "1h", "30d": "1h"}
"""Long windows, mapped to the shorter window from whose recorded counts they are summed.

Reading a month of raw samples for each series at every evaluation would cost too much. The short counts are sampled
once per step, at multiples of it, so a long window advances in steps.
"""
WINDOWS = (*SHORT_WINDOWS, *STEPS)

LEVELS: dict[str, tuple[str, ...]] = {
    "cell": ("region", "zone", "endpoint", "operation"),
    "zone": ("region", "zone"),
    "endpoint": ("region", "endpoint"),
    "operation": ("region", "operation"),
    "region": ("region",),
}
"""The labels by which each level sums its counts. The level's name is the prefix of the recorded metric."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BurnRateAlert:
    """One burn-rate alert: at ``factor`` times the allowed rate, ``share`` of a 30-day budget is spent in ``long``.

    The ``short`` window, a twelfth as long, confirms that the burn is still going on.
    """

    severity: str
    long: str
    short: str
    factor: float
    share: str


BURNS = (
    BurnRateAlert(severity="page", long="1h", short="5m", factor=14.4, share="2 %"),
    BurnRateAlert(severity="page", long="6h", short="30m", factor=6.0, share="5 %"),
    BurnRateAlert(severity="ticket", long="3d", short="6h", factor=1.0, share="10 %"),
)

FAILURES_MIN = 3
"""The minimum number of failures in the long window for an alert.

The workbook's chapter discusses low-traffic services: at 99.999 %, one failed probe of a thousand in an hour is a burn
rate of 100. The value is this project's choice; the alarm engine (`cfa`) weighs statistical evidence instead.
"""

CAUSE_FACTOR = 2
"""The factor by which a cause must exceed its best peer's failure ratio, so that chance cannot name one."""

ALERT_LEVELS = ("region", "zone", "endpoint")
"""The levels that get alerts. Cells (zone × endpoint × operation) are left to the alarm engine.

A hundred cells with two windows each would page a hundred times.
"""
EVALUATION_INTERVAL = "30s"
LONG_EVALUATION_INTERVAL = "2m"
"""The interval for windows with a one-hour step, well below Prometheus' five-minute staleness limit."""


def interval_of(window: str) -> str:
    """Return the evaluation interval of a window's recording rules."""
    return LONG_EVALUATION_INTERVAL if STEPS.get(window) == "1h" else EVALUATION_INTERVAL
