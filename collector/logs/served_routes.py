"""Tell a scanner's 404 from an outage in the log of a proxy that drops the routes of dead services (pure).

Traefik answers the requests for a dead container just as it answers a scanner: it has no route, and sends 404. But the
container's *place* has been served before. A place is a host and the start of a path at one of the proxy's entry
points, because a host may be served only under ``/api``, or only with TLS.
"""

import hashlib
import re
from collections.abc import Sequence
from functools import lru_cache, partial
from http import HTTPStatus
from math import inf

import numpy as np
from numpy.typing import NDArray

from collector.logs.labels import VALUE_LENGTH_MAX, as_label
from collector.logs.lines.columns import Column, ParsedLines
from collector.logs.lines.log_format import HOST, PATH, Routing
from collector.logs.verdicts import Verdict
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.progress import LostTime

LOST_SECONDS = DAY_SECONDS
"""A place without a route fails for this long after its last success. Then it is taken to have been removed.

If it returns, it was not, and the further time is unknown.
"""
REMEMBERED_SECONDS = 8 * DAY_SECONDS
"""A running log points a removed place out, and expects its return, for a further week."""
PLACES_MAX = 200_000
"""Further places are not learned. An application that answers every path with 200 has no end of them."""
_CACHED_VALUES = 30_000
_START_OF_PATH = re.compile(r"^((?:/(?:api|v\d{1,2}|\.well-known)(?=/)){0,4}/?[^/?\n]{0,200}).*", re.MULTILINE)
"""The start of a path is its first segment, together with any usual prefixes such as ``/api`` and ``/v1`` before it.

So ``/shop/cart`` gives ``/shop``, and ``/api/orders/7`` gives ``/api/orders``, which a scanner's ``/api/.env`` does
not.
"""

Successes = dict[int, dict[int, tuple[float, float]]]
"""For each place's checksum and each day's number, the times of the first and the last success."""


class ServedRoutes:
    """The times at which each place was served. Lines may come in any order."""

    def __init__(self) -> None:
        self.successes: Successes = {}
        self._refusals: dict[tuple[int, str, int], float] = {}
        """By place, part and day, the last request for a place that seemed to have been removed."""

    def judge(
        self,
        lines: ParsedLines,
        routing: Routing,
        places: NDArray[np.int64],
        status: NDArray[np.int64],
        ended_at: NDArray[np.float64],
    ) -> dict[int, Verdict]:
        """Learn from some lines, and return a verdict for each of the proxy's own 404s, by its index."""
        no_route = re.compile(routing.none)  # what this proxy logs in place of a route
        has_no_route = lines.columns[routing.route].converted(lambda route: no_route.fullmatch(route) is not None)
        is_dated = ~np.isnan(ended_at)
        is_served = is_dated & ~has_no_route & (status > 0) & (status < HTTPStatus.BAD_REQUEST)
        self._learn(places[is_served], ended_at[is_served])
        refused = np.flatnonzero(is_dated & has_no_route & (status == HTTPStatus.NOT_FOUND)).tolist()
        return {index: self._verdict(int(places[index]), float(ended_at[index])) for index in refused}

    def note_refusals(self, places: Sequence[int], parts: Sequence[str], times: Sequence[float]) -> None:
        """Remember some requests for places that seem to have been removed."""
        for place, part, at in zip(places, parts, times, strict=True):
            key = place, part, int(at // DAY_SECONDS)
            self._refusals[key] = max(at, self._refusals.get(key, at))

    def take_returned(self) -> set[LostTime]:
        """Return the times after the first day without a route, of the places that have been served again since."""
        returned = set()
        for (place, part, day), at in list(self._refusals.items()):
            days = self.successes.get(place, {}).values()
            removed_at = max((last for first, last in days if first <= at), default=inf) + LOST_SECONDS
            back_at = min((first for first, _ in days if first > at), default=None)
            if back_at is not None and removed_at < at:
                returned.add(LostTime(removed_at, back_at, "lost_route", part))
            if back_at is not None or not days:
                del self._refusals[place, part, day]
        return returned

    def add(self, successes: Successes) -> None:
        """Take in what the reading of the log's past has learned."""
        for place, days in successes.items():
            for day, (first, last) in days.items():
                self._note(place, day, first, last)

    def forget_old(self, now: float) -> None:
        """Forget the places whose last success is long ago, and all but the last two days of the others."""
        for place, days in list(self.successes.items()):
            _, last_at = days[max(days)]
            if now - last_at > REMEMBERED_SECONDS:
                del self.successes[place]
            elif len(days) > 2:
                self.successes[place] = {day: days[day] for day in sorted(days)[-2:]}

    def _learn(self, places: NDArray[np.int64], times: NDArray[np.float64]) -> None:
        days = (times // DAY_SECONDS).astype(np.int64)
        for day in np.unique(days).tolist():
            of_day = days == day
            distinct, indexes = np.unique(places[of_day], return_inverse=True)
            firsts = np.full(len(distinct), np.inf)
            lasts = np.zeros(len(distinct))
            np.minimum.at(firsts, indexes, times[of_day])
            np.maximum.at(lasts, indexes, times[of_day])
            for place, first, last in zip(distinct.tolist(), firsts.tolist(), lasts.tolist(), strict=True):
                self._note(place, day, first, last)

    def _note(self, place: int, day: int, first: float, last: float) -> None:
        if place in self.successes or len(self.successes) < PLACES_MAX:
            days = self.successes.setdefault(place, {})
            known_first, known_last = days.get(day, (first, last))
            days[day] = (min(first, known_first), max(last, known_last))

    def _verdict(self, place: int, at: float) -> Verdict:
        days = self.successes.get(place, {})
        # Only each day's first and last success are kept. If the request lies between the two, the last one is
        # later than the request, and the route rightly counts as served within a day.
        lasts = [last for first, last in days.values() if first <= at]
        if not lasts:
            return Verdict.NO_ROUTE
        return Verdict.LOST_ROUTE if at - max(lasts) <= LOST_SECONDS else Verdict.FORMER_ROUTE


def places_of(lines: ParsedLines, routing: Routing, tenants: Column | None) -> NDArray[np.int64]:
    """Return the checksum of each line's place, which is the XOR of those of its path's start, host and entry point.

    Strangers choose hosts and paths, so they are not kept. ``tenants`` are given if they are a piece of the path, as in
    ``/t/acme``. Each may then have a route of its own.
    """
    paths = lines.columns[PATH]
    # One search through all paths is far faster than one for each.
    starts = Column.of(_START_OF_PATH.findall("\n".join(path.replace("\n", " ") for path in paths.values)))
    of_paths = starts.converted(partial(_checksum, PATH))[paths.indexes]
    of_hosts = lines.columns[HOST].converted(lambda host: _checksum(HOST, host[:VALUE_LENGTH_MAX]))
    # Envoy logs the address at which it listened. Its replicas share only the port.
    of_entries = lines.columns[routing.entry_point].converted(lambda entry: _checksum("entry", entry.split(":")[-1]))
    places: NDArray[np.int64] = of_paths ^ of_hosts ^ of_entries
    if tenants is not None:
        places ^= tenants.converted(lambda name: _checksum("tenant", name))
    return places


@lru_cache(maxsize=_CACHED_VALUES)
def _checksum(field: str, value: str) -> int:
    digest = hashlib.blake2b(f"{field} {as_label(field, value)}".encode(errors="replace"), digest_size=8).digest()
    return int.from_bytes(digest, signed=True)
