"""Options that several commands share, and how a command ends badly (shell)."""

import json
import sys
from contextvars import ContextVar
from pathlib import Path
from typing import Annotated, Any, NoReturn

import typer

from fivenines.config import Config, ConfigError, load
from fivenines.config.regions import is_witness, regions
from fivenines.embedded.resolved import read

ConfigOption = Annotated[
    Path | None,
    typer.Option(
        "--config", "-c", help="The configuration file. Default: ./fivenines.yaml if it exists, else built-in defaults."
    ),
]
JsonOption = Annotated[bool, typer.Option("--json", help="Print JSON.")]
StateDirOption = Annotated[
    Path | None, typer.Option("--state-dir", help="Data, logs, certificates, secrets; default .fivenines.")
]
QuietOption = Annotated[bool, typer.Option("--quiet", help="No live table, only progress and events.")]

FINDING, USAGE = 1, 2
REGION: ContextVar[str | None] = ContextVar("region", default=None)
"""The ``--region`` of the command that runs."""


def _choose_region(context: typer.Context, name: str | None) -> None:
    REGION.set(name)
    context.find_root().call_on_close(lambda: REGION.set(None))


RegionOption = Annotated[
    str | None, typer.Option("--region", callback=_choose_region, help="Ask this one of cluster.regions.")
]
"""A command only declares it; :func:`resolved` applies it."""


def fail(message: str, status: int = USAGE) -> NoReturn:
    """Say ``message`` on standard error and exit with ``status``."""
    typer.echo(message, err=True)
    raise typer.Exit(status)


def configured(path: Path | None, state_dir: Path | None = None) -> Config:
    """The configuration, in ``state_dir`` if there is one, or exit 2 with every problem on a line of its own."""
    try:
        config = load(path)
    except ConfigError as error:
        fail(str(error))
    return config.model_copy(update={"state_dir": state_dir}) if state_dir else config


def first_cause(error: BaseException) -> BaseException:
    """The first error in a group of them, which is the one to tell."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return error


def resolved(path: Path | None) -> Config:
    """The file, with what ``fivenines up`` filled in when it was started by the same settings; else the file as it is."""
    return next(iter(resolved_regions(path).values()))


def resolved_regions(path: Path | None) -> dict[str, Config]:
    """As :func:`resolved`, for the region of ``--region`` or else for all."""
    known, wanted = regions(configured(path)), REGION.get()
    if wanted is None:
        return {name: read(its) for name, its in known.items()}
    if wanted not in known:
        fail(f"No region '{wanted}'. Configured: {', '.join(known)}.")
    if is_witness(known[wanted]):
        fail(f"{wanted} is the witness: it has no canaries and serves no global table. See `fivenines status`.")
    return {wanted: read(known[wanted])}


def print_json(value: Any) -> None:
    """``value`` as JSON on standard output."""
    sys.stdout.write(json.dumps(value, indent=2, default=str) + "\n")
