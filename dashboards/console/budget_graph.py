"""Draw how the error budget of a service or a part has burnt down day by day (pure)."""

import math

from dashboards.console import wording
from dashboards.console.graphs import Graph, gap_bands
from fivenines_core.model.budget_window import window_name
from fivenines_core.model.formatting import downtime_left, plural, roughly
from fivenines_core.model.step_graph import step_path, y_of
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.api_accounts import DEFAULT_WINDOW
from fivenines_core.wire.api_parts import PartWithOutages
from fivenines_core.wire.api_services import ServiceDetail


def title(shown: ServiceDetail | PartWithOutages) -> str:
    """Name the graph. The budget of a part always covers 30 days."""
    window = shown.window if isinstance(shown, ServiceDetail) else DEFAULT_WINDOW
    return f"Budget over {window_name(window)}"


def ticks(shown: ServiceDetail | PartWithOutages) -> tuple[str, ...]:
    """Return the labels of the graph's start, middle and end."""
    days = (shown.at - _start(shown)) / DAY_SECONDS
    if days < 2:
        return f"{roughly(shown.at - _start(shown))} ago", "", "now"
    return f"{days:.0f} days ago", f"{plural(round(days / 2), 'day')} ago", "now"


def _start(shown: ServiceDetail | PartWithOutages) -> float:
    account = shown.accounts.get("availability") if isinstance(shown, ServiceDetail) else None
    return account.start if account else shown.at - len(shown.budget_spent_seconds) * DAY_SECONDS


def build(shown: ServiceDetail | PartWithOutages) -> Graph | None:
    """Build the graph of the budget that was left after each day, or return None if there is no such budget."""
    allowed = shown.downtime_allowed_seconds
    down = shown.downtime_seconds
    # Without any success the objective is missed, however much of the budget is left.
    if not allowed or down is None or not shown.budget_spent_seconds or shown.has_only_failures:
        return None
    left = [None if spent is None else 1 - spent / allowed for spent in shown.budget_spent_seconds]
    # The axis ends at 0 %, or for an overspent budget at the next multiple of 100 % below what is left.
    floor = min(0, math.floor(1 - down / allowed))
    return Graph(
        lines={"availability": step_path(left, floor, 1.0)},
        bands=gap_bands(left),
        limit=y_of(0.0, floor, 1.0),
        axis=[f"{round(100 * ratio):,} %" for ratio in (1.0, (1 + floor) / 2, floor)],
        summary=downtime_left(down, allowed),
    )


def readings(shown: ServiceDetail | PartWithOutages, zone: str) -> list[str]:
    """Return a text for each day of the graph."""
    start = _start(shown)
    texts = []
    for day, spent in enumerate(shown.budget_spent_seconds, start=1):
        left = "no data" if spent is None else downtime_left(spent, shown.downtime_allowed_seconds or 0.0)
        texts.append(f"{wording.minute(min(shown.at, start + day * DAY_SECONDS), zone)}: {left}")
    return texts
