"""The data model of trends, which is also the JSON of ``fivenines trends --json`` and of a report's ``trends`` (pure)."""

from dataclasses import dataclass
from typing import Literal

from fivenines_core.wire.progress import UnknownTime

DEFAULT_WEEKS = 12
WEEKDAYS = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")


@dataclass(frozen=True, slots=True, kw_only=True)
class WeekTrend:
    """One ISO week of a service. ``ratio`` is None without requests; ``pages`` and ``blips`` if they are not known.

    ``former_objective`` is set if the week ended under another objective than its service has now.
    The fields from ``uptime`` on are those of :class:`cfa.uptime.timeline.Uptime`, if the service has an uptime.
    """

    service: str
    week: str
    start: int
    good: int
    bad: int
    ratio: float | None
    pages: int | None
    blips: int | None
    former_objective: float | None = None
    uptime: float | None = None
    downtime_seconds: float | None = None
    watched_seconds: float | None = None
    uptime_estimated: bool = False
    estimated_downtime_seconds: float = 0.0
    failed_requests: int = 0
    has_only_failures: bool = False
    uptime_verdict: str | None = None
    downtime_allowed_seconds: float | None = None
    downtime_budget_remaining: float | None = None
    most_downtime_seconds: float | None = None
    unknown: tuple[UnknownTime, ...] = ()

    @property
    def headline(self) -> float | None:
        """The uptime or, for a service that has none, the share of good requests."""
        return self.uptime if self.uptime_verdict else self.ratio

    def has_missed(self, objective: float) -> bool:
        """Return whether the week has missed the service's ``objective``, or the one of its own time."""
        if self.uptime_verdict:
            return self.uptime_verdict == "missed"
        return self.ratio is not None and self.ratio < (self.former_objective or objective)

    def is_below_so_far(self, objective: float) -> bool:
        """Return whether the week has no verdict, and was below the objective in the time that was watched."""
        if self.uptime_verdict != "not_enough_watched" or self.uptime is None:
            return False
        return self.uptime < (self.former_objective or objective)


@dataclass(frozen=True, slots=True, kw_only=True)
class FailingHour:
    """An hour of the week in local time, with its failed requests and the number of weeks in which it had any.

    ``recurring`` marks an hour that fails in most weeks, and far more often than chance explains.
    """

    weekday: str
    hour: int
    bad: int
    weeks: int
    recurring: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class BudgetForecast:
    """The remaining fraction of the 30-day error budget, and its future at the failure rate of the last 7 days.

    ``runs_out_at`` is set in the state ``runs_out``. ``recovers_at`` is set in the state ``spent``: by then enough
    failures have left the 30 days, provided that nothing else fails.
    """

    state: Literal["lasts", "runs_out", "spent", "unknown"]
    left: float | None = None
    runs_out_at: float | None = None
    recovers_at: float | None = None


@dataclass(frozen=True, slots=True)
class DurationSummary:
    """The number, the median and the maximum of some durations."""

    count: int
    median_seconds: float
    max_seconds: float


@dataclass(frozen=True, slots=True, kw_only=True)
class ResponseTimes:
    """The pages of all weeks, the times from page to acknowledgement, and the durations of the outages that paged."""

    pages: int
    acknowledge: DurationSummary | None
    recover: DurationSummary | None


@dataclass(frozen=True, slots=True, kw_only=True)
class BlipCost:
    """The blips of the last 30 days: their number, their total duration and the fraction of the budget they cost."""

    count: int
    seconds: float
    budget_burned: float


@dataclass(frozen=True, slots=True, kw_only=True)
class PageAfterAdvice:
    """The pages of the last 30 days, and the ``page_after`` that would have spared the useless ones.

    ``suggested_seconds`` is None if none was useless, or if ``current_seconds`` already spares them.
    ``delay_seconds`` is how much later than now the suggestion would page for a real outage. With ``is_raised``,
    ``current_seconds`` is the longer wait that begins ten minutes after a short outage.
    """

    pages: int
    useless_pages: int
    current_seconds: float
    suggested_seconds: float | None
    delay_seconds: float
    is_raised: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceTrend:
    """The trends of one service, counted by one ``source``. ``hours`` lists the hours with failures, worst first.

    ``blips``, ``response`` and ``page_after`` are None if incidents are not known, the last also without checks.
    ``budget`` and ``blips`` count requests. With ``has_uptime``, people see ``downtime_budget`` and ``downtime_blips``,
    which count time. A ``removed`` service was probed, and is no longer configured.
    """

    service: str
    title: str
    source: str
    objective: float
    good: int
    bad: int
    ratio: float | None
    weeks: tuple[WeekTrend, ...]
    hours: tuple[FailingHour, ...]
    budget: BudgetForecast
    blips: BlipCost | None
    response: ResponseTimes | None
    page_after: PageAfterAdvice | None
    removed: bool = False
    has_uptime: bool = False
    uptime: float | None = None
    downtime_seconds: float | None = None
    watched_seconds: float | None = None
    uptime_estimated: bool = False
    estimated_downtime_seconds: float = 0.0
    failed_requests: int = 0
    has_only_failures: bool = False
    downtime_budget: BudgetForecast | None = None
    downtime_blips: BlipCost | None = None

    @property
    def headline(self) -> float | None:
        """The uptime or, for a service that has none, the share of good requests."""
        return self.uptime if self.has_uptime else self.ratio

    @property
    def shown_budget(self) -> BudgetForecast:
        """The one budget that people see."""
        return self.downtime_budget or self.budget


@dataclass(frozen=True, slots=True, kw_only=True)
class Trends:
    """The trends of all services from ``start`` to ``until``, worst first. Weeks before the first data are left out.

    Removed services come last. ``response`` is that of all services together, in which a page about several
    of them counts once.
    """

    start: int
    until: int
    time_zone: str
    weeks: tuple[str, ...]
    services: tuple[ServiceTrend, ...]
    response: ResponseTimes | None
