"""Run one zone of the bundled store, or its name server, in this process (shell).

This does for the store what :mod:`fivenines.practice.demo.component` does for the other components. It reads only the
store's own settings, because loading the whole configuration would take half of the process's start.
"""

import argparse
from collections.abc import Awaitable
from pathlib import Path

from prometheus_client import disable_created_metrics

from cluster.config import ClusterConfig
from fivenines.embedded.runtime import configure_logging, run, run_until_stopped, tune_gc
from fivenines.embedded.saved_variables import saved_variables
from fivenines_core.io.durable_files import replacing
from fivenines_core.io.optional_output import make_output_optional
lazy from cluster.dns.server import run as run_dns
lazy from cluster.process import run as run_zone

KINDS = ("zone", "dns")
SETTINGS_FILE = "store.json"


def save_store_settings(state_dir: Path, cluster: ClusterConfig) -> None:
    """Write the file that the store's processes read. A reload cannot change these settings."""
    with replacing(state_dir / SETTINGS_FILE, mode=0o600, durable=False) as file:
        file.write(cluster.model_dump_json().encode())


def _coroutine(kind: str, cluster: ClusterConfig, zone: str) -> Awaitable[None]:
    if kind == "dns":
        coroutine = run_dns(cluster)
    else:
        coroutine = run_zone(cluster, zone)
    tune_gc()
    return coroutine


def main() -> None:
    """Parse the arguments, and run the component until it is stopped or the supervisor exits."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind", choices=KINDS)
    parser.add_argument("--zone", default="")
    parser.add_argument("--config", type=Path, required=True)
    parser.add_argument("--parent-pipe", type=int)
    arguments = parser.parse_args()
    make_output_optional()
    configure_logging()
    saved_variables(arguments.config.parent)  # so that the log masks those that are secret
    cluster = ClusterConfig.model_validate_json(arguments.config.read_bytes())
    disable_created_metrics()  # type: ignore[no-untyped-call]  # they would double the size of /metrics
    run(run_until_stopped(lambda: _coroutine(arguments.kind, cluster, arguments.zone), arguments.parent_pipe))


if __name__ == "__main__":
    main()
