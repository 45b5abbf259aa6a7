"""Compare settings that someone has written with those that ``watch`` would write for the same page (pure)."""

from collections.abc import Iterator, Mapping
from math import inf

from collector.config.scrape import CountedRequests, ServiceCounters
from collector.config.selector import match_all, parse_selector
from collector.scrape.breakdown import readable
from collector.scrape.doubts import monitoring_label
from collector.scrape.metrics_page import counter_names, samples_of
from collector.scrape.outcomes import OutcomeRules
from collector.scrape.statuses import spelt_out
from fivenines.guessing.candidates import Candidate, candidates_in
from fivenines.guessing.known_programs import KNOWN_METRICS
from fivenines.guessing.program import Samples, requests_in
from fivenines.guessing.unknown_programs import UNKNOWN
from fivenines_core.wire.categories import Outcome

_REMEDY = "compare with the manual's page 'Known programs'"
_HAPROXY_FRONTENDS = "haproxy_frontend_http_responses_total"
_HAPROXY_BACKENDS = "haproxy_backend_http_responses_total"


def departures(settings: ServiceCounters, page: str) -> list[str]:
    """Return a warning for each way in which the settings may miscount the metrics page of a known program."""
    metrics = {name: [each for each in samples_of(name, page) if 0 <= each[1] < inf] for name in KNOWN_METRICS}
    known = [each for each in candidates_in(metrics, settings.counted_by) if each.program.name != UNKNOWN]
    name, matchers = parse_selector(settings.total)
    of_same_counter = [each for each in known if each.counter in counter_names(name)]
    if not of_same_counter:
        return list(_other_counter(name, known))
    doubts: list[str] = []
    for candidate in of_same_counter:
        doubts += _other_errors(settings, candidate)
        if any(match_all(matchers, labels) for labels, _ in candidate.samples):
            doubts += _missed_failures(settings, candidate)
            doubts += _requests_for_no_backend(candidate, page)
    return list(dict.fromkeys(doubts))


def _other_counter(name: str, known: list[Candidate]) -> Iterator[str]:
    """Warn if ``total`` names one of the program's built-in counters that is not known to hold all its failures.

    A name without the program's prefix is assumed to come from the user's own code, and to be chosen on purpose.
    """
    if not known:
        return
    busiest = known[0]
    program = busiest.program
    if program.prefix and name.startswith(program.prefix) and name not in program.also_right:
        yield f"{name} may miss failures, or hold other requests; for {program.name}, {busiest.counter} is usual"


def _other_errors(settings: ServiceCounters, candidate: Candidate) -> Iterator[str]:
    """Warn if the setting ``errors`` omits the program's second counter of failures, or adds a needless one."""
    program = candidate.program
    name = parse_selector(settings.errors)[0] if settings.errors else ""
    if program.errors and name not in counter_names(program.errors):
        yield f"{program.name} has its requests without a response only in {program.errors}; name that in errors"
    elif name and settings.bad and not program.errors:
        # When `bad` is set, the requests in `errors` are added to the failures that `bad` selects.
        yield f"{program.name} has its failures in {candidate.counter}, so those in errors may count twice; remove errors"


def _missed_failures(settings: ServiceCounters, candidate: Candidate) -> Iterator[str]:
    """Warn of requests on the page that the usual settings count as failed, but the user's settings do not."""
    _, matchers = parse_selector(settings.total)
    usual = OutcomeRules(CountedRequests(**candidate.settings()))
    own = OutcomeRules(settings)
    missed = []
    for labels, value in candidate.samples:
        if not value or usual.outcome_of(labels) is not Outcome.SERVER_FAULT or monitoring_label(labels):
            continue
        if not match_all(matchers, labels) or not _is_failure(settings, own, labels):
            missed.append((labels, value))
    if missed:
        label = candidate.program.failures.label
        statuses = sorted({readable(spelt_out(label, labels.get(label, "no status"))) for labels, _ in missed})
        yield f"{requests_in(missed):,} failed requests ({', '.join(statuses)}) do not count as failed; {_REMEDY}"


def _requests_for_no_backend(candidate: Candidate, page: str) -> Iterator[str]:
    """Warn if HAProxy's frontends have more 5xx than its backends. A backend counts them even with no server up."""
    if candidate.counter != _HAPROXY_FRONTENDS or not _responses_with_5xx(candidate.samples):
        return
    frontends = samples_of(_HAPROXY_FRONTENDS, page)
    backends = samples_of(_HAPROXY_BACKENDS, page)
    unrouted = _responses_with_5xx(frontends) - _responses_with_5xx(backends)
    if backends and unrouted > 0:
        yield (
            f"{unrouted:,} of HAProxy's 5xx were for no backend, so a scanner may cause a page; "
            f"give each frontend a default_backend that returns 404, or name {_HAPROXY_BACKENDS} in total"
        )


def _responses_with_5xx(samples: Samples) -> int:
    return requests_in(
        [(labels, value) for labels, value in samples if labels.get("code") == "5xx" and 0 <= value < inf]
    )


def _is_failure(settings: ServiceCounters, rules: OutcomeRules, labels: Mapping[str, str]) -> bool:
    """Return whether the user's settings count the series with these labels as failed."""
    if settings.bad or not settings.errors:
        return rules.outcome_of(labels) is Outcome.SERVER_FAULT
    name, matchers = parse_selector(settings.errors)
    # Here `errors` alone defines the failures. If it selects from the same counter as `total`, its matchers decide.
    # A separate counter cannot be compared series by series, so assume that it includes these requests.
    return name != parse_selector(settings.total)[0] or match_all(matchers, labels)
