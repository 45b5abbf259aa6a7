"""The command ``fivenines drill page``: send a test page (a fire drill), or show past delivery times (shell)."""

import datetime as dt
import time
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import typer

from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.clients.instance import Instance
from fivenines.commands.display.views import format_timestamp
from fivenines.commands.shared.config_options import ConfigOption
from fivenines.commands.shared.connecting import find_instance, operator_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.options_operators import ByOption, CfaOption, operator_name
from fivenines.commands.shared.output import FINDING, JsonOption, fail, print_json

POLL_SECONDS = 0.5
GRACE_SECONDS = 5.0
"""Extra time to wait after the page's delivery deadline, so that the alarm engine can record late destinations."""


def page(
    now: Annotated[bool, typer.Option("--now", help="Send a test page now and wait until it has arrived.")] = False,
    config: ConfigOption = None,
    cfa: CfaOption = None,
    by: ByOption = None,
    as_json: JsonOption = False,
) -> None:
    """Show the schedule and results of test pages, or send one.

    Exit status 1 if the latest test page was late at any destination. With --now, a page marked as a test goes to the
    real destinations, so people on call are alerted. The exit status is then 0 only if all of them accept it in time.

    Example: fivenines drill page --now
    """
    instance = find_instance(config)
    client = operator_client(instance, cfa)
    with exit_on_error("drill page"):
        drill_id = client.begin_fire_drill(operator_name(by))["id"] if now else None
    with exit_on_error("drill page: the test page was started, but its result is unknown" if now else "drill page"):
        response = client.fire_drills() if drill_id is None else _wait_for_result(client, drill_id)
    drills = response["drills"] if drill_id is None else response["drills"][:1]
    if as_json:
        print_json({**response, "drills": drills})
    else:
        typer.echo("\n".join(_format_drills(response, drills, instance)))
    if now and drills[0]["passed"] is None:
        fail(_explain_missing_verdict(drills[0]), FINDING)
    raise typer.Exit(FINDING if drills and drills[0]["passed"] is False else 0)


def _wait_for_result(client: AlarmEngineClient, drill_id: str) -> dict[str, Any]:
    """Poll until the drill has a verdict, has ended or is overdue, or a newer one has begun. Return the last response.

    The response lists the newest drill first. A drill's ``passed`` is None until it has a verdict.
    """
    deadline = None
    while True:
        response = client.fire_drills()
        drill = response["drills"][0]
        deadline = deadline or time.monotonic() + response["objective_seconds"] + GRACE_SECONDS
        if drill["id"] != drill_id or drill["passed"] is not None or drill["ended_at"] or time.monotonic() > deadline:
            return response
        time.sleep(POLL_SECONDS)


def _explain_missing_verdict(drill: dict[str, Any]) -> str:
    if drill["acknowledged_at"] is not None:
        cause = "It was acknowledged first, which ended the test."
    elif drill["ended_because"] == "a_real_page_goes_first":
        cause = "A real page ended the test early."
    elif drill["ended_at"] is not None:
        cause = "The test was ended early."
    else:
        cause = "The alarm engine has not judged it in time."
    return f"Not every destination has accepted the test page. {cause} Run the command again later."


def _format_drills(response: dict[str, Any], drills: list[dict[str, Any]], instance: Instance) -> list[str]:
    upcoming = response["next_at"]
    planned = (
        "no schedule (cfa.fire_drill)" if upcoming is None else f"next {_format_time(upcoming, instance.time_zone)}"
    )
    lines = [f"{planned}; a page must arrive within {response['objective_seconds']:g} s"]
    for drill in drills:
        verdict = {True: "in time", False: "LATE", None: "no verdict"}[drill["passed"]]
        scope = ", ".join(f"{key} {value}" for key, value in drill["scope"].items())
        lines.append(
            f"{_format_time(drill['began_at'], instance.time_zone)}  {verdict:<10} {scope}{_format_acknowledgement(drill)}"
        )
        lines += [f"    {_format_destination(destination, instance)}" for destination in drill["destinations"]]
    return lines if drills else [*lines, "No test pages yet. Send one: fivenines drill page --now"]


def _format_destination(destination: dict[str, Any], instance: Instance) -> str:
    delivery = "has not accepted it" if destination["seconds"] is None else f"{destination['seconds']:.2f} s"
    late = " LATE" if destination["in_time"] is False else ""
    error = f"  ({destination['error']})" if destination["error"] else ""
    title = instance.destination_titles.get(destination["name"], destination["name"])
    return f"{title:<20} {delivery}{late}{error}"


def _format_acknowledgement(drill: dict[str, Any]) -> str:
    if drill["acknowledged_at"] is None:
        return ""
    return f"; {drill['acknowledged_by']} answered after {drill['acknowledged_at'] - drill['began_at']:.0f} s"


def _format_time(at: float, zone: str) -> str:
    return f"{dt.datetime.fromtimestamp(at, ZoneInfo(zone)):%a} {format_timestamp(at, zone)}"
