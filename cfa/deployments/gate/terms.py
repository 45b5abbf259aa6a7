"""The gate's defaults and its way to write a ratio, which the command uses without importing numpy (pure)."""

BAKE_SECONDS = 120.0
TOLERANCE = 0.05


def percent(ratio: float) -> str:
    """Format a ratio like ``4.31 %``."""
    return f"{100 * ratio:.3g} %"
