"""Show how the newest lines of a log count, for ``fivenines watch`` and ``config check --ask`` (shell)."""

import time
from collections.abc import Iterable
from functools import partial

from canary.kinds.kind import Kind
from collector.config.logs import LoggedRequests
from collector.logs.condition import UNREADABLE_FILE
from collector.logs.files import LogFileError
from collector.logs.lines.log_format import PATH
from collector.logs.verdicts import Verdict
from fivenines.commands.checking.check_counters import CounterCheckResult
from fivenines.commands.shared.route_lines import route_lines
from fivenines.config import Config
from fivenines.guessing.log_doubts import doubts_about_log, settings_for
from fivenines.guessing.log_sample import LogSample
from fivenines.guessing.log_tail import sample_log
from fivenines.log_report.refusal.explaining import Spelling, as_yaml, explain
from fivenines.log_report.remedies import describe_absent, describe_unreadable
from fivenines_core.model.formatting import join_names
from fivenines_core.model.resources import owner_of


def check_log(
    log: LoggedRequests, config: Config, new_checks: Iterable[Kind] = (), spell: Spelling = as_yaml
) -> CounterCheckResult:
    """Sample a log's files, and return how their lines count or why they cannot be counted.

    The doubts depend on the service's checks: those in ``config``, and the ``new_checks`` that ``watch`` will add.
    ``spell`` writes a suggested setting, either as YAML or as an option of the command.
    """
    # The remaining arguments are the message, and then a code for the problem if there is one.
    result = partial(CounterCheckResult, log.name, ", ".join(map(str, log.files)))
    try:
        sample = sample_log(log, time.time())
    except LogFileError as error:
        return result(str(error), UNREADABLE_FILE)
    doubts = list(sample.file_warnings)
    if not sample.tally.possible_requests:
        doubts.append("its format and fields are unknown; send a request, and run `fivenines config check --ask`")
        only_messages = f"a log with only messages ({_number(sample.tally.lines, 'other line')})"
        return result(only_messages if sample.tally.lines else "an empty log", doubts=tuple(doubts))
    if unreadable := sample.tally.unreadable:
        cause = describe_unreadable(sample.tally)
        if unreadable == sample.tally.possible_requests or sample.tally.is_unreadable:
            if sample.judge.has_slow_pattern:  # trying other settings could take for ever
                return result(f"{cause}, and a pattern in the settings is too slow; simplify it", "unreadable_lines")
            worst = max(sample.excerpts, key=lambda excerpt: excerpt.tally.unreadable)
            return result(cause, "unreadable_lines", for_terminal=tuple(explain(worst, log, spell)))
        doubts.append(f"{cause}; if they are requests, set format, and otherwise skip")
    if absent := sorted(sample.judge.absent_fields):
        return result("\n".join(describe_absent(field, sample.judge.formats) for field in absent), "no_such_field")

    checks = [check for check in config.canary.checks if (check.service or check.name) == log.service]
    probed_paths = {check.url_path for check in (*checks, *new_checks) if check.url_path}
    has_slow = log.service in map(owner_of, config.cfa.objectives.slow)
    doubts += doubts_about_log(sample, probed_paths, has_slow=has_slow)
    routes = sample.routes.result()
    lines = tuple(route_lines(routes)) if routes else ()
    return result(_summary(sample), breakdown=sample.statuses, doubts=tuple(doubts), route_lines=lines)


def further_settings(log: LoggedRequests) -> dict[str, object]:
    """Return the settings that a log's newest lines call for. If it cannot be read, :func:`check_log` says why."""
    try:
        return settings_for(sample_log(log, time.time()))
    except LogFileError:
        return {}


def _summary(sample: LogSample) -> str:
    summary = f"{join_names(sample.judge.format_names)}: {_number(sample.tally.lines, 'line')} sampled"
    others = sample.tally.of(Verdict.NOTE)
    if others or sample.tally.unreadable:
        summary += f" ({_number(others, 'other line')}, {sample.tally.unreadable:,} unreadable)"
    if health_checks := sample.tally.of(Verdict.HEALTH_CHECK):
        summary += f", {_number(health_checks, 'health check')} left out"
    if not sample.log.part:
        return summary
    noun = "path" if sample.log.part == PATH and not sample.log.part_pattern else "tenant"
    return f"{summary}, {_number(sample.parts, noun)}"


def _number(count: int, noun: str) -> str:
    return f"1 {noun}" if count == 1 else f"{count:,} {noun}s"
