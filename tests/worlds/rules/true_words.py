"""The fifth promise: the times, durations, costs and states in a message agree with what happened."""

from collections.abc import Iterator

from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.downtime import charged_seconds, is_measurable, runs_in
from tests.worlds.rules.messages import Message, texts_at_alertmanager
from tests.worlds.rules.statements import Cost, Lasted, Recovered, Since, Statement, statements_in
from tests.worlds.rules.truth import Span, Truth, Violation
from tests.worlds.world import CLOCK_STEPS, OUTAGES, Destination, Event, Service

ROUNDING = Allowance.ROUNDING.seconds
PRINTING = Allowance.PRINTED_TIME.seconds
HOUR = 3600


def untrue_words(truth: Truth, destination: Destination) -> Iterator[Violation]:
    """Yield a violation for each untrue statement that a destination gets."""
    messages = truth.messages[destination.name]
    if destination.kind == "alertmanager":
        messages = texts_at_alertmanager(truth.record, destination.name)
    seen: set[Statement] = set()
    for message in messages:
        if message.is_vague or "destination" in message.incident:
            continue
        if truth.allows(Allowance.RESTORE_FORGETS, truth.acts(("restore",), until=message.at)):
            continue
        if truth.allows(Allowance.TIMES_OF_TWO_CLOCKS, truth.acts(CLOCK_STEPS, until=message.at)):
            continue
        for statement in statements_in(truth.world, message):
            is_refreshed = destination.kind == "alertmanager" and any(_repeats(statement, each) for each in seen)
            if not truth.allows(Allowance.REFRESHED_ALERT, is_refreshed):
                yield from _FactCheck(truth, message, statement).violations()
            seen.add(statement)


def _repeats(statement: Statement, earlier: Statement) -> bool:
    """Return whether two statements are the same. A refresh counts up to when its message was planned."""
    if isinstance(statement, Since) and isinstance(earlier, Since) and statement.seconds and earlier.seconds:
        is_same_outage = (statement.services, statement.start) == (earlier.services, earlier.start)
        return is_same_outage and 0 <= statement.seconds - earlier.seconds <= Allowance.PROCESSING.seconds + PRINTING
    return statement == earlier


