"""The commands ``fivenines notice add|list|end``: tell customers about a problem that has no incident (shell)."""

import time
from typing import Annotated

import typer

from fivenines.commands.display.views import escape_for_terminal
from fivenines.commands.on_call.publishing import print_readers
from fivenines.commands.shared.config_options import ConfigOption, RegionOption
from fivenines.commands.shared.connecting import find_instance, operator_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.flag_kinds import names_option
from fivenines.commands.shared.options_operators import (
    AllOption,
    ByOption,
    CfaOption,
    escape_invalid_utf8,
    operator_name,
    print_ended,
)
from fivenines.commands.shared.output import JsonOption, print_json
from fivenines_core.model.formatting import local_time

notice = typer.Typer(
    help='Post notices on the status page, without an incident.\n\nExample: fivenines notice add "Card payments are delayed."',
    no_args_is_help=True,
)


@notice.command()
def add(
    text: Annotated[str, typer.Argument(metavar="TEXT", help="What customers will read.")],
    service: Annotated[list[str] | None, names_option("--service", "The services, or parts such as api/acme, that it is about. Default: every status page.")] = None,
    by: ByOption = None,
    config: ConfigOption = None, _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:  # fmt: skip
    """Show a notice on the status page until you end it. It pages nobody and changes no figure.

    Example: fivenines notice add "Card payments are delayed." --service shop
    """
    with exit_on_error("notice add"):
        instance = find_instance(config)
        client = operator_client(instance, cfa)
        posted = client.post_notice(operator_name(by), escape_invalid_utf8(text), service or ())
    if as_json:
        print_json(posted)
    else:
        typer.echo(f"{posted['id']}: posted; end it with: fivenines notice end {posted['id']}")
    print_readers("notice", lambda: client.status_pages_for_notice(service or ()), as_json=as_json)


@notice.command("list")
def list_(
    everything: AllOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List the notices that are posted.

    Example: fivenines notice list
    """
    with exit_on_error("notice list"):
        instance = find_instance(config)
        client = operator_client(instance, cfa)
        if as_json:
            print_json(client.notices_json(everything=everything))
            return
        notices = client.notices(everything=everything)
    zone = instance.time_zone
    for each in notices:
        state = " (ended)" if each.ended_at else ""
        about = ", ".join(each.services) or "every page"
        posted = local_time(each.posted_at, zone, time.time())
        typer.echo(escape_for_terminal(f"{each.id}{state}  {about}  {posted}  {each.author}: {each.text}"))
    if not notices:
        typer.echo("No notices.")


@notice.command()
def end(
    name: Annotated[str, typer.Argument(metavar="ID", help="The ID shown by 'fivenines notice list'.")],
    by: ByOption = None,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """Take a notice off the status page.

    Example: fivenines notice end n-1f2e3d4c
    """
    with exit_on_error("notice end"):
        ended = operator_client(find_instance(config), cfa).expire("notices", name, operator_name(by))
    print_ended(name, ended, as_json=as_json)
