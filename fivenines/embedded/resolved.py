"""Save and load the resolved configuration: the user's settings plus the values ``fivenines up`` filled in (shell).

It is kept in the state directory, where child processes and other commands read it to find addresses and secrets.
"""

import json
import os
from pathlib import Path
from typing import Any

import msgspec

from fivenines.clients.instance import Instance
from fivenines.clients.running import RUNNING, Running
from fivenines.config import Config, parse, read_config_text
from fivenines.config.origin import NO_COMPONENT, Purpose
from fivenines.config.shorthand import Watched
from fivenines.embedded.saved_variables import VARIABLES, saved_variables
from fivenines.migrations.saved_settings import in_current_form
from fivenines_core.io.default_paths import DEFAULT_FILES
from fivenines_core.io.durable_files import replacing
from fivenines_core.io.variables import escape_variables
from fivenines_core.model.settings import COMMANDS

RESOLVED, GIVEN = "resolved.json", "given.json"
SHORTHAND_SECTIONS = set(Watched.model_fields)
_NOT_SAVED: dict[str, Any] = dict.fromkeys(SHORTHAND_SECTIONS, True) | {
    # These refer to the section ``teams``. Each service that was discovered has its team already.
    "discover": {"kubernetes": {"__all__": {"team", "teams"}}}
}


def save(state_dir: Path, given: Config, resolved: Config) -> None:
    """Save both the resolved configuration and the user's own (``given``), from which it was derived.

    The resolved file omits the shorthand sections, such as ``services``, because they have already been expanded into
    the others. The values of variables are saved for commands that run in a shell without them.
    """
    origin, values = given.origin, json.loads(resolved.model_dump_json(exclude=_NOT_SAVED))
    del values["cfa"]["customers"]  # loading derives them again, which is much faster than reading them
    if origin.variables:
        _write_private(state_dir / VARIABLES, json.dumps({"values": origin.variables, "secrets": origin.secrets}))
    else:
        (state_dir / VARIABLES).unlink(missing_ok=True)
    _write_private(
        state_dir / RESOLVED, msgspec.json.format(json.dumps(escape_variables(values), ensure_ascii=False), indent=1)
    )
    _write_private(state_dir / GIVEN, _serialize(given))
    # This note lets other commands find the running ``up`` without loading the configuration, which can take seconds.
    _write_private(state_dir / RUNNING, _running(given, resolved).to_json())


def _running(given: Config, resolved: Config) -> Running:
    return Running(
        pid=os.getpid(),
        config_file=str(Path(given.origin.tree.file or DEFAULT_FILES[0]).absolute()),
        state_dir=str(resolved.state_dir.absolute()),
        is_demo=given.is_demo,
        instance=Instance.from_config(resolved),
    )


def _write_private(path: Path, text: str) -> None:
    """Replace ``path`` with a new file of mode 0600, whatever its old mode, because settings may hold secrets."""
    with replacing(path, mode=0o600, durable=False) as file:
        file.write(text.encode())


def read_resolved(config: Config) -> Config:
    """Return the saved resolved configuration if it was derived from ``config``, otherwise ``config`` itself."""
    try:
        given = (config.state_dir / GIVEN).read_text()
    except FileNotFoundError, PermissionError:  # missing, or owned by another user
        return config
    is_same = in_current_form(given) == in_current_form(_serialize(config))
    return load_resolved(config.state_dir, NO_COMPONENT) if is_same else config


def load_resolved(state_dir: Path, purpose: Purpose) -> Config:
    """Load the resolved configuration that is saved in a state directory; raise :class:`ConfigError` if that fails."""
    path = state_dir / RESOLVED
    return parse(in_current_form(read_config_text(path)), str(path), purpose)


FOR_COMMANDS = Purpose((COMMANDS,), saved_variables)
"""How ``status`` and other commands that only talk to components or read their data load the configuration.

Variables that only the components need may be unset. Any that the shell lacks are taken from those that ``up`` saved.
"""


def saved_settings(state_dir: Path) -> dict[str, Any]:
    """Return the settings that last ran with this state directory, or an empty dict if they cannot be read.

    They are returned as plain JSON, because settings that were valid when they were saved need not be valid now.
    """
    try:
        saved: dict[str, Any] = json.loads((state_dir / RESOLVED).read_bytes())
        # Callers rely on the names of the checks, so a file that lacks them counts as unreadable.
        return saved if all(isinstance(check["name"], str) for check in saved["canary"]["checks"]) else {}
    except OSError, ValueError, KeyError, TypeError:
        return {}


def _serialize(config: Config) -> str:
    return config.model_dump_json(exclude={"state_dir", "joined_locations"})
