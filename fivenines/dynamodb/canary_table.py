"""The command ``fivenines canary table``: create the DynamoDB table that the canaries' probes use (shell)."""

import asyncio
import json
from typing import Annotated, Any

import typer

from canary.config import CanaryConfig
from canary.config.tables import Table, tables
from canary.dynamodb.credentials import MissingBotocore
from canary.dynamodb.table import TableFailed, TableMaker, policy
from fivenines.commands.shared.flag_kinds import Duration, duration_option
from fivenines.commands.shared.options import FINDING, ConfigOption, JsonOption, fail, load_config_or_exit, print_json
from fivenines.commands.shared.progress import spinner
from fivenines.embedded.resolved import read_resolved

DEFAULT_WAIT = Duration("--wait", "120s")


def table(
    service: Annotated[str | None, typer.Option("--service", help="Only this service's table. Default: all.")] = None,
    profile: Annotated[
        str | None,
        typer.Option("--profile", help="The AWS profile to create the table with. Default: the canaries' key."),
    ] = None,
    print_policy: Annotated[
        bool, typer.Option("--print-policy", help="Only print the IAM policy; send no request and create nothing.")
    ] = False,
    wait: Annotated[
        Duration,
        duration_option("--wait", "How long to wait for the table to become active, e.g. 120s or 5m.", unit="s"),
    ] = DEFAULT_WAIT,
    json_: JsonOption = False,
    config: ConfigOption = None,
) -> None:
    """Create the DynamoDB table that the canaries use.

    The table has the string keys pk and sk. The command waits until it is active, then prints the minimal IAM policy
    for it. An existing table is left unchanged. Exit status 1 if a table cannot be created or used.

    Example: fivenines canary table --service carts --profile admin
    """
    canary = read_resolved(load_config_or_exit(config)).canary  # a new endpoint needs its table before the reload
    seconds = wait.seconds()
    selected = [spec for spec in tables(canary) if service in (None, spec.service)]
    if not selected:
        known = ", ".join(sorted({spec.service for spec in tables(canary) if spec.service})) or "none"
        fail(f"fivenines canary table: no such DynamoDB service in canary.endpoints; it has: {known}")
    results = []
    for spec in selected:
        outcome = (
            {"policy": policy(spec, canary.operations)}
            if print_policy
            else _create_table(spec, canary, profile, seconds)
        )
        results.append({"service": spec.service, "table": spec.name, **outcome})
        if not json_:
            _print_outcome(spec, outcome)
    if json_:
        print_json(results)
    if any("error" in result for result in results):
        raise typer.Exit(FINDING)


def _create_table(spec: Table, canary: CanaryConfig, profile: str | None, seconds: float) -> dict[str, Any]:
    try:
        with spinner(f"waiting for {spec.label}"):
            is_new, arn = asyncio.run(TableMaker(spec, canary, profile).make(seconds))
    except (TableFailed, MissingBotocore, OSError) as error:
        return {"error": str(error)}
    return {"created": is_new, "arn": arn, "policy": policy(spec, canary.operations, arn)}


def _print_outcome(spec: Table, outcome: dict[str, Any]) -> None:
    if "error" in outcome:
        typer.echo(f"{spec.label}: {outcome['error']}", err=True)
        return
    if "created" in outcome:
        typer.echo(f"{spec.label}: {'created' if outcome['created'] else 'is there already'}, active", err=True)
    typer.echo(json.dumps(outcome["policy"], indent=2))
