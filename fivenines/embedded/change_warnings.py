"""Warn about a configuration by comparing it with what runs here, or ran last (shell)."""

import contextlib
from collections.abc import Iterator

from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, RequestRejected
from fivenines.config import Config
from fivenines.config.misfits import misfit_mutes
from fivenines.config.successors import rename_hints
from fivenines.embedded.resolved import saved_settings
from fivenines.embedded.wiring import resolve_monitoring


def change_warnings(config: Config) -> list[str]:
    """Return the hints about renames, and the running engine's silences and windows that would fit no service.

    The engine is queried only if this state folder has been used: another may be listening on the same port.
    """
    previous = saved_settings(config.state_dir) if config.services else {}
    return [*rename_hints(config, previous), *_misfit_mutes(config)] if previous else []


def _misfit_mutes(config: Config) -> Iterator[str]:
    client = AlarmEngineClient.from_config(resolve_monitoring(config, config.state_dir).cfa)
    with contextlib.suppress(EngineUnreachable, RequestRejected):
        for kind in ("silences", "maintenance"):
            yield from misfit_mutes(client.mutes(kind, everything=False), config.cfa.inventory)
