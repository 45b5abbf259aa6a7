"""Detect services and checks that were removed from the configuration, so their incidents can be closed (shell)."""

import contextlib
import time
from dataclasses import replace

import msgspec

from cfa.config import CfaConfig
from fivenines.config import Config
from fivenines.config.changes import monitored_scopes, services_in
from fivenines_core.io.durable_files import replacing


def with_removed(config: Config) -> CfaConfig:
    """Return the alarm engine's settings with ``removed`` set to the removal time of each removed service or check.

    Removals are detected with ``watched.json`` in the alarm engine's data directory, which this function also updates.
    That file lists every name ever configured, with the time of its removal if it is gone.
    """
    path = config.cfa.data_dir / "watched.json"
    names = monitored_scopes(config)
    known: dict[str, float | None] = {}
    with contextlib.suppress(OSError, msgspec.DecodeError):
        known = msgspec.json.decode(path.read_bytes(), type=dict[str, float | None])
    removed = {name: at or time.time() for name, at in known.items() if name not in names}
    with contextlib.suppress(OSError):  # the alarm engine reports a folder that cannot be written
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        with replacing(path, mode=0o600, durable=False) as file:
            file.write(msgspec.json.encode(dict.fromkeys(sorted(names)) | removed))
    inventory = replace(config.cfa.inventory, removed_services=frozenset(services_in(removed)))
    return config.cfa.model_copy(update={"removed": removed | config.cfa.removed, "inventory": inventory})
