"""The commands ``fivenines downtime record|vouch|idle|holiday|undo|list`` (shell)."""

import re
from datetime import datetime, timedelta
from typing import Annotated
from zoneinfo import ZoneInfo

import typer

from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.commands.display.recorded_lines import recorded_in_full
from fivenines.commands.on_call.recording import record_downtime, record_idle, record_vouched, undo_recording
from fivenines.commands.shared.config_options import ConfigOption
from fivenines.commands.shared.confirming import YesOption
from fivenines.commands.shared.connecting import (
    COMPUTING_TIMEOUT_SECONDS,
    OPERATOR_TIMEOUT_SECONDS,
    find_instance,
    operator_client,
    reading_client,
)
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.flag_kinds import Time, names_argument, names_option, time_option
from fivenines.commands.shared.group_option import GroupOption, members_among
from fivenines.commands.shared.options_operators import ByOption, CfaOption, escape_invalid_utf8, operator_name
from fivenines.commands.shared.output import JsonOption, fail, print_json
from fivenines.commands.shared.times import read_past_range
from fivenines_core.wire.recorded_times import OwnTime, RecordBody

app = typer.Typer()
FromOption = Annotated[
    Time, time_option("--from", "The start, in time_zone, such as '2026-12-22 10:15' or 'yesterday 2pm'.")
]
ToOption = Annotated[
    Time, time_option("--to", "The end, written like --from. 11:40 means the first such time after it.")
]
ReasonOption = Annotated[str, typer.Option("--reason", help="The reason, which no customer sees.")]
OwnTimeOption = Annotated[
    list[str] | None,
    typer.Option("--own-time", metavar="NAME=FROM..TO", help="Another time for one of the names. It may be repeated."),
]
_OWN_TIME = re.compile(r"(.+)=(.+)\.\.(.+)")
_DAY = ["%Y-%m-%d"]


@app.callback(invoke_without_command=True)
def downtime(
    context: typer.Context, config: ConfigOption = None, as_json: JsonOption = False, cfa: CfaOption = None
) -> None:
    """Record downtime that left no failed request, vouch that a service worked, or mark a gap as idle.

    A gap is a time without requests at which a service usually has some. It does not count as downtime unless you record it.

    A time is unknown if it was not measured. If it could change a verdict, record it as downtime, or vouch for it.

    Example: fivenines downtime record api --from '2026-12-22 10:15' --to 11:40 --reason "nginx was down"
    """
    if context.invoked_subcommand is None:
        list_(config=config, as_json=as_json, cfa=cfa)
    elif config or as_json or cfa:
        fail(f"Write the options after the command: fivenines downtime {context.invoked_subcommand} --OPTION")


