"""The ``fivenines`` command, also as ``python -m fivenines`` (shell)."""

import gc
import os


def main() -> None:
    """Entry point of the ``fivenines`` command."""
    # numpy starts a spinning thread for each core, here and in every part; nothing multiplies large matrices.
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
    gc.disable()  # what is imported stays to the end: searching it for garbage is wasted
    from fivenines.cli import app  # noqa: PLC0415

    gc.freeze()
    gc.enable()
    app()


if __name__ == "__main__":
    main()
