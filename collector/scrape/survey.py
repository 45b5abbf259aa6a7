"""Judge a source's settings by the present values of its counters (pure).

``watch``, ``config check --ask`` and the running collector all do so, and so they show the same lines and warnings.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from math import inf
from typing import NamedTuple

from collector.config.scrape import CountedRequests
from collector.scrape.breakdown import CountedSeries, break_down
from collector.scrape.counter_doubts import doubts_about_counter
from collector.scrape.doubts import doubts_about
from collector.scrape.error_counter import ERRORS_LABEL
from collector.scrape.outcomes import OutcomeRules
from collector.scrape.process_doubts import doubts_about_jobs
from collector.scrape.statuses import is_server_error, statuses_in
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.status_counts import StatusCounts

EXAMPLES_MAX = 300
"""Doubts are sought in this many series of each status. Thousands of tenants would only repeat them."""
DOUBTS_MAX = 12


class Survey(NamedTuple):
    """``good_errors`` are the 5xx statuses that have counted as good, and ``size`` is the number of series."""

    statuses: StatusCounts
    doubts: tuple[str, ...]
    good_errors: frozenset[str]
    size: int

    def with_doubts(self, further: Iterable[str]) -> Survey:
        """Return the survey with doubts that the present values alone do not show."""
        return self._replace(doubts=(*self.doubts, *further))


NO_SURVEY = Survey(StatusCounts({}, {}, {}), (), frozenset(), 0)


@dataclass(slots=True)
class _Kind:
    """The sum of ``size`` series that agree in their statuses, and in the other ``labels`` that decide the outcome."""

    labels: Mapping[str, str]
    outcome: Outcome
    requests: int = 0
    size: int = 0


def survey(
    settings: CountedRequests, samples: Iterable[tuple[Mapping[str, str], float]], declared_type: str | None = None
) -> Survey:
    """Return what the settings make of the samples that they select, each given as labels and value."""
    rules = OutcomeRules(settings)
    tested = [*rules.tested_labels, ERRORS_LABEL]
    kinds: dict[tuple[tuple[str, str], ...], _Kind] = {}
    examples = []
    all_labels = []
    for labels, value in samples:
        if not 0 <= value < inf:
            continue
        all_labels.append(labels)
        deciding = statuses_in(labels)
        for label in tested:
            deciding[label] = labels.get(label, "")
        key = tuple(deciding.items())
        kind = kinds.get(key)
        if kind is None:
            kind = kinds[key] = _Kind(deciding, rules.outcome_of(deciding))
        kind.requests += int(value)
        kind.size += 1
        if kind.size <= EXAMPLES_MAX:
            examples.append(CountedSeries(labels, int(value), kind.outcome))
    summed = [CountedSeries(kind.labels, kind.requests, kind.outcome) for kind in kinds.values()]
    doubts = [
        *doubts_about_jobs(all_labels),
        *doubts_about_counter(settings, examples, summed, declared_type),
        *doubts_about(settings, examples),
    ]
    # Without bad, all of total looks good until the errors are taken off.
    good_errors = _good_errors(summed) if settings.bad else frozenset()
    size = sum(kind.size for kind in kinds.values())
    return Survey(break_down(settings, summed), tuple(doubts[:DOUBTS_MAX]), good_errors, size)


def _good_errors(all_series: Iterable[CountedSeries]) -> frozenset[str]:
    good = (series for series in all_series if series.requests and series.outcome is Outcome.SUCCESS)
    return frozenset(
        value for series in good for label, value in statuses_in(series.labels).items() if is_server_error(label, value)
    )
