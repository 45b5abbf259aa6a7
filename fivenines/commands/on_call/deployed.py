"""The command ``fivenines deployed``: record a deployment for a pipeline (shell)."""

import time
from typing import Annotated

import msgspec
import typer

from fivenines.commands.display.views import escape_for_terminal
from fivenines.commands.shared.config_options import ConfigOption, RegionOption
from fivenines.commands.shared.connecting import find_instance, operator_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.options_operators import ByOption, CfaOption, escape_invalid_utf8, operator_name
from fivenines.commands.shared.output import JsonOption, print_json
from fivenines_core.model.deployment_wording import source_text
from fivenines_core.model.formatting import local_time
from fivenines_core.wire.deployment import Deployment


def deployed(
    service: Annotated[str, typer.Argument(metavar="SERVICE", help="The service's name.")],
    version: Annotated[str, typer.Argument(metavar="VERSION", help="The version, as the service reports it.")],
    by: ByOption = None,
    config: ConfigOption = None,
    _region: RegionOption = None,
    cfa: CfaOption = None,
    as_json: JsonOption = False,
) -> None:
    """Record a deployment, for pages, graphs and the weekly report.

    Run it as the rollout begins. It holds back no page and changes no figure. If fivenines also sees this version in a
    header or in build_info, the two are one deployment.

    Example: fivenines deployed shop 1.4.2 --by ci
    """
    with exit_on_error("deployed"):
        instance = find_instance(config)
        client = operator_client(instance, cfa)
        recorded = client.post_deployment(operator_name(by), escape_invalid_utf8(service), escape_invalid_utf8(version))
    if as_json:
        print_json(recorded)
        return
    deployment = msgspec.convert(recorded, Deployment)
    when = local_time(deployment.at, instance.time_zone, time.time())
    line = f"{deployment.service} {deployment.version}: deployed at {when}, {source_text(deployment)}"
    typer.echo(escape_for_terminal(line))
