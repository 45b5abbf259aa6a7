"""The root of the checkout, and the packages in it."""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PACKAGES = ("canary", "cfa", "cluster", "collector", "dashboards", "fivenines", "fivenines_core")