@app.command()
def record(
    start: FromOption,
    end: ToOption,
    names: Annotated[
        list[str] | None, names_argument("[NAME]...", "Services, or some of their tenants, such as api/acme.")
    ] = None,
    group: GroupOption = None,
    reason: ReasonOption = "",
    public_reason: Annotated[str, typer.Option("--public-reason", help="A reason for customers.")] = "",
    own_times: OwnTimeOption = None,
    yes: YesOption = False,
    by: ByOption = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """Count a past time as downtime.

    It first shows whose figures change, and asks. A service's downtime counts for all its tenants too. Nobody is paged.

    Example: fivenines downtime record api shop --from '2026-12-22 10:15' --to 11:40 --reason "nginx was down"

    Example: fivenines downtime record --group Storefront --from 'yesterday 2pm' --to 3pm --reason "the CDN was down"

    Example: fivenines downtime record api/acme api/elm --from 'yesterday 2pm' --to 3pm --reason "expired certificate" --public-reason "Connections were refused."
    """
    instance = find_instance(config)
    first, last = read_past_range(start, end, ZoneInfo(instance.time_zone))
    client = operator_client(instance, cfa, COMPUTING_TIMEOUT_SECONDS)
    body = RecordBody(
        by=operator_name(by),
        reason=escape_invalid_utf8(reason),
        public_reason=escape_invalid_utf8(public_reason),
        services=_chosen(names, group, client),
        start=first,
        end=last,
        own_times=tuple(_read_own_time(text, instance.time_zone) for text in own_times or ()),
    )
    with exit_on_error("downtime record"):
        record_downtime(client, body, instance.time_zone, yes=yes, as_json=as_json)


@app.command()
def vouch(
    start: FromOption,
    end: ToOption,
    services: Annotated[list[str] | None, names_argument("[SERVICE]...", "The services.")] = None,
    group: GroupOption = None,
    reason: ReasonOption = "",
    own_times: OwnTimeOption = None,
    yes: YesOption = False,
    by: ByOption = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """Give your word that a service worked in a past time that was not measured.

    The time is then no longer unknown, and holds back no verdict and no statement. Statements name it. Downtime that was measured still counts.

    Example: fivenines downtime vouch api shop --from '2026-12-03 10:00' --to 12:00 --reason "the load balancer shows no errors"
    """
    instance = find_instance(config)
    first, last = read_past_range(start, end, ZoneInfo(instance.time_zone))
    client = operator_client(instance, cfa)
    body = RecordBody(
        kind="vouched",
        by=operator_name(by),
        reason=escape_invalid_utf8(reason),
        services=_chosen(services, group, client),
        start=first,
        end=last,
        own_times=tuple(_read_own_time(text, instance.time_zone) for text in own_times or ()),
    )
    with exit_on_error("downtime vouch"):
        record_vouched(client, body, instance.time_zone, yes=yes, as_json=as_json)


@app.command()
def idle(
    start: FromOption,
    end: ToOption,
    services: Annotated[
        list[str] | None, names_argument("[SERVICE]...", "The services, or tenants such as api/acme.")
    ] = None,
    group: GroupOption = None,
    reason: ReasonOption = "",
    own_times: OwnTimeOption = None,
    yes: YesOption = False,
    by: ByOption = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """Mark a time as idle, so that it is no gap.

    This changes no figure, and settles no unknown time. The time may lie in the future.

    Example: fivenines downtime idle api shop --from '2026-12-18 13:00' --to 18:00 --reason "office party"
    """
    instance = find_instance(config)
    first, last = read_past_range(start, end, ZoneInfo(instance.time_zone))
    client = operator_client(instance, cfa)
    body = RecordBody(
        kind="idle",
        by=operator_name(by),
        reason=escape_invalid_utf8(reason),
        services=_chosen(services, group, client),
        start=first,
        end=last,
        own_times=tuple(_read_own_time(text, instance.time_zone) for text in own_times or ()),
    )
    with exit_on_error("downtime idle"):
        record_idle(client, body, instance.time_zone, yes=yes, as_json=as_json)


def _chosen(names: list[str] | None, groups: list[str] | None, client: AlarmEngineClient) -> tuple[str, ...]:
    """Return the names, and those services of the groups that have an uptime. A DynamoDB table has none."""
    chosen = [escape_invalid_utf8(name) for name in names or ()]
    if groups:
        with exit_on_error("downtime"):
            chosen += members_among(client.services_with_uptime(), groups, client.groups(), "has an uptime")
    if not chosen:
        fail("fivenines downtime: name the services, or give --group TITLE")
    return tuple(dict.fromkeys(chosen))


def _read_own_time(text: str, zone: str) -> OwnTime:
    match = _OWN_TIME.fullmatch(escape_invalid_utf8(text))
    if match is None:
        fail(f"--own-time: {text!r} needs a name, a start and an end; write it like 'api=2026-12-22 10:15..11:40'")
    name, start, end = match.groups()
    span = read_past_range(Time("the start of --own-time", start), Time("the end of --own-time", end), ZoneInfo(zone))
    return OwnTime(name, *span)


@app.command()
def holiday(
    first_day: Annotated[datetime, typer.Argument(metavar="DAY", formats=_DAY, help="Its date, such as 2026-12-25.")],
    last_day: Annotated[
        datetime | None, typer.Argument(metavar="[LAST_DAY]", formats=_DAY, help="Its last day, if it has several.")
    ] = None,
    reason: ReasonOption = "",
    yes: YesOption = False,
    by: ByOption = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """Mark whole days as idle for all services, also in advance.

    This changes no figure. The days are those of time_zone.

    Example: fivenines downtime holiday 2026-12-24 2026-12-26 --reason Christmas
    """
    instance = find_instance(config)
    zone = ZoneInfo(instance.time_zone)
    day_after = (last_day or first_day) + timedelta(days=1)
    if day_after <= first_day:
        fail("fivenines downtime holiday: the last day must not be before the first")
    body = RecordBody(
        kind="idle",
        by=operator_name(by),
        reason=escape_invalid_utf8(reason),
        services=(),
        start=first_day.replace(tzinfo=zone).timestamp(),
        end=day_after.replace(tzinfo=zone).timestamp(),
    )
    with exit_on_error("downtime holiday"):
        record_idle(operator_client(instance, cfa), body, instance.time_zone, yes=yes, as_json=as_json)


@app.command()
def undo(
    name: Annotated[str, typer.Argument(metavar="ID", help="The id that list prints.")],
    only_for: Annotated[list[str] | None, names_option("--for", "Only for these of its names. Default: all.")] = None,
    yes: YesOption = False,
    by: ByOption = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """Take back recorded downtime, an idle or vouched time, or an explanation.

    It first shows whose figures change, and asks.

    Example: fivenines downtime undo o-20261222-101500-5100s-api
    """
    instance = find_instance(config)
    client = operator_client(instance, cfa, COMPUTING_TIMEOUT_SECONDS)
    record_id = escape_invalid_utf8(name)
    names = [escape_invalid_utf8(each) for each in only_for or ()]
    with exit_on_error("downtime undo"):
        undo_recording(
            client, record_id, names, by=operator_name(by), zone=instance.time_zone, yes=yes, as_json=as_json
        )


@app.command("list")
def list_(
    service: Annotated[str, typer.Argument(help="A service, or a tenant such as api/acme. Default: all.")] = "",
    config: ConfigOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List the recorded downtime, idle and vouched times, and explanations, the latest first.

    Example: fivenines downtime list api
    """
    instance = find_instance(config)
    client = reading_client(instance, cfa, OPERATOR_TIMEOUT_SECONDS)
    name = escape_invalid_utf8(service)
    with exit_on_error("downtime list"):
        if as_json:
            print_json(client.recorded_times_json(name)["recorded"])
            return
        paragraphs = list(recorded_in_full(client.recorded_times(name), instance.time_zone))
    nothing = f"Nothing is recorded for {name!r}." if name else "Nothing is recorded."
    typer.echo("\n\n".join(paragraphs) or nothing)
