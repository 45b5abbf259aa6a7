"""The commands and values of docs/guide/kubernetes.md."""

from pathlib import Path
from typing import Any

import yaml

from tests.end_to_end.machines import blocks

ROOT = Path(__file__).parents[2]
PAGE = "guide/kubernetes.md"
ZONES = {"eu-west-1a", "eu-west-1b", "eu-west-1c"}


def commands(heading: str) -> list[str]:
    return blocks(PAGE, heading)


def values(*headings: str) -> dict[str, Any]:
    """The values of the section Install, with what these sections add."""
    merged = yaml.safe_load(blocks(PAGE, "Install", "yaml")[0])
    for heading in headings:
        for key, section in yaml.safe_load(blocks(PAGE, heading, "yaml")[0]).items():
            merged[key] = merged.get(key, {}) | section
    return merged


def write_values(folder: Path, chosen: dict[str, Any]) -> None:
    (folder / "values.yaml").write_text(yaml.safe_dump(chosen))
