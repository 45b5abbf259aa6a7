"""Sets the process's wall clock to PROMISED_TIME (UTC epoch seconds), from which it keeps running.

Import this before the product, which keeps references to `time.time`.
"""

import os
import time

_STARTED = time.monotonic()
_TIME = float(os.environ["PROMISED_TIME"])


def _now() -> float:
    return _TIME + time.monotonic() - _STARTED


time.time = _now
