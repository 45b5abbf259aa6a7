"""Warn that the running instance has not applied the last edit of its configuration file (shell)."""

import contextlib
from functools import cache
from pathlib import Path

from fivenines.clients.running import RUNNING, Running
from fivenines.commands.shared.output import print_warnings


def warn_of_unapplied_edit(running: Running) -> None:
    """Print a warning if the file has changed since the instance last started or reloaded."""
    with contextlib.suppress(OSError):
        if Path(running.config_file).stat().st_mtime > Path(running.state_dir, RUNNING).stat().st_mtime:
            _warn_once(f"using the settings that are running; to apply {running.config_file}: fivenines config reload")


@cache
def _warn_once(warning: str) -> None:
    print_warnings([warning])
