"""What really happened to one service with writers, and what its team was told."""

from dataclasses import dataclass, field, replace
from math import inf, sqrt

from tests.worlds.record import Act, Record
from tests.worlds.rules.messages import Message, read_messages
from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.evidence import Subject
from tests.worlds.traffic.truth import MIN_WAIT, TICK
from tests.worlds.world import MUTES, Event, Service
from tests.worlds.writers.load import FAILURES, Load, joins_at
from tests.worlds.writers.model import QUIET_TENANT, TENANTS, Writer
from tests.worlds.writers.timetable import Timetable

SENDING_SECONDS = 2
SMALL_SHARE = 0.1
RISE_FAILURES = 75
"""A rise needs 50 failed requests, and so many expected ones surely bring those."""
CLEAR_WRITER_SHARE = 0.2
"""It shows clearly in the total where so much of the requests has gone."""
CLEAR_DEVIATIONS = 6
TAKE_OVER_SECONDS = (60, 120)
"""The times after a writer has left in which the others' rise may have become clear."""


@dataclass
class Cause:
    """A failure that is news, and the ``later`` phases in which it only goes on."""

    first: Event
    later: list[Event] = field(default_factory=list)
    is_rise: bool = False
    """True if its subject fails already, but clearly less."""
    is_return: bool = False
    """True if its subject has failed before, and has recovered."""

    @property
    def phases(self) -> list[Event]:
        """All of its events."""
        return [self.first, *self.later]

    @property
    def end(self) -> float:
        """The end of its last phase."""
        return max(each.end for each in self.phases)

    def __str__(self) -> str:
        return f"from {self.first.at:.0f} s, {self.first}"


class WritersTruth:
    """The causes of one service, and the messages about it in its team's chat."""

    def __init__(self, record: Record, service: Service) -> None:
        self.record, self.world, self.service, self.fleet = record, record.world, service, service.fleet
        self._load = Load(self.world, service)
        self.timetables = {each: Timetable(self.world, service, each) for each in self.fleet.writers}
        failures = self.events(*FAILURES)
        self.lone_failures = [each for each in failures if self._is_of_lone_client(each)]
        self.causes = _causes([each for each in failures if each not in self.lone_failures])

        messages = read_messages(record)
        self.chat = [each for each in messages if each.destination == f"{service.team}-chat"]
        self.pager = [each for each in messages if each.destination == f"{service.team}-pager"]
        self.pages = _once([each for each in self.chat if each.kind == "page"])
        paged = {each.incident for each in self.pages}
        self.endings = _once([each for each in self.chat if each.kind == "resolved" and each.incident in paged])

    def events(self, *kinds: str) -> list[Event]:
        """Return the service's events of these kinds."""
        return self.world.happenings(kinds, self.service.name)

    def violation(self, at: float, rule: str, text: str) -> Violation:
        """Return a broken promise, with the name of the world's plot."""
        return Violation(at, rule, f"{self.world.script}: {text}", self.service.name)

    def timetables_of(self, failure: Event) -> list[Timetable]:
        """Return those of the writers that have a failure."""
        return [self.timetables[each] for each in self.fleet.at(failure.host)]

    def failed(self, failure: Event, writer: Writer, until: float) -> int:
        """Return how many requests a failure has cost a writer up to a time."""
        own = replace(failure, host=writer.name, seconds=max(0, min(failure.end, until) - failure.at))
        return int(self._load.failed[self._load.cells(own)].sum())

    def good(self, since: float, until: float, host: str = "", part: str = "") -> int:
        """Return the good requests of a time, at one writer or at all, and of one tenant or of all."""
        since = max(0, since)
        cells = self._load.cells(Event(since, "", seconds=until - since, host=host, part=part))
        return int(self._load.good[cells].sum())

    def failed_outside_causes(self) -> int:
        """Return how many requests have failed in the background, or at a lone client."""
        failed = self._load.failed.copy()
        for cause in self.causes:
            for phase in cause.phases:
                failed[self._load.cells(phase)] = 0
        return int(failed.sum())

    def share_of_all(self, failure: Event) -> float:
        """Return the share of the service's requests that a failure costs."""
        return failure.share * self.fleet.share_of(self.fleet.at(failure.host)) * TENANTS.get(failure.part, 1.0)

    def seconds_to_page(self, failure: Event, *, is_rise: bool = False) -> float:
        """Return the time after which a failure is clearly enough for a page, or infinity."""
        rate, share, allowed = self.fleet.rate, self.share_of_all(failure), 1 - self.service.objective / 100
        subjects = [Subject(rate, share, allowed)]
        if failure.part:
            weight = TENANTS[failure.part]
            is_regular = failure.part == QUIET_TENANT
            subjects.append(Subject(rate * weight, share / weight, allowed, is_part=True, is_regular=is_regular))
        seconds = max(MIN_WAIT, min(each.seconds_to_page() for each in subjects))
        return max(seconds, RISE_FAILURES / (rate * share)) if is_rise else seconds

    def mutes_of(self, failure: Event) -> list[Act]:
        """Return the mutes of a failure's service."""
        return [act for act in self.record.acts if act.kind in MUTES and failure.subject in act.services]

    def unmuted_from(self, failure: Event, writer: Writer) -> float:
        """Return the time from which a failure is muted neither by the true time nor by a writer's."""
        ends = [act.end + max(0, writer.behind) + writer.timeout for act in self.mutes_of(failure)]
        return max([failure.at, *ends])

    def left_at(self, writer: Writer) -> float:
        """Return when a writer is scaled in, or infinity."""
        return min((each.at for each in self.events("scale_in") if each.host == writer.name), default=inf)

    def seconds_to_show_take_over(self, writer: Writer) -> float:
        """Return how soon after a writer has left the others' rise is clearly no chance, or infinity."""
        left_at = self.left_at(writer)
        if left_at == inf or not self.good(left_at, self.world.seconds):
            return inf
        before = min(left_at, max(TAKE_OVER_SECONDS))
        present = [each for each in self.fleet.writers if joins_at(self.world, self.service, each) < left_at]
        present = [each for each in present if self.left_at(each) >= left_at]
        share = writer.weight / sum(each.weight for each in present)
        rate = self.fleet.rate
        for after in TAKE_OVER_SECONDS:
            by_chance = sqrt((1 - share) * rate / before + rate / after)
            if share >= CLEAR_WRITER_SHARE and share * rate >= CLEAR_DEVIATIONS * by_chance:
                return after
        return inf

    def sent_by(self, since: float, due: float) -> float:
        """Return when a message must have arrived, given the time in which fivenines was away while it fell due."""
        for act in self.record.acts:
            if act.kind in ("kill", "restart", "reload") and since <= act.end and act.at <= due:
                due += act.end - act.at + TICK
        return due + SENDING_SECONDS

    def _is_of_lone_client(self, failure: Event) -> bool:
        writers = self.fleet.at(failure.host)
        return all(each.gives_up for each in writers) and self.fleet.share_of(writers) < SMALL_SHARE


def _causes(failures: list[Event]) -> list[Cause]:
    causes: list[Cause] = []
    for event in failures:
        if event.kind == "failure_goes_on":
            causes[-1].later.append(event)
            continue
        ends = [each.end for each in causes if each.first.part == event.part]
        is_rise = any(event.at <= end for end in ends)
        causes.append(Cause(event, is_rise=is_rise, is_return=bool(ends) and not is_rise))
    return causes


def _once(messages: list[Message]) -> list[Message]:
    """Leave out what a crash has repeated."""
    first = {}
    for message in messages:
        first.setdefault(message.identity, message)
    return list(first.values())
