"""Alert rules: several burn rates, each over two windows, and one for what nobody has seen (pure)."""

from decimal import Decimal
from typing import Any

from dashboards.rules.policy import ALERT_LEVELS, BURNS, CAUSE_FACTOR, EVALUATION_INTERVAL, FAILURES_MIN, LEVELS, Burn
from dashboards.rules.recording import Rule, bad, valid


def groups(objective: str) -> list[dict[str, Any]]:
    """The group of one objective (percent, as text)."""
    burns = [_burn(objective, level, burn) for level in ALERT_LEVELS for burn in BURNS]
    rules = [*burns, _unobserved(objective)]
    return [{"name": f"fivenines_alerts_{objective}", "interval": EVALUATION_INTERVAL, "rules": rules}]


def threshold(objective: str, factor: float) -> str:
    """The share of bad attempts at which ``factor`` budgets are burned in a budget's time; exact, in decimal."""
    budget = 1 - Decimal(objective) / 100
    return format((Decimal(str(factor)) * budget).normalize(), "f")


def _burn(objective: str, level: str, burn: Burn) -> Rule:
    limit = threshold(objective, burn.factor)
    shares = [f"({bad(level, window)} / {valid(level, window)}) > {limit}" for window in (burn.long, burn.short)]
    where = {"region": "region {{ $labels.region }}"}.get(level, f"{level} {{{{ $labels.{level} }}}}")
    burns = f"{shares[0]} and {shares[1]} and {bad(level, burn.long)} >= {FAILURES_MIN}"
    if level != "region":
        place = f"on (region, {level})"
        cause = f"{burns} and {place} ({_stands_out(level, burn.short, limit)})"
        burns = f'label_replace({cause}, "cause", "true", "", "") or {place} ({burns})'
    return {
        "alert": f"Fivenines{level.capitalize()}BudgetBurn",
        "expr": burns,
        "labels": {"severity": burn.severity, "objective": objective, "long_window": burn.long, "scope": level},
        "annotations": {
            "summary": f"{where}: {burn.factor:g} times the error budget of {objective} % for {burn.long}",
            "description": (
                f"More than {limit} of what canaries asked has failed over {burn.long} and over {burn.short}: "
                f"{burn.share} of a 30-day budget in {burn.long}. Share now: {{{{ $value | humanizePercentage }}}}."
            ),
        },
    }


def _stands_out(level: str, window: str, limit: str) -> str:
    """Zones or endpoints that fail beside a healthy peer. Their alerts inhibit the others (``provisioning/alertmanager.yml``).

    A dead zone burns the budget of every endpoint, and a dead endpoint that of every zone. So a zone is a cause if an endpoint
    fails from there and works from another zone. An endpoint is a cause if it fails from all zones and another endpoint works.
    """
    failed, asked = (f"sum by (region, zone, endpoint) ({count('cell', window)})" for count in (bad, valid))
    share, peers = f"{failed} / ({asked} > 0)", "region, endpoint"
    if level == "endpoint":
        share, peers = f"min by (region, endpoint) ({share})", "region"
    return f"({share} > {limit}) > on ({peers}) group_left () {CAUSE_FACTOR} * (min by ({peers}) ({share}) <= {limit})"


def _unobserved(objective: str) -> Rule:
    """A zone that was asked from once and is not now: unknown, which is not fine. It ends when canaries ask again, or after 30 days."""
    by = ", ".join(LEVELS["zone"])
    known = " or ".join(f"{valid('zone', window)} > 0" for window in ("1h", "30d"))  # the second begins after an hour
    return {
        "alert": "FiveninesZoneUnobserved",
        "expr": f"({known}) unless on ({by}) ({valid('zone', '5m')} > 0)",
        "for": "2m",
        "labels": {"severity": "ticket", "objective": objective, "scope": "zone"},
        "annotations": {
            "summary": "zone {{ $labels.zone }}: no canary has asked anything for five minutes",
            "description": "Nothing is known of this zone until its canaries ask again. If it has been given up, silence this for 30 days.",
        },
    }
