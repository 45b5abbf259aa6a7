"""Parse the setting ``window``: the time that a service's error budgets cover (pure)."""

from typing import Annotated, Any

from pydantic import BeforeValidator

from fivenines_core.io.quantities import parse_duration
from fivenines_core.model.budget_window import CALENDAR_MONTHS
from fivenines_core.model.time_units import DAY_SECONDS

ROLLING_DAYS = range(7, 91)


def parse_window(value: Any) -> str:
    """Return a window in its one spelling, such as ``28d`` for ``4 weeks``. Raises ``ValueError``."""
    text = str(value).strip().lower()
    if (unit := text.removesuffix("ly")) in CALENDAR_MONTHS:
        return unit
    problem = ValueError(f"'{value}' is no window; write 7 to 90 whole days, such as 28d, or month or quarter")
    try:
        days = parse_duration(text) / DAY_SECONDS
    except ValueError:
        raise problem from None
    if days not in ROLLING_DAYS:
        raise problem
    return f"{days:.0f}d"


Window = Annotated[str, BeforeValidator(parse_window)]
