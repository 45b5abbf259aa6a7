"""Name the kinds of failed requests that may be no customer's, each with the way to leave it out (pure)."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from collector.config.logs import LoggedRequests
from collector.config.selector import Matcher, format_matchers
from collector.logs.lines.log_format import HOST, PATH, STATUS, USER_AGENT
from collector.logs.meanings import HEROKUS_IDLE_TIMEOUT
from fivenines_core.model.plain_text import shorten
from fivenines_core.model.routes import VALUE_LENGTH_MAX, matcher_for

PLAIN_PATH = re.compile(r"/[\w/.~%@,=:-]*", re.ASCII)
"""A path in which only the dot means something else in a pattern."""
TURNED_AWAY = (500, 501, 503)
"""The failing statuses with which servers answer unwanted requests.

Only these count for a user agent or a path. A robot that gets 502 or 504 has met an outage, as a customer would have.
"""
_IS_TURNED_AWAY = Matcher(STATUS, "=~", "|".join(map(str, TURNED_AWAY)))
AGENT_LENGTH_MAX = 160


class DoubtfulKind(NamedTuple):
    """A group of failed requests that may be no outage, with the phrases for a note about it.

    ``requests`` names the group, and ``reason`` says why its failures are doubtful. ``matcher`` is the value of
    ``--excluded`` that leaves it out, and ``risk`` says what that could hide. With fewer failures than
    ``least_failures``, the group gets no note. If it ``must_be_dead``, it may be left out only if none of its requests
    has ever succeeded. ``can_succeed`` is false for a group that is defined by how it fails.
    """

    requests: str
    reason: str
    matcher: str
    risk: str
    least_failures: int = 1
    must_be_dead: bool = False
    can_succeed: bool = True


GAVE_UP = DoubtfulKind(
    "callers that gave up waiting",
    "They may have closed a browser tab, or have a short timeout.",
    'status="499"',
    "a service that hangs may then look healthy",
    can_succeed=False,
)
FELL_IDLE = DoubtfulKind(
    f"connections that fell idle ({HEROKUS_IDLE_TIMEOUT})",
    "They may be WebSockets or event streams.",
    f'flags="{HEROKUS_IDLE_TIMEOUT}"',
    "a response that stalls halfway then counts neither way",
    can_succeed=False,
)
LEAST_FAILURES_OF_A_ROUTE = 10
"""Fewer failures than this may share a route by chance."""
LEAST_FAILURES_OF_A_RUN = 5
"""So many can make a lasting run. Fewer may share a host or a user agent by chance."""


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
    if matcher is None or len(route) > VALUE_LENGTH_MAX:
        return None
    return DoubtfulKind(
        f"requests for {route}",
        "They may be a robot's, or that route may be broken.",
        matcher,
        "an outage of that route then costs nothing and pages nobody",
        LEAST_FAILURES_OF_A_ROUTE,
    )


def at_host(host: str) -> DoubtfulKind | None:
    """Return the kind of the requests for a host, unless it cannot be pasted safely."""
    reason = "None of them has succeeded, so that host may have been retired."
    return _with_value(f"requests for the host {shorten(host, VALUE_LENGTH_MAX)}", reason, Matcher(HOST, "=", host))


def of_agent(agent: str) -> DoubtfulKind | None:
    """Return the kind of the requests with a user agent, unless it cannot be pasted safely."""
    reason = "None of them has succeeded, so they may be a robot's that is turned away."
    requests = f"requests from the user agent “{shorten(agent, AGENT_LENGTH_MAX)}”"
    return _with_value(requests, reason, Matcher(USER_AGENT, "=", agent), _IS_TURNED_AWAY)


def _with_value(requests: str, reason: str, own: Matcher, *further: Matcher) -> DoubtfulKind | None:
    if not own.value.isprintable() or "$" in own.value:  # a setting would take ``${…}`` for a variable
        return None
    matcher = format_matchers((own, *further))
    risk = "a customer who could never use the service is then not counted either"
    return DoubtfulKind(requests, reason, matcher, risk, LEAST_FAILURES_OF_A_RUN, must_be_dead=True)


def at_dead_paths(paths: Sequence[str]) -> DoubtfulKind | None:
    """Return the kind of the requests for some ``PLAIN_PATH`` that have never worked. A single one is a route's."""
    if len(paths) <= 1:
        return None
    pattern = "|".join(sorted(paths)).replace(".", "[.]")
    return DoubtfulKind(
        f"requests for {len(paths):,} paths that never worked",
        "They may be a scanner's, which a firewall turns away.",
        format_matchers((Matcher(PATH, "=~", pattern), _IS_TURNED_AWAY)),
        "a page that was broken all along then costs nothing",
        must_be_dead=True,
    )
