"""Replace the process's clock functions with virtual ones while a simulation runs (shell).

Production code calls clocks directly: ``time.time()``, or ``from time import monotonic`` on hot paths. Passing a clock
to all of it would slow every probe for the simulation's sake. Instead, this module patches the functions of ``time``,
and the copies that the project's modules have imported. No real time leaks in, and everything is restored afterwards.
"""

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from types import ModuleType

PATCHED_PACKAGES = ("canary", "cfa", "cluster", "collector", "fivenines")
_REAL = {name: getattr(time, name) for name in ("time", "monotonic", "perf_counter", "time_ns", "monotonic_ns")}
_in_force: dict[str, Callable[[], float]] = dict(_REAL)
"""The clocks that apply now, by name: the virtual ones during a simulation, and otherwise the real ones."""


def _read_clock_in_force(name: str) -> float:
    return _in_force[name]()


_FORWARDERS = {name: partial(_read_clock_in_force, name) for name in _REAL}
"""The functions that are patched in. Each looks up the clock in force whenever it is called.

A module that is first imported during a simulation keeps its copies for good. If they were that simulation's own
clocks, the module would go on reading them after the simulation had ended.
"""


@contextmanager
def patched_clocks(monotonic: Callable[[], float], wall: Callable[[], float]) -> Iterator[None]:
    """Use these clocks, both in seconds, for the duration of the block."""
    virtual: dict[str, Callable[[], float]] = {
        "time": wall,
        "monotonic": monotonic,
        "perf_counter": monotonic,
        "time_ns": lambda: int(wall() * 1e9),
        "monotonic_ns": lambda: int(monotonic() * 1e9),
    }
    # Each patch is a module, the name of an attribute, its real value and its replacement.
    patches = [(time, name, _REAL[name], _FORWARDERS[name]) for name in _REAL]
    patches += [
        (module, name, value, _FORWARDERS[clock_name])
        for module in _project_modules()
        for name, value in vars(module).items()
        for clock_name, real in _REAL.items()
        if value is real
    ]
    _in_force.update(virtual)
    for module, name, _, replacement in patches:
        setattr(module, name, replacement)
    try:
        yield
    finally:
        _in_force.update(_REAL)
        for module, name, real, _ in patches:
            setattr(module, name, real)


def _project_modules() -> list[ModuleType]:
    return [module for name, module in list(sys.modules.items()) if name.partition(".")[0] in PATCHED_PACKAGES]
