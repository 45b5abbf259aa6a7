"""Report an internal problem before the disk of a data folder is full (shell)."""

import asyncio
import contextlib
import os
from pathlib import Path

from fivenines_core.io.handover import carry_over
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS, InternalProblemBoard
from fivenines_core.model.disk_forecast import DiskForecast, DiskUsage
from fivenines_core.wire.internal_problems import InternalProblemKind

POLL_SECONDS = 30.0


async def watch_disk(folder: Path, component: str, board: InternalProblemBoard = INTERNAL_PROBLEMS) -> None:
    """Measure the free space and inodes of ``folder`` until cancelled."""
    forecast = DiskForecast()
    carry_over(forecast, *vars(forecast), name=str(folder))
    while True:
        with contextlib.suppress(OSError):  # whoever writes to the folder reports that it is gone
            stat = os.statvfs(folder)
            usage = DiskUsage(stat.f_bavail * stat.f_frsize, stat.f_blocks * stat.f_frsize, stat.f_favail, stat.f_files)
            if warning := forecast.step(usage, asyncio.get_running_loop().time()):
                board.report(InternalProblemKind.DISK_NEARLY_FULL, component, f"{warning} in {folder}")
            else:
                board.clear(InternalProblemKind.DISK_NEARLY_FULL, component)
        await asyncio.sleep(POLL_SECONDS)
