"""The commands ``fivenines downtime record|idle|undo|list`` (shell)."""

from typing import Annotated
from zoneinfo import ZoneInfo

import typer

from fivenines.commands.display.recorded_lines import recorded_in_full
from fivenines.commands.on_call.recording import record_downtime, record_idle, undo_recording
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
from fivenines.commands.shared.options_operators import ByOption, CfaOption, escape_invalid_utf8, operator_name
from fivenines.commands.shared.output import JsonOption, fail, print_json
from fivenines.commands.shared.times import read_past_range
from fivenines_core.wire.recorded_times import RecordBody

app = typer.Typer()
FromOption = Annotated[
    Time, time_option("--from", "The start, in time_zone, such as '2026-12-22 10:15' or 'yesterday 2pm'.")
]
ToOption = Annotated[
    Time, time_option("--to", "The end, written like --from. 11:40 means the first such time after it.")
]
ReasonOption = Annotated[str, typer.Option("--reason", help="The reason, which no customer sees.")]


@app.callback(invoke_without_command=True)
def downtime(
    context: typer.Context, config: ConfigOption = None, as_json: JsonOption = False, cfa: CfaOption = None
) -> None:
    """Record downtime that left no failed request, or mark a gap as idle.

    A gap is a time without requests at which a service usually has some. It does not count as downtime unless you record it.

    Example: fivenines downtime record api --from '2026-12-22 10:15' --to 11:40 --reason "nginx was down"
    """
    if context.invoked_subcommand is None:
        list_(config=config, as_json=as_json, cfa=cfa)
    elif config or as_json or cfa:
        fail(f"Write the options after the command: fivenines downtime {context.invoked_subcommand} --OPTION")


@app.command()
def record(
    names: Annotated[list[str], names_argument("NAME...", "One service, or some of its tenants, such as api/acme.")],
    start: FromOption,
    end: ToOption,
    reason: ReasonOption = "",
    public_reason: Annotated[str, typer.Option("--public-reason", help="A reason for customers.")] = "",
    yes: YesOption = False,
    by: ByOption = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """Count a past time as downtime.

    It first shows whose figures change, and asks. A service's downtime counts for all its tenants too. Nobody is paged.

    Example: fivenines downtime record api --from '2026-12-22 10:15' --to 11:40 --reason "nginx was down"

    Example: fivenines downtime record api/acme api/elm --from 'yesterday 2pm' --to 3pm --reason "expired certificate" --public-reason "Connections were refused."
    """
    instance = find_instance(config)
    first, last = read_past_range(start, end, ZoneInfo(instance.time_zone))
    body = RecordBody(
        by=operator_name(by),
        reason=escape_invalid_utf8(reason),
        public_reason=escape_invalid_utf8(public_reason),
        services=tuple(map(escape_invalid_utf8, names)),
        start=first,
        end=last,
    )
    client = operator_client(instance, cfa, COMPUTING_TIMEOUT_SECONDS)
    with exit_on_error("downtime record"):
        record_downtime(client, body, instance.time_zone, yes=yes, as_json=as_json)


@app.command()
def idle(
    service: Annotated[str, typer.Argument(help="The service.")],
    start: FromOption,
    end: ToOption,
    reason: ReasonOption = "",
    yes: YesOption = False,
    by: ByOption = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """Mark a past time as idle, so that it is no longer a gap.

    This changes no figure.

    Example: fivenines downtime idle api --from '2026-12-25 00:00' --to '2026-12-27 00:00' --reason Christmas
    """
    instance = find_instance(config)
    first, last = read_past_range(start, end, ZoneInfo(instance.time_zone))
    body = RecordBody(
        kind="idle",
        by=operator_name(by),
        reason=escape_invalid_utf8(reason),
        services=(escape_invalid_utf8(service),),
        start=first,
        end=last,
    )
    with exit_on_error("downtime idle"):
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
    """Take back recorded downtime, or an idle time.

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
    """List the recorded downtime and idle times, the latest first.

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
