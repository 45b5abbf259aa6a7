"""The interface through which a request router learns which faults a drill has injected (shell).

The zone's process implements it. :class:`NoFaults` is the implementation for a healthy store.
"""

import time
from typing import Protocol


class FrontFaults(Protocol):
    """The faults that show at a router."""

    def error_for(self, router: str, endpoint: str, operation: str, table: str | None) -> int | None:
        """Return the HTTP status with which to fail a request, or None. ``operation`` is "read" or "write"."""
        ...

    def version_of(self, router: str) -> str | None:
        """Return the version that a simulated bad deployment gave this router, or None."""
        ...

    def tls_problem(self, endpoint: str) -> str | None:
        """Return which bad certificate the endpoint presents, ``expired`` or ``unknown_ca``, or None."""
        ...

    def metrics_muted(self, component: str) -> bool:
        """Return True if the component's ``/metrics`` page must return an error instead of its metrics."""
        ...

    def wall_clock(self, component: str) -> float:
        """Return the time on the component's clock, which may be skewed, in UTC epoch seconds."""
        ...

    @property
    def quiet(self) -> bool:
        """True if no fault is installed. Only then may requests take the fast path, which ignores faults."""
        ...


class NoFaults:
    """A :class:`FrontFaults` that injects nothing."""

    quiet = True

    def error_for(self, _router: str, _endpoint: str, _operation: str, _table: str | None, /) -> int | None:
        """Inject no error."""
        return None

    def version_of(self, _router: str, /) -> str | None:
        """Keep the router's real version."""
        return None

    def tls_problem(self, _endpoint: str, /) -> str | None:
        """Keep the valid certificate."""
        return None

    def metrics_muted(self, _component: str, /) -> bool:
        """Keep the metrics page available."""
        return False

    def wall_clock(self, _component: str, /) -> float:
        """Return the machine's clock."""
        return time.time()
