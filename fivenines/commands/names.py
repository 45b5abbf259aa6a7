"""Names in options are compared with the names there are: a misspelt one would silence or exclude nothing (shell)."""

import asyncio
import contextlib
import time
from collections import defaultdict
from collections.abc import Collection, Mapping
from difflib import get_close_matches
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Annotated

import typer

from cfa.incidents.incident import both_spellings
from cfa.incidents.silence import SCOPE_KEYS
from fivenines.clients.alarm_engine import JudgementClient, NotDone, Unreachable
from fivenines.clients.ledger import LedgerClient, NoCollector
from fivenines.commands.options import fail
from fivenines.config import Config
from fivenines_core.wire.observation import OperationClass, Vantage
from fivenines_core.wire.series import service_of

AnywayOption = Annotated[bool, typer.Option("--anyway", help="Accept a name that does not exist yet.")]

SHOWN_MOST = 20
TABLES_MOST = 1000
ALWAYS_LISTED = ("service", "endpoint", "table")
"""Keys of which an alarm engine with results lists every name, so that an empty list means that there is none."""


def there_are(value: str, names: Collection[str]) -> str:
    """The name that is nearest to ``value``, and the first of all names."""
    folded = {name.casefold(): name for name in names}
    near = "".join(f"Did you mean {folded[one]}? " for one in get_close_matches(value.casefold(), folded, n=1))
    more = f" and {len(names) - SHOWN_MOST:,} more" if len(names) > SHOWN_MOST else ""
    return f"{near}There are: {', '.join(sorted(names)[:SHOWN_MOST]) or 'none'}{more}."


def check_scope(scope: Mapping[str, str], client: JudgementClient, settings: Config) -> None:
    """Exit 2 when a pattern of a silence or maintenance window fits nothing that the alarm engine knows."""
    try:
        _compare(scope, _measured(client, settings), client)
    except Unreachable:  # a status that is slow in an outage must not prevent a silence
        typer.echo("Warning: no answer about names, so the scope is not checked.", err=True)


def _compare(scope: Mapping[str, str], known: Mapping[str, set[str]], client: JudgementClient) -> None:
    for key, pattern in scope.items():
        names = known.get(key, set())
        if key not in SCOPE_KEYS or _fits(pattern, names):  # the alarm engine itself refuses other keys
            continue
        tables = table_names(client, pattern) if key in ("table", "service") else set()
        counted = {service for table in tables if (service := service_of(table, ""))}
        counted |= tables if key == "table" else set()
        troubled = {one["scope"][key] for one in client.incidents() if key in one["scope"]}
        if not _fits(pattern, counted | troubled):
            is_address = key == "router" and any(sign in pattern for sign in ".:")
            is_listed = key in known and not is_address and len(tables) < TABLES_MOST
            _unknown(key, pattern, names | counted if is_listed else None)


def table_names(client: JudgementClient, wanted: str) -> set[str]:
    """The first of the tables that servers and customers count, or ``wanted`` if it is one."""
    with contextlib.suppress(NotDone):
        if client.table(wanted)["views"]:
            return {wanted}
    with contextlib.suppress(NotDone):
        return {row["table"] for row in client.tables("burned", TABLES_MOST)["tables"]}
    return set()


def check_place(place: Mapping[str, str], start: float, end: float, client: LedgerClient, folder: Path) -> None:
    """Exit 2 when an exclusion names something that the ledger has not counted; raises ``OSError``."""
    from fivenines.commands.ledger_offline import names_offline  # noqa: PLC0415 (loads what reads Parquet)

    now = time.time()
    words: dict[str, set[str]] = {"vantage": set(Vantage), "operation": set(OperationClass)}
    for key, value in place.items():
        try:
            names = words.get(key) or _counted(client, key, now - 3600, now + 300)
            if value not in names and start < end:
                names |= _counted(client, key, start - 300, end + 300)
        except NoCollector:
            names = words.get(key) or names_offline(folder, key)
        if value not in names:
            _unknown(key, value, names or None)


def _counted(client: LedgerClient, key: str, start: float, end: float) -> set[str]:
    asked = {"start": f"{max(start, 0):.0f}", "end": f"{end:.0f}", "by": key}
    return {name for row in asyncio.run(client.get("/v1/intervals", asked)) if (name := row["series"].get(key))}


def _measured(client: JudgementClient, settings: Config) -> dict[str, set[str]]:
    """Names by scope key; before the first result, those of the configuration."""
    status, canary = client.status(), settings.canary
    places = [{"region": status["region"]}, *(row["scope"] for row in status["availability"])]
    places += [{key: cell[key] for key in ("zone", "endpoint", "operation")} for cell in status["matrix"]]
    places += [{"zone": one["zone"], one["role"]: one["target"]} for one in status.get("targets", ())]
    places += [{"endpoint": one.name, "service": one.service} for one in canary.checks]
    places += [{"service": name} for name in settings.services]
    places += [{"endpoint": one.name} for one in canary.endpoints]
    known: dict[str, set[str]] = defaultdict(set)
    known |= {key: set() for key in ALWAYS_LISTED} if status["matrix"] else {"zone": set(canary.zones)}
    for place in places:
        for key, name in both_spellings(place).items():
            if name:
                known[key].add(name)
    return {**known, "observer_zone": known["zone"], "from": known["zone"]}


def _fits(pattern: str, names: Collection[str]) -> bool:
    return any(fnmatchcase(name, pattern) for name in names)


def _unknown(key: str, value: str, names: Collection[str] | None) -> None:
    """Refuse a value; only warn where there is no list of all ``names``."""
    if names is not None:
        fail(f"No {key} is called {value!r}. {there_are(value, names)} For one that will exist later, add --anyway.")
    typer.echo(f"Warning: fivenines cannot confirm that {key} {value!r} exists. Check the spelling.", err=True)
