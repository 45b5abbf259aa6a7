"""Take the backups that the setting ``backup`` asks for, and raise a ticket when one fails (shell).

Each runs in a child process (:mod:`fivenines.backup.job`), so that ``up`` neither loads its libraries nor waits for it.
"""

import asyncio
import contextlib
import logging
import time
from collections.abc import Awaitable, Callable

import msgspec

from fivenines.backup.layout import SCHEDULE_FILE, find_config_files, find_layout
from fivenines.config import Config
from fivenines.config.backup import BackupConfig
from fivenines_core.io.child_process import Child, ChildFailed
from fivenines_core.io.durable_files import replace_durably
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.model.formatting import duration
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.internal_problems import InternalProblemKind

logger = logging.getLogger("fivenines.backup")

COMPONENT = "backup"
POLL_SECONDS = 10.0
RETRY_SECONDS = 600.0
TIMEOUT_SECONDS = 3600.0
NICENESS = 10


class Outcome(msgspec.Struct, frozen=True):
    """The result of one run. A backup may have been stored at ``address`` in spite of a ``problem``."""

    address: str | None = None
    problem: str | None = None
    left_out: tuple[str, ...] = ()


class LastBackup(msgspec.Struct, frozen=True):
    """The newest stored backup, and the folder or bucket that it went ``to``."""

    to: str
    at: float
    problem: str | None = None


def is_due(settings: BackupConfig, last: LastBackup | None, now: float) -> bool:
    """Return True if the destination has no recent backup. One from the future, after a wrong clock, does not count."""
    return last is None or last.to != settings.to or not 0 <= now - last.at < settings.every


async def run_job(config: Config, timeout_seconds: float = TIMEOUT_SECONDS, *, run_by_up: bool = True) -> Outcome:
    """Take a backup in a child process. Cancelling stops the process."""
    arguments = (config.backup, find_layout(config, run_by_up=run_by_up), find_config_files(config))
    child = Child("fivenines.backup.job:take_scheduled_backup", niceness=NICENESS)
    try:
        outcome: Outcome = await asyncio.wait_for(child.call_once(*arguments), timeout_seconds)
    except TimeoutError:
        return Outcome(problem=f"the backup is overdue: it did not finish within {duration(timeout_seconds)}")
    except ChildFailed as error:
        return Outcome(problem=f"the backup's process ended with status {error.status}. {error.last_line}")
    return outcome


class BackupSchedule:
    """Takes a backup whenever one is due. ``current_config`` returns the configuration in effect, reloads included."""

    def __init__(
        self,
        current_config: Callable[[], Config],
        job: Callable[[Config], Awaitable[Outcome]] = run_job,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._current_config, self._job, self._clock = current_config, job, clock
        self._path = current_config().state_dir / SCHEDULE_FILE
        self._failure: tuple[BackupConfig, float] | None = None
        """The settings and the time of the last run, if it stored no backup."""
        self._last: LastBackup | None = None
        with contextlib.suppress(OSError, ValueError):
            self._last = msgspec.json.decode(self._path.read_bytes(), type=LastBackup)

    async def run(self) -> None:
        """Follow the schedule until cancelled."""
        while True:
            await asyncio.sleep(POLL_SECONDS)
            await self.step()

    async def step(self) -> None:
        """Take a backup if one is due, and raise or clear the ticket."""
        config, now = self._current_config(), self._clock()
        if (settings := config.backup) is None:
            INTERNAL_PROBLEMS.clear(InternalProblemKind.BACKUP_FAILED, COMPONENT)
        elif unset := [name for path, name in config.origin.unset_names.items() if path[0] == "backup"]:
            # The section ``backup`` uses environment variables that are not set. A separate collector starts without
            # them, because results matter more than backups.
            _announce(f"no backup is taken, because the variable {unset[0]} is not set; set it for the collector")
        elif not is_due(settings, self._last, now):
            _announce(self._last.problem if self._last else None)
        elif not self._has_just_failed(settings, now):
            try:
                outcome = await self._job(config)
            except Exception as error:  # noqa: BLE001 -- a backup must never end the monitoring
                outcome = Outcome(problem=f"the backup could not be started: {error}")
            self._failure = None if outcome.address else (settings, self._clock())
            if outcome.address:
                logger.info("wrote and verified %s", outcome.address)
                for note in outcome.left_out:
                    logger.warning("not in the backup: %s", note)
                self._last = LastBackup(settings.to, now, outcome.problem)
                with contextlib.suppress(OSError):  # on a full disk, a restart merely takes the next one early
                    await asyncio.to_thread(replace_durably, self._path, [msgspec.json.encode(self._last)])
            _announce(outcome.problem)

    def _has_just_failed(self, settings: BackupConfig, now: float) -> bool:
        """Return True if it is too early to retry a failed backup. With changed settings, it is retried at once."""
        failed_settings, at = self._failure or (None, 0.0)
        return failed_settings == settings and 0 <= now - at < min(RETRY_SECONDS, settings.every)


def _announce(problem: str | None) -> None:
    """Raise the ticket for a problem, or with None clear it."""
    if problem:
        INTERNAL_PROBLEMS.report(InternalProblemKind.BACKUP_FAILED, COMPONENT, without_secrets(problem))
    else:
        INTERNAL_PROBLEMS.clear(InternalProblemKind.BACKUP_FAILED, COMPONENT)
