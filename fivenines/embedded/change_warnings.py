"""Warn about a configuration by comparing it with what runs here, or ran last (shell)."""

import contextlib
from collections.abc import Iterator

from cfa.config import CfaConfig
from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, RequestRejected
from fivenines.config import Config
from fivenines.config.misfits import misfit_mutes
from fivenines.config.successors import Saved, rename_hints
from fivenines.embedded.resolved import saved_settings

_ADDRESS_KEYS = ("host", "port", "read_token_file", "operator_token_file")


def change_warnings(config: Config) -> list[str]:
    """Return the hints about renames, and the running engine's silences and windows that would fit no service.

    The engine is queried only if this state folder has been used: another may be listening on the same port.
    """
    previous = saved_settings(config.state_dir) if config.services else {}
    return [*rename_hints(config, previous), *_misfit_mutes(config, previous)] if previous else []


def _misfit_mutes(config: Config, previous: Saved) -> Iterator[str]:
    running = CfaConfig.model_validate({key: value for key, value in previous["cfa"].items() if key in _ADDRESS_KEYS})
    client = AlarmEngineClient.from_config(running)
    with contextlib.suppress(EngineUnreachable, RequestRejected):
        for kind in ("silences", "maintenance"):
            yield from misfit_mutes(client.mutes(kind, everything=False), config.cfa.inventory)
