"""``fivenines drill page``: whether a page would get through, and how fast (shell)."""

import datetime as dt
import time
from typing import Annotated, Any

import typer

from fivenines.clients.alarm_engine import JudgementClient, NotDone, Unreachable
from fivenines.commands.options import FINDING, ConfigOption, JsonOption, fail, print_json
from fivenines.commands.options_operators import ByOption, CfaOption, judgement, who

LOOK_SECONDS = 0.5
GRACE_SECONDS = 5.0
"""Beside the objective, until the judgement has said who was late."""


def page(
    now: Annotated[bool, typer.Option("--now", help="Send a test page now and wait until it has arrived.")] = False,
    config: ConfigOption = None,
    cfa: CfaOption = None,
    by: ByOption = None,
    as_json: JsonOption = False,
) -> None:
    """Show test pages: the schedule and the results. Exit status 1 when the newest was late at any destination.

    With --now, a page marked as a test goes to the real destinations: phones ring.

    Example: fivenines drill page --now
    """
    client = judgement(config, cfa)
    try:
        begun = client.begin_fire_drill(who(by))["id"] if now else None
        found = client.fire_drills() if begun is None else _judged(client, begun)
    except (Unreachable, NotDone) as error:
        fail(f"fivenines drill page: {error}")
    shown = found["drills"] if begun is None else found["drills"][:1]
    if as_json:
        print_json({**found, "drills": shown})
    else:
        typer.echo("\n".join(_lines(found, shown)))
    raise typer.Exit(FINDING if shown and shown[0]["passed"] is False else 0)


def _judged(client: JudgementClient, name: str) -> dict[str, Any]:
    """The drills, once every destination has the page or was late."""
    ends = None
    while True:
        found = client.fire_drills()
        drill = found["drills"][0]
        ends = ends or time.monotonic() + found["objective_seconds"] + GRACE_SECONDS
        if drill["id"] != name or drill["passed"] is not None or drill["ended_at"] or time.monotonic() > ends:
            return found
        time.sleep(LOOK_SECONDS)


def _lines(found: dict[str, Any], drills: list[dict[str, Any]]) -> list[str]:
    upcoming = found["next_at"]
    planned = "no schedule (cfa.fire_drill)" if upcoming is None else f"next {_utc(upcoming)}"
    lines = [f"{planned}; a page must arrive within {found['objective_seconds']:g} s"]
    for drill in drills:
        verdict = {True: "in time", False: "LATE", None: "not judged"}[drill["passed"]]
        where = ", ".join(f"{key} {value}" for key, value in drill["scope"].items())
        lines.append(f"{_utc(drill['began_at'])}  {verdict:<10} {where}{_answered(drill)}")
        lines += [f"    {_place(place)}" for place in drill["destinations"]]
    return lines if drills else [*lines, "No test pages yet. Send one: fivenines drill page --now"]


def _place(place: dict[str, Any]) -> str:
    came = "has not taken it" if place["seconds"] is None else f"{place['seconds']:.2f} s"
    late = " LATE" if place["in_time"] is False else ""
    said = f"  ({place['error']})" if place["error"] else ""
    return f"{place['name']:<20} {came}{late}{said}"


def _answered(drill: dict[str, Any]) -> str:
    if drill["acknowledged_at"] is None:
        return ""
    return f"; {drill['acknowledged_by']} answered after {drill['acknowledged_at'] - drill['began_at']:.0f} s"


def _utc(at: float) -> str:
    return dt.datetime.fromtimestamp(at, tz=dt.UTC).strftime("%a %Y-%m-%d %H:%M:%SZ")
