"""The paths that apply when no option names others. This module imports nothing slow (pure)."""

from pathlib import Path

DEFAULT_FILES = (Path("fivenines.yaml"), Path("fivenines.yml"))
DEFAULT_STATE_DIR = Path(".fivenines")
ENGINE_DATABASE = "cfa.sqlite"
"""The name of the database in the alarm engine's folder."""
