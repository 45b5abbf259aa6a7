"""Describe how one program counts its requests (pure)."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from fivenines_core.wire.traffic import TrafficSource

Samples = Sequence[tuple[Mapping[str, str], float]]
"""The labels and the value of each series of a counter."""
Metrics = Mapping[str, Samples]
"""The counters that were found at an address, by name."""

USUAL_ROUTES = "/metrics|/healthz?|/livez|/readyz?"


class Failures(NamedTuple):
    """A status label, and the settings ``bad`` and ``excluded`` for it."""

    label: str
    bad: tuple[str, ...]
    excluded: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Program:
    """A row of the table of known programs."""

    name: str
    counters: tuple[str, ...]
    """The names that its counter of requests may have, the usual one first."""
    also_right: tuple[str, ...] = ()
    """Counters that ``watch`` does not choose, but that have all of a service's failures too."""
    failures: Failures
    # The name of a second counter, for the failed requests that the first one lacks. Most programs have none.
    errors: str = ""
    side: TrafficSource | None = "servers"
    """Whether it counts as a server or as a caller. This is None for a proxy, which can serve as either."""
    only: str = ""
    """The matchers that its series must satisfy."""
    service_labels: tuple[str, ...] = ()
    """The labels that tell several services apart."""
    innermost: str = ""
    """The matcher to choose if it counts each request once in each of several handlers."""
    route_labels: tuple[str, ...] = ()
    """The labels that may hold a request's route. The first that the counter has is used."""
    own_routes: str = USUAL_ROUTES
    """A pattern for the routes of health checks and of its metrics page."""
    applies: Callable[[Metrics], bool] = lambda _: True
    """A further test of the metrics, for a counter whose name another program or version has too."""
    prefix: str = ""
    """How its other metrics begin, by which it is recognised before its first request."""
    set_up: str = ""
    """The instructions that tell the user how to turn its metrics on."""
    tenant: str = "in a label that your code adds"
    """The words that tell the user where it records a request's tenant."""
    cannot_see: str = ""
    """The words that tell the user what its counter misses or miscounts."""
    is_tried: bool = False
    """True if ``make prove`` tests the real program. The other rows follow its source and documentation."""


def http_codes(label: str, *further_bad: str) -> Failures:
    """Return the settings for statuses such as 503. A caller that gave up (499) has seen a failure."""
    return Failures(label, (f'{label}=~"5..|499"', *further_bad), (f'{label}=~"4..", {label}!="499"',))


def grpc_codes(label: str) -> Failures:
    """Return the settings for the names of gRPC's codes, which Go writes as NotFound and others as NOT_FOUND."""
    bad = "Unknown|Internal|Unavailable|Unimplemented|Data_?Loss|Deadline_?Exceeded|Cancell?ed"
    return Failures(label, (f'{label}=~"(?i){bad}"',), (f'{label}!~"(?i)OK|{bad}"',))


def requests_in(samples: Samples) -> int:
    """Return the sum of a counter's series."""
    return round(sum(value for _, value in samples))
