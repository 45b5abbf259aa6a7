"""Print JSON and exit on errors, without loading the configuration (shell)."""

import json
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from itertools import zip_longest
from typing import Annotated, Any, NoReturn

import typer

JsonOption = Annotated[bool, typer.Option("--json", help="Print JSON.")]

FINDING, USAGE = 1, 2
"""Exit statuses: the command ran and found a problem (1), or it could not run as given (2)."""


def fail(message: str, status: int = USAGE) -> NoReturn:
    """Print ``message`` on standard error and exit with ``status``."""
    typer.echo(message, err=True)
    raise typer.Exit(status)


@contextmanager
def exit_on(*errors: type[Exception], prefix: str) -> Iterator[None]:
    """If the block raises one of ``errors``, print ``prefix``, a colon and the error, and exit with status 2."""
    try:
        yield
    except errors as error:
        fail(f"{prefix}: {error}")


def print_warnings(warnings: Iterable[str]) -> None:
    """Print warnings about the configuration on standard error."""
    for warning in warnings:
        typer.echo(f"warning: {warning}", err=True)


def print_json(value: Any) -> None:
    """Print ``value`` as JSON on standard output."""
    sys.stdout.write(json.dumps(value, indent=2, default=str) + "\n")


def align_columns(rows: list[tuple[str, ...]]) -> list[str]:
    """Return the rows as the lines of a plain table. The last cell of a short row runs on through the other columns."""
    # The last cell of a row is not padded, so it does not count towards the width of its column.
    columns = zip_longest(*(row[:-1] for row in rows), fillvalue="")
    widths = [*(max(map(len, column)) for column in columns), 0]
    return ["  ".join(map(str.ljust, row, widths, strict=False)).rstrip() for row in rows]
