"""Generate the Prometheus alert rules for services, from the burn rates that the alarm engine exports (pure).

Those burn rates are relative to each service's own objective, and count real requests as well as checks. So the same
few rules serve every service, and need no change when one is added.
"""

from typing import Any

from dashboards.rules.policy import EVALUATION_INTERVAL, SERVICE_BURNS, BurnRateAlert
from dashboards.rules.recording import Rule

BURN_RATE_METRICS = {
    "availability": "cfa_service_window_burn_rate",
    "latency": "cfa_service_latency_window_burn_rate",
}
BRIDGED_GAP = "10m"
"""For how long a burn rate stays valid once it is absent, so that a restart of the alarm engine resolves no alert."""


def groups() -> list[dict[str, Any]]:
    """Return the one group of alert rules for all services."""
    rules = [_burn_rule(account, burn) for account in BURN_RATE_METRICS for burn in SERVICE_BURNS]
    return [{"name": "fivenines_services", "interval": EVALUATION_INTERVAL, "rules": rules}]


def alert_name(account: str) -> str:
    """Return the name of the alert for ``availability`` or ``latency``.

    It does not end in ``BudgetBurn``, because the inhibition rules for those alerts do not tell services apart.
    """
    return f"FiveninesService{account.capitalize()}Burn"


def _burn_rule(account: str, burn: BurnRateAlert) -> Rule:
    conditions = [f"{_burn_rate(account, window)} >= {burn.factor:g}" for window in (burn.long, burn.short)]
    return {
        "alert": alert_name(account),
        "expr": " and ".join(conditions),
        "labels": {"severity": burn.severity, "long_window": burn.long, "scope": "service"},
        "annotations": {
            "summary": f"{{{{ $labels.service }}}} spends its {account} budget too fast",
            "description": (
                f"Its burn rate is at least {burn.factor:g} over both {burn.long} and {burn.short}. "
                f'Over {burn.long} it is {{{{ $value | printf "%.1f" }}}}.'
            ),
        },
    }


def _burn_rate(account: str, window: str) -> str:
    """Return PromQL for each service's burn rate. The two alarm engines of a pair give one series, and so one alert."""
    series = f'{BURN_RATE_METRICS[account]}{{window="{window}"}}'
    return f"max by (region, service) (last_over_time({series}[{BRIDGED_GAP}]))"
