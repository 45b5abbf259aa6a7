"""What the manual promises a service about the requests that it gets, across reloads and restarts."""

from collections.abc import Iterator
from itertools import pairwise, product
from math import inf

from tests.worlds.record import Act
from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.truth import CANARY_ABSENCES, CANARY_PAUSES, CANARY_STOPS, Span, Truth, Violation
from tests.worlds.world import CLOCK_STEPS, RETRY_AFTER_SECONDS, Service

MAX_PER_SECOND = 4
FIRST_PROBE_SECONDS = 2.5
"""A first probe waits its turn, and gives way to a planned one that is two seconds away."""


def wrong_probes(truth: Truth) -> Iterator[Violation]:
    """Yield a violation for each check that a location sends too often, too rarely or in an outdated version."""
    for service, number in product(truth.world.services, range(truth.world.locations)):
        for target in () if service.is_job else service.targets:
            yield from _Probes(truth, service, f"az{number + 1}", target).violations()


class _Probes:
    """The requests of one target from one location."""

    def __init__(self, truth: Truth, service: Service, location: str, target: str) -> None:
        self.truth, self.service, self.location = truth, service, location
        check = service.name, location, target
        self.hits = [hit for hit in truth.record.hits if (hit.service, hit.location, hit.target) == check]
        self.lateness = truth.lateness(location)
        edits = [act.end for kind in ("add", "change") for act in truth.edits(service, kind)]
        self.new_at = [0.0, *map(self._learned_at, edits)]
        self.restarts = [act.end for act in self._acts(CANARY_STOPS)]
        # A restart lays the planned probes out by the time of day again.
        self.replanned_at = [at for at in self.restarts if truth.acts(CLOCK_STEPS, until=at)]

    def violations(self) -> Iterator[Violation]:
        """Yield the first violation of each rule."""
        rules = {
            "request_rate": (self._over_rate(), "more often than the limit"),
            "retries": (self._over_retries(), "more extra requests than it may"),
            "retry_after": (self._during_retry_after(), "an extra request before its Retry-After is over"),
            "planned_probe": (self._missing_planned(), "no request for longer than its interval"),
            "first_probe": (self._missing_first(), "no first probe"),
            "outdated_probe": (self._outdated(), "a request that is no longer configured"),
        }
        for rule, (times, text) in rules.items():
            at = next(times, None)
            if at is not None or self._is_tested(rule):
                violation = Violation(at, rule, f"{self.location} sends {self.service.name} {text}")
                yield from self.truth.check(at is None, violation)

    def _is_tested(self, rule: str) -> bool:
        """Return whether anything happened to the check that could have made its canary break a rule."""
        answers = {hit.answer for hit in self.hits}
        match rule:
            case "request_rate":
                return bool(answers - {"ok"})
            case "retries":
                return bool(answers - {"ok"}) and self.service.retry_limit is not None
            case "retry_after":
                return "busy" in answers
            case "outdated_probe":
                return bool(self.truth.edits(self.service, "change") or self.truth.edits(self.service, "remove"))
        return True

    def _acts(self, kinds: tuple[str, ...], since: float = -inf, until: float = inf) -> list[Act]:
        return [act for act in self.truth.acts(kinds, since, until) if act.location == self.location]

    def _learned_at(self, at: float) -> float:
        """Return the time at which the canary has a configuration that was sent at ``at``."""
        return max((act.end for act in self._acts(CANARY_ABSENCES, at, at)), default=at)

    def _split(self, starts: list[float]) -> list[list[float]]:
        bounds = pairwise([*sorted(at - 0.001 for at in starts), inf])
        return [[hit.at for hit in self.hits if since <= hit.at < until] for since, until in bounds]

    def _over_rate(self) -> Iterator[float]:
        """The rates hold for one version of a check in one run of a canary."""
        limits = (MAX_PER_SECOND, 1.0), (self.service.max_per_minute, 60.0)
        for times, (limit, seconds) in product(self._split([*self.new_at, *self.restarts]), limits):
            spans = zip(times, times[limit:], strict=False)
            yield from (last for first, last in spans if last - first < seconds - self.lateness)

    def _over_retries(self) -> Iterator[float]:
        """A planned or first probe earns ``retries``. A check that writes uses them only if one failed or was lost."""
        service, limit = self.service, self.service.retry_limit
        has_failed = any(hit.service == service.name and hit.answer != "ok" for hit in self.truth.record.hits)
        limit = 0 if service.writes and not has_failed and not self._may_have_missed_a_probe() else limit
        if limit is None:
            return
        ends = {hit.at: self.truth.ended_by(hit) for hit in self.hits}
        for times in self._split([*self.new_at, *self.replanned_at]):
            # A planned probe that was missed earns its retries all the same.
            missed = [(act.at - 0.1, act.end - 0.01) for act in self._acts(CANARY_ABSENCES)]
            sent = [(at, ends[at]) for at in times[1:]]
            yield from _excess(sent, service.every - self.lateness, limit, missed)

    def _may_have_missed_a_probe(self) -> bool:
        """Return whether a planned probe may have fallen into a pause or a restart. Only the others show its phase."""
        every, stops = self.service.every, self._acts(CANARY_STOPS)
        starts = [*self.new_at, *self.restarts]
        planned = [hit.at for hit in self.hits if not any(-0.1 < hit.at - at < 0.5 for at in starts)]
        is_unknown = self._acts(CANARY_PAUSES) or self.replanned_at or (stops and not planned)
        return bool(is_unknown) or any(
            (at - act.at + 0.1) % every <= act.end - act.at + 0.2 for act in stops for at in planned
        )

    def _during_retry_after(self) -> Iterator[float]:
        """Only planned probes may come, and they are an interval apart."""
        asked = [hit.at for hit in self.hits if hit.answer == "busy" and not self.truth.is_lost(hit)]
        for times in self._split([*self.new_at, *self.replanned_at]) if asked and not self._acts(CANARY_PAUSES) else ():
            early = [at for at in times[1:] if any(since + 0.1 < at < self._pause_ends_at(since) for since in asked)]
            yield from (last for first, last in pairwise(early) if last - first < self.service.every - self.lateness)

    def _pause_ends_at(self, asked_at: float) -> float:
        """Return the end of a Retry-After. A restarted canary knows it only by the time of day."""
        ends_at = asked_at + RETRY_AFTER_SECONDS
        restarted_at = max((at for at in self.restarts if at < ends_at), default=-inf)
        steps = [
            step for step in self.truth.world.happenings(("clock_ahead",), "") if asked_at < step.at < restarted_at
        ]
        if self.truth.allows(Allowance.TIMER_STARTS_AGAIN, steps):
            return ends_at - sum(step.seconds for step in steps) - self.lateness
        return ends_at

    def _missing_planned(self) -> Iterator[float]:
        removed_at = min((act.at for act in self.truth.edits(self.service, "remove")), default=self.truth.world.seconds)
        for first, last in pairwise([*(hit.at for hit in self.hits), removed_at]):
            due_at = first + self.service.every + self.lateness
            if due_at < last and not self._acts(CANARY_ABSENCES, first, due_at):
                yield due_at

    def _missing_first(self) -> Iterator[float]:
        """A new or changed check is probed at once, and so is one without a limit whenever its canary starts."""
        truth, service = self.truth, self.service
        is_added = truth.world.happenings(("add",), service.name)
        until = min((act.at for act in truth.edits(service, "remove")), default=truth.world.seconds)
        since = min((act.end for act in truth.edits(service, "add")), default=inf) if is_added else 0.0
        has_asked_for_pause = any(hit.answer == "busy" for hit in self.hits)
        for start in (
            () if has_asked_for_pause else [*self.new_at, *(self.restarts if service.retry_limit is None else ())]
        ):
            by = start + FIRST_PROBE_SECONDS + self.lateness
            is_owed = since <= start and by < until and not self._acts(CANARY_ABSENCES, start + 0.01, by)
            if is_owed and not any(start - self.lateness <= hit.at <= by for hit in self.hits):
                yield by

    def _outdated(self) -> Iterator[float]:
        changes, removals = (
            [self._learned_at(act.end) + self.lateness for act in self.truth.edits(self.service, kind)]
            for kind in ("change", "remove")
        )
        for hit in self.hits if changes or removals else ():
            if hit.revision < sum(at < hit.at for at in changes) or any(at < hit.at for at in removals):
                yield hit.at


def _excess(sent: list[Span], interval: float, retries: int, missed: list[Span]) -> Iterator[float]:
    """Yield the first request that is too many, whichever ones are taken for the planned probes.

    ``sent`` has the start and the end of each. Until a planned probe ends, the retries of the one before may be used.
    In each ``missed`` span, a planned probe may have been due without a request.
    """
    earliest = {retries: -inf}  # by the number of retries left, the earliest time that their planned probe may have had
    steps = [*((at, end, 1, at) for at, end in sent), *((until, until, 0, start) for start, until in missed)]
    for at, end, cost, planned_from in sorted(steps):
        meanwhile = sum(at < other <= end for other, _ in sent)
        options = [(left - cost, since) for left, since in earliest.items() if left >= cost]
        options += [
            (retries + min(left, meanwhile), max(planned_from, since + interval))
            for left, since in earliest.items()
            if since + interval <= at
        ]
        if not (earliest := dict(sorted(options, reverse=True))):
            yield at
            return
