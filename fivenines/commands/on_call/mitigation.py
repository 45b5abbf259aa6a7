"""The command ``fivenines mitigation``: show the alarm engine's automatic responses to incidents (shell)."""

from typing import Any

import typer

from fivenines.commands.display.views import format_timestamp
from fivenines.commands.shared.config_options import ConfigOption, RegionOption
from fivenines.commands.shared.connecting import find_instance, reading_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.output import JsonOption, print_json


def mitigation(config: ConfigOption = None, _region: RegionOption = None, as_json: JsonOption = False) -> None:
    """Show the automatic actions taken against incidents.

    Lists the decision for each open incident, and all actions, including dry runs.

    Example: fivenines mitigation
    """
    instance = find_instance(config)
    client = reading_client(instance)
    with exit_on_error("mitigation"):
        response = client.mitigation()
    if as_json:
        return print_json(response)
    hooks = ", ".join(f"{hook['name']} (for a {hook['on']})" for hook in response["hooks"]) or "none"
    typer.echo(f"mode {response['mode']}; hooks: {hooks}")
    for decision in response["decisions"]:
        typer.echo(f"{decision['incident']}: {decision['reason'].replace('_', ' ')}")
    for action in response["actions"]:
        typer.echo(_format_action(action, instance.time_zone))
    if not response["actions"]:
        typer.echo("No actions yet.")
    return None


def _format_action(action: dict[str, Any], zone: str) -> str:
    """Format one action as a line: time, hook, incident and outcome."""
    began = format_timestamp(action["decided_at"], zone)
    if action["dry_run"]:
        outcome = "dry run"
    elif action["error"]:
        outcome = f"failed: {action['error']}"
    elif action["done_at"] is None:
        outcome = "started; its outcome is unknown"
    else:
        outcome = "done"
        if action["recovered_at"] is not None:
            outcome += f", canaries healthy {action['recovered_at'] - action['done_at']:.1f} s after it"
        if action["undone_at"] is not None:
            outcome += f", undone after {action['undone_at'] - action['done_at']:.0f} s"
    return f"{began}  {action['hook']:<16} {action['incident']}  {outcome}"
