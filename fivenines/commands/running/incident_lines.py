"""Print a line whenever an incident opens, changes severity or closes (shell)."""

import asyncio
import contextlib
import logging
from collections.abc import Callable

from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable
from fivenines.config import Config
from fivenines.config.regions import is_witness, region_configs
from fivenines.embedded.reloading import Reloader
from fivenines.embedded.wiring import with_read_token
from fivenines_core.io.tasks import wait_at_most

POLL_SECONDS = 1.0
POLLS_AFTER_CHANGE = 5
"""A change is logged before it is stored, so the first poll may come too early."""
POLLS_SKIPPED_AT_REST = 9

_ENGINE_LOG = logging.getLogger("cfa.incidents")


async def print_incident_changes(
    reloader: Reloader, since: float, stop: asyncio.Event, say: Callable[[str], None]
) -> None:
    """Poll the incidents until ``stop`` is set.

    A poll costs about as much as a probe. An alarm engine in this process logs each change of an incident, so most
    polls are skipped while that log is silent. The demo's engines are other processes.
    """
    printed: dict[str, tuple[str, str]] = {}
    silent_rounds = 0

    def note_change(_: logging.LogRecord) -> bool:
        """Notice that the engine has logged something. As a filter of its log, this lets every record through."""
        nonlocal silent_rounds
        silent_rounds = 0
        return True

    is_demo = reloader.config.is_demo
    sees_changes = not is_demo and _ENGINE_LOG.isEnabledFor(logging.INFO)
    _ENGINE_LOG.addFilter(note_change)
    try:
        while not stop.is_set():
            is_at_rest = sees_changes and silent_rounds > POLLS_AFTER_CHANGE
            if not is_at_rest or silent_rounds % (POLLS_SKIPPED_AT_REST + 1) == 0:
                await _poll(reloader.config, since, printed, say)
            silent_rounds += 1
            await wait_at_most(POLL_SECONDS, stop.wait())
    finally:
        _ENGINE_LOG.removeFilter(note_change)


async def _poll(config: Config, since: float, printed: dict[str, tuple[str, str]], say: Callable[[str], None]) -> None:
    """Print the incidents of all regions whose state or severity differs from what was ``printed``."""
    regions = {name: each for name, each in region_configs(with_read_token(config)).items() if not is_witness(each)}
    for name, region in regions.items():
        prefix = f"{name}: " if len(regions) > 1 else ""
        with contextlib.suppress(EngineUnreachable):
            for incident in await asyncio.to_thread(AlarmEngineClient.from_config(region.cfa).incidents, "all", since):
                current = (incident.state, incident.severity)
                if printed.get(prefix + incident.id) != current:
                    printed[prefix + incident.id] = current
                    say(f"{prefix}incident {incident.state} ({incident.severity}): {incident.title}")
