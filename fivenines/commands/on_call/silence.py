"""The commands ``fivenines silence add|list|expire``: suppress notifications about known problems (shell)."""

from typing import Annotated, Any, Literal
from zoneinfo import ZoneInfo

import typer

from fivenines.commands.shared.config_options import ConfigOption, RegionOption
from fivenines.commands.shared.connecting import find_instance, operator_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.name_checks import AnywayOption
from fivenines.commands.shared.options_operators import (
    AllOption,
    ByOption,
    CfaOption,
    CommentOption,
    EndOption,
    ForOption,
    ScopeOption,
    StartOption,
    escape_invalid_utf8,
    format_scope,
    operator_name,
    parse_scope,
    parse_time_span,
    print_ended,
    print_mutes,
    print_warnings,
)
from fivenines.commands.shared.output import JsonOption, print_json
from fivenines.commands.shared.times import format_time_range
from fivenines_core.wire.api_monitoring import Mute
from fivenines_core.wire.api_reading import read

silence = typer.Typer(
    help="Mute notifications about known problems. Monitoring and recording continue.\n\nExample: fivenines silence add --scope service=shop --for 1h",
    no_args_is_help=True,
)


@silence.command()
def add(
    scope: ScopeOption = None,
    lasts: ForOption = None,
    start: StartOption = None,
    end: EndOption = None,
    only: Annotated[Literal["read", "write"] | None, typer.Option("--only", case_sensitive=False, help="Silence only incidents that affect just reads, or just writes.")] = None,
    severity: Annotated[Literal["watch", "ticket", "page"], typer.Option("--severity", case_sensitive=False, help="Silence only incidents up to this severity.")] = "page",
    comment: CommentOption = "",
    anyway: AnywayOption = False,
    by: ByOption = None,
    config: ConfigOption = None, _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:  # fmt: skip
    """Silence the incidents within a scope.

    An incident still pages if it spreads beyond the scope, or if it is open when the silence ends.

    Example: fivenines silence add --scope service=shop --for 1h --comment "certificate is being renewed"
    """
    request: dict[str, Any] = {
        "by": operator_name(by),
        "scope": parse_scope(scope),
        "severity": severity,
        "comment": escape_invalid_utf8(comment),
        "check_names": not anyway,
    }
    instance = find_instance(config)
    zone = ZoneInfo(instance.time_zone)
    request |= parse_time_span(lasts, start, end, zone) | {"operations": [only] if only else []}
    with exit_on_error("silence add"):
        created = operator_client(instance, cfa).mute("silences", request)
    print_warnings(created)
    if as_json:
        print_json(created)
    else:
        mute = read(created, Mute)
        when = format_time_range(mute.starts_at, mute.ends_at, zone)
        covered = format_scope(request["scope"])
        typer.echo(f"{mute.id}: silence of {covered}, {when}; end it with: fivenines silence expire {mute.id}")


@silence.command("list")
def list_(
    everything: AllOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List silences with their scope, author and end time.

    Example: fivenines silence list --all
    """
    with exit_on_error("silence list"):
        print_mutes("silences", config, cfa, everything=everything, as_json=as_json)


@silence.command()
def expire(
    name: Annotated[str, typer.Argument(metavar="ID", help="The ID shown by 'fivenines silence list'.")],
    by: ByOption = None,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """End a silence now. Silenced incidents that are still open will page.

    Example: fivenines silence expire s-1f2e3d4c
    """
    with exit_on_error("silence expire"):
        ended = operator_client(find_instance(config), cfa).expire("silences", name, operator_name(by))
    print_ended(name, ended, as_json=as_json)
