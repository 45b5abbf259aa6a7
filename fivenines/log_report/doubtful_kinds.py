"""Name the kinds of failed requests that may be no customer's, each with the way to leave it out (pure)."""

from typing import NamedTuple

from collector.config.logs import LoggedRequests
from collector.config.selector import Matcher, format_matchers
from collector.logs.lines.log_format import HOST
from collector.logs.meanings import HEROKUS_IDLE_TIMEOUT
from fivenines_core.model.routes import matcher_for


class DoubtfulKind(NamedTuple):
    """A group of failed requests that may be no outage, with the phrases for a note about it.

    ``requests`` names the group, and ``reason`` says why its failures are doubtful. ``matcher`` is the value of
    ``--excluded`` that leaves it out, and ``risk`` says what that could hide. With fewer failures than
    ``least_failures``, the group gets no note.
    """

    requests: str
    reason: str
    matcher: str
    risk: str
    least_failures: int = 1


GAVE_UP = DoubtfulKind(
    "callers that gave up waiting",
    "They may have closed a browser tab, or have a short timeout.",
    'status="499"',
    "a service that hangs may then look healthy",
)
FELL_IDLE = DoubtfulKind(
    f"connections that fell idle ({HEROKUS_IDLE_TIMEOUT})",
    "They may be WebSockets or event streams.",
    f'flags="{HEROKUS_IDLE_TIMEOUT}"',
    "a response that stalls halfway then counts neither way",
)
LEAST_FAILURES_OF_A_ROUTE = 10
"""Fewer failures than this may share a route by chance."""


def without_a_tenant(log: LoggedRequests) -> DoubtfulKind:
    """Return the kind of the requests that have no part, or no host if the log is not divided."""
    field = log.part or HOST
    matcher = Matcher(field, "!~", f".*(?:{log.part_pattern}).*") if log.part_pattern else Matcher(field, "=", "")
    return DoubtfulKind(
        "requests that name no tenant" if log.part_pattern else f"requests without a {field}",
        "They may come from scanners, which call the bare IP address.",
        format_matchers((matcher,)),
        "customers who send such requests are then not counted either",
    )


def at_route(route: str) -> DoubtfulKind | None:
    """Return the kind of the requests for a route, unless no condition could select them safely."""
    matcher = matcher_for(route)
    if matcher is None:
        return None
    return DoubtfulKind(
        f"requests for {route}",
        "They may be a robot's, or that route may be broken.",
        matcher,
        "an outage of that route then costs nothing and pages nobody",
        LEAST_FAILURES_OF_A_ROUTE,
    )
