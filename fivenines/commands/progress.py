"""Show a spinner on standard error while a slow command runs (shell)."""

import contextlib
import threading
from collections.abc import Iterator

from rich.console import Console
from rich.progress import Progress, SpinnerColumn, TextColumn, TimeElapsedColumn

QUIET_SECONDS = 1.0


@contextlib.contextmanager
def spinner(description: str) -> Iterator[None]:
    """Show the description and elapsed time after one second, only on a terminal; clear the line afterwards."""
    console = Console(stderr=True)
    columns = SpinnerColumn(), TextColumn("{task.description}", markup=False), TimeElapsedColumn()
    progress = Progress(*columns, console=console, transient=True, redirect_stdout=False)
    progress.add_task(description)
    timer = threading.Timer(QUIET_SECONDS, progress.start if console.is_interactive else lambda: None)
    timer.start()
    try:
        yield
    finally:
        timer.cancel()
        timer.join()
        progress.live.stop()
