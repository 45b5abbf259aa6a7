"""Find settings of a counter that are valid, but would miscount an outage (pure).

No doubt is an error, since the settings may be meant.

The setting ``total`` selects the requests, ``bad`` the failures among them, and ``excluded`` those that do not count.
Each has conditions on labels (*matchers*), such as ``code=~"5.."``. ``bad`` and ``excluded`` are lists of
*alternatives*, of which one must match with all its conditions. The series of the optional second counter ``errors``
have ``ERRORS_LABEL``.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence

from collector.config.scrape import CountedRequests
from collector.config.selector import (
    Matcher,
    format_matchers,
    match_all,
    matchers_in,
    parse_alternatives,
    parse_selector,
)
from collector.ingest.status_labels import is_status_label
from collector.scrape.breakdown import CountedSeries, readable, values_of
from collector.scrape.error_counter import ERRORS_LABEL
from collector.scrape.outcomes import OutcomeRules
from collector.scrape.statuses import (
    EXPORTED,
    failure_in,
    is_failure_status,
    is_success_status,
    possible_values,
    spelt_out,
    statuses_in,
)
from fivenines_core.model.health_checks import MONITORING_PATHS
from fivenines_core.wire.categories import Outcome

_MONITORING_ROUTE = re.compile(
    rf"{MONITORING_PATHS}|prometheus-django-metrics|([\w.]+[.:])?health(z|_?check)|grpc\.health\.v1\.Health"
)
_MONITORING_LISTENERS = {
    "proxy": ("metrics", "prometheus", "stats"),
    "entrypoint": ("metrics", "traefik"),
    "envoy_http_conn_manager_prefix": ("admin", "async-client", "stats"),
}
"""The usual names of the ports on which HAProxy, Traefik and Envoy serve their own pages."""
_USUAL_FAILURES = ("500", "502", "503", "504", "5xx", "Internal", "INTERNAL", "Unavailable", "UNAVAILABLE")
_CALLERS_OWN = re.compile("3[0-9x]{2}|40[0134]|4xx|NotFound|NOT_FOUND|InvalidArgument|INVALID_ARGUMENT")
"""The statuses that any caller can provoke from a healthy service."""
_TARGET_LABELS = ("metrics_path",)
"""Prometheus adds these to every series of a target, so they are not about its requests."""
_PATTERN_OPERATORS = {"=": "=~", "!=": "!~"}
_LOOKS_LIKE_PATTERN = re.compile(r"\.[.*+]|[|*\[]|\\d")


def doubts_about(settings: CountedRequests, all_series: Sequence[CountedSeries]) -> list[str]:
    """Return the doubts that a counter's series raise about its settings."""
    errors = [series for series in all_series if ERRORS_LABEL in series.labels and series.requests]
    series_of_total = [series for series in all_series if ERRORS_LABEL not in series.labels]
    with_requests = [series for series in series_of_total if series.requests]
    distinct = _one_of_each_status(settings, with_requests)
    doubts = [
        *_idle_conditions(settings, series_of_total),
        *_failures_outside_total(settings, series_of_total),
        *_wrong_outcomes(settings, distinct),
        *(doubt for series in errors for doubt in _wrongly_failed(series)),
        *_overruled_failures(settings, distinct),
        *_excluded_traffic(settings, with_requests),
        *_monitoring_requests(with_requests),
    ]
    # Statuses that have not occurred would only repeat a doubt about those that have.
    return list(dict.fromkeys(doubts or _unforeseen_failures(settings, distinct)))


def _one_of_each_status(settings: CountedRequests, all_series: Sequence[CountedSeries]) -> list[CountedSeries]:
    """Return the first of all series that agree in their statuses, and in what ``bad`` and ``excluded`` test.

    The others, such as those of further tenants, would only repeat the doubts about its outcome.
    """
    tested = OutcomeRules(settings).tested_labels
    labels = {label for series in all_series for label in series.labels}
    deciding = [label for label in labels if label in tested or is_status_label(label)]
    first: dict[tuple[str | None, ...], CountedSeries] = {}
    for series in all_series:
        first.setdefault(tuple(map(series.labels.get, deciding)), series)
    return list(first.values())


def _matching(matcher: Matcher, values: Iterable[str]) -> list[str]:
    return [value for value in values if matcher.matches({matcher.label: value})]


