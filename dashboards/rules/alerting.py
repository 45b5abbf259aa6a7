"""Generate Prometheus alert rules: multi-window burn-rate alerts, and one for zones no longer probed (pure).

A burn-rate alert fires when probes fail several times as often as the objective allows, over both a long and a short
window. For example, at 99.99 % a burn rate of 14.4 means that 0.144 % of probes fail. There are alerts for each level
of grouping: region, zone and endpoint.
"""

from decimal import Decimal
from typing import Any

from dashboards.rules.policy import (
    ALERT_LEVELS,
    BURNS,
    CAUSE_FACTOR,
    EVALUATION_INTERVAL,
    FAILURES_MIN,
    LEVELS,
    BurnRateAlert,
)
from dashboards.rules.recording import Rule, bad, valid


def groups(objective: str) -> list[dict[str, Any]]:
    """Return the alert rule group for one objective, given as a percentage in text form."""
    burns = [_burn_rule(objective, level, burn) for level in ALERT_LEVELS for burn in BURNS]
    rules = [*burns, _unobserved_rule(objective)]
    return [{"name": f"fivenines_alerts_{objective}", "interval": EVALUATION_INTERVAL, "rules": rules}]


def threshold(objective: str, factor: float) -> str:
    """Return the failure ratio at which the error budget burns ``factor`` times too fast, as an exact decimal."""
    budget = 1 - Decimal(objective) / 100
    return format((Decimal(str(factor)) * budget).normalize(), "f")


def _burn_rule(objective: str, level: str, burn: BurnRateAlert) -> Rule:
    limit = threshold(objective, burn.factor)
    conditions = [f"({bad(level, window)} / {valid(level, window)}) > {limit}" for window in (burn.long, burn.short)]
    subject = level + " {{ $labels." + level + " }}"
    expression = f"{conditions[0]} and {conditions[1]} and {bad(level, burn.long)} >= {FAILURES_MIN}"
    if level != "region":
        # This does not change which alerts fire. It adds the label cause="true" to those that are the cause.
        matching = f"on (region, {level})"
        cause = f"{expression} and {matching} ({_is_cause_expression(level, burn.short, limit)})"
        expression = f'label_replace({cause}, "cause", "true", "", "") or {matching} ({expression})'
    return {
        "alert": f"Fivenines{level.capitalize()}BudgetBurn",
        "expr": expression,
        "labels": {"severity": burn.severity, "objective": objective, "long_window": burn.long, "scope": level},
        "annotations": {
            "summary": f"{subject}: {burn.factor:g} times the error budget of {objective} % for {burn.long}",
            "description": (
                f"More than {limit} of the canaries' probes failed over {burn.long} and over {burn.short}: "
                f"{burn.share} of a 30-day budget in {burn.long}. Share now: {{{{ $value | humanizePercentage }}}}."
            ),
        },
    }


def _is_cause_expression(level: str, window: str, limit: str) -> str:
    """Return PromQL for the zones or endpoints that are the cause of failures, rather than merely affected.

    A dead zone burns the budget of every endpoint, and a dead endpoint burns the budget of every zone. To avoid a flood
    of pages, the alert of the cause inhibits the others (``provisioning/alertmanager.yml``). A zone is a cause if an
    endpoint fails from there and works from another zone. An endpoint is a cause if it fails from all zones and another
    endpoint works.
    """
    failed = f"sum by (region, zone, endpoint) ({bad('cell', window)})"
    attempted = f"sum by (region, zone, endpoint) ({valid('cell', window)})"
    ratio = f"{failed} / ({attempted} > 0)"
    if level == "endpoint":
        # An endpoint is judged by its best zone, and its peers are the endpoints of the region.
        ratio = f"min by (region, endpoint) ({ratio})"
        peers = "region"
    else:
        # A zone is judged at each endpoint, and its peers are the zones that probe the same endpoint.
        peers = "region, endpoint"
    over_limit = f"({ratio} > {limit})"
    best_peer_within_limit = f"(min by ({peers}) ({ratio}) <= {limit})"
    # A cause is over the limit, and more than CAUSE_FACTOR times as bad as its best peer, which is within the limit.
    return f"{over_limit} > on ({peers}) group_left () {CAUSE_FACTOR} * {best_peer_within_limit}"


def _unobserved_rule(objective: str) -> Rule:
    """Return the alert for a zone whose canaries have stopped probing. It ends when they resume, or after 30 days."""
    by = ", ".join(LEVELS["zone"])
    # The window of 30 days has data only after an hour.
    had_probes = " or ".join(f"{valid('zone', window)} > 0" for window in ("1h", "30d"))
    return {
        "alert": "FiveninesZoneUnobserved",
        "expr": f"({had_probes}) unless on ({by}) ({valid('zone', '5m')} > 0)",
        "for": "2m",
        "labels": {"severity": "ticket", "objective": objective, "scope": "zone"},
        "annotations": {
            "summary": "zone {{ $labels.zone }}: no canary has sent a probe for five minutes",
            "description": "Nothing is known of this zone until its canaries probe again. If it has been retired, silence this for 30 days.",
        },
    }
