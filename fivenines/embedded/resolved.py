"""The configuration that ``fivenines up`` has filled in, for its parts and for commands in the same folder (shell)."""

import os
import tempfile
from pathlib import Path

from fivenines.config import Config, load
from fivenines.config.watched import Watched

RESOLVED, GIVEN = "resolved.json", "given.json"
UNFOLDED = set(Watched.model_fields)


def save(state_dir: Path, given: Config, resolved: Config) -> None:
    """Write ``resolved`` down, and the settings that it was made of; what was unfolded already is left out."""
    _write_private(state_dir / RESOLVED, resolved.model_dump_json(indent=1, exclude=UNFOLDED))
    _write_private(state_dir / GIVEN, _settings(given))


def _write_private(path: Path, text: str) -> None:
    """Settings may hold secrets. A new file with mode 0600 replaces the old one, whatever mode that had."""
    handle, draft = tempfile.mkstemp(dir=path.parent, prefix=path.name)
    try:
        with os.fdopen(handle, "w", encoding="utf-8") as file:
            file.write(text)
        Path(draft).replace(path)
    finally:
        Path(draft).unlink(missing_ok=True)


def read(given: Config) -> Config:
    """What was made of ``given`` in its ``state_dir``; ``given`` itself where nothing was, or of other settings."""
    try:
        same = (given.state_dir / GIVEN).read_text(encoding="utf-8") == _settings(given)
    except (FileNotFoundError, PermissionError):  # none, or another user's
        return given
    return load(given.state_dir / RESOLVED) if same else given


def _settings(config: Config) -> str:
    return config.model_dump_json(exclude={"state_dir"})
