"""The command ``fivenines gate``: decide whether a deployment may proceed (shell).

The alarm engine makes the decision; this command turns it into an exit status for deployment pipelines.
"""

import time
from datetime import datetime
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import typer

from cfa.deployments.gate.terms import BAKE_SECONDS, TOLERANCE
from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, RequestRejected
from fivenines.commands.shared.config_options import ConfigOption, RegionOption
from fivenines.commands.shared.connecting import find_instance, reading_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.flag_kinds import Duration, Time, duration_option, time_option, warn
from fivenines.commands.shared.options_operators import CfaOption, escape_invalid_utf8
from fivenines.commands.shared.output import JsonOption, fail, print_json
from fivenines.commands.shared.times import format_time
from fivenines_core.model.formatting import rounded_percent

EXIT_STATUS = {"promote": 0, "roll_back": 1, "hold": 3}
POLL_SECONDS, PROGRESS_SECONDS = 1.0, 10.0
TIMEOUT_SECONDS = 30.0
"""Long enough that a pipeline does not roll back because the alarm engine was briefly busy."""
DEFAULT_BAKE = Duration("--bake", f"{BAKE_SECONDS:g}s")


def gate(
    version: Annotated[str | None, typer.Option("--version", help="The version, as the service reports it.")] = None,
    service: Annotated[
        str, typer.Option("--service", help="The service. Default: the only one, or else the bundled store.")
    ] = "",
    since: Annotated[
        Time | None,
        time_option(
            "--since",
            "When the deployment began: 5m (ago), now, seconds since 1970, or a time such as 14:30 in time_zone. A date without a zone is UTC.",
            dates_are_utc=True,
            may_be_age=True,
        ),
    ] = None,
    wait: Annotated[
        Duration | None,
        duration_option("--wait", "Keep checking for up to this long while the decision is hold, e.g. 10m."),
    ] = None,
    bake: Annotated[
        Duration, duration_option("--bake", "Observe the version for at least this long before promoting it.")
    ] = DEFAULT_BAKE,
    tolerance: Annotated[
        str, typer.Option("--tolerance", help="Promote only once a failure rate this high is ruled out.")
    ] = f"{TOLERANCE:.0%}",
    config: ConfigOption = None,
    _region: RegionOption = None,
    cfa: CfaOption = None,
    as_json: JsonOption = False,
) -> None:
    """Decide whether to promote, hold or roll back a deployment.

    Evaluates the errors and latency of the deployed version. Exit status: 0 promote, 1 roll back, 3 hold, 2 usage error
    or alarm engine unreachable. For a service that reports no version, use --since without --version.

    Example: fivenines gate --service shop --version 1.4.2 --wait 10m
    """
    if version is None and since is None:
        fail("fivenines gate: pass --version VERSION, or --since TIME for a service that reports no version")
    query = {
        "service": escape_invalid_utf8(service),
        "bake": bake.seconds(),
        "tolerance": _parse_ratio(tolerance),
    }
    if version is not None:
        query["version"] = escape_invalid_utf8(version)
    instance = find_instance(config)
    if since is not None:
        query["since"] = _parse_since(since, ZoneInfo(instance.time_zone))
    client = reading_client(instance, cfa, timeout_seconds=TIMEOUT_SECONDS)
    with exit_on_error("gate"):
        response = _wait_for_decision(client, query, wait.seconds() if wait else 0.0)
    _print_decision(response, as_json)
    raise typer.Exit(EXIT_STATUS[response["decision"]])


def _wait_for_decision(client: AlarmEngineClient, query: dict[str, Any], seconds: float) -> dict[str, Any]:
    """Poll for up to ``seconds`` until the decision is not "hold", and return the last response.

    After the first response, errors are tolerated until the time is up, because the alarm engine may be restarting.
    """
    response = client.gate(query)
    began = time.monotonic()
    next_progress_at = 0.0
    reason = response["reason"]
    while response["decision"] == "hold" and (waited := time.monotonic() - began) < seconds:
        if waited >= next_progress_at:
            typer.echo(f"{waited:4.0f} s  hold: {reason}", err=True)
            next_progress_at = waited + PROGRESS_SECONDS
        time.sleep(min(POLL_SECONDS, seconds - waited))
        try:
            response = client.gate(query)
            reason = response["reason"]
        except (EngineUnreachable, RequestRejected) as error:
            if time.monotonic() - began >= seconds:
                raise
            reason = str(error)
    return response


def _parse_since(since: Time, zone: ZoneInfo) -> float:
    at = since.read(datetime.now(zone)).timestamp()
    if at > time.time() + 60:
        problem = f"{since.text!r} is in the future, at {format_time(at, zone)}"
        if not since.text.replace(".", "").isdigit():
            fail(f"--since: {problem}")
        warn("--since", problem)  # a Unix time cannot be in the wrong zone, but the deploying machine may be ahead
    return at


def _parse_ratio(text: str) -> float:
    number = text.strip().replace(",", ".")
    try:
        value = float(number.removesuffix("%"))
    except ValueError:
        fail(f"--tolerance: {text!r} is not a percentage or a ratio; write it like 1%")
    if number.endswith("%"):
        return value / 100
    # Mistaking a percentage for a ratio would promote a version that fails a hundred times as often.
    if 0 < value < 1:
        warn("--tolerance", f"{number} is read as {value * 100:g} %; write {value * 100:g}% or {number}%")
    return value


def _format_evidence(evidence: dict[str, Any]) -> str:
    criterion = "failed" if evidence["limit_ms"] is None else f"over {evidence['limit_ms']:g} ms"
    observed = f"{evidence['bad']} of {evidence['total']}"
    baseline = (
        f"{evidence['baseline']} {evidence['baseline_bad']} of {evidence['baseline_total']}"
        if evidence["baseline_total"]
        else "no baseline"
    )
    return f"  {evidence['source']:<13} {criterion:<12} {observed:<14} {baseline:<26} allowed {rounded_percent(evidence['allowed']):<8} {evidence['result']}"


def _print_decision(response: dict[str, Any], as_json: bool) -> None:
    if as_json:
        print_json(response)
        return
    deployment = " ".join(filter(None, (response["service"], response["version"])))
    typer.echo(f"{response['decision'].replace('_', ' ').upper()} {deployment}: {response['reason']}")
    for finding in response["evidence"]:
        typer.echo(_format_evidence(finding))
