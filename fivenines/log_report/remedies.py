"""Word what a log lacks, for ``report --log``, ``watch`` and ``config check --ask`` (pure)."""

from collections.abc import Mapping

from collector.logs.lines.log_format import DURATION, HOST, Conventions
from collector.logs.lines.text_formats import DURATION_REMEDY
from collector.logs.tally import Tally
from collector.logs.verdicts import Verdict

_HOST_ELSEWHERE = (
    "If the lines do have the host, show where with --log-format (the setting format): write $host in its place, or "
    "name its key, as in '{time: ts, status: code, host: site}'."
)


def describe_unreadable(tally: Tally) -> str:
    """Give the main cause of the unreadable lines."""
    lines = f"{tally.unreadable:,} of {tally.possible_requests:,} lines"
    if 2 * tally.of(Verdict.UNREADABLE) > tally.unreadable:
        return f"{lines} have an invalid status or duration, or a time that is invalid or in the future"
    return f"{lines} are not understood"


def describe_absent(field: str, formats: Mapping[Conventions, list[str]]) -> str:
    """Say which fields the lines have instead, and below that, how to make the server log this one."""
    conventions, fields = next(iter(formats.items()))
    if field == DURATION and DURATION in map(str.lower, fields):
        return (
            "the unit of the field duration is unknown. Call it request_time if it has seconds, or duration_ms; or name "
            "it in --log-format (the setting format), as in '{time: time, status: status, duration_ms: duration}'."
        )
    known = ", ".join(sorted(filter(str.isprintable, set(fields))))
    host_remedy = f"{conventions.host_remedy or 'Have the server log it.'}\n{_HOST_ELSEWHERE}"
    remedy = {HOST: host_remedy, DURATION: DURATION_REMEDY}.get(field) or (
        "Choose one of these, or have the server log it. A log that is not JSON then needs --log-format (the setting "
        f"format), with ${field} in its place."
    )
    return f"no line has the field {field}. They are in {conventions.name}, with {known}.\n{remedy}"
