"""Find signs in a sample that a log or its settings would miscount an outage (pure).

Each *doubt* gives the cause and the remedy. None quotes a line, which may hold personal data.
"""

import re
from collections.abc import Collection, Iterator
from math import ceil

from cfa.reports.rendering import route_wording
from collector.config.selector import Matcher, format_matchers, match_any, parse_alternatives
from collector.logs.lines.log_format import DURATION, PATH, USER_AGENT
from collector.logs.verdicts import COUNTED, LEFT_OUT, Verdict
from collector.scrape.doubts import MONITORING_PATHS
from fivenines.guessing.log_sample import LogSample
from fivenines.log_report.kind_tally import WHOLE_SERVICE
from fivenines.log_report.remedies import HEALTH_CHECKS_HARM, describe_absent
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.status_counts import StatusCounts
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX

_HEALTH_CHECKERS = ("kube-probe", "ELB-HealthChecker", "GoogleHC", "Envoy/HC", "Consul Health Check")
"""The beginnings of their user agents."""


def doubts_about_log(sample: LogSample, probed_paths: Collection[str], *, has_slow: bool) -> Iterator[str]:
    """Yield the doubts. The service's checks request the ``probed_paths``, and it may have the setting ``slow``."""
    if has_slow and not sample.has_durations:
        yield f"no request can count as slow, because {describe_absent(DURATION, sample.judge.formats)}"
    yield from _doubtful_kind(sample)
    yield from errors_that_count_as_good(sample.statuses)
    if sample.tally.of(*COUNTED):
        yield from _doubts_about_parts(sample)
        for matcher in health_checks_in(sample):
            yield f"health checks or scrapes count as requests, and {HEALTH_CHECKS_HARM}; {_exclusion(*matcher)}"
        yield from _own_probes(sample, probed_paths)
    elif sample.tally.of(Verdict.OTHER_SERVICE) and not sample.tally.of(*LEFT_OUT):
        yield "total matches none of these lines; a host is in lower case and without its port, and a pattern needs =~"
    else:
        yield "none of these lines counts: all are 4xx, excluded or probes of fivenines"
    if sample.judge.has_slow_pattern:
        yield "a pattern in the settings is too slow for some lines, and is skipped for them; simplify it"
    if sample.judge.has_local_times:
        yield "the log's times have no offset, and are taken to be in this machine's zone; for another, set TZ for fivenines"


def _doubtful_kind(sample: LogSample) -> Iterator[str]:
    """Yield a doubt if most failures are of one kind that may be no outage, such as requests whose caller gave up."""
    # A sample cannot show that a host or a user agent has never worked.
    suspects = sample.kinds.suspects(WHOLE_SERVICE, least_share=0.5)
    majority = next((each for each in suspects if not each.kind.must_be_dead), None)
    routes = sample.routes.result()
    # If only a few addresses fail on one route, the summary of the routes suspects a robot. That is not repeated here.
    known_robot = routes.robot.matcher if routes and routes.robot else None
    if majority and majority.kind.matcher != known_robot:
        kind = majority.kind
        yield (
            f"{majority.failures:,} of {majority.all_failures:,} failures are {kind.requests}. {kind.reason} To leave "
            f"them out, add {route_wording.quoted(kind.matcher)} to the list in excluded, but {kind.risk}"
        )


def errors_that_count_as_good(statuses: StatusCounts) -> Iterator[str]:
    """Yield a doubt for each 5xx status that ``bad`` does not select."""
    for status in sorted(statuses.good):
        if status.startswith("5"):
            yield f'{status} counts as good; make bad match status="{status}", or remove bad'


def _doubts_about_parts(sample: LogSample) -> Iterator[str]:
    log = sample.log
    if not sample.parts:
        cause = f"part_pattern matches no {log.part}" if log.part_pattern else f"no request has a usable {log.part}"
        yield f"{cause}, so all requests count as other"
    if sample.parts > log.parts_max:
        yield (
            f"parts beyond the first {log.parts_max:,} count as other; raise parts_max, or match only real ones with "
            "part_pattern"
        )


def settings_for(sample: LogSample) -> dict[str, object]:
    """Return the settings that a new source needs from its start, since its past is read only once."""
    settings: dict[str, object] = {}
    if health_checks := list(health_checks_in(sample)):
        settings["excluded"] = [format_matchers((matcher,)) for matcher in health_checks]
    # A sample lacks the quiet tenants, so the limit leaves room for twice as many. No limit would be enough for whole
    # paths, so they only get the warning of _doubts_about_parts.
    are_whole_paths = sample.log.part == PATH and not sample.log.part_pattern
    if 2 * sample.parts > sample.log.parts_max and not are_whole_paths:
        settings["parts_max"] = min(HIGHEST_PARTS_MAX, 1000 * ceil(2 * sample.parts / 1000))
    return settings


def health_checks_in(sample: LogSample) -> Iterator[Matcher]:
    """Yield matchers for the health checks and scrapes in the sample, by their paths and by their user agents."""
    # The sample divides time into windows of ten minutes. A health check calls its path in more than half of those that
    # have any request. Scanners ask for the same paths, but only now and then.
    window_count = len(set[int]().union(*sample.windows_by_path.values()))
    regular = (path for path, windows in sample.windows_by_path.items() if 2 * len(windows) > window_count)
    found = (path for path in regular if re.fullmatch(MONITORING_PATHS, path))
    # Any client can request any path after /actuator, so that text must not get into the pattern.
    if paths := {re.sub("^/actuator.*", "/actuator.*", path) for path in found}:
        yield Matcher(PATH, "=~", "|".join(sorted(paths)))
    if agents := [f"{name}.*" for name in _HEALTH_CHECKERS if _has_agent(sample, name)]:
        yield Matcher(USER_AGENT, "=~", "|".join(agents))


def _has_agent(sample: LogSample, name: str) -> bool:
    return any(agent.startswith(name) for agent in sample.user_agents)


def _own_probes(sample: LogSample, probed_paths: Collection[str]) -> Iterator[str]:
    """Yield a doubt for each probed path whose probes would count as requests, since no user agent identifies them."""
    if sample.user_agents or sample.tally.of(Verdict.OWN_PROBE):
        return
    excluded = parse_alternatives(sample.log.excluded)
    for path in sorted(probed_paths):
        if not match_any(excluded, {PATH: path}):
            remedy = _exclusion(PATH, "=", without_secrets(path, anywhere=True))
            yield f"the log has no user agent, so the probes of fivenines count as requests; log it, or {remedy}"


def _exclusion(field: str, operator: str, value: str) -> str:
    return f"add '{format_matchers((Matcher(field, operator, value),))}' to the list in excluded"
