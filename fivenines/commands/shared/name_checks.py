"""Check that the zones, services, tables and other names given in options exist (shell).

Without this check, an exclusion with a misspelt name would be accepted and do nothing. Its names are looked up in the
ledger, the collector's database of request counts. The alarm engine checks those of a silence or maintenance window.
"""

import contextlib
import time
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Annotated
lazy import asyncio

import typer

from fivenines.clients.alarm_engine import AlarmEngineClient, RequestRejected
from fivenines.clients.ledger import CollectorUnreachable, LedgerClient
from fivenines.commands.shared.output import fail
from fivenines_core.model.name_lists import unknown_name_remedy
from fivenines_core.model.resources import service_of
from fivenines_core.model.similar_names import similar_names
from fivenines_core.wire.categories import OperationClass, Source
from fivenines_core.wire.interval import INTERVAL_SECONDS
lazy from fivenines.commands.shared.ledger_offline import names_offline

AnywayOption = Annotated[bool, typer.Option("--anyway", help="Accept a name that does not exist yet.")]

MAX_NAMES_SHOWN = 20
MAX_RESOURCES = 1000


def suggest_names(value: str, names: Collection[str]) -> str:
    """Return a hint with the name closest to ``value`` and the first few of ``names``."""
    close = similar_names(value, names)
    suggestion = f"Did you mean {close[0]}? " if close else ""
    if remedy := unknown_name_remedy(value):
        suggestion += f"{remedy.capitalize()}. "
    elif "," in value:
        suggestion += "This option takes one name, so run the command once for each. "
    more = f" and {len(names) - MAX_NAMES_SHOWN:,} more" if len(names) > MAX_NAMES_SHOWN else ""
    return f"{suggestion}There are: {', '.join(sorted(names)[:MAX_NAMES_SHOWN]) or 'none'}{more}."


def resource_names(client: AlarmEngineClient, name: str) -> set[str]:
    """Return ``{name}`` if the alarm engine knows that resource; otherwise return up to ``MAX_RESOURCES`` known ones."""
    with contextlib.suppress(RequestRejected):
        if client.table(name)["views"]:
            return {name}
    with contextlib.suppress(RequestRejected):
        return {row["table"] for row in client.tables("burned", MAX_RESOURCES)["tables"]}
    return set()


def check_exclusion_filters(
    filters: Mapping[str, str], start: float, end: float, client: LedgerClient, folder: Path
) -> None:
    """Exit with status 2 if an exclusion names something that is not in the ledger; may raise ``OSError``."""
    now = time.time()
    fixed_values: dict[str, set[str]] = {"vantage": set(Source), "operation": set(OperationClass)}
    for key, value in filters.items():
        try:
            # The last hour is searched first, then the excluded span.
            names = fixed_values.get(key) or _names_in_ledger(client, key, now - 3600, now + INTERVAL_SECONDS)
            if value not in names and start < end:
                names |= _names_in_ledger(client, key, start - INTERVAL_SECONDS, end + INTERVAL_SECONDS)
        except CollectorUnreachable:
            names = fixed_values.get(key) or names_offline(folder, key)
        if value not in names:
            _report_unknown(key, value, names or None)


def _names_in_ledger(client: LedgerClient, key: str, start: float, end: float) -> set[str]:
    params = {"start": f"{max(start, 0):.0f}", "end": f"{end:.0f}", "by": key}
    return {name for row in asyncio.run(client.get("/v1/intervals", params)) if (name := row["series"].get(key))}


def _report_unknown(key: str, value: str, names: Collection[str] | None) -> None:
    """Exit with an error for an unknown value, or only warn if there is no complete list of ``names``."""
    if key == "table" and service_of(value):
        key = "part"
    if names is not None:
        fail(
            f"No {key} is called {value!r}. {suggest_names(value, names)} For one that will exist later, add --anyway."
        )
    typer.echo(f"Warning: fivenines cannot confirm that {key} {value!r} exists. Check the spelling.", err=True)
