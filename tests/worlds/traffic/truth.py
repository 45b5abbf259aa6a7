"""What really failed in a world with traffic, and when fivenines could know it."""

from collections.abc import Iterable
from dataclasses import dataclass
from math import inf
from typing import NamedTuple

from tests.worlds.record import Act, Count, Record
from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.messages import Message, standing_tickets
from tests.worlds.rules.truth import ENGINE_ABSENCES, RETURN, SLACK, Truth
from tests.worlds.traffic.evidence import Subject
from tests.worlds.traffic.model import CHECKS, CLIENTS, RARE_PART, SERVERS, SMALL_CLIENT, WHOLE
from tests.worlds.world import CLOCK_STEPS, MUTES, Destination, Event, Service

# The manual's figures.
TICK = 10.0
MIN_WAIT = 30.0
FAILOVER = 10.0
TICKET_WAIT = 60.0
OUTLASTS_AFTER = 30.0
"""Failed requests outlast a needed service if they are from so long after its recovery."""
DEFAULT_OBJECTIVE = 0.9999
LOW_OBJECTIVE, WAIT_AT_LOW_OBJECTIVE = 0.999, 45.0


def allowed_share(service: Service) -> float:
    """Return the share of a service's requests that its objective allows to fail."""
    return 1 - (service.objective or DEFAULT_OBJECTIVE)


@dataclass(frozen=True)
class Failure:
    """A time in which a service's probes fail, or ``share`` of all its requests and ``part_share`` of its ``part``."""

    service: Service
    at: float
    end: float
    sources: frozenset[str]
    share: float = 1.0
    part_share: float = 1.0
    part: str = ""
    host: str = ""
    storm: int = 1
    checks: tuple[str, ...] = ()

    @property
    def is_of_checks(self) -> bool:
        """True if probes fail. An outage that all sources see is two failures with the same times."""
        return CHECKS in self.sources

    @property
    def is_lone_client(self) -> bool:
        """True if only a small client fails."""
        return self.host == SMALL_CLIENT

    @property
    def is_serious(self) -> bool:
        """True if it must page, once it has lasted."""
        return self.seconds_to_page < inf and not self.is_lone_client

    @property
    def is_wide(self) -> bool:
        """True if it can explain the failure of a service that needs this one."""
        return self.share >= 0.5

    @property
    def wait(self) -> float:
        """The time for which it must last to page."""
        default = WAIT_AT_LOW_OBJECTIVE if self.service.objective == LOW_OBJECTIVE else 3.0
        page_after = self.service.page_after or default
        return page_after if self.is_of_checks else max(MIN_WAIT, page_after)

    @property
    def seconds_to_page(self) -> float:
        """The time after which it has waited, and there is surely enough evidence."""
        if self.is_of_checks:
            return self.wait
        return max(self.wait, min(each.seconds_to_page() for each in self.subjects()))

    @property
    def is_counted_by_part(self) -> bool:
        """True if a source that knows the parts sees it."""
        return any(self.service.traffic.knows_parts(source) for source in self.sources - {CHECKS})

    def subjects(self, other_share: float = 0.0) -> list[Subject]:
        """Return the service and the parts that it hits, if ``other_share`` of the requests fail besides."""
        traffic, allowed = self.service.traffic, allowed_share(self.service)
        rate = traffic.rate * self.storm
        subjects = [Subject(rate, self.share + other_share, allowed)]
        for part, weight in traffic.parts.items():
            if self.is_counted_by_part and self.part in (WHOLE, part):
                share = self.part_share + other_share
                subjects.append(Subject(rate * weight, share, allowed, is_part=True, is_regular=part == RARE_PART))
        return subjects

    def seconds_for(self, failures: int) -> float:
        """Return the time in which so many real requests fail. Checks need no such evidence."""
        return 0.0 if self.is_of_checks else failures / (self.share * self.service.traffic.rate)

    def __str__(self) -> str:
        return f"the failure of {self.service.name} from {self.at:.0f} s ({' and '.join(sorted(self.sources))})"


class Span(NamedTuple):
    """A stretch of time."""

    at: float
    end: float


