"""List the counters at an address that may hold a service's requests, each with its settings (pure).

A "program" is a known kind of server, proxy or client library, with the names of its metrics. The "side" says whose
counts are wanted: those of the service's servers, or those of its clients.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from collector.config.selector import Matcher, Matchers, format_matchers, match_all, parse_matchers, parse_selector
from collector.scrape.doubts import is_monitoring_listener
from collector.scrape.metrics_page import counter_names
from collector.scrape.statuses import EXPORTED, possible_values
from fivenines.guessing.known_programs import PROGRAMS
from fivenines.guessing.program import Metrics, Program, Samples, requests_in
from fivenines.guessing.renamed_labels import with_renamed_labels
from fivenines.guessing.unknown_programs import UNKNOWN, program_of
from fivenines_core.model.grouping import group_by
from fivenines_core.model.health_checks import MONITORING_PATHS
from fivenines_core.wire.traffic import TrafficSource

_JOB_LABELS = tuple(
    name
    for label in ("job", "namespace", "app", "app_kubernetes_io_name", "application", "service_name")
    for name in (label, EXPORTED + label)
)
"""These tell programs apart in Prometheus. One job may scrape all pods, or a collector of many programs."""
_OWN_PAGE_COUNTER = "promhttp_metric_handler_requests_total"
"""Go's client library counts the scrapes themselves, by status."""
_STACKED_SHARE = 0.99
"""Caddy counts a request in each handler that it passes. Counts this close are taken to be of the same requests."""


@dataclass(frozen=True, slots=True)
class Candidate:
    """Some series of a program's counter, which ``matchers`` select."""

    program: Program
    counter: str
    matchers: Matchers
    samples: Samples

    @property
    def selector(self) -> str:
        """The value of ``--total`` that chooses it."""
        return _selector(self.counter, self.matchers)

    @property
    def labels(self) -> set[str]:
        """The names of its labels."""
        return {label for labels, _ in self.samples for label in labels}

    def settings(self, page_path: str = "") -> dict[str, Any]:
        """Return the settings that count its requests, without those for health checks and for the page itself."""
        failures = self.program.failures
        settings: dict[str, Any] = {
            "total": _selector(self.counter, (*self.matchers, *self._without_own_routes(page_path))),
            "bad": _one_or_list(failures.bad),
        }
        if self.program.errors:
            # The separate counter of failures need not have the other labels, so only those for the service are
            # matched.
            shared = (*_JOB_LABELS, "instance", *self.program.service_labels)
            of_errors = tuple(matcher for matcher in self.matchers if matcher.label in shared)
            settings["errors"] = _selector(self.program.errors, of_errors)
        if failures.excluded:
            settings["excluded"] = _one_or_list(failures.excluded)
        return settings

    def _without_own_routes(self, page_path: str) -> Matchers:
        """Return a matcher that leaves out health checks and the metrics page, if the counter has a route label."""
        label = next((label for label in self.program.route_labels if label in self.labels), None)
        if label is None:
            return ()
        seen = {labels.get(label, "") for labels, _ in self.samples}
        monitoring = {route for route in seen if re.fullmatch(MONITORING_PATHS, route)}
        if page_path not in ("", "/") and page_path in seen:
            monitoring.add(page_path)
        # The program's usual pattern is always left out. Routes that were seen and that it misses are added to it.
        further = sorted(re.escape(route) for route in monitoring if not re.fullmatch(self.program.own_routes, route))
        return (Matcher(label, "!~", "|".join([self.program.own_routes, *further])),)


def candidates_in(metrics: Metrics, side: TrafficSource, total: str | None = None) -> list[Candidate]:
    """Return the candidates, the busiest first. ``total`` is a selector that the user has given."""
    name, given = parse_selector(total) if total else (None, ())
    candidates: list[Candidate] = []
    for of_job in _by_job(metrics):
        counters = [counter for counter in of_job if name is None or counter in counter_names(name)]
        found = [each for counter in counters for each in _candidates_of(counter, of_job, side, given)]
        candidates += found if name else _likeliest(found, side)
    return sorted(_joined(candidates), key=lambda each: (-requests_in(each.samples), each.selector))


