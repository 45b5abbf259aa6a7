"""Worlds that are kept as files in ``saved/``, because a seed names another world when the generator changes."""

from dataclasses import dataclass, fields, is_dataclass
from pathlib import Path

import msgspec
import yaml

from tests.worlds.rules.truth import Violation
from tests.worlds.world import World

FOLDER = Path(__file__).with_name("saved")


@dataclass(frozen=True)
class SavedWorld:
    """A world, and in ``about`` why it is kept. ``trial`` names the way in which it is judged.

    If fivenines is known to fail in it, ``breaks`` lists exactly the rules that it breaks today.
    """

    about: str
    world: World
    trial: str = "promises"
    breaks: tuple[str, ...] = ()


def what_breaks(violations: list[Violation]) -> tuple[str, ...]:
    """Return the value of ``breaks`` for a world with these violations."""
    return tuple(sorted({each.rule for each in violations}))


def saved_names() -> list[str]:
    """Return the names of all saved worlds."""
    return sorted(path.stem for path in FOLDER.glob("*.yaml"))


def load(name: str) -> SavedWorld:
    """Read a saved world."""
    return read(FOLDER / f"{name}.yaml")


def read(path: Path) -> SavedWorld:
    """Read a world from any file."""
    return msgspec.convert(yaml.safe_load(path.read_text()), SavedWorld)


def save(name: str, saved: SavedWorld) -> Path:
    """Write a world with one line for each service, destination and event, and return its path."""
    content = _without_defaults(saved)
    content["world"] = content.pop("world")
    path = FOLDER / f"{name}.yaml"
    path.write_text(yaml.safe_dump(content, sort_keys=False, default_flow_style=None, width=120))
    return path


def _without_defaults(value):
    """Return a value as plain lists and dictionaries, without the fields that have their default."""
    if isinstance(value, tuple):
        return [_without_defaults(each) for each in value]
    if not is_dataclass(value):
        return value
    return {
        field.name: _without_defaults(getattr(value, field.name))
        for field in fields(value)
        if getattr(value, field.name) != field.default
    }
