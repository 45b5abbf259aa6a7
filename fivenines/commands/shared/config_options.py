"""The options that choose a configuration. Declaring them does not import its models, which takes 0.5 s (shell)."""

from contextvars import ContextVar
from pathlib import Path
from typing import Annotated

import typer

ConfigOption = Annotated[
    Path | None,
    typer.Option(
        "--config", "-c", help="The configuration file. Default: ./fivenines.yaml if it exists, else built-in defaults."
    ),
]
StateDirOption = Annotated[
    Path | None,
    typer.Option("--state-dir", help="Directory for data, logs, certificates and secrets. Default: .fivenines."),
]

REGION: ContextVar[str | None] = ContextVar("region", default=None)
"""The ``--region`` option of the current command."""


def _choose_region(context: typer.Context, name: str | None) -> None:
    REGION.set(name)
    context.find_root().call_on_close(lambda: REGION.set(None))


RegionOption = Annotated[
    str | None, typer.Option("--region", callback=_choose_region, help="Use this region (one of cluster.regions).")
]
"""A command only needs to declare this option; loading the configuration applies it."""
