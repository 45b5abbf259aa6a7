"""Remember the step times of each journey's latest run, for the service's web page (pure).

A *journey* is a check that makes several requests in a row, its steps. The step times are only displayed, so they are
not saved with the engine's state: after a restart, the next run brings them back.
"""

from collections.abc import Container, Iterable

from fivenines_core.wire.api_services import JourneyRun
from fivenines_core.wire.attributes import STEPS
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.steps import decode_steps


class JourneyRuns:
    """The latest run of each of the configured ``checks`` that has steps."""

    def __init__(self, checks: Container[str]) -> None:
        self._checks = checks
        self._latest: dict[str, JourneyRun] = {}

    def record(self, check: str, location: str, observations: Iterable[Observation], now: float) -> None:
        """Keep the newest of the observations that have steps. Delayed results may arrive after newer ones."""
        if check not in self._checks:
            return
        for observation in observations:
            steps = (observation.attributes or {}).get(STEPS)
            at = min(observation.at, now)
            is_newest = check not in self._latest or at >= self._latest[check].at
            if steps and is_newest:
                self._latest[check] = JourneyRun(at=at, location=location, steps=decode_steps(steps))

    def latest(self, check: str) -> JourneyRun | None:
        """Return the check's latest run, if it is a journey."""
        return self._latest.get(check)
