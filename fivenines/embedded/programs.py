"""Find the program of each kind of component (shell)."""

import asyncio
from collections.abc import Awaitable
from pathlib import Path

from prometheus_client import CollectorRegistry

from canary.running.live_config import LiveConfig
from fivenines.config import Config
from fivenines.embedded.dynamodb_wiring import run_store, run_store_dns
from fivenines.embedded.removed import with_removed
from fivenines.embedded.sample_folders import set_sample_aside
from fivenines_core.io.process_metrics import PROCESS
lazy from canary.running.process import run as run_canary
lazy from cfa.process import run as run_cfa
lazy from collector.process import run as run_collector
lazy from dashboards.console.app import run as run_console


def component_coroutine(
    kind: str, config: Config, zone: str | None, ready: asyncio.Event | None = None, live: LiveConfig | None = None
) -> Awaitable[None]:
    """Return the main coroutine of a component. A process imports only the components that it runs.

    A canary takes its settings from ``live``, if that is given.
    """
    zone_name = zone or ""
    match kind:
        case "zone":
            return run_store(config.cluster, zone_name, ready)
        case "dns":
            return run_store_dns(config.cluster, ready)
        case "canary":
            return run_canary(live or config.canary, zone_name, ready)
        case "collector":
            _leave_sample_to_demo(config, config.collector.data_dir)
            return run_collector(config.collector, ready)
        case "cfa":
            _leave_sample_to_demo(config, config.cfa.data_dir)
            return run_cfa(with_removed(config), ready)
        case "console":
            registry = CollectorRegistry()
            registry.register(PROCESS)
            return run_console(config.console, ready, registry)
    raise ValueError(f"no component '{kind}'")


def _leave_sample_to_demo(config: Config, data_dir: Path) -> None:
    """Start with an empty folder if this one has the demo's sample history, and something else is to be monitored."""
    if config.collector.sample_until is None:
        set_sample_aside(data_dir)
