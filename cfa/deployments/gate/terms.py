"""The gate's defaults, which the command uses without importing numpy (pure)."""

BAKE_SECONDS = 120.0
TOLERANCE = 0.05
