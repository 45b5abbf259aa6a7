"""Give each request in a log its part and its verdict (pure).

Here a *verdict* says what a line means for the service, such as good, failed or another service's. It comes from the
status first. The selectors in the settings can change it, and then come the special cases in :meth:`Judge.judge`.
"""

import re
from collections import defaultdict
from collections.abc import Mapping
from contextlib import AbstractContextManager, nullcontext
from functools import lru_cache
from http import HTTPStatus
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.config.logs import LoggedRequests
from collector.config.selector import match_any, matchers_in, parse_alternatives
from collector.ingest.named_parts import NamedParts
from collector.logs import backends
from collector.logs.labels import VALUE_LENGTH_MAX, as_label
from collector.logs.lines.columns import HEALTH_CHECK, Column, ParsedLines
from collector.logs.lines.log_format import DURATION, FLAGS, METHOD, PATH, STATUS, USER_AGENT, Conventions
from collector.logs.lines.notes import looks_like_a_failed_request
from collector.logs.lines.wrappers import Unwrapped
from collector.logs.meanings import common_status, no_requests_among
from collector.logs.part_places import PartPlaces
from collector.logs.served_routes import ServedRoutes, places_of
from collector.logs.verdicts import COUNTED, NO_RESPONSE, PATIENCE_SECONDS, Verdict, have_verdict, verdict_of
from fivenines_core.wire.traffic import OTHER, UNSPLIT

OWN_USER_AGENT = "fivenines-canary"
REMEMBERED_VALUES = 30_000


class PatternTooSlowError(Exception):
    """A pattern in the settings has used up its time on one value."""


type TimeLimit = AbstractContextManager[None]
"""It ends the code within it by raising :class:`PatternTooSlowError`."""
NO_TIME_LIMIT = nullcontext()


class Requests(NamedTuple):
    """The requests of some lines. ``part`` is an index into :attr:`Judge.parts`, and unknown ``seconds`` are NaN."""

    ended_at: NDArray[np.float64]
    verdict: NDArray[np.int64]
    part: NDArray[np.int64]
    status: NDArray[np.int64]
    seconds: NDArray[np.float64]

    def where(self, is_kept: NDArray[np.bool_]) -> Requests:
        """Return the marked requests."""
        return Requests._make(column[is_kept] for column in self)


