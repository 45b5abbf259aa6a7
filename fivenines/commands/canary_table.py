"""The command ``fivenines canary table``: create the canaries' table at a DynamoDB-compatible service (shell)."""

import asyncio
import json
from typing import Annotated, Any

import typer

from canary.client.credentials import MissingBotocore
from canary.config import CanaryConfig
from canary.config.tables import Table, tables
from canary.table import TableFailed, TableMaker, policy
from fivenines.commands.options import FINDING, ConfigOption, JsonOption, fail, print_json, resolved
from fivenines.commands.progress import working
from fivenines.commands.times import duration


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
        str, typer.Option("--wait", help="How long to wait for the table to become active, e.g. 120s or 5m.")
    ] = "120s",
    json_: JsonOption = False,
    config: ConfigOption = None,
) -> None:
    """Create the DynamoDB table that the canaries use.

    The table has the string keys pk and sk. The command waits until it is active, then prints the minimal IAM policy
    for it. An existing table is left unchanged. Exit status 1 if a table cannot be created or used.

    Example: fivenines canary table --service carts --profile admin
    """
    canary, seconds = resolved(config).canary, duration("--wait", wait, "s")
    selected = [spec for spec in tables(canary) if service in (None, spec.service)]
    if not selected:
        known = ", ".join(sorted({spec.service for spec in tables(canary) if spec.service})) or "none"
        fail(f"fivenines canary table: no such DynamoDB service in canary.endpoints; there: {known}")
    results = []
    for spec in selected:
        outcome = {"policy": policy(spec, canary.operations)} if print_policy else _made(spec, canary, profile, seconds)
        results.append({"service": spec.service, "table": spec.name, **outcome})
        if not json_:
            _tell(spec, outcome)
    if json_:
        print_json(results)
    if any("error" in result for result in results):
        raise typer.Exit(FINDING)


def _made(one: Table, canary: CanaryConfig, profile: str | None, seconds: float) -> dict[str, Any]:
    try:
        with working(f"waiting for {one.label}"):
            is_new, arn = asyncio.run(TableMaker(one, canary, profile).make(seconds))
    except (TableFailed, MissingBotocore, OSError) as error:
        return {"error": str(error)}
    return {"created": is_new, "arn": arn, "policy": policy(one, canary.operations, arn)}


def _tell(one: Table, found: dict[str, Any]) -> None:
    if "error" in found:
        typer.echo(f"{one.label}: {found['error']}", err=True)
        return
    if "created" in found:
        typer.echo(f"{one.label}: {'created' if found['created'] else 'is there already'}, active", err=True)
    typer.echo(json.dumps(found["policy"], indent=2))