def _idle_conditions(settings: CountedRequests, all_series: Sequence[CountedSeries]) -> Iterator[str]:
    """Yield a doubt for each condition that can have no effect."""
    _, of_total = parse_selector(settings.total)
    conditions = {
        "total": list(of_total),
        "bad": matchers_in(settings.bad),
        "excluded": matchers_in(settings.excluded),
    }
    for setting, matchers in conditions.items():
        for matcher in matchers:
            seen = values_of(matcher.label, all_series)
            possible = possible_values(matcher.label, seen)
            written = f"{format_matchers((matcher,))} in {setting}"
            if _is_meant_as_pattern(matcher, seen):
                yield f"{written} is taken literally; for a pattern, write {_PATTERN_OPERATORS[matcher.operator]}"
            elif possible and not any(matcher.matches({matcher.label: value}) for value in (*seen, *possible, "")):
                examples = ", ".join(sorted(possible & seen)[-3:])
                yield f"{written} can never match; the counter spells its values like {examples}"
            elif setting == "total" and all_series and not seen and matcher.value:
                yield f"{written} leaves nothing out, because the counter has no label {matcher.label}"


def _is_meant_as_pattern(matcher: Matcher, seen: set[str]) -> bool:
    """Return whether a condition such as ``code="5.."`` seems to lack its tilde."""
    if matcher.operator not in _PATTERN_OPERATORS or not _LOOKS_LIKE_PATTERN.search(matcher.value):
        return False
    # Frameworks name their fallback route /* or /**.
    return matcher.value not in seen and not matcher.value.endswith(("/*", "/**"))


def _failures_outside_total(settings: CountedRequests, all_series: Sequence[CountedSeries]) -> Iterator[str]:
    """Yield a doubt for each condition in ``total`` that drops failures before ``bad`` can see them.

    For example, ``code!="503"`` in ``total`` hides the 503s from ``code=~"5.."`` in ``bad``, and ``method="GET"`` hides
    every failed POST.
    """
    _, of_total = parse_selector(settings.total)
    if not of_total:
        return
    for bad in matchers_in(settings.bad):
        failures = _matching(bad, possible_values(bad.label, values_of(bad.label, all_series)))
        for matcher in of_total:
            if not failures or matcher.label != bad.label:
                continue
            kept = _matching(matcher, failures)
            lost = [status for status in (*_USUAL_FAILURES, "499") if status in failures and status not in kept]
            if lost or not kept:
                which = ", ".join(lost) if kept else "every failure"
                yield f"{format_matchers((matcher,))} in total leaves out {which}; remove it"
    for matcher in of_total:
        if matcher.label.endswith("method") and len(_matching(matcher, ("GET", "POST"))) == 1:
            yield f"{format_matchers((matcher,))} in total leaves out other methods, with their failures; is that meant?"


def _wrong_outcomes(settings: CountedRequests, all_series: Sequence[CountedSeries]) -> Iterator[str]:
    if not settings.bad:  # no label decides
        return
    tested = dict.fromkeys(matcher.label for matcher in matchers_in(settings.bad))
    of_http = [label for label in tested if "200" in possible_values(label, values_of(label, all_series))]
    for series in all_series:
        if series.outcome is Outcome.SUCCESS:
            yield from _wrongly_good(settings, series, of_http)
        else:
            yield from _wrongly_failed(series)


def _wrongly_good(settings: CountedRequests, series: CountedSeries, of_http: list[str]) -> Iterator[str]:
    """Yield a doubt if a good series looks failed. ``of_http`` are the labels in ``bad`` that hold HTTP statuses."""
    statuses = statuses_in(series.labels)
    if failure := failure_in(series.labels):
        label, status = failure
        condition = format_matchers((Matcher(label, "=", status),))
        about_it = [matcher for matcher in matchers_in(settings.bad) if matcher.label == label]
        if not about_it:
            remedy = f"make bad a list, with the entry {condition}"
        elif all(matcher.matches(series.labels) for matcher in about_it):
            remedy = "a comma in bad means 'and', so write a list for 'or'"
        else:
            remedy = f"make bad match {condition}"
        yield f"{_explained(spelt_out(label, status))} counts as good; {remedy}"
    elif of_http and statuses.keys().isdisjoint(of_http) and not any(map(is_success_status, statuses.values())):
        yield f'requests without a response count as good; make bad a list, with the entry {of_http[0]}=""'


def _wrongly_failed(series: CountedSeries) -> Iterator[str]:
    if series.outcome is not Outcome.SERVER_FAULT:
        return
    # Spring's outcome repeats the class of the status.
    statuses = sorted(set(statuses_in(series.labels).values()) - {"CLIENT_ERROR", "REDIRECTION"})
    # A response of 200 may still have failed by another label, as with gRPC.
    if statuses and all(map(is_success_status, statuses)):
        yield f"{statuses[0]} counts as failed; select only the failures"
    elif statuses and all(map(_CALLERS_OWN.fullmatch, statuses)):
        yield f"{statuses[0]} counts as failed, so any caller can cause a page; add it to excluded"


