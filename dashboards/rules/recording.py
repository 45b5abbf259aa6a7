"""Generate Prometheus recording rules for the canaries' probe counts and availability over rolling windows (pure).

Valid probes are the good and the bad ones together, without neutral outcomes such as throttling. Counts are recorded at
several levels of grouping. The finest is the cell (one zone, endpoint and operation), and the widest is the region.
Only counts are ever summed. Each ratio is computed from the counts of its own level and window, never from other
ratios.
"""

from typing import Any

from dashboards.rules.policy import BAD, GOOD, LEVELS, STEPS, WINDOWS, interval_of

type Rule = dict[str, Any]
ATTEMPTS = "canary_probe_attempts_total"
SELECTED = 'vantage="canary", recused="false"'
"""Selects the collector's merged canary results, without those of untrusted (``recused``) hosts."""


def bad(level: str, window: str) -> str:
    """Return the name of the recorded count of bad attempts."""
    return f"{level}:canary_probe_bad:increase{window}"


def valid(level: str, window: str) -> str:
    """Return the name of the recorded count of good and bad attempts."""
    return f"{level}:canary_probe_valid:increase{window}"


def availability(level: str, window: str) -> str:
    """Return the name of the recorded availability ratio."""
    return f"{level}:canary_probe_availability:ratio{window}"


def groups() -> list[dict[str, Any]]:
    """Return one rule group per window, so that its rules run in order: counts by cell, then by level, then ratios."""
    return [
        {"name": f"fivenines_availability_{window}", "interval": interval_of(window), "rules": _window_rules(window)}
        for window in WINDOWS
    ]


def _window_rules(window: str) -> list[Rule]:
    rules = _cell_rules(window)
    for level, labels in LEVELS.items():
        if level != "cell":
            by = ", ".join(labels)
            rules += [
                {"record": valid(level, window), "expr": f"sum by ({by}) ({valid('cell', window)})"},
                {"record": bad(level, window), "expr": f"sum by ({by}) ({bad('cell', window)})"},
            ]
    for level in LEVELS:
        quotient = f"1 - {bad(level, window)} / ({valid(level, window)} > 0)"
        rules.append({"record": availability(level, window), "expr": quotient})
    return rules


def _cell_rules(window: str) -> list[Rule]:
    """Return the per-cell count rules. A probed cell without failures records zero; an unprobed one nothing."""
    if step := STEPS.get(window):
        return [
            {"record": name("cell", window), "expr": f"sum_over_time({name('cell', step)}[{window}:{step}])"}
            for name in (valid, bad)
        ]
    valid_count = _increase((*GOOD, *BAD), window)
    return [
        {"record": valid("cell", window), "expr": valid_count},
        {"record": bad("cell", window), "expr": f"{_increase(BAD, window)} or 0 * {valid_count}"},
    ]


def _increase(outcomes: tuple[str, ...], window: str) -> str:
    by = ", ".join(LEVELS["cell"])
    return f'sum by ({by}) (increase({ATTEMPTS}{{{SELECTED}, outcome=~"{"|".join(outcomes)}"}}[{window}]))'
