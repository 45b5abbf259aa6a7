"""The interface for probes written in Python: async functions in the entry point group ``fivenines.probes`` (pure).

The function takes a :class:`ProbeContext`. It returns nothing if the target is healthy, and otherwise raises
:class:`ProbeFailed` with its own message, or any other exception. It runs in a process of its own, and is cancelled
at its deadline.
"""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field

GROUP = "fivenines.probes"


class ProbeFailed(Exception):
    """The target is unhealthy. The first 200 characters of the message appear in the page."""


@dataclass(frozen=True, slots=True)
class ProbeContext:
    """The argument of a probe function. It is cancelled at ``deadline``, a ``time.monotonic()`` time."""

    name: str
    host: str
    zone: str
    deadline: float
    options: Mapping[str, object] = field(default_factory=dict)


type Probe = Callable[[ProbeContext], Awaitable[object]]