def _explained(status: str) -> str:
    return status + {"499": " (the caller gave up)", "0": " (no response)"}.get(status, "")


def _unforeseen_failures(settings: CountedRequests, all_series: Sequence[CountedSeries]) -> Iterator[str]:
    """Yield the usual failures that have not occurred yet, and would count as good."""
    rules = OutcomeRules(settings)
    good = [series for series in all_series if series.outcome is Outcome.SUCCESS]
    if not good:
        return
    for label in dict.fromkeys(matcher.label for matcher in matchers_in(settings.bad)):
        possible = possible_values(label, values_of(label, all_series))
        missed = [
            status
            for status in _USUAL_FAILURES
            if status in possible and rules.outcome_of({**good[0].labels, label: status}) is Outcome.SUCCESS
        ]
        # A label that has only been OK does not show how it spells the other codes of gRPC.
        if missed and values_of(label, all_series) != {"OK"}:
            yield f"{', '.join(missed)} would count as good; make bad select every server error"


def _overruled_failures(settings: CountedRequests, all_series: Iterable[CountedSeries]) -> Iterator[str]:
    """Yield a doubt for each status that ``excluded`` seems to take by accident.

    Some overlap with ``bad`` is intended: ``excluded`` may narrow a condition such as ``code!~"2.."``, or leave out a
    whole route. These three cases are doubted:

    * Both settings name the status, as ``code=~"5.."`` in ``bad`` and ``code="503"`` in ``excluded`` do.
    * A pattern in ``excluded`` happens to match a failure, as ``code=~"4.."`` matches 499.
    * ``excluded`` takes a success by its status, as ``code="204"`` does.
    """
    for series in all_series:
        matching_bad = [each for each in parse_alternatives(settings.bad) if match_all(each, series.labels)]
        named_in_bad = {matcher.label for matchers in matching_bad for matcher in matchers if not matcher.is_negative}
        for excluded in parse_alternatives(settings.excluded):
            if not match_all(excluded, series.labels):
                continue
            labels = {matcher.label for matcher in excluded}
            first = excluded[0]  # a message names only one condition
            status = readable(series.labels.get(first.label, ""))
            if labels <= named_in_bad:
                yield f"both bad and excluded name {status!r}, so it is left out; make excluded narrower"
            elif not all(map(is_status_label, labels)):
                continue
            # A failure that ``excluded`` spells out is left out on purpose, unlike one that a pattern happens to match.
            elif is_failure_status(first.label, status) and status not in first.value:
                yield f"{_explained(spelt_out(first.label, status))} is left out; take it out of excluded, and add it to bad"
            elif all(map(is_success_status, statuses_in(series.labels).values())):
                yield f"{status} is left out, so a few errors look like an outage; take it out of excluded"


def _excluded_traffic(settings: CountedRequests, all_series: Iterable[CountedSeries]) -> Iterator[str]:
    """Yield the entries of ``excluded`` that take most real requests, whatever their status."""
    if not settings.excluded:
        return
    real = [series for series in all_series if not monitoring_label(series.labels)]
    requests = sum(series.requests for series in real)
    for matchers in parse_alternatives(settings.excluded):
        taken = sum(series.requests for series in real if match_all(matchers, series.labels))
        if 2 * taken > requests and not any(is_status_label(matcher.label) for matcher in matchers):
            yield f"{format_matchers(matchers)} in excluded leaves out most requests, with their failures; make it narrower"


def is_monitoring_listener(label: str, value: str) -> bool:
    """Return whether a label names the port on which a proxy serves its own pages."""
    return value in _MONITORING_LISTENERS.get(label.removeprefix(EXPORTED), ())


def monitoring_label(labels: Mapping[str, str]) -> str | None:
    """Return the label which shows that these are health checks or requests for a metrics page, if any."""
    for label, value in labels.items():
        is_route = label not in _TARGET_LABELS and _MONITORING_ROUTE.fullmatch(value)
        if is_route or is_monitoring_listener(label, value):
            return label
    return None


def _monitoring_requests(all_series: Iterable[CountedSeries]) -> Iterator[str]:
    for series in all_series:
        if series.outcome is Outcome.SUCCESS and (label := monitoring_label(series.labels)):
            value = readable(series.labels[label])
            condition = format_matchers((Matcher(label, "!=", value),))
            yield f"requests for {value} count as good, and make an outage look smaller; add {condition} to total"
