"""Show a spinner or a progress bar on standard error while a slow command runs (shell)."""

import contextlib
import threading
from collections.abc import Callable, Iterator

from rich.console import Console
from rich.progress import (
    BarColumn,
    Progress,
    ProgressColumn,
    SpinnerColumn,
    TaskProgressColumn,
    TextColumn,
    TimeElapsedColumn,
)

QUIET_SECONDS = 1.0


@contextlib.contextmanager
def spinner(description: str) -> Iterator[None]:
    """Show the description and elapsed time after one second, only on a terminal; clear the line afterwards."""
    with _show(description):
        yield


@contextlib.contextmanager
def progress_bar(description: str) -> Iterator[Callable[[float], None]]:
    """Like :func:`spinner`, with a bar. It yields a function that sets the fraction that is done."""
    with _show(description, BarColumn(), TaskProgressColumn()) as progress:
        yield lambda fraction: progress.update(progress.task_ids[0], completed=fraction, total=1.0)


@contextlib.contextmanager
def _show(description: str, *more_columns: ProgressColumn) -> Iterator[Progress]:
    console = Console(stderr=True)
    columns = SpinnerColumn(), TextColumn("{task.description}", markup=False), *more_columns, TimeElapsedColumn()
    progress = Progress(*columns, console=console, transient=True, redirect_stdout=False)
    progress.add_task(description)
    timer = threading.Timer(QUIET_SECONDS, progress.start if console.is_interactive else lambda: None)
    timer.start()
    try:
        yield progress
    finally:
        timer.cancel()
        timer.join()
        progress.live.stop()
