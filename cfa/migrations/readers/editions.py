"""Find the figures of an edition that a release up to 0.6.0 has published (pure)."""

from pathlib import Path


def report_with_figures(folder: Path) -> Path:
    """Return the edition's JSON report, which may be missing. Those releases stored its figures nowhere else."""
    return folder / f"fivenines-{folder.name}.json"
