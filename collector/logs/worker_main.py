"""The program of a :class:`collector.logs.worker.Worker` (shell)."""

import gc
import os
import pickle
import sys
import traceback
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from collector.logs.files import LogFileError
from collector.logs.worker import LENGTH_BYTES
from fivenines_core.io.open_files import raise_file_limit

NICENESS = 5


def serve() -> None:
    """Create the object, and answer calls until the collector goes away."""
    os.nice(NICENESS)
    raise_file_limit()
    with suppress(EOFError, BrokenPipeError, pickle.UnpicklingError):
        create = _receive()
        held = create()
        # Each line makes tuples without cycles, which the garbage collector would examine again and again.
        gc.disable()
        gc.freeze()
        while True:
            method, args, kwargs = _receive()
            _send(_result_of(partial(method, held, *args, **kwargs)))
            gc.collect()


def _result_of(call: Callable[[], object]) -> object:
    try:
        return call()
    except LogFileError as error:
        return error
    except Exception as error:  # noqa: BLE001 -- its message is not passed on, because it may quote a line
        frame = traceback.extract_tb(error.__traceback__)[-1]
        return LogFileError(f"fivenines has a fault: {type(error).__name__} in {frame.filename}, line {frame.lineno}")


def _receive() -> Any:
    return pickle.load(sys.stdin.buffer)  # noqa: S301 -- from the collector that started this process


def _send(result: object) -> None:
    body = pickle.dumps(result)
    with open(sys.stdout.fileno(), "wb", closefd=False) as output:
        output.write(len(body).to_bytes(LENGTH_BYTES) + body)
