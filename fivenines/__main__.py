"""Entry point of the ``fivenines`` command and of ``python -m fivenines`` (shell)."""

import gc
import os
import sys


def main() -> None:
    """Tune the interpreter for a fast start, then run the command line."""
    # A checkout may run in an environment that was made with another Python.
    if sys.version_info < (3, 15):  # noqa: UP036
        sys.exit(
            f"fivenines needs Python 3.15 or newer, but {sys.prefix} has {sys.version.split()[0]}. Run `make install`."
        )
    # numpy starts a busy-waiting thread per core, here and in each child process; nothing here needs them.
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
    gc.disable()  # imported objects live until exit, so garbage collection during imports is wasted work
    from fivenines.cli import app  # noqa: PLC0415

    gc.freeze()
    gc.set_threshold(20_000, 20, 50)  # by default, collections take a quarter of the time to load a large file
    gc.enable()
    try:
        app()
    finally:
        gc.freeze()  # or Python searches all imported objects for garbage as it exits


if __name__ == "__main__":
    main()