def _by_job(metrics: Metrics) -> Iterable[Metrics]:
    """Divide what a Prometheus has by job, since two jobs may have different counters of one name."""
    by_job: defaultdict[str, dict[str, list[tuple[Mapping[str, str], float]]]] = defaultdict(dict)
    for name, samples in metrics.items():
        for labels, value in samples:
            by_job[labels.get("job", "")].setdefault(name, []).append((labels, value))
    return by_job.values()


def _candidates_of(counter: str, metrics: Metrics, side: TrafficSource, given: Matchers) -> list[Candidate]:
    """Return one candidate for each service that a counter is about."""
    program = _program_of(counter, metrics, side, given)
    if program is None:
        return []
    wanted = (*given, *parse_matchers(program.only))
    given_labels = {matcher.label for matcher in given}
    # The callers of one service are in many jobs.
    job_labels = () if program.side == "clients" else _JOB_LABELS
    # Each combination of values of these labels, which the user's selector leaves open, becomes one candidate.
    open_labels = [
        label for label in dict.fromkeys((*job_labels, *program.service_labels)) if label not in given_labels
    ]
    by_service = defaultdict(list)
    for labels, value in metrics[counter]:
        chosen = tuple(Matcher(label, "=", labels[label]) for label in open_labels if label in labels)
        is_own_page = any(is_monitoring_listener(each.label, each.value) for each in chosen)
        if match_all(wanted, labels) and not is_own_page:
            by_service[chosen].append((labels, value))
    candidates = [Candidate(program, counter, (*given, *chosen), samples) for chosen, samples in by_service.items()]
    return _counted_once(candidates, parse_matchers(program.innermost))


def _program_of(counter: str, metrics: Metrics, side: TrafficSource, given: Matchers) -> Program | None:
    """Return the known program that a counter belongs to, or else a guess from its labels, or None if there is none."""
    selected = [(labels, value) for labels, value in metrics[counter] if match_all(given, labels)]
    known = [program for program in PROGRAMS if counter in program.counters and program.applies(metrics)]
    for row in sorted(known, key=lambda each: each.side != side):  # those of the wanted side come first
        program = with_renamed_labels(row, metrics[counter])
        only = parse_matchers(program.only)
        label = program.failures.label
        statuses = {labels[label] for labels, _ in selected if label in labels and match_all(only, labels)}
        # Another program may have a counter of the same name, with statuses such as "error".
        if possible_values(label, statuses):
            return program
    unknown = program_of(counter, selected)
    return with_renamed_labels(unknown, metrics[counter]) if unknown else None


def _counted_once(candidates: list[Candidate], innermost: Matchers) -> list[Candidate]:
    """Keep only the innermost handler's candidates if all have about the same count; see ``_STACKED_SHARE``."""
    inner = [each for each in candidates if innermost and set(innermost) <= set(each.matchers)]
    counts = [requests_in(each.samples) for each in candidates]
    if inner and min(counts) >= _STACKED_SHARE * max(counts):
        return inner
    return candidates


def _likeliest(candidates: Sequence[Candidate], side: TrafficSource) -> list[Candidate]:
    """Return those of one job's candidates that are worth offering."""
    # A server's calls to other services say nothing about its own requests.
    fitting = [each for each in candidates if side == "clients" or each.program.side != "clients"]
    known = [each for each in fitting if each.program.name != UNKNOWN]
    of_this_side = [each for each in known if each.program.side == side]
    return of_this_side or known or [each for each in fitting if each.counter != _OWN_PAGE_COUNTER]


def _joined(candidates: Iterable[Candidate]) -> Iterator[Candidate]:
    """Join the candidates of several jobs that have one selector."""
    by_selector = group_by(candidates, lambda candidate: candidate.selector)
    for same in by_selector.values():
        yield replace(same[0], samples=[sample for each in same for sample in each.samples])


def _selector(counter: str, matchers: Matchers) -> str:
    return f"{counter}{{{format_matchers(matchers)}}}" if matchers else counter


def _one_or_list(entries: tuple[str, ...]) -> str | list[str]:
    return entries[0] if len(entries) == 1 else list(entries)
