"""The commands ``fivenines up`` and ``fivenines status`` in a folder that has joined a centre (shell).

The centre is the installation that sends this canary its checks and gets the results. These commands import none of
its components, so that the canary needs little memory. They accept and ignore ``--quiet`` and ``--once``, which the
centre's commands of the same names have.
"""

import os
from pathlib import Path
from typing import Annotated

import msgspec
import typer
from prometheus_client import disable_created_metrics

from canary.joining.announcements import count_checks, describe_clock, describe_unusable
from canary.joining.folder import JoinedFolder, JoinError, Membership, Status
from canary.joining.process import WRONG_CLOCK_SECONDS, JoinedCanary
from fivenines.commands.shared.output import FINDING, JsonOption, exit_on, print_json
from fivenines.embedded.runtime import configure_logging, keep_heap_small, run, run_until_stopped, tune_gc
from fivenines.embedded.supervision import Supervision
from fivenines_core.io.default_paths import DEFAULT_FILES, DEFAULT_STATE_DIR
from fivenines_core.io.optional_output import make_output_optional
from fivenines_core.model.exception_groups import first_cause
from fivenines_core.model.join_token import TOKEN_VARIABLES
from fivenines_core.model.plain_text import one_line

USUAL_QUEUED_BATCHES = 2

StateDirOption = Annotated[
    Path | None, typer.Option("--state-dir", help="Directory for the token and unsent results. Default: .fivenines.")
]


def up(state_dir: StateDirOption = None, _quiet: Annotated[bool, typer.Option("--quiet", hidden=True)] = False) -> None:
    """Resume probing for the centre that this folder has joined. Ctrl-C stops it.

    Example: fivenines up
    """
    make_output_optional()
    folder = JoinedFolder(state_dir or DEFAULT_STATE_DIR)
    with exit_on(JoinError, OSError, ValueError, prefix="fivenines up"), folder.lock():
        if state_dir is None and any(file.exists() for file in DEFAULT_FILES):
            say("this folder has joined a centre, so its fivenines.yaml is not used")
        run_canary(folder, _membership(folder))


def status(
    state_dir: StateDirOption = None,
    as_json: JsonOption = False,
    _once: Annotated[bool, typer.Option("--once", hidden=True)] = False,
) -> None:
    """Show the state of this folder's canary. Exit status 1 unless it runs and reaches the centre.

    Example: fivenines status --json
    """
    folder = JoinedFolder(state_dir or DEFAULT_STATE_DIR)
    with exit_on(JoinError, OSError, prefix="fivenines status"):
        url, is_running, saved = _membership(folder).url, folder.is_running(), folder.status()
        assignment = folder.last_contact().assignment
    location = saved.location or (assignment.location if assignment else None)
    saved = msgspec.structs.replace(saved, location=location, connected=saved.connected and is_running)
    if as_json:
        print_json({"url": url, "running": is_running} | msgspec.to_builtins(saved))
    else:
        typer.echo("\n".join(_status_lines(saved, url, is_running=is_running)))
    raise typer.Exit(0 if saved.connected else FINDING)


def run_canary(folder: JoinedFolder, membership: Membership) -> None:
    """Run the canary of a locked folder until SIGINT or SIGTERM."""
    for name in TOKEN_VARIABLES:  # checks inherit the environment, and the centre may name any variable in it
        os.environ.pop(name, None)
    keep_heap_small()
    configure_logging(default_level="WARNING")
    disable_created_metrics()  # type: ignore[no-untyped-call]  # they would double the size of /metrics
    supervision = Supervision("canary", folder.state_dir)
    canary = JoinedCanary(folder, membership, os.environ, say)

    async def probe() -> None:
        async with supervision.started():
            await canary.run()

    tune_gc()
    try:
        run(run_until_stopped(probe))
    except ExceptionGroup as group:
        raise first_cause(group) from None
    say("stopped; `fivenines up` resumes")


def say(line: str) -> None:
    """Print a line for the operator. It is sanitized, because names in it come from the centre."""
    typer.echo(f"fivenines: {one_line(line)}")


def _membership(folder: JoinedFolder) -> Membership:
    if (membership := folder.membership()) is None:
        raise JoinError(f"{folder.membership_file} is damaged; run `fivenines join URL --token TOKEN` again")
    return membership


def _status_lines(saved: Status, url: str, *, is_running: bool) -> list[str]:
    rows = [("Location", f"{saved.location or 'not known yet'}{f', as host {saved.host}' if saved.host else ''}")]
    if not is_running:
        rows.append(("Centre", url + (f"; last problem: {saved.problem}" if saved.problem else "")))
        rows.append(("Canary", "not running; start it with `fivenines up`"))
    else:
        rows.append(("Centre", f"{url}, connected" if saved.connected else saved.problem or f"{url}, connecting"))
        rows.append(("Canary", f"running {count_checks(saved.checks)}"))
        if not saved.connected or saved.queued_batches > USUAL_QUEUED_BATCHES:
            rows.append(("Unsent", f"{saved.queued_batches} batches of results wait on disk"))
        if saved.clock_offset_seconds and abs(saved.clock_offset_seconds) > WRONG_CLOCK_SECONDS:
            rows.append(("Clock", describe_clock(saved.clock_offset_seconds)))
        rows += [("Problem", line) for line in describe_unusable(saved.unusable)]
    rows.append(("Services", "run `fivenines status` on the centre"))
    return [f"{label:<9} {one_line(text)}" for label, text in rows]
