"""The schedule of a job that reports by heartbeat, and when its next ping is due (pure)."""

from dataclasses import dataclass
from datetime import UTC, datetime
from math import inf
from zoneinfo import ZoneInfo

lazy from cronsim import CronSim, CronSimError

from fivenines_core.model.formatting import duration

CLOCK_SKEW_SECONDS = 5.0
"""A ping this long before a cron time belongs to that run, because the job's clock may be ahead."""
EARLY_SECONDS = 300.0
"""A run may be this early for a cron time, provided that it is nearer to that time than to the previous one."""
_NICKNAMES = {
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class JobSchedule:
    """A job pings ``every_seconds``, or at the times of ``cron`` in ``time_zone``, and may be ``grace_seconds`` late."""

    every_seconds: float | None = None
    cron: str | None = None
    time_zone: str = "UTC"
    grace_seconds: float

    @property
    def description(self) -> str:
        """The schedule for people: ``every 1 d`` or ``cron 0 2 * * * (Europe/Berlin)``."""
        return f"cron {self.cron} ({self.time_zone})" if self.cron else f"every {duration(self.every_seconds or 0.0)}"

    def next_due(self, after: float) -> float:
        """Return when the ping that follows one at ``after`` is due. Daylight saving is treated as in Debian's cron."""
        if self.cron is None:
            return after + (self.every_seconds or inf)
        after += CLOCK_SKEW_SECONDS
        runs = CronSim(self.cron, datetime.fromtimestamp(after, ZoneInfo(self.time_zone)))
        # In the hour that repeats in autumn, the first match can lie before ``after``.
        return next((at for run in runs if (at := run.timestamp()) > after), inf)

    def is_early(self, at: float) -> bool:
        """Return whether ``at`` is shortly before a cron time, and nearer to it than to the previous one."""
        due_at = self.next_due(at)
        if self.cron is None or due_at - at > EARLY_SECONDS:
            return False
        # Look as far back from ``at`` as ``due_at`` lies ahead. If the next cron time from there is still ``due_at``,
        # the previous one is further away. The skew is subtracted because next_due adds it.
        return self.next_due(at - (due_at - at) - CLOCK_SKEW_SECONDS) == due_at


def validate_cron(expression: str) -> str:
    """Return a cron expression with five fields; raise ``ValueError`` with an example if it is invalid."""
    fields = _NICKNAMES.get(expression.strip().lower(), expression).split()
    remedy = 'write minute, hour, day, month and weekday as in a crontab, such as "0 2 * * *"'
    if len(fields) != 5:
        raise ValueError(f"a cron expression has five fields, not {len(fields)}; {remedy}")
    try:
        next(CronSim(" ".join(fields), datetime(2000, 1, 1, tzinfo=UTC)))
    except CronSimError as error:
        raise ValueError(f"'{expression}' is not a cron expression ({str(error).lower()}); {remedy}") from None
    except StopIteration:
        raise ValueError(f"'{expression}' matches no date; {remedy}") from None
    return " ".join(fields)
