"""Show a spinner or a progress bar on standard error while a slow command runs (shell)."""

import contextlib
import threading
import time
from collections.abc import Callable, Iterator

lazy from rich import progress
lazy from rich.console import Console
lazy from rich.progress import Progress

QUIET_SECONDS = 1.0


@contextlib.contextmanager
def spinner(description: str) -> Iterator[None]:
    """Show the description and elapsed time after one second, only on a terminal; clear the line afterwards."""
    with _Display(description, has_bar=False).shown():
        yield


@contextlib.contextmanager
def progress_bar(description: str) -> Iterator[Callable[[float], None]]:
    """Like :func:`spinner`, with a bar. It yields a function that sets the fraction that is done, if that is known."""
    display = _Display(description, has_bar=True)
    with display.shown():
        yield display.set_fraction


class _Display:
    def __init__(self, description: str, *, has_bar: bool) -> None:
        self._description = description
        self._has_bar = has_bar
        self._began_at = time.monotonic()
        self._fraction: float | None = None
        self._progress: Progress | None = None

    @contextlib.contextmanager
    def shown(self) -> Iterator[None]:
        timer = threading.Timer(QUIET_SECONDS, self._start)
        timer.start()
        try:
            yield
        finally:
            timer.cancel()
            timer.join()
            if self._progress:
                self._progress.live.stop()

    def set_fraction(self, fraction: float) -> None:
        self._fraction = fraction
        if self._progress:
            self._progress.update(self._progress.task_ids[0], completed=fraction, total=1.0)

    def _start(self) -> None:
        console = Console(stderr=True)
        if not console.is_interactive:
            return
        bar = (progress.BarColumn(), progress.TaskProgressColumn()) if self._has_bar else ()
        text = progress.TextColumn("{task.description}", markup=False)
        columns = progress.SpinnerColumn(), text, *bar, progress.TimeElapsedColumn()
        shown = progress.Progress(*columns, console=console, transient=True, redirect_stdout=False)
        shown.add_task(self._description, total=None)
        shown.tasks[0].start_time = self._began_at
        self._progress = shown
        if self._fraction is not None:
            self.set_fraction(self._fraction)
        shown.start()
