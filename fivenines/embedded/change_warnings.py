"""Warn about a configuration by comparing it with what runs here, or ran last (shell)."""

import contextlib
from collections.abc import Iterator

from cfa.config import CfaConfig
from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, RequestRejected
from fivenines.config import Config
from fivenines.config.misfits import misfit_mutes
from fivenines.config.successors import Saved, rename_hints
from fivenines.embedded.resolved import saved_settings
from fivenines_core.model.formatting import list_first

MAX_NAMED = 5
_ADDRESS_KEYS = ("host", "port", "read_token_file", "operator_token_file")


def change_warnings(config: Config) -> list[str]:
    """Return the hints about renames and customers who leave, and the silences and windows that would fit no service.

    The engine is queried only if this state folder has been used: another may be listening on the same port.
    """
    previous = {} if config.is_demo else saved_settings(config.state_dir)
    if not previous:
        return []
    return [*rename_hints(config, previous), *removed_customers(config, previous), *_misfit_mutes(config, previous)]


def removed_customers(config: Config, previous: Saved) -> Iterator[str]:
    """Yield one warning if customers are gone, because an incomplete export may have dropped them."""
    removed = [name for name in previous.get("customers", ()) if name not in config.customers]
    if not removed:
        return
    names = list_first(removed, MAX_NAMED)
    yield (
        f"customers no longer has {names}, so their contracts and pages end today, and their last reports stay drafts; "
        "if that is a mistake, add them again within 30 days"
    )


def _misfit_mutes(config: Config, previous: Saved) -> Iterator[str]:
    running = CfaConfig.model_validate({key: value for key, value in previous["cfa"].items() if key in _ADDRESS_KEYS})
    client = AlarmEngineClient.from_config(running)
    with contextlib.suppress(EngineUnreachable, RequestRejected):
        for kind in ("silences", "maintenance"):
            yield from misfit_mutes(client.mutes(kind, everything=False), config.cfa.inventory)
