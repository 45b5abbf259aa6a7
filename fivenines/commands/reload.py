"""``fivenines config reload``: running processes take up the changed file (shell)."""

import contextlib
import re
from pathlib import Path
from typing import Annotated

import msgspec
import typer

from fivenines.commands.options import FINDING, ConfigOption, JsonOption, StateDirOption, configured, fail, print_json
from fivenines.config import Config, ConfigError, default_file, load, parse, text_of
from fivenines.embedded.reload_socket import Outcome, Request, ask, sockets


def reload(
    config: ConfigOption = None,
    state_dir: StateDirOption = None,
    pid: Annotated[int | None, typer.Option("--pid", min=1, help="Only this process.")] = None,
    as_json: JsonOption = False,
) -> None:
    """Make the running fivenines processes of this machine take up the changed file, and wait for the result.

    Exit status 1 if they refuse it: the old settings still run. Exit status 2 if nothing runs.

    Example: fivenines config reload --config /etc/fivenines/fivenines.yaml
    """
    folder = state_dir or _state_dir(config)
    try:
        outcomes = _reloaded(sockets(folder, pid), str(config.resolve()) if config else None)
    except PermissionError:
        fail(f"No permission for {folder}. Run this as the user that runs fivenines.")
    except OSError as error:
        fail(f"fivenines config reload: {error}")
    if not outcomes:
        configured(config)  # a mistake in the file may be why we looked in the wrong folder
        fail(
            f"No fivenines runs by this file with its state in {folder}. Start it, or pass its --config or --state-dir. "
            "state_dir cannot change while running."
        )
    refused = any(one.problems for one in outcomes)
    if as_json:
        print_json({"reloaded": not refused, "processes": msgspec.to_builtins(outcomes)})
    else:
        for one in outcomes:
            typer.echo(str(one), err=bool(one.problems))
    if refused:
        raise typer.Exit(FINDING)


def _reloaded(paths: list[Path], file: str | None) -> list[Outcome]:
    """All processes check the file before the first takes it up."""
    checked = [ask(path, Request(apply=False, file=file)) for path in paths]
    if refusals := [one for one in checked if one and one.problems]:
        return refusals
    return [one for path in paths if (one := ask(path, Request(file=file)))]


def _state_dir(path: Path | None) -> Path:
    """Also of a file that is wrong elsewhere: the processes must hear of it, for their metric."""
    with contextlib.suppress(ConfigError):
        return load(path).state_dir
    with contextlib.suppress(ConfigError):
        text = text_of(path or default_file() or Path("fivenines.yaml"))
        return parse("\n".join(re.findall(r"^state_dir:.*", text, re.MULTILINE)), "").state_dir
    return Config().state_dir
