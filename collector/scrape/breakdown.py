"""Show which statuses a counter's settings count as good, as failed, and not at all (pure)."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from collector.config.scrape import CountedRequests
from collector.config.selector import match_all, matchers_in, parse_alternatives
from collector.ingest.status_labels import is_status_label
from collector.scrape.error_counter import ERRORS_LABEL
from collector.scrape.statuses import STATUS_LENGTH_MAX, spelt_out, statuses_in
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.plain_text import shorten
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.status_counts import StatusCounts, commonest_of


class CountedSeries(NamedTuple):
    """One series of a counter, with its value and with the outcome that the settings give it."""

    labels: Mapping[str, str]
    requests: int
    outcome: Outcome


def values_of(label: str, all_series: Iterable[CountedSeries]) -> set[str]:
    """Return the values that a label has."""
    return {series.labels[label] for series in all_series if label in series.labels}


def break_down(settings: CountedRequests, all_series: Sequence[CountedSeries]) -> StatusCounts:
    """Sum the requests by outcome, and by the values of the labels that decide it."""
    tested = list(dict.fromkeys(matcher.label for matcher in matchers_in(settings.bad, settings.excluded)))

    def by_status(outcome: Outcome) -> dict[str, int]:
        own = (series for series in all_series if series.outcome is outcome)
        return commonest_of({_status(series, tested, settings): series.requests} for series in own)

    good = by_status(Outcome.SUCCESS)
    failed = by_status(Outcome.SERVER_FAULT)
    if not settings.bad:  # the errors are among the requests of total
        good = commonest_of([{"no error": sum(good.values()) - sum(failed.values())}])
    return StatusCounts(good, failed, by_status(Outcome.CUSTOMER_FAULT))


def _status(series: CountedSeries, tested: list[str], settings: CountedRequests) -> str:
    """Return the name under which a series is shown, such as ``503``, ``200 /health`` or ``no code``.

    ``tested`` are the labels in ``bad`` and ``excluded``. A series of the counter ``errors`` is shown by its statuses,
    or else by that counter's name.
    """
    if counter := series.labels.get(ERRORS_LABEL):
        statuses = statuses_in(series.labels)
        return readable(" ".join(statuses.values())) or counter
    labels = list(filter(is_status_label, tested)) or tested
    # A status does not say why a request for a health check is left out.
    for matchers in parse_alternatives(settings.excluded):
        if match_all(matchers, series.labels):
            labels = [*labels, *(matcher.label for matcher in matchers)]
    values = dict.fromkeys(spelt_out(label, series.labels[label]) for label in labels if series.labels.get(label))
    return readable(" ".join(values) or f"no {next(iter(labels), 'error')}")


def readable(value: str) -> str:
    """Return a label's value for display. It may hold an error message, with a URL or with line breaks."""
    text = without_secrets(value, anywhere=True)
    return shorten(text if text.isprintable() else ascii(text), STATUS_LENGTH_MAX)
