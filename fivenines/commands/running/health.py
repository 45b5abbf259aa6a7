"""The command ``fivenines health`` (shell).

A container runs it every few seconds, and loading the configuration is slow. So it first guesses the state directory
from the file's text, and loads the configuration only if the guess has no folder of health sockets.
"""

import os
from pathlib import Path

import typer

from fivenines.clients.health import FOLDER_VARIABLE, RESPONSE_SECONDS, State, ask_processes, health_folder
from fivenines.clients.running import written_state_dir
from fivenines.commands.shared.config_options import ConfigOption, StateDirOption
from fivenines.commands.shared.output import FINDING, JsonOption, fail, print_json
from fivenines_core.io.default_paths import DEFAULT_FILES, DEFAULT_STATE_DIR
lazy from fivenines.commands.shared.options import load_instance_config

_WORDS: dict[State, str] = {
    "healthy": "is healthy",
    "frozen": f"has not responded in {RESPONSE_SECONDS:g} s; restart it if that lasts",
    "crashed": "has crashed or was killed; see its log, and start it again",
}


def health(config: ConfigOption = None, state_dir: StateDirOption = None, as_json: JsonOption = False) -> None:
    """Check that fivenines itself runs here and responds.

    It works for `up`, a joined canary and separate components. Exit status 1 if nothing runs, or if a process is frozen
    or has crashed. The state of your services does not count; `fivenines status` shows that.

    Example: fivenines health

    Example: fivenines health --config /etc/fivenines/fivenines.yaml --json
    """
    folder = health_folder(state_dir or _find_state_dir(config))
    try:
        processes = ask_processes(folder)
    except OSError as error:
        fail(f"fivenines health: cannot use {folder}: {error.strerror}. Run this as the user that runs fivenines.")

    is_healthy = bool(processes) and all(process.state == "healthy" for process in processes)
    if as_json:
        print_json({"healthy": is_healthy, "processes": [process._asdict() for process in processes]})
    elif processes:
        for process in processes:
            typer.echo(f"{process.name} (process {process.pid}) {_WORDS[process.state]}.")
    else:
        typer.echo(f"fivenines does not run here, or is still starting: {folder} lists no process.")
    if not is_healthy:
        raise typer.Exit(FINDING)


def _find_state_dir(config: Path | None) -> Path:
    file = config or next(filter(os.path.exists, DEFAULT_FILES), None)
    # The variable names the folder of the sockets directly, so the state directory does not matter then.
    if file is None or os.environ.get(FOLDER_VARIABLE):
        return DEFAULT_STATE_DIR
    guess = written_state_dir(file)
    if os.access(file, os.R_OK) and os.access(health_folder(guess), os.F_OK):
        return guess

    return load_instance_config(file, None).state_dir
