"""The location of snapshots written by older releases."""

from pathlib import Path

SNAPSHOTS = Path(__file__).parents[2] / "recordings" / "engine_snapshots"
