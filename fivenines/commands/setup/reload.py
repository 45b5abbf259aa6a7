"""The command ``fivenines config reload``: make running processes apply a changed configuration file (shell)."""

import contextlib
import re
from pathlib import Path
from typing import Annotated

import msgspec
import typer

from fivenines.commands.setup.rollout import wait_for_rollout
from fivenines.commands.shared.config_options import StateDirOption
from fivenines.commands.shared.options import (
    FINDING,
    ConfigOption,
    JsonOption,
    fail,
    load_config_or_exit,
    print_json,
)
from fivenines.config import Config, ConfigError, default_file, load, parse, read_config_text
from fivenines.config.origin import NO_COMPONENT
from fivenines.embedded.reload_socket import ReloadOutcome, ReloadRequest, find_reload_sockets, send_reload_request


def reload(
    config: ConfigOption = None,
    state_dir: StateDirOption = None,
    pid: Annotated[int | None, typer.Option("--pid", min=1, help="Reload only the process with this ID.")] = None,
    as_json: JsonOption = False,
) -> None:
    """Apply a changed configuration file without a restart.

    Reloads the fivenines processes on this machine and waits for the result. Exit status 1 if they reject the file;
    they then keep the old settings. It is also 1 if one does not confirm the reload. Exit status 2
    if no process is running.

    With other locations, it waits up to five seconds more, and says which of them have applied the change.

    Example: fivenines config reload --config /etc/fivenines/fivenines.yaml
    """
    folder = state_dir or _find_state_dir(config)
    try:
        outcomes, unconfirmed = _reload_all(find_reload_sockets(folder, pid), str(config.resolve()) if config else None)
    except PermissionError:
        fail(f"No permission for {folder}. Run this as the user that runs fivenines.")
    except OSError as error:
        fail(f"fivenines config reload: {error}. Nothing was reloaded.")
    if not outcomes and not unconfirmed:
        load_config_or_exit(config)  # an error in the file may be why we searched the wrong folder
        fail(
            f"No fivenines is running with this file and with its state in {folder}. Start it, or pass its --config or --state-dir. "
            "state_dir cannot change while running."
        )
    failed = bool(unconfirmed) or any(outcome.problems for outcome in outcomes)
    if not as_json:
        for outcome in outcomes:
            typer.echo(str(outcome), err=bool(outcome.problems))
    for line in unconfirmed:
        typer.echo(line, err=True)
    rollout = None if failed else wait_for_rollout(config, state_dir, {outcome.process for outcome in outcomes})
    if as_json:
        canaries = {"canaries": msgspec.to_builtins(rollout)} if rollout else {}
        print_json({"reloaded": not failed, "processes": msgspec.to_builtins(outcomes), **canaries})
    elif rollout:
        typer.echo(str(rollout))
    if failed:
        raise typer.Exit(FINDING)


def _reload_all(paths: list[Path], file: str | None) -> tuple[list[ReloadOutcome], list[str]]:
    """Have every process validate the file, then apply it only if all of them accept it.

    Return the outcomes, and a line on each process that gave none. An ``OSError`` means that nothing was applied.
    """
    checked = [send_reload_request(path, ReloadRequest(apply=False, file=file)) for path in paths]
    if rejections := [outcome for outcome in checked if outcome and outcome.problems]:
        return rejections, []
    outcomes, unconfirmed = [], []
    for path in paths:
        try:
            if outcome := send_reload_request(path, ReloadRequest(file=file)):
                outcomes.append(outcome)
        except OSError as error:  # the others must not be left on different settings
            unconfirmed.append(f"{path.stem}: it is unknown whether it has reloaded ({error}).")
    return outcomes, unconfirmed


def _find_state_dir(path: Path | None) -> Path:
    """Return ``state_dir`` even if the rest of the file is invalid, so the processes can record the failed reload."""
    with contextlib.suppress(ConfigError):
        return load(path, NO_COMPONENT).state_dir
    with contextlib.suppress(ConfigError):
        text = read_config_text(path or default_file() or Path("fivenines.yaml"))
        return parse("\n".join(re.findall(r"^state_dir:.*", text, re.MULTILINE)), "").state_dir
    return Config().state_dir
