"""``fivenines canary table``: what canaries need at a DynamoDB-compatible service (shell)."""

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
    service: Annotated[str | None, typer.Option("--service", help="Only this service's. Default: all.")] = None,
    profile: Annotated[
        str | None,
        typer.Option("--profile", help="The AWS profile whose key creates tables. Default: the canaries' key."),
    ] = None,
    print_policy: Annotated[
        bool, typer.Option("--print-policy", help="Only print the IAM policy; nothing is asked or created.")
    ] = False,
    wait: Annotated[str, typer.Option("--wait", help="Time until the table must be active: 120, 5 min.")] = "120s",
    json_: JsonOption = False,
    config: ConfigOption = None,
) -> None:
    """Create the table that canaries use (string keys pk and sk), wait until it is active, and print the smallest IAM policy.

    A table that is there already is left as it is. Exit status 1 if one cannot be had.

    Example: fivenines canary table --service carts --profile admin
    """
    canary, seconds = resolved(config).canary, duration("--wait", wait, "s")
    wanted = [one for one in tables(canary) if service in (None, one.service)]
    if not wanted:
        known = ", ".join(sorted({one.service for one in tables(canary) if one.service})) or "none"
        fail(f"fivenines canary table: no such DynamoDB service in canary.endpoints; there: {known}")
    results = []
    for one in wanted:
        found = {"policy": policy(one, canary.operations)} if print_policy else _made(one, canary, profile, seconds)
        results.append({"service": one.service, "table": one.name, **found})
        if not json_:
            _tell(one, found)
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