class _FactCheck:
    """Compares one statement with the world. The message was written between ``written_from`` and its arrival."""

    def __init__(self, truth: Truth, message: Message, statement: Statement) -> None:
        self.truth, self.message, self.statement = truth, message, statement
        self.services = [truth.services[name] for name in sorted(statement.services)]
        self.written_from = truth.decided_from(message)

    def violations(self) -> Iterator[Violation]:
        """Yield what is untrue."""
        if not self.services or any(service.is_job for service in self.services):
            return
        match self.statement:
            case Since() as since:
                yield from self._start_of_open_outage(since)
                yield from self._time_since(since)
                yield from self._state(since)
            case Lasted() as lasted:
                yield from self._start_of_ended_outage(lasted)
                yield from self._end(lasted.end)
                yield from self._length(lasted)
            case Recovered() as recovered:
                yield from self._end(recovered.end)
            case Cost() as cost:
                yield from self._cost(cost)

    def _check(self, is_true: object, rule: str, objection: str) -> list[Violation]:
        message = self.message
        names = ", ".join(service.name for service in self.services)
        text = f'{message.destination} reads "{self.statement.words}" of {names}, but {objection}'
        return self.truth.check(is_true, Violation(message.at, rule, text, self.services[0].name, message.destination))

    def _check_within(self, value: float, spans: list[Span], rule: str) -> list[Violation]:
        is_true = any(least - PRINTING <= value <= most + PRINTING for least, most in spans)
        expected = " or ".join(f"{least:.1f} to {most:.1f} s" for least, most in spans) or "nothing"
        return self._check(is_true, rule, f"that is {value:.0f} s instead of {expected}")

    # --- Times ---

    def _start_of_open_outage(self, since: Since) -> list[Violation]:
        """It is the start of the current outage, not that of an earlier one from which the service has recovered."""
        starts = []
        for service in self.services:
            if since.is_everywhere:
                starts += self._starts_everywhere(service)
            else:
                starts += self._starts(service, self.written_from)
        return self._check_within(since.start, starts, "true_start")

    def _start_of_ended_outage(self, lasted: Lasted) -> list[Violation]:
        """For one service, no recovery lies between the start and the end. Several may have taken turns."""
        known_at = lasted.end if len(self.services) == 1 else lasted.start
        starts = [start for service in self.services for start in self._starts(service, known_at)]
        return self._check_within(lasted.start, starts, "true_start")

    def _starts(self, service: Service, known_at: float) -> list[Span]:
        truth = self.truth
        failures = _current_failures(truth, service, known_at, self.message.at)
        starts = [_start_of(truth, service, failure) for failure in failures]
        outages = [(each.at, each.end) for each in failures if each.kind != "cut"]
        is_about_location = " from az" in self.message.text.partition("\n")[0]
        if truth.allows(Allowance.LAST_LOCATION_TO_RECOVER, is_about_location and outages):
            starts += outages
        return starts + self._new_starts_by_hand(service)

    def _starts_everywhere(self, service: Service) -> list[Span]:
        """Return the times at which a check went down at all of its addresses."""
        truth = self.truth
        starts = []
        for outage in truth.world.happenings(OUTAGES, service.name):
            if outage.at < self.message.at and outage.checks_down_everywhere(service):
                probes = 2 if outage.kind == "last_gasp" else 1
                starts.append((outage.at - truth.lateness(), truth.after(outage.at, probes * service.every)))
        return starts

    def _new_starts_by_hand(self, service: Service) -> list[Span]:
        resolves = self.truth.acts_on(service, "resolve", until=self.message.at)
        self.truth.allows(Allowance.RESOLVED_BY_HAND, resolves)
        return [(act.at - service.within, self.truth.after(act.at, service.every)) for act in resolves]

    def _end(self, end: float) -> list[Violation]:
        ends = [
            _end_of(self.truth, service, failure)
            for service in self.services
            for failure in _current_failures(self.truth, service, self.written_from, self.message.at)
        ]
        return self._check_within(end, ends, "true_end")

    # --- Durations ---

    def _time_since(self, since: Since) -> list[Violation]:
        if since.seconds is None:
            return []
        least = self.written_from - since.start - _left_out_of(since.seconds)
        return self._check_within(since.seconds, [(least, self.message.at - since.start)], "true_duration")

    def _length(self, lasted: Lasted) -> list[Violation]:
        if lasted.seconds is None:
            return []
        length = lasted.end - lasted.start
        return self._check_within(lasted.seconds, [(length - _left_out_of(lasted.seconds), length)], "true_duration")

    def _cost(self, cost: Cost) -> list[Violation]:
        """It is what uptime charges: at least for the current outage, and at most for all outages so far."""
        truth, message, service = self.truth, self.message, self.services[0]
        if len(self.services) > 1 or service.name not in truth.record.downtime:
            return []
        if truth.acts(("restore", *CLOCK_STEPS)):  # they change the record after the message
            return []
        outages = truth.outages(service, message.at)
        if not outages:
            return []
        since = max([outages[-1].at, *(latest for _, latest in self._new_starts_by_hand(service))])
        known_until = self.written_from - service.every - service.within
        if "back after" in message.text and outages[-1].end < self.written_from:
            known_until = self.written_from
        least, _ = charged_seconds(truth, service, since, known_until)
        _, most = charged_seconds(truth, service, 0.0, message.at)
        if "so far" in cost.words:
            most += self._seconds_taken_back_later(service, outages[-1])
        return self._check_within(cost.seconds, [(least - _left_out_of(cost.seconds), most)], "true_cost")

    def _seconds_taken_back_later(self, service: Service, outage: Event) -> float:
        """Return how much more uptime may charge during an outage than once it is over."""
        truth = self.truth
        if truth.allows(Allowance.SAMPLED_FAILURES, truth.may_be_intermittent(service, self.message.at)):
            return service.every
        began_at = truth.first_sign_of(service, outage)
        is_young = self.written_from < began_at + service.every
        if truth.allows(Allowance.SHARE_NOT_YET_KNOWN, service.addresses > 1 and is_young):
            return self.message.at - began_at
        return 0.0

    # --- States ---

    def _state(self, since: Since) -> Iterator[Violation]:
        """No service is called down once its recovery is confirmed, and none fails "again" for the first time."""
        truth, message = self.truth, self.message
        for service in self.services:
            if service.name not in message.failing:
                continue
            failures = _failures(truth, service, message.at)
            if not truth.allows(Allowance.INTERMITTENT, truth.may_be_intermittent(service, message.at)):
                may_be_down = any(
                    self.written_from < truth.recovered_by(service, each, is_held=False) for each in failures
                )
                yield from self._check(may_be_down, "true_state", f"{service.name} works")
        if since.is_again:
            has_returned = any(len(_failures(truth, service, message.at)) > 1 for service in self.services)
            yield from self._check(has_returned, "true_state", "it is the first failure")


