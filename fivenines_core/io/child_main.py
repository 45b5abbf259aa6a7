"""The program of a :class:`fivenines_core.io.child_process.Child` (shell).

An exception ends it. The parent then reports the last line of the traceback.
"""

import gc
import os
import pickle
import pkgutil
import select
import signal
import sys
import threading
from typing import NoReturn

LENGTH_BYTES = 8


def _serve(niceness: str, function_name: str, *words: str) -> NoReturn:
    os.nice(int(niceness))
    # A terminal sends these to the parent too, which decides what becomes of its children.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    threading.Thread(target=_end_with_parent, daemon=True).start()
    function = pkgutil.resolve_name(function_name)
    while True:
        _send(function(*words, *pickle.load(sys.stdin.buffer)))  # noqa: S301 -- from the parent
        gc.collect()  # some functions leave large cycles, and collect seldom or never while they run


def _send(result: object) -> None:
    message = pickle.dumps(result)
    with open(sys.stdin.fileno(), "wb", closefd=False) as results:
        results.write(len(message).to_bytes(LENGTH_BYTES))
        results.write(message)


def _end_with_parent() -> None:
    """End this process once the socket is closed. A parent that was killed cannot stop a function that hangs."""
    connection = select.poll()
    connection.register(sys.stdin, select.POLLHUP)
    connection.poll()
    os.kill(os.getpid(), signal.SIGTERM)


if __name__ == "__main__":
    _serve(*sys.argv[1:])