class Judge:
    """Applies the settings of one service to the columns of its log."""

    def __init__(
        self,
        settings: LoggedRequests,
        places: PartPlaces | None = None,
        time_limit: TimeLimit = NO_TIME_LIMIT,
    ) -> None:
        self._settings = settings
        self._total = parse_alternatives(settings.total)
        self._bad = parse_alternatives(settings.bad)
        self._good = parse_alternatives(settings.good)
        self._excluded = parse_alternatives(settings.excluded)
        self._wanted_checks = parse_alternatives(settings.wanted_health_checks)
        tested = [each.label for each in matchers_in(settings.total, settings.bad, settings.good, settings.excluded)]
        deciding = tuple(dict.fromkeys([STATUS, FLAGS, METHOD, *tested]))
        self._deciding = (*deciding, HEALTH_CHECK)
        """The fields that ``_verdict_and_status`` gets. It relies on the order of the first three."""
        self._named = NamedParts(settings.service, settings)
        self._time_limit = time_limit
        self._remembered_name = lru_cache(maxsize=REMEMBERED_VALUES)(self._name_of)
        self.places = PartPlaces(settings.parts_max) if places is None else places
        self.backends = backends.Backends()
        self.routes = ServedRoutes()
        self.formats: dict[Conventions, list[str]] = {}
        """The formats so far, each with the fields of its first line."""
        self.has_local_times = False
        self.parts: dict[str, int] = {}
        """The index of each part (tenant or route), by name. ``places`` decides which parts keep their own name."""
        self.has_slow_pattern = False
        self.absent_fields = {*tested, *filter(None, [settings.part])}
        """The fields that the settings need, and that no line has had so far."""
        if settings.fails_after_seconds:
            self.absent_fields.add(DURATION)
        self.fields = tuple(dict.fromkeys([USER_AGENT, *deciding, *backends.FIELDS, *sorted(self.absent_fields)]))
        """The fields that the parser must read from each line."""

    @property
    def format_names(self) -> list[str]:
        """The names of the formats so far."""
        return list(dict.fromkeys(each.name for each in self.formats))

    def skips(self, line: Unwrapped) -> bool:
        """Return whether the setting ``skip`` declares a line that no format has read to be a message, not a request."""
        pattern = self._settings.skip
        if pattern is None or looks_like_a_failed_request(line.text):
            return False
        try:
            with self._time_limit:
                return bool(re.search(pattern, line.text) or re.search(pattern, line.prefix + line.text))
        except PatternTooSlowError:
            self.has_slow_pattern = True
            return False

    def judge(self, lines: ParsedLines, ended_at: NDArray[np.float64], now: float) -> Requests:
        """Judge lines of one format. Those whose time is NaN are unreadable."""
        self.formats.setdefault(lines.conventions, lines.fields)
        self.has_local_times |= bool(lines.is_local.any())
        self.absent_fields = {field for field in self.absent_fields if not lines.has(field)}
        seconds = lines.seconds
        combinations, indexes = lines.combinations(self._deciding)
        # Each distinct combination of values is judged once, and then every line takes the result of its own.
        of_combinations = np.array(list(map(self._verdict_and_status, combinations)))
        verdict, status = of_combinations.T.take(indexes, axis=1)
        # HAProxy answers a scanner with 503. That is no failure if the backend and host have never been served.
        verdict = np.where(verdict == Verdict.FAILED, self.backends.judge(lines), verdict)
        # Traefik and Envoy answer 404 if they have no route. That may be an outage if the route has been served before.
        if routing := lines.conventions.routing:
            routes = places_of(lines, routing, self._tenants_in_paths(lines))
            for index, without_route in self.routes.judge(lines, routing, routes, status, ended_at).items():
                if verdict[index] in (Verdict.CALLERS_FAULT, Verdict.GOOD):  # no setting has left it out or failed it
                    verdict[index] = without_route
        gave_up = verdict == Verdict.GAVE_UP
        verdict[gave_up] = _verdicts_for_closed_connections(lines.waited_seconds(gave_up))
        verdict[no_requests_among(lines) & (verdict != Verdict.OTHER_SERVICE)] = Verdict.NO_REQUEST
        if limit := self._settings.fails_after_seconds:
            is_open_ended = status == HTTPStatus.SWITCHING_PROTOCOLS  # a WebSocket lasts as long as its user stays
            verdict[(verdict == Verdict.GOOD) & (seconds >= limit) & ~is_open_ended] = Verdict.TOO_SLOW
        if OWN_USER_AGENT in lines.columns[USER_AGENT].values:
            is_ours = lines.columns[USER_AGENT].converted(lambda agent: agent == OWN_USER_AGENT)
            verdict[is_ours & (verdict != Verdict.OTHER_SERVICE)] = Verdict.OWN_PROBE
        verdict[np.isnan(ended_at)] = Verdict.UNREADABLE
        requests = Requests(
            ended_at, verdict, self._parts_of(lines, have_verdict(verdict, COUNTED), now), status, seconds
        )
        if routing and (is_former := verdict == Verdict.FORMER_ROUTE).any():
            self._note_former_routes(routes[is_former], requests.where(is_former))
        return requests

    def _note_former_routes(self, routes: NDArray[np.int64], requests: Requests) -> None:
        names = list(self.parts)
        parts = [names[number] if self._settings.part else "" for number in requests.part.tolist()]
        self.routes.note_refusals(routes.tolist(), parts, requests.ended_at.tolist())

    def _tenants_in_paths(self, lines: ParsedLines) -> Column | None:
        """Return each line's tenant if the settings cut it out of the path, as in ``/t/acme``, and otherwise None."""
        if self._settings.part != PATH or not self._settings.part_pattern:
            return None
        return self.part_names(lines)

    def part_names(self, lines: ParsedLines) -> Column | None:
        """Return the part that each line names, whether it has a place or not, or None if the log has no parts."""
        if self._settings.part is None:
            return None
        values, indexes = lines.columns[self._settings.part]
        return Column(list(map(self._name_within_time, values)), indexes)

    def _verdict_and_status(self, values: tuple[str, ...]) -> tuple[int, int]:
        logged_status, flags, method, *_ = values
        status = common_status(logged_status, flags, method)
        verdict = verdict_of(status)
        if verdict in (Verdict.UNREADABLE, Verdict.NO_REQUEST):
            return verdict, 0
        labels = {field: as_label(field, value) for field, value in zip(self._deciding, values, strict=True)}
        labels[STATUS] = status
        try:
            with self._time_limit:
                verdict = self._by_settings(labels, verdict)
        except PatternTooSlowError:
            self.has_slow_pattern = True
        return verdict, int(status)

    def _by_settings(self, labels: Mapping[str, str], by_status: Verdict) -> Verdict:
        if self._total and not match_any(self._total, labels):
            return Verdict.OTHER_SERVICE
        if match_any(self._excluded, labels):
            return Verdict.EXCLUDED
        if labels[HEALTH_CHECK] and not match_any(self._wanted_checks, labels):
            return Verdict.HEALTH_CHECK
        if by_status is Verdict.CALLERS_FAULT and match_any(self._good, labels):
            by_status = Verdict.GOOD
        # Skip the conditions on a field that no line has had. If it is misspelt, no request would fail, or all would.
        bad = tuple(
            alternative
            for alternative in self._bad
            if self.absent_fields.isdisjoint(matcher.label for matcher in alternative)
        )
        if not bad or labels[STATUS] == NO_RESPONSE:
            return by_status
        if match_any(bad, labels):
            return Verdict.FAILED
        # ``bad`` replaces the default rule, so a failing status that it does not match is good.
        return Verdict.GOOD if by_status is Verdict.FAILED else by_status

    def _parts_of(self, lines: ParsedLines, is_counted: NDArray[np.bool_], now: float) -> NDArray[np.int64]:
        """Return each line's part. Only a request that counts can name one, so a scanner's 404s take no room."""
        field = self._settings.part
        if field is None:
            return np.full(len(is_counted), self.parts.setdefault(UNSPLIT, 0))
        values, indexes = lines.columns[field]
        names = list(map(self._name_within_time, values))
        counts = np.bincount(indexes[is_counted], minlength=len(names)).tolist()
        requests: defaultdict[str, int] = defaultdict(int)
        for name, requests_of_value in zip(names, counts, strict=True):
            if requests_of_value:
                requests[name] += requests_of_value
        self.places.admit(requests, now)
        numbers = [self.parts.setdefault(part, len(self.parts)) for part in map(self.places.counted_as, names)]
        return np.array(numbers)[indexes]

    def _name_within_time(self, value: str) -> str:
        """Return the part that a field's value names, or ``OTHER`` if ``part_pattern`` takes too long on it."""
        try:
            return self._remembered_name(value[:VALUE_LENGTH_MAX])
        except PatternTooSlowError:
            self.has_slow_pattern = True
            return OTHER

    def _name_of(self, value: str) -> str:
        field = self._settings.part or ""
        with self._time_limit:
            return self._named.name_in({field: as_label(field, value)})


def _verdicts_for_closed_connections(waited_seconds: NDArray[np.float64]) -> NDArray[np.int64]:
    """Judge the callers that closed their connections by how long they had waited."""
    timed = np.where(waited_seconds < PATIENCE_SECONDS, Verdict.LEFT_AT_ONCE, Verdict.GAVE_UP)
    return np.where(np.isnan(waited_seconds), Verdict.GAVE_UP_UNTIMED, timed)