def _left_out_of(seconds: float) -> float:
    """Return how much a printed duration may leave out. One with hours has no seconds."""
    return 60.0 if seconds >= HOUR else 0.0


def _failures(truth: Truth, service: Service, before: float) -> list[Event]:
    """Return a service's outages and cuts that began before a time, in their order."""
    cuts = [cut for cut in truth.world.happenings(("cut",), service.name) if cut.at < before]
    return sorted(truth.outages(service, before) + cuts)


def _current_failures(truth: Truth, service: Service, known_at: float, before: float) -> list[Event]:
    """Return the failures that began before a time, less those that a newer outage has replaced by ``known_at``."""
    failures = _failures(truth, service, before)
    if truth.allows(Allowance.INTERMITTENT, truth.may_be_intermittent(service, before)):
        return failures
    known = [each for each in truth.outages(service) if truth.page_due(service, each.at) < min(each.end, known_at)]
    if not known:
        return failures
    since = known[-1].at
    for earlier in reversed(_failures(truth, service, since)):
        if truth.allows(Allowance.UNCONFIRMED_RECOVERY, since <= truth.recovered_by(service, earlier, is_held=False)):
            since = earlier.at
    return [each for each in failures if each.at >= since]


def _start_of(truth: Truth, service: Service, failure: Event) -> Span:
    """Return the earliest and the latest time for the start of a failure, which is its first failed request."""
    firsts: dict[str, float] = {}
    for hit in sorted(failed[0] for failed, _ in runs_in(truth, service, failure) if failed):
        firsts.setdefault(hit.location, hit.at)
    if firsts and is_measurable(truth, service, failure):
        # A failure in the same second as a success counts as neither, so the next one may date the outage.
        good = [hit.at for hit in truth.hits(service) if hit.answer == "ok" and hit.at < failure.at]
        clear_from = max(good, default=0.0) + ROUNDING
        later = [hit.at for failed, _ in runs_in(truth, service, failure) for hit in failed if hit.at >= clear_from]
        return min(firsts.values()), max(*firsts.values(), min(later, default=0.0)) + ROUNDING
    return failure.at - truth.lateness(), min(failure.end, truth.page_due(service, failure.at))


def _end_of(truth: Truth, service: Service, failure: Event) -> Span:
    """Return the earliest and the latest time for the end of a failure, which is the next good request."""
    runs = [(failed, good_at) for failed, good_at in runs_in(truth, service, failure) if failed]
    if runs and is_measurable(truth, service, failure):
        good = [good_at for _, good_at in runs]
        return max(failure.end, min(good)) - ROUNDING, max(good)
    last_failure_at = min((failed[-1].at for failed, _ in runs), default=failure.end)
    return last_failure_at - truth.lateness(), truth.recovered_by(service, failure, is_held=False)
