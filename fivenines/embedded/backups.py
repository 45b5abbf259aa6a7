"""Take the scheduled backups in the process that has the ledger: ``up`` or ``collector run`` (shell).

Alarm engines ask every collector for its internal problems, so a failed backup opens a ticket even on a pair's standby
machine.
"""

import contextlib
from collections.abc import AsyncIterator
from functools import partial

from fivenines.embedded.reloading import Reloader
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.io.restarts import keep_running
from fivenines_core.io.tasks import in_background
from fivenines_core.wire.internal_problems import InternalProblemKind
lazy from fivenines.backup.schedule import BackupSchedule, run_job


@contextlib.asynccontextmanager
async def taking_backups(reloader: Reloader, *, run_by_up: bool) -> AsyncIterator[None]:
    """Follow the schedule of backups during the block, from the time that the configuration first has one."""

    async def follow_schedule() -> None:
        if reloader.config.backup is None:  # a ticket may be open from before a restart
            INTERNAL_PROBLEMS.clear(InternalProblemKind.BACKUP_FAILED, "backup")
        await reloader.wait_for(lambda config: config.backup is not None)
        await BackupSchedule(lambda: reloader.config, partial(run_job, run_by_up=run_by_up)).run()

    async with in_background(keep_running("backup", follow_schedule), name="backup"):
        yield
