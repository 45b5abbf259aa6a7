"""The steps that exclusions and recorded times share: show what would change, and say what was done (shell)."""

from collections.abc import Callable
from typing import Any

import msgspec
import typer

from fivenines.commands.shared.output import print_json
from fivenines.commands.shared.progress import spinner
from fivenines_core.model.plain_text import one_line
from fivenines_core.wire.api_exclusions import Preview


def computed(preview: Callable[[], Preview]) -> Preview:
    """Wait for a preview, which may take minutes."""
    with spinner("Computing what would change"):
        return preview()


def print_public_text(label: str, public_reason: str, *, as_json: bool) -> None:
    """Say what customers will read. With ``--json``, that goes to standard error."""
    text = f"{label}: {public_reason}" if public_reason else label
    typer.echo(one_line(f'Customers will read "{text}".'), err=as_json)


def print_outcome(response: dict[str, Any], preview: Preview, *lines: str, as_json: bool) -> None:
    """Print the engine's response with the changes as JSON, or else the ``lines``."""
    if as_json:
        print_json(response | msgspec.to_builtins(preview))
    else:
        typer.echo("\n".join(lines))
