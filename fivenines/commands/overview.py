"""``fivenines status`` on one screen (pure): the answer of ``GET /v1/services`` in, at most 23 lines out."""

import textwrap
import time
from collections.abc import Iterator
from typing import Any

from rich.console import Group, RenderableType
from rich.text import Text

from fivenines.commands.views import matrix, parts_table, percent, visible

ROWS = 23
"""Of 24, one is the prompt's."""
INCIDENTS_MOST = 3
WARNINGS_MOST = 4
_STATES = {
    "failing": ("✖", "bold red"),
    "degraded": ("!", "yellow"),
    "unknown": ("?", "bold yellow"),
    "maintenance": ("◆", "blue"),
    "ok": ("●", "green"),
}


def overview(board: dict[str, Any], width: int = 80, *, alone: bool = True) -> RenderableType:
    """The verdict, the worst incidents, the worst services, and what is wrong with the monitoring itself.

    ``alone``: no other region shares the screen.
    """
    warnings = [_line(text, "yellow") for text in _warnings(board["monitoring"])]
    head = [_verdict(board, is_sound=not warnings), *warnings[:WARNINGS_MOST], *_incidents(board)]
    head += [_line("")] if alone else []
    rows = board["services"][: ROWS - len(head) - 2]
    room = max(7, min(max((len(row["name"]) for row in rows), default=0), width - 60))
    more = f"{board['total'] - len(rows):,} more services. " if board["total"] > len(rows) else ""
    foot = [_line(f"{more}Details: fivenines status SERVICE, or --detail", "dim")] if alone or more else []
    return Group(*head, _heading(room), *(_service(row, board["at"], room) for row in rows), *foot)


def service_detail(row: dict[str, Any]) -> RenderableType:
    """One service with its open incidents, its matrix and its parts."""
    room = max(7, len(row["name"]))
    incidents = _incidents(row | {"incidents_open": len(row["incidents"])})
    tables = [*(matrix(row) if row["matrix"] else ()), parts_table(row)]
    return Group(_heading(room), _service(row, row["at"], room), *incidents, _line(""), *tables)


def _heading(room: int) -> Text:
    return _line(_columns(f"  {'service':<{room}}", "state", "30 days", "objective", "budget left"), "dim")


def _line(text: str, style: str = "") -> Text:
    return Text(visible(text.replace("\n", " ")), style, no_wrap=True, overflow="ellipsis")


def _verdict(board: dict[str, Any], *, is_sound: bool) -> Text:
    counts, opened = {state: n for state, n in board["counts"].items() if n}, board["incidents_open"]
    worst = next(iter(counts), "unknown")
    worst = "degraded" if worst == "ok" and (opened or not is_sound) else worst
    lead = "All well: " if worst == "ok" else f"{opened} incident{'s' * (opened > 1)}: " if opened else ""
    states = ", ".join(f"{n:,} {state}" for state, n in counts.items()) or "No service has results yet"
    sign, style = _STATES[worst]
    at = time.strftime("%H:%M:%S", time.gmtime(board["at"]))
    return _line(f"{sign} {lead}{states} · {board['region']}, {at} UTC", style)


def _incidents(board: dict[str, Any]) -> Iterator[Text]:
    for one in board["incidents"][:INCIDENTS_MOST]:
        style = "red" if one["severity"] == "page" else "yellow"
        yield _line(f"{one['severity'].upper():<7}{one['summary'].partition(';')[0]}", style)
        taken = f"acknowledged by {one['acknowledged_by']}" if one["acknowledged_by"] else "not acknowledged"
        lasted = _length(board["at"] - one["first_failure_at"])
        yield _line(f"{'':<7}{one['id']} · {lasted} · {'muted' if one['muted_by'] else taken}", "dim")
    if board["incidents_open"] > INCIDENTS_MOST:
        yield _line(f"{'':<7}and {board['incidents_open'] - INCIDENTS_MOST} more: fivenines incidents --state open")


def _warnings(health: dict[str, Any]) -> Iterator[str]:
    """The gravest first."""
    heard, known = health["canaries"]["heard"], health["canaries"]["known"]
    if health["feed_error"]:
        yield from textwrap.wrap(f"No fresh data: {health['feed_error']}", 80)
    elif heard < known:
        yield f"{known - heard} of {known} canaries do not report"
    lists = {
        "Pages do not reach": [one["name"] for one in health["delivery"].get("destinations", ()) if one["broken"]],
        "Collectors that do not answer": [one["url"] for one in health["feeds"] if not one["ok"]],
        "Failing background tasks": [one["name"] for one in health["tasks"] if one["ill"]],
        "Servers that do not report": [one["target"] for one in health["targets_down"]],
        "Ignored canary hosts": [one["host"] for one in health["recused"]],
    }
    yield from (f"{text}: {', '.join(names)}" for text, names in lists.items() if names)
    if health["services_not_followed"]:
        yield f"The alarm engine is full: it does not judge {health['services_not_followed']:,} services"


def _service(row: dict[str, Any], at: float, room: int) -> Text:
    """One service; a name longer than ``room`` loses its middle, since names often differ at their ends."""
    (sign, style), name, left = _STATES[row["state"]], row["name"], row["budget_remaining"]
    name = name if len(name) <= room else f"{name[: room // 2]}…{name[room // 2 + 1 - room :]}"
    state = row["state"] + ("" if row["since"] is None else f" {_length(at - row['since'])}")
    budget = "spent" if left is not None and left <= 0 else percent(left, 0)
    budget += f", for {_length(row['budget_gone_at'] - at)}" if row["budget_gone_at"] else ""
    text = _columns(
        f"{sign} {name:<{room}}", state, percent(row["availability"]), f"{row['objective'] * 100:.10g} %", budget
    )
    return _line(text, style)


def _columns(name: str, state: str, availability: str, objective: str, budget: str) -> str:
    return f"{name} {state:<18} {availability:>9}  {objective:>9}  {budget}"


def _length(seconds: float) -> str:
    for unit, size in (("d", 86_400), ("h", 3_600), ("min", 60)):
        if seconds >= size:
            return f"{seconds // size:.0f} {unit}"
    return f"{max(0, int(seconds))} s"
