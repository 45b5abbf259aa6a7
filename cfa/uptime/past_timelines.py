"""Give each of several periods a service's timeline by the sources that counted at its end (pure)."""

from collections.abc import Callable
from functools import cache

from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.terms import TermsHistory
from cfa.uptime.timeline import Timeline
from fivenines_core.wire.traffic import EvidenceSource


def timeline_by_end(calculator: UptimeCalculator, history: TermsHistory, service: str) -> Callable[[float], Timeline]:
    """Return a function from a period's end to its timeline. Periods with the same sources share one."""

    @cache
    def by_sources(sources: tuple[EvidenceSource, ...]) -> Timeline:
        return Timeline(calculator.evidence(service, sources))

    def at(end: float) -> Timeline:
        settings = history.settings_at(service, end)
        if settings is None or settings.has_tables:
            return by_sources(tuple(calculator.sources_of(service)))
        return by_sources(settings.uptime_from)

    return at
