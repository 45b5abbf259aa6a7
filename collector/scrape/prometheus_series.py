"""Pick the series in a response of Prometheus that a service's settings can count (pure)."""

from collections.abc import Collection

from collector.config.scrape import ServiceCounters
from collector.config.selector import match_all, parse_selector
from collector.scrape.metrics_page import counter_names
from collector.scrape.outcomes import OutcomeRules
from collector.scrape.prometheus_response import QueryResponse, QuerySeries
from collector.scrape.series_tracker import Process, process_of
from collector.scrape.statuses import is_success_status, statuses_in
from fivenines_core.wire.categories import Outcome


def counters_and_errors(
    response: QueryResponse, config: ServiceCounters
) -> tuple[list[QuerySeries], list[QuerySeries]]:
    """Return the series of ``total`` and those of ``errors``."""
    if config.errors:
        return _selected(response, config.total), _selected(response, config.errors)
    name, _ = parse_selector(config.total)
    return response.named(*counter_names(name)), []


def _selected(response: QueryResponse, selector: str) -> list[QuerySeries]:
    """Return the series of one selector, each once. Another query may have asked for the same metric."""
    name, matchers = parse_selector(selector)
    matching = (series for series in response.named(*counter_names(name)) if match_all(matchers, series.metric))
    return list({frozenset(series.metric.items()): series for series in matching}.values())


def one_of_each_pair(all_series: list[QuerySeries], replica_labels: Collection[str]) -> list[QuerySeries]:
    """Return each series once, from that one of two redundant Prometheus servers which has counted more."""
    kept = {}
    for series in sorted(all_series, key=lambda each: each.last_value):  # the higher one overwrites the lower
        kept[frozenset((name, value) for name, value in series.metric.items() if name not in replica_labels)] = series
    return all_series if len(kept) == len(all_series) else list(kept.values())


def do_errors_lack(label: str | None, counters: list[QuerySeries], errors: list[QuerySeries]) -> bool:
    """Return whether every series of ``total`` has the label of the part, and no series of ``errors`` has it.

    Prometheus drops empty labels. So if some of ``total`` lack it too, the errors may just be of requests without a
    tenant.
    """
    if label is None or not errors:
        return False
    return all(label in series.metric for series in counters) and not any(label in series.metric for series in errors)


def with_renamed_status(rules: OutcomeRules, counters: Collection[QuerySeries]) -> list[QuerySeries]:
    """Return the series that lack the status label, because a deployment has renamed it in some of the processes."""
    # With code!~"2.." in ``bad``, such series would all count as failed.
    renamed = [series for labels in rules.labels_of_success for series in _series_without(labels, counters)]
    # With code=~"5..", they would all count as good. Only labels that successes have are examined, since one that
    # only failures have is rightly missing. The sign of a rename is another status label, which no setting tests.
    of_successes = {
        label
        for label in rules.tested_labels
        if any(is_success_status(series.metric.get(label, "")) for series in counters)
    }
    if of_successes:
        without = _series_without(of_successes, counters)
        good = (series for series in without if rules.outcome_of(series.metric) is Outcome.SUCCESS)
        renamed += [series for series in good if statuses_in(series.metric).keys() - set(rules.tested_labels)]
    return renamed


def _series_without(labels: set[str], counters: Collection[QuerySeries]) -> list[QuerySeries]:
    """Return the series without any of these labels that began after their process's last sample with one.

    A series beside labelled ones is not returned: it may count requests that got no response. Times are compared
    because, after a restart, Prometheus still returns the labelled series from before it.
    """
    unlabelled = [series for series in counters if labels.isdisjoint(series.metric)]
    if not unlabelled:
        return []
    labelled_until: dict[Process, float] = {}
    for series in counters:
        if not labels.isdisjoint(series.metric):
            process = process_of(series.metric)
            last_at, _ = series.values[-1]
            labelled_until[process] = max(last_at, labelled_until.get(process, 0.0))
    return [each for each in unlabelled if labelled_until.get(process_of(each.metric), 0.0) < each.values[0][0]]
