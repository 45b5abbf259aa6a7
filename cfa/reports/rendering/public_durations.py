"""Format a public report's durations so that a reader who compares them arrives at the same verdict (pure)."""

from collections.abc import Sequence
from math import floor

from cfa.reports.model.report import Report, ServiceUptime
from cfa.reports.rendering.accounts import whole_seconds
from cfa.reports.rendering.wording import exact
from fivenines_core.model.contracts import allowed_seconds


class DurationFormat:
    """Uses whole seconds, or milliseconds if any downtime is within a second of a limit."""

    def __init__(self, report: Report) -> None:
        contract = report.contract
        self.period_seconds = report.counted_seconds
        self._tiers = contract.credits if contract else ()
        self._is_precise = any(map(self._is_close, report.uptime))

    def limits(self, line: ServiceUptime) -> dict[float, float]:
        """Return each uptime that decides a line's verdict or credit, with the downtime that it allows."""
        uptimes = (line.objective, *(tier.below for tier in self._tiers))
        return {uptime: allowed_seconds(uptime, self.period_seconds) for uptime in uptimes}

    def _is_close(self, line: ServiceUptime) -> bool:
        if not line.downtime_seconds:
            return False
        return any(abs(line.downtime_seconds - limit) < 1 for limit in self.limits(line).values())

    def allowed(self, uptime: float) -> str:
        """Format the downtime that an uptime allows. It is rounded down, so that one second more exceeds it."""
        seconds = allowed_seconds(uptime, self.period_seconds)
        return _precise(seconds) if self._is_precise or seconds < 1 else exact(floor(seconds))

    def downtime(self, seconds: float) -> str:
        """Format one downtime."""
        return self.pieces([seconds], seconds)[0] if seconds else "0 s"

    def pieces(self, seconds: Sequence[float], total: float) -> list[str]:
        """Format the pieces of a downtime so that they add up to it."""
        if self._is_precise:
            return list(map(_precise, seconds))
        return [exact(whole) if whole else "under 1 s" for whole in whole_seconds(seconds, round(total))]


def _precise(seconds: float) -> str:
    minutes, milliseconds = divmod(round(seconds * 1000), 60_000)
    rest = f"{milliseconds / 1000:g} s"
    return f"{exact(minutes * 60)} {rest}" if minutes else rest
