"""Combine the latest scrapes of a target's servers into the state that the collector publishes (pure).

A *survey* checks the settings against a server's present counters, and yields doubts.
"""

from dataclasses import dataclass
from math import inf

from collector.config.scrape import ScrapeTarget
from collector.scrape.reader import ScrapeResult
from collector.scrape.roster import Server, server_name
from collector.scrape.survey import DOUBTS_MAX, Survey
from fivenines_core.wire.series import Instances, ScrapeState, ServerState
from fivenines_core.wire.status_counts import StatusCounts

NOT_READ_YET = "not_read_yet"
SURVEY_SECONDS = 10.0
SERIES_PER_SECOND = 20
"""A server is surveyed every ten seconds, or less often if that would be more than this many series a second."""


@dataclass(slots=True)
class _Scraped:
    address: str = ""
    problem: str = NOT_READ_YET
    is_refused: bool = False
    warning: str = ""
    survey: Survey | None = None
    survey_due_at: float = -inf


class TargetState:
    """The last scrape of each of a target's servers, by their numbers."""

    def __init__(self, target: ScrapeTarget) -> None:
        self._target = target
        self._servers: dict[int, _Scraped] = {}
        self._at = 0.0
        self.instances: Instances | None = None
        self._gauges: dict[str, float] = {}
        self._slow_bound_ms: float | None = None

    @property
    def problems(self) -> list[str]:
        """The problem of each server that has been scraped, which is empty if it was read."""
        return [scraped.problem for scraped in self._servers.values() if scraped.problem != NOT_READ_YET]

    @property
    def surveys(self) -> list[Survey]:
        """The latest survey of each server that has had one."""
        return [scraped.survey for scraped in self._servers.values() if scraped.survey]

    def problem_of(self, server: Server) -> str:
        """Return the problem of a server's last scrape."""
        return self._servers.get(server.number, _Scraped()).problem

    def expect(self, server: Server) -> None:
        """List a server before its first scrape. After a restart, a slow and failing one would else seem to have left."""
        self._servers[server.number] = _Scraped(server.address)

    def record(self, server: Server, result: ScrapeResult, at: float) -> None:
        """Take in a scrape."""
        scraped = self._servers.setdefault(server.number, _Scraped())
        scraped.problem = result.problem
        scraped.is_refused = result.is_refused
        scraped.warning = result.warning
        self._at = at
        self.instances = result.instances
        self._gauges = dict(result.gauges)
        if not result.problem:
            self._slow_bound_ms = result.slow_bound_ms

    def survey_if_due(self, server: Server, result: ScrapeResult, now: float) -> Survey | None:
        """Judge the settings by a recorded scrape, and return the result. The time is monotonic."""
        scraped = self._servers[server.number]
        if result.survey is None or now < scraped.survey_due_at:
            return None
        scraped.survey = result.survey()
        scraped.survey_due_at = now + max(SURVEY_SECONDS, scraped.survey.size / SERIES_PER_SECOND)
        return scraped.survey

    def forget(self, server: Server) -> None:
        """Forget a server that has left."""
        self._servers.pop(server.number, None)

    def published(self) -> ScrapeState:
        """Return the state. At least one server must have been scraped."""
        target = self._target
        is_up = not all(self.problems)
        # Only a service's own servers have an address. A Prometheus that refuses connections says nothing about them.
        own = {server_name(target.name, number): each for number, each in sorted(self._servers.items()) if each.address}
        servers = [ServerState(name=name, address=each.address, problem=each.problem) for name, each in own.items()]
        warnings = [scraped.warning for scraped in self._servers.values() if scraped.warning]
        warnings += [doubt for survey in self.surveys for doubt in survey.doubts]
        return ScrapeState(
            target=target.name,
            zone=target.zone,
            role=target.role,
            up=is_up,
            at=self._at,
            detail="" if is_up else self.problems[0],
            gauges=self._gauges,
            servers=tuple(servers),
            refusing_hosts=tuple(name for name, each in own.items() if each.is_refused),
            instances=self.instances,
            statuses=StatusCounts.summed([survey.statuses for survey in self.surveys]) if self.surveys else None,
            warnings=tuple(dict.fromkeys(warnings))[:DOUBTS_MAX],
            slow_bound_ms=self._slow_bound_ms,
        )
