"""The commands ``fivenines fault list|add|clear``: inject faults into the bundled store by hand (shell)."""

import asyncio
from collections.abc import Coroutine
from typing import Annotated, Any

import typer
from pydantic import ValidationError

from cluster.faults.fault import Fault, FaultKind, fields_of, places_of
from fivenines.commands.shared.flag_kinds import Duration, duration_option, names_argument
from fivenines.commands.shared.options import ConfigOption, JsonOption, fail, load_instance_config, print_json
from fivenines.commands.shared.output import exit_on
from fivenines.commands.shared.progress import spinner
from fivenines.practice.demo.control import ControlError, NotRunning, describe_error
from fivenines.practice.demo.region_faults import RegionFaults
from fivenines_core.io.quantities import parse_duration

app = typer.Typer(
    help="Inject faults into the bundled demo store.\n\nExample: fivenines fault add power_off zone=az1 --for 30s",
    no_args_is_help=True,
)


@app.command("list")
def list_(
    config: ConfigOption = None,
    kinds: Annotated[
        bool, typer.Option("--kinds", help="List every kind of fault with its targets and settings.")
    ] = False,
    as_json: JsonOption = False,
) -> None:
    """List the active faults, or with --kinds every available kind of fault.

    Example: fivenines fault list --kinds
    """
    if kinds:
        table = [_describe(kind) for kind in FaultKind]
        if as_json:
            return print_json(table)
        for row in table:
            targets = "|".join(row["places"]).replace("from", "from,to") or "-"
            typer.echo(f"{row['kind']:<15} {targets:<28} {' '.join(row['fields'])}")
        return None
    active = _run(RegionFaults(load_instance_config(config)).faults())
    if as_json:
        return print_json(active)
    for fault in active:
        typer.echo(f"{fault['id']:<5} {fault['fault']}")
    if not active:
        typer.echo("No active faults.")
    return None


@app.command()
def add(
    kind: Annotated[str, typer.Argument(help="The kind of fault; see 'fivenines fault list --kinds'.")],
    settings: Annotated[
        list[str] | None,
        typer.Argument(
            help="Target and settings as name=value, e.g. zone=az1 · region=west · from=az1-router-1 to=az2-node-1 ms=50 · endpoint=fips answer=empty"
        ),
    ] = None,
    lasts: Annotated[
        Duration | None, duration_option("--for", "Duration, e.g. 30s. Default: until 'fivenines fault clear'.")
    ] = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
) -> None:
    """Inject a fault and wait until it is active.

    Example: fivenines fault add dns endpoint=standard answer=empty --for 20s
    """
    try:
        values = _parse_pairs(settings or [], "=")
        for end in ("from", "to"):
            # Each end of a network path is a name such as az1-router-1, or a selector such as zone:az1,role:router.
            # Only a name has two dashes.
            if end in values and values[end].count("-") < 2:
                values[end] = _parse_pairs(values[end].split(","), ":")
        fault = Fault.model_validate({"kind": kind, **values})
    except ValidationError as error:
        fail(f"fivenines fault add: {describe_error(error)}")
    except ValueError as error:
        fail(f"fivenines fault add: settings are name=value ({error})")
    seconds = lasts.seconds() if lasts else None
    added = _run(RegionFaults(load_instance_config(config)).add(fault, seconds))
    if as_json:
        print_json(added)
    else:
        typer.echo(f"{added['id']} is active. End it with: fivenines fault clear {added['id']}")


@app.command()
def clear(
    ids: Annotated[list[str] | None, names_argument("ID", "IDs of the faults to remove. Default: all.")] = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
) -> None:
    """Remove active faults.

    Example: fivenines fault clear
    """
    client = RegionFaults(load_instance_config(config))

    async def remove_faults() -> list[dict[str, Any]]:
        fault_ids = ids or [fault["id"] for fault in await client.faults()]
        return [await client.remove(fault_id) for fault_id in fault_ids]

    removed = _run(remove_faults())
    if as_json:
        print_json(removed)
    else:
        typer.echo(f"removed {', '.join(fault['id'] for fault in removed)}" if removed else "no fault was in force")


def _parse_pairs(pairs: list[str], separator: str) -> dict[str, Any]:
    """Parse ``name<separator>value`` strings into a dictionary; raise ValueError if a separator is missing."""
    values: dict[str, Any] = {}
    for pair in pairs:
        name, has_separator, value = (part.strip() for part in pair.partition(separator))
        if not has_separator:
            raise ValueError(f"{pair!r} has no {separator}")
        if name in values:
            fail(f"fivenines fault add: {name} is given twice. Add one fault for each.")
        values[name] = _parse_value(name, value)
    return values


def _parse_value(name: str, value: str) -> str | float:
    """Convert values such as ``probability=5 %``, ``seconds=-5 min`` and ``ms=2s`` to numbers; leave others as text."""
    if name == "probability" and value.endswith("%"):
        return float(value[:-1].replace(",", ".")) / 100
    if name in ("seconds", "ms") and value[-1:].isalpha():
        sign = -1 if value.startswith("-") else 1
        seconds = parse_duration(value.lstrip("+-")) * sign
        return seconds * 1000 if name == "ms" else seconds
    return value


def _describe(kind: FaultKind) -> dict[str, Any]:
    """Describe a kind of fault: its possible targets (``places``) and its settings."""
    return {
        "kind": kind.value,
        "places": list(places_of(kind)),
        "fields": list(fields_of(kind)),
        "built": True,  # every kind is, but scripts may read this field
    }


def _run[T](coroutine: Coroutine[Any, Any, T]) -> T:
    with exit_on(NotRunning, ControlError, prefix="fivenines fault"), spinner("waiting for the running components"):
        return asyncio.run(coroutine)