class TrafficTruth(Truth):
    """Answers the questions of the rules about traffic."""

    def __init__(self, record: Record) -> None:
        super().__init__(record)
        self.all_faults = {
            name: [_failure(service, event) for event in self.world.happenings(("error", "requests_fail"), name)]
            for name, service in self.services.items()
        }
        self.standing_tickets = standing_tickets(record)
        self.has_clock_step = any(act.kind in CLOCK_STEPS for act in record.acts)

    # --- Services ---

    def faults(self, name: str | None) -> list[Failure]:
        """Return a service's failures, without the background errors that its objective allows."""
        return [each for each in self.all_faults.get(name, []) if each.part_share > allowed_share(each.service)]

    def causes_of(self, failure: Failure) -> list[Failure]:
        """Return the failures of the needed service that may explain this one."""
        needed = self.faults(failure.service.needs)
        return [each for each in needed if each.is_wide and each.at < failure.end and failure.at < each.end]

    def earlier_faults(self, failure: Failure) -> list[Failure]:
        """Return the service's failures that were over before this one."""
        return [each for each in self.faults(failure.service.name) if each.end <= failure.at]

    def ongoing_faults(self, failure: Failure) -> list[Failure]:
        """Return the service's failures that began before this one, and still last at its start."""
        return [each for each in self.faults(failure.service.name) if each.at < failure.at < each.end]

    def is_recurrence(self, failure: Failure) -> bool:
        """Return whether the same sources, no more and no fewer, saw the same subjects fail within half an hour."""
        if any(self._seen_of(each) == self._seen_of(failure) for each in self.ongoing_faults(failure)):
            return False  # they have not recovered in between
        return any(
            self._seen_of(each) == self._seen_of(failure) and failure.at < each.end + RETURN
            for each in self.earlier_faults(failure)
        )

    def is_relapse(self, failure: Failure) -> bool:
        """Return whether this is a recurrence while another failure has kept the alert open."""
        return self.is_recurrence(failure) and bool(self.ongoing_faults(failure))

    def _seen_of(self, failure: Failure) -> set[tuple]:
        together = [each for each in self.faults(failure.service.name) if each.at == failure.at]
        return {(each.sources, each.part, each.checks) for each in together}

    def background(self, service: Service) -> list[Event]:
        """Return the errors that a service has like any real site, and that must wake nobody."""
        return self.world.happenings(("background",), service.name)

    def counted(self, service: Service, source: str, part: str, span: Span) -> Count:
        """Return the requests of a part, or of the whole service, that a source saw in a span."""
        counts = self.record.counts[service.name, source, part][int(span.at) : int(span.end)]
        return Count(sum(each.requests for each in counts), sum(each.failed for each in counts))

    # --- What fivenines can know ---

    def sample_seconds(self, service: Service) -> float:
        """Return the time that one count covers."""
        return service.traffic.prometheus_every or self.world.scrape_every

    def source_delay(self, service: Service) -> float:
        """Return how long a request can take to reach fivenines as a count."""
        return self.world.scrape_every + service.traffic.prometheus_every + service.traffic.prometheus_delay

    def seconds_to_notice(self, failure: Failure) -> float:
        """Return what the first promise allows on top of the wait."""
        service = failure.service
        if failure.is_of_checks:
            return service.every + 2 * service.within + SLACK
        return 2 * TICK + self.source_delay(service) + SLACK

    def gaps(self, service: Service, sources: Iterable[str] = (SERVERS, CLIENTS)) -> list[Span]:
        """Return the times in which some of these sources' counters were not read, or not by one clock."""
        events = self.world.happenings(("unreadable", "reset"), service.name)
        events = [each for each in events if set(each.sources).intersection(sources)]
        events += self.world.happenings(ENGINE_ABSENCES, "centre")
        gaps = [Span(each.at, each.end) for each in events]
        # A rename restarts the collector.
        return gaps + [Span(act.at, act.end) for act in self.record.acts if act.kind in ("rename", *CLOCK_STEPS)]

    def blur(self, service: Service, at: float) -> float:
        """Return how far from its true time counts may date what happened ``at``."""
        sample = self.sample_seconds(service)
        seconds = Allowance.TICK.seconds + sample
        for gap in self.gaps(service):
            if self.allows(Allowance.COUNT_ACROSS_A_GAP, gap.at - seconds <= at <= gap.end + seconds):
                seconds += gap.end - gap.at + self.source_delay(service)
        bursts = [each for each in self.background(service) if each.seconds < TICK]
        if self.allows(Allowance.BURST_NEARBY, any(abs(each.at - at) < seconds + MIN_WAIT for each in bursts)):
            seconds += MIN_WAIT + sample
        return seconds

    def deadline(self, failure: Failure, since: float, seconds: float, mutes: list[Span]) -> float:
        """Return when a message is due that takes so many seconds of counts, after all that stands in its way."""
        notice = self.seconds_to_notice(failure)
        holds = [Span(act.at, act.end) for act in self.record.acts if act.kind in (*ENGINE_ABSENCES, "reload")]
        gaps = self.gaps(failure.service, failure.sources)
        sample = self.sample_seconds(failure.service)
        due = since + seconds + notice
        for span in sorted([*gaps, *holds, *mutes]):
            if span.at > due or span.end + sample < since:
                continue
            if self.allows(Allowance.COUNTING_STARTS_AGAIN, span in gaps):
                due = max(due, span.end + sample + seconds + notice)
            elif self.allows(Allowance.COUNT_AFTER_A_MUTE, span in mutes and not failure.is_of_checks):
                due = max(due, span.end + sample + notice)
            else:
                due = max(due, span.end + notice)
        return due

    def page_deadline(self, failure: Failure, since: float | None = None) -> float:
        """Return when a failure must have paged, counting from its start unless ``since`` is given."""
        seconds = failure.seconds_to_page
        sample = self.sample_seconds(failure.service)
        may_be_failover = MIN_WAIT <= seconds <= sample and failure.part_share * sample < FAILOVER
        if self.allows(Allowance.FAILOVER_IN_TWO_COUNTS, may_be_failover):
            seconds = 2 * sample
        elif self.allows(Allowance.BLIP_IN_ONE_COUNT, MIN_WAIT <= seconds < sample and failure.part_share < 1):
            seconds = sample
        return self.deadline(failure, since or failure.at, seconds, self.possible_mutes(failure))

    # --- People ---

    def acts_about(self, name: str | None, *kinds: str) -> list[Act]:
        """Return what people did about a service."""
        return [act for act in self.record.acts if act.kind in kinds and name in act.services]

    def own_mutes(self, failure: Failure) -> list[Span]:
        """Return the silences and windows that name the failure's service, or its part."""
        acts = self.acts_about(failure.service.name, *MUTES)
        return [Span(act.at, act.end) for act in acts if act.part in ("", failure.part)]

    def is_part_muted(self, failure: Failure, since: float, until: float) -> bool:
        """Return whether a mute of only the failure's part lasts for all of that time."""
        acts = self.acts_about(failure.service.name, *MUTES)
        return any(act.part and act.part == failure.part and act.at <= since and until <= act.end for act in acts)

    def possible_mutes(self, failure: Failure) -> list[Span]:
        """Return those, and the windows of the service that it needs."""
        windows = self.acts_about(failure.service.needs, "maintenance")
        self.allows(Allowance.FOLLOWER_IN_WINDOW, windows)
        return self.own_mutes(failure) + [Span(act.at, act.end) for act in windows]

    def pages_about(self, name: str, destination: Destination, since: float = 0.0, until: float = inf) -> list[Message]:
        """Return the messages that woke somebody, and named a service."""
        pages = [each for each in self.messages[destination.name] if each.kind == "page"]
        return [each for each in pages if name in each.failing and since <= each.at <= until]

    def is_held_for_failing(self, name: str, destination: Destination, at: float) -> bool:
        """Return whether a destination has been told that a service fails, and has had no all-clear."""
        return any(each.service == name and each.first.at <= at < each.until for each in self.beliefs[destination.name])


def _failure(service: Service, event: Event) -> Failure:
    if event.kind == "error":
        return Failure(service, event.at, event.end, frozenset([CHECKS]), checks=event.failing_targets(service))
    return Failure(
        service,
        event.at,
        event.end,
        frozenset(event.sources),
        share=event.share * service.traffic.weight(event.part, event.host),
        part_share=event.share * service.traffic.weight("", event.host),
        part=event.part,
        host=event.host,
        storm=event.storm,
    )
