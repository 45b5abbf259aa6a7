"""The options ``--month`` and ``--out`` of the commands for customers (shell)."""

import time
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated

import typer

from cfa.reports.model.period import Period
from fivenines.commands.shared.output import exit_on, fail

PERIOD_FORMS = "A month such as 2026-11, or else 2026-Q4, 2026-W47 or 2026."
FinishedMonthOption = Annotated[str, typer.Option("--month", help=f"{PERIOD_FORMS} Default: the last finished month.")]


def period_or_last_month(typed: str, zone: str) -> str:
    """Return the name of the period that ``--month`` means, or exit with status 2."""
    if not typed:
        running = Period.containing(time.time(), "month", zone)
        return Period.containing(running.start - 1, "month", zone).name
    with exit_on(ValueError, prefix="--month"):
        return Period.parse(typed, zone).name


def format_of(out: Path, formats: Sequence[str]) -> str:
    """Return the format that a file's name asks for, or exit with status 2."""
    file_format = out.suffix.lower().removeprefix(".")
    if file_format not in formats:
        endings = " or ".join(f".{each}" for each in formats)
        fail(f"--out: the name of the file must end in {endings}")
    return file_format


def save(out: Path, content: bytes) -> None:
    """Write a file and print its name, or exit with status 2."""
    try:
        out.expanduser().write_bytes(content)
    except OSError as error:
        fail(f"{out} cannot be written ({error.strerror}): name another file with --out")
    typer.echo(out.expanduser())
