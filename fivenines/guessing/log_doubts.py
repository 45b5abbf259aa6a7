"""Find signs in a sample that a log or its settings would miscount an outage (pure).

Each *doubt* gives the cause and the remedy. None quotes a line, which may hold personal data.
"""

from collections.abc import Collection, Iterator
from math import ceil

from collector.config.selector import Matcher, format_matchers, match_any, parse_alternatives
from collector.logs.lines.log_format import DURATION, PATH
from collector.logs.verdicts import COUNTED, LEFT_OUT, Verdict
from fivenines.guessing.log_sample import LogSample
from fivenines.log_report.remedies import describe_absent
from fivenines_core.model.health_checks import LOGGED_MONITORING_PATH
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.status_counts import StatusCounts
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX


def doubts_about_log(sample: LogSample, probed_paths: Collection[str], *, has_slow: bool) -> Iterator[str]:
    """Yield the doubts. The service's checks request the ``probed_paths``, and it may have the setting ``slow``."""
    if has_slow and not sample.has_durations:
        yield f"no request can count as slow, because {describe_absent(DURATION, sample.judge.formats)}"
    yield from errors_that_count_as_good(sample.statuses)
    if sample.tally.of(*COUNTED):
        yield from _doubts_about_parts(sample)
        yield from _own_probes(sample, probed_paths)
    elif sample.tally.of(Verdict.OTHER_SERVICE) and not sample.tally.of(*LEFT_OUT):
        yield "total matches none of these lines; a host is in lower case and without its port, and a pattern needs =~"
    else:
        yield "none of these lines counts: all are 4xx, excluded, health checks or probes of fivenines"
    if sample.judge.has_slow_pattern:
        yield "a pattern in the settings is too slow for some lines, and is skipped for them; simplify it"
    if sample.judge.has_local_times:
        yield "the log's times have no offset, and are taken to be in this machine's zone; for another, set TZ for fivenines"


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
    # A sample lacks the quiet tenants, so the limit leaves room for twice as many. No limit would be enough for whole
    # paths, so they only get the warning of _doubts_about_parts.
    are_whole_paths = sample.log.part == PATH and not sample.log.part_pattern
    if 2 * sample.parts > sample.log.parts_max and not are_whole_paths:
        settings["parts_max"] = min(HIGHEST_PARTS_MAX, 1000 * ceil(2 * sample.parts / 1000))
    return settings


def _own_probes(sample: LogSample, probed_paths: Collection[str]) -> Iterator[str]:
    """Yield a doubt for each probed path whose probes would count as requests, since no user agent identifies them."""
    if sample.user_agents or sample.tally.of(Verdict.OWN_PROBE):
        return
    excluded = parse_alternatives(sample.log.excluded)
    for path in sorted(probed_paths):
        if not match_any(excluded, {PATH: path}) and not LOGGED_MONITORING_PATH.fullmatch(path):
            remedy = _exclusion(PATH, "=", without_secrets(path, anywhere=True))
            yield f"the log has no user agent, so the probes of fivenines count as requests; log it, or {remedy}"


def _exclusion(field: str, operator: str, value: str) -> str:
    return f"add '{format_matchers((Matcher(field, operator, value),))}' to the list in excluded"
