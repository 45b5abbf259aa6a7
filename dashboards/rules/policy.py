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
"""The levels of grouping, with the labels by which each sums its counts. ``cell`` is the finest level.

The level's name is the prefix of the recorded metric.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class BurnRateAlert:
    """The parameters of one burn-rate alert.

    The alert fires when failures occur at ``factor`` times the allowed rate over the window ``long``. By then they have
    spent ``share`` of the 30-day error budget. The ``short`` window, a twelfth as long, confirms that the failures are
    still going on.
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

SERVICE_BURNS = (*BURNS, BurnRateAlert(severity="ticket", long="1d", short="2h", factor=3.0, share="10 %"))
"""The alerts for services, which are those of the alarm engine's ``burn_rate_rules: builtin``."""

FAILURES_MIN = 3
"""The minimum number of failures in the long window for an alert.

Without a minimum, low traffic would cause false alerts: at 99.999 %, one failed probe of a thousand in an hour is a
burn rate of 100. The workbook discusses this problem, but the value is this project's choice. The alarm engine (`cfa`)
does not use it, and weighs statistical evidence instead.
"""

CAUSE_FACTOR = 2
"""The margin for labelling a zone or endpoint as the cause of an outage.

Its failure ratio must exceed that of its healthiest peer by this factor, so that chance alone cannot single it out.
"""

ALERT_LEVELS = ("region", "zone", "endpoint")
"""The levels that get alerts. Cells (zone × endpoint × operation) are left to the alarm engine.

With alerts per cell, one outage could send a hundred pages.
"""
EVALUATION_INTERVAL = "30s"
LONG_EVALUATION_INTERVAL = "2m"
"""The interval for windows with a one-hour step, well below Prometheus' five-minute staleness limit."""


def interval_of(window: str) -> str:
    """Return the evaluation interval of a window's recording rules."""
    return LONG_EVALUATION_INTERVAL if STEPS.get(window) == "1h" else EVALUATION_INTERVAL
