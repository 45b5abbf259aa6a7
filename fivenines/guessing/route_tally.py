"""Count a log's failures by route and by address, in bounded memory (pure)."""

from collections import Counter
from dataclasses import dataclass, field

from collector.config.logs import LoggedRequests
from collector.logs.judging import Requests
from collector.logs.labels import client_address
from collector.logs.lines.columns import Column, ParsedLines
from collector.logs.lines.log_format import CLIENT, PATH
from collector.logs.verdicts import COUNTED, FAILURES, have_verdict
from fivenines.guessing.failing_routes import FailingRoute, FailingRoutes, SuspectedRobot
from fivenines_core.model.addresses_of_failures import few_addresses
from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.model.routes import VALUE_LENGTH_MAX, matcher_for, routes_of

ROUTE_FIELDS = (PATH, CLIENT)
LISTED_ROUTES = 5
ROUTES_MAX = 1_000
ADDRESSES_EACH_MAX = 200
"""The limits on the routes, and on the failing addresses of each. At a limit, the half with most failures is kept."""
ADDRESSES_MAX = 10_000
"""The callers of the whole log are counted only until there are this many."""


@dataclass(slots=True)
class _RouteCounts:
    """One route's failures.

    ``by_address`` is keyed by a hash of the caller's address, because a stranger can make that text very long.
    ``most_addresses`` is the largest size that it has had. ``may_have_been_dropped`` means that routes had been dropped
    to save memory before this one was added, so that earlier failures of it may be missing.
    """

    may_have_been_dropped: bool
    failures: int = 0
    by_address: Counter[int] = field(default_factory=Counter)
    most_addresses: int = 0

    def add(self, address: str, failures: int) -> None:
        self.failures += failures
        if address:
            self.by_address[hash(address)] += failures
        self.most_addresses = max(self.most_addresses, len(self.by_address))
        if len(self.by_address) >= ADDRESSES_EACH_MAX:
            self.by_address = Counter(dict(self.by_address.most_common(ADDRESSES_EACH_MAX // 2)))

    def as_row(self, route: str) -> FailingRoute:
        return FailingRoute(
            route=one_line(route),
            failures=self.failures,
            addresses=self.most_addresses or None,
            failures_are_minimum=self.may_have_been_dropped,
            addresses_are_minimum=self.may_have_been_dropped or self.most_addresses >= ADDRESSES_EACH_MAX,
        )


class RouteTally:
    """The failures of some lines of a log."""

    def __init__(self, log: LoggedRequests) -> None:
        self._excluded = (log.excluded,) if isinstance(log.excluded, str) else log.excluded or ()
        self._failures = 0
        self._routes: dict[str, _RouteCounts] = {}
        self._has_dropped_routes = False
        self._addresses: set[int] = set()
        """The hashes of the addresses of all callers, whether or not they failed."""

    def add(self, lines: ParsedLines, requests: Requests) -> None:
        """Add some lines, which were parsed with the ``ROUTE_FIELDS``."""
        is_counted = have_verdict(requests.verdict, COUNTED)
        if len(self._addresses) < ADDRESSES_MAX:
            addresses = map(client_address, lines.columns[CLIENT].where(is_counted).values)
            self._addresses.update(hash(address) for address in addresses if address)
        has_failed = is_counted & have_verdict(requests.verdict, FAILURES)
        if has_failed.any():
            self._add_failures(lines.columns[PATH].where(has_failed), lines.columns[CLIENT].where(has_failed))

    def result(self) -> FailingRoutes | None:
        """Return the routes with most failures, or None if no failure has a route."""
        worst = self._worst(LISTED_ROUTES)
        if not worst:
            return None
        return FailingRoutes(
            failures=self._failures,
            worst=tuple(counts.as_row(route) for route, counts in worst),
            robot=self._robot_at(*worst[0]),
        )

    def _add_failures(self, paths: Column, clients: Column) -> None:
        self._failures += len(paths.indexes)
        routes = [shorten(route, VALUE_LENGTH_MAX) for route in routes_of(paths.values)]
        # A column holds its distinct values, and for each line the index of its value.
        pairs = Counter(zip(paths.indexes.tolist(), clients.indexes.tolist(), strict=True))
        for (path_index, client_index), failures in pairs.items():
            route = routes[path_index]
            if route in ("", "-"):  # the line has no path
                continue
            if route not in self._routes:
                self._routes[route] = _RouteCounts(may_have_been_dropped=self._has_dropped_routes)
            self._routes[route].add(client_address(clients.values[client_index]), failures)
        if len(self._routes) > ROUTES_MAX:
            self._routes = dict(self._worst(ROUTES_MAX // 2))
            self._has_dropped_routes = True

    def _worst(self, count: int) -> list[tuple[str, _RouteCounts]]:
        routes = sorted(self._routes, key=lambda route: -self._routes[route].failures)
        return [(route, self._routes[route]) for route in routes[:count]]

    def _robot_at(self, route: str, counts: _RouteCounts) -> SuspectedRobot | None:
        """Suspect a robot if a few callers of this route have nearly all failures, and the route can be excluded."""
        failing_addresses = few_addresses(counts.by_address.values(), self._failures, len(self._addresses))
        matcher = matcher_for(route)
        if failing_addresses is None or matcher is None:
            return None
        return SuspectedRobot(
            route=route,
            failing_addresses=failing_addresses,
            addresses_at_least=len(self._addresses),
            matcher=matcher,
            already_excluded=self._excluded,
        )
