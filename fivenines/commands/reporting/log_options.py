"""The options with which ``fivenines report`` reads access logs (shell)."""

from dataclasses import dataclass
from functools import partial
from typing import Annotated

import typer

from fivenines.commands.shared.flag_kinds import Duration, duration_option

PANEL = "From access logs"
_option = partial(typer.Option, rich_help_panel=PANEL)

LogOption = Annotated[
    list[str] | None,
    _option(
        "--log",
        metavar="FILES",
        help="Read these access logs, such as 'access.log*', or - for standard input. Nothing need be set up.",
    ),
]
FurtherLogs = Annotated[list[str] | None, typer.Argument(hidden=True, metavar="", help="Further files of --log.")]
"""A shell turns ``--log access.log*`` into one option and several arguments."""
PartOption = Annotated[
    str | None, _option("--part", metavar="FIELD", help="The field that holds the tenant, such as host or path.")
]
PartPatternOption = Annotated[
    str | None,
    _option("--part-pattern", metavar="REGEX", help="A pattern whose first group cuts the tenant out of that field."),
]
ExcludedOption = Annotated[
    list[str] | None,
    _option("--excluded", metavar="MATCHERS", help="""Requests to leave out, such as 'path="/health"'. Repeatable."""),
]
BadOption = Annotated[
    list[str] | None,
    _option(
        "--bad", metavar="MATCHERS", help="""The failed requests, such as 'status=~"500|503"'. Default: every 5xx."""
    ),
]
GoodOption = Annotated[
    list[str] | None,
    _option("--good", metavar="MATCHERS", help="""4xx responses to count as successes, such as 'status=~"4.."'."""),
]
FailsAfterOption = Annotated[
    Duration | None,
    duration_option("--fails-after", "A success that takes this long has failed, such as 30s.", panel=PANEL),
]
LogFormatOption = Annotated[
    str | None,
    _option(
        "--log-format",
        help="nginx's log_format, Apache's LogFormat, or keys such as '{time: ts, status: code}'. Default: recognised from the lines.",
    ),
]
SkipOption = Annotated[
    str | None, _option("--skip", metavar="REGEX", help="Lines that are no requests, such as '^worker: '.")
]
NameOption = Annotated[str | None, _option("--name", help="The service's name in the report. Default: service.")]
ObjectiveOption = Annotated[
    str | None, _option("--objective", metavar="PERCENT", help="The availability target. Default: 99.99.")
]
SlaOption = Annotated[
    str | None,
    _option(
        "--sla",
        metavar="NAME",
        help="Give each tenant's verdict and credit under this contract of the configuration's slas.",
    ),
]
DowntimeOption = Annotated[
    list[str] | None,
    _option(
        "--downtime",
        metavar="'START to END'",
        help="Count this time as downtime, such as '2026-12-22 10:15 to 11:40'. For one tenant, end it with 'for TENANT'. Repeatable.",
    ),
]
IdleOption = Annotated[
    list[str] | None,
    _option("--idle", metavar="'START to END'", help="Do not name this time as a gap, as for a holiday. Repeatable."),
]
VouchOption = Annotated[
    list[str] | None,
    _option(
        "--vouch",
        metavar="'START to END'",
        help="State that the service worked in a time that the logs lack. Repeatable.",
    ),
]
TimeZoneOption = Annotated[
    str | None, _option("--time-zone", help="The zone of the report, and of times without an offset. Default: UTC.")
]


@dataclass(frozen=True, slots=True, kw_only=True)
class LogOptions:
    """The values of these options."""

    files: list[str]
    part: str | None
    part_pattern: str | None
    excluded: list[str] | None
    bad: list[str] | None
    good: list[str] | None
    fails_after: Duration | None
    log_format: str | None
    skip: str | None
    name: str | None
    objective: str | None
    sla: str | None
    downtime: list[str] | None
    idle: list[str] | None
    vouch: list[str] | None
    time_zone: str | None
