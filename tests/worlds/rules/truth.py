"""What was true in a world, what each destination believed, and how long the promises allow things to take."""

from collections import Counter
from dataclasses import dataclass, replace
from itertools import pairwise, product
from math import inf
from typing import NamedTuple

from tests.worlds.record import Act, Hit, Record
from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.failures import SPANS, Failures, seconds_to_page_when_flaky, span_seconds
from tests.worlds.rules.messages import NOBODY, Message, read_messages
from tests.worlds.world import (
    ABSENCES,
    API_FAILURES,
    CLOCK_STEPS,
    CONDITIONS,
    FIRST_TARGET,
    JOB_GRACE_SECONDS,
    MUTES,
    OUTAGES,
    RELOADS,
    RETRY_AFTER_SECONDS,
    STOPPED_SHARE,
    Destination,
    Event,
    Service,
)

SLACK = Allowance.PROCESSING.seconds
LAPSE = Allowance.SILENT_LOCATION.seconds

# The manual's figures, in seconds.
RECOVERY = 10.0
"""The time between the two good results that end an outage."""
RETURN = 1800.0
"""A failure this soon after an all-clear is a return."""
STAYS_DOWN = 120.0
"""A return pages after this time."""
PAGE_AGAIN = 120.0
"""An unacknowledged outage that has got worse pages again this long after its page."""
HOLD = 600.0
"""A return ends after this time without a failure."""
SHORT_OUTAGE = 120.0
"""Ten minutes after an outage that was shorter than this, the default wait for a page becomes longer."""
RESPONSE_TIMEOUT = 30.0
"""The time for which fivenines waits for a destination's response."""
JOB_EXCUSED_AFTER = 15.0
"""A job's run is excused if the engine was off for longer."""
MAX_EXCUSED_PERIODS = 2
"""Excuses end once the engine has listened in vain for so many of a job's periods."""
ASK_PAGERDUTY = 30.0
"""PagerDuty is asked this often who has acknowledged a page."""
MAX_FOLLOWER_WAIT = 180.0
"""In a window, a page waits at most this long for a result of the service that it needs."""

Span = tuple[float, float]
ENGINE_ABSENCES = ("kill", "restart", "restore", "pause")
ENGINE_RESTARTS = ("kill", "restart", "reload")
CANARY_STOPS = ("canary_kill", "canary_restart")
CANARY_PAUSES = ("canary_pause", "canary_throttle")
CANARY_ABSENCES = (*CANARY_STOPS, "canary_pause")


class Violation(NamedTuple):
    """A broken promise. ``rule`` names it, and ``text`` says how.

    ``service`` and ``destination`` are those that it is about.
    """

    at: float
    rule: str
    text: str
    service: str = ""
    destination: str = ""


@dataclass
class Belief:
    """A destination takes a service for failing, from the message ``first`` until the message ``ending``."""

    service: str
    first: Message
    last: Message
    ending: Message | None = None

    @property
    def until(self) -> float:
        """The time of the ending, or infinity."""
        return self.ending.at if self.ending else inf


class Truth:
    """Answers the oracle's questions about a record.

    ``tested`` counts how often each rule applied without an excuse, and ``allowed`` how often each excuse did.
    """

    def __init__(self, record: Record) -> None:
        self.record, self.world = record, record.world
        self.tested: Counter[str] = Counter()
        self.allowed: Counter[Allowance] = Counter()
        self.services = {service.name: service for service in self.world.services}
        self.destinations = {destination.name: destination for destination in self.world.destinations}
        messages = read_messages(record)
        self.messages = {name: [each for each in messages if each.destination == name] for name in self.destinations}
        self.beliefs = {name: _beliefs(each, self.messages[name]) for name, each in self.destinations.items()}
        self._hits = {name: [] for name in self.services}
        for hit in record.hits:
            if hit.target == FIRST_TARGET:
                self._hits[hit.service].append(hit)
        self._outages = {name: self._find_outages(service) for name, service in self.services.items()}

    # --- Verdicts ---

    def check(self, is_kept: object, violation: Violation) -> list[Violation]:
        """Count that a rule was tested, and return its violation unless it ``is_kept``."""
        self.tested[violation.rule] += 1
        return [] if is_kept else [violation]

    def allows(self, allowance: Allowance, applies: object = True) -> bool:
        """Return whether an allowance applies, and count it if so."""
        if applies:
            self.allowed[allowance] += 1
        return bool(applies)

    # --- Services ---

    def _find_outages(self, service: Service) -> list[Event]:
        """Return the times in which a watched service gave no good response, and those in which a job failed."""
        added = [act.end for act in self.edits(service, "add")] or [inf] * len(
            self.world.happenings(("add",), service.name)
        )
        since, until = max(added, default=0.0), min((act.at for act in self.edits(service, "remove")), default=inf)
        good = [hit.at for hit in self.record.hits if hit.service == service.name and hit.answer == "ok"]
        outages = []
        for event in self.world.happenings((*OUTAGES, "stuck"), service.name):
            start, end = max(event.at, since), min(event.end, until)
            if event.kind == "stuck":  # it has failed, for all to see, once its grace is over
                start = (
                    next((hit.at for hit in self.hits(service) if hit.at >= event.at - 0.001), inf) + JOB_GRACE_SECONDS
                )
            gasps = [at for at in good if start <= at < end] if event.kind == "last_gasp" else []
            if outages and not service.is_job and start < min(end, outages[-1].end + 0.11):
                start = outages.pop().at
            spans = pairwise([start, *gasps, end])
            outages += [replace(event, at=at, seconds=over - at) for at, over in spans if at < over]
        return outages

    def hits(self, service: Service) -> list[Hit]:
        """Return the requests of a service's first target, which fails in each of its outages."""
        return self._hits[service.name]

    def ended_by(self, hit: Hit) -> float:
        """Return the time by which a request's canary has the result."""
        seconds = self.services[hit.service].within if hit.answer == "hang" else 0.0
        return self._stretched(hit.at, seconds + 0.1, ("canary_pause",))

    def lateness(self, location: str | None = None) -> float:
        """Return how long after its planned start a probe may be sent. Its result bears the planned time."""
        pauses = self.acts(CANARY_PAUSES)
        is_paused = any(location in (None, act.location) for act in pauses)
        return Allowance.PROBE_AFTER_PAUSE.seconds if is_paused else 0.1

    def is_lost(self, hit: Hit) -> bool:
        """Return whether a request's canary may have ended before it had the result."""
        stops = self.acts(CANARY_STOPS, hit.at, self.ended_by(hit))
        return any(act.location == hit.location and act.at >= hit.at for act in stops)

    def outages(self, service: Service, before: float = inf) -> list[Event]:
        """Return the outages of a service that began before a time."""
        return [event for event in self._outages[service.name] if event.at < before]

    def worsenings(self, service: Service, until: float = inf) -> list[Event]:
        """Return the failures by then in which a check is down at all addresses that was not in the failure before."""
        failures = sorted(self.world.happenings(OUTAGES, service.name))
        return [
            later
            for earlier, later in pairwise(failures)
            if later.at <= until and later.checks_down_everywhere(service) - earlier.checks_down_everywhere(service)
        ]

    def first_sign_of(self, service: Service, outage: Event) -> float:
        """Return the time of the first request that failed in an outage. Nobody can know of it before."""
        hits = (hit for hit in self.record.hits if hit.service == service.name and hit.answer != "ok")
        return next((hit.at for hit in hits if hit.at >= outage.at), outage.at)

    def needed_by(self, service: Service) -> list[Service]:
        """Return the services that one needs, also through others."""
        return [self.services[service.needs], *self.needed_by(self.services[service.needs])] if service.needs else []

    def page_due(self, service: Service, since: float, more_seconds: float = 0.0) -> float:
        """Return the time by which a failure that is there at ``since`` has paged, and has lasted ``more_seconds``."""
        if service.is_job:
            return self._job_page_due(service, since, more_seconds)
        if flaky := self._flaky_at(service, since):
            return self.after(since, seconds_to_page_when_flaky(service, flaky) + more_seconds)
        probing = service.every * (1 if service.retries != 0 else 2) + 2 * service.within
        seconds = self._longest_wait(service, since) + probing + self._retry_after(service)
        return self._after_time_away(since, seconds + more_seconds)

    def _flaky_at(self, service: Service, at: float) -> Event | None:
        return next(
            (each for each in self.world.happenings(("flaky",), service.name) if each.at <= at < each.end), None
        )

    def is_flaky(self, service: Service) -> bool:
        """Return whether a service ever fails a steady share of its probes."""
        return bool(self.world.happenings(("flaky",), service.name))

    def _job_page_due(self, job: Service, since: float, more_seconds: float) -> float:
        """A job that reports its failure pages at once, and a silent one when the grace of its next run is over."""
        outage = next((each for each in self.outages(job) if each.at == since), None)
        if outage and outage.kind != "hang":
            return self.after(since, job.run_seconds + more_seconds)
        counted_from = since + job.run_seconds
        if outage:
            counted_from = max((at for at in self._run_ends(job) if at < outage.end), default=counted_from)
        due_at = counted_from + job.every
        while off_until := self._off_until(due_at - JOB_GRACE_SECONDS, due_at + JOB_GRACE_SECONDS):
            if self._has_listened_in_vain(job, counted_from, due_at):
                break
            self.allows(Allowance.EXCUSED_RUN)
            due_at = max(due_at, off_until) + job.every
        deadline = max(since, due_at + JOB_GRACE_SECONDS)
        return self._postponed(deadline + more_seconds, self._disturbances(None))

    def _has_listened_in_vain(self, job: Service, since: float, until: float) -> bool:
        """Return whether the engine has run for so many of a job's periods that no further run is excused."""
        absences = self.acts(ENGINE_ABSENCES, since, until)
        if any(act.kind == "restore" for act in absences):
            return False
        listened_seconds = until - since - sum(act.end - act.at + SLACK for act in absences)
        return listened_seconds >= MAX_EXCUSED_PERIODS * (job.every + JOB_GRACE_SECONDS)

    def _off_until(self, since: float, until: float) -> float | None:
        """Return the end of the engine's absences in a span, if they may be long enough to excuse a job's run."""
        absences = self.acts(ENGINE_ABSENCES, since, until + SLACK)
        is_long = sum(act.end - act.at + SLACK for act in absences) > JOB_EXCUSED_AFTER
        is_restored = any(act.kind == "restore" for act in absences)  # it counts as off since the backup
        return max(act.end for act in absences) if is_long or is_restored else None

    def _run_ends(self, job: Service) -> list[float]:
        return [each.at for each in self.record.run_ends if each.service == job.name]

    def _longest_wait(self, service: Service, at: float) -> float:
        had_short_outage = any(each.at + HOLD < at + service.every + 60 for each in self.outages(service, at))
        has_one_late_retry = service.retry_limit == 2 and service.every > 60  # it falls on the longer wait
        return service.page_after or (30 if had_short_outage or has_one_late_retry else 3)

    def _retry_after(self, service: Service) -> float:
        return RETRY_AFTER_SECONDS if self.world.happenings(("busy",), service.name) else 0.0

    def _has_hung(self, service: Service) -> bool:
        return bool(self.world.happenings(("hang", "last_gasp"), service.name))

    def due_once_seen(self, service: Service, outage: Event) -> float:
        """Return the time by which retries have led from the first failed request to a page, or infinity.

        They promise that for each outage that follows a good response, unless too few of them are left.
        """
        limit = service.retry_limit
        hits = [hit for hit in self.hits(service) if outage.at <= hit.at < outage.end and hit.answer != "ok"]
        seen = next((hit for hit in hits if not self.is_lost(hit)), None)
        if service.is_job or outage.kind == "flaky" or not seen or self.world.happenings(("cut",), service.name):
            return inf
        if outage is not self.outages(service)[0] and not self._begins_afresh(service, outage, seen):
            return inf
        # Another location begins only when it is asked, one timeout later.
        timeouts = (2 if self.world.locations == 1 else 3) * service.within * self._has_hung(service)
        # A failure that was seen while something was away counts once its location has been back for a while.
        settling = LAPSE if self.acts((*ENGINE_ABSENCES, *CANARY_ABSENCES), until=outage.end) else 0.0
        wait = self._longest_wait(service, outage.at) if limit is None else service.page_after or 30
        seconds = wait + max(timeouts, settling)
        seconds += self._retry_after(service) * self.world.locations
        due_at = self.after(seen.at, seconds)
        for change in self.edits(service, "change", seen.at):
            due_at = self.after(change.end, seconds) if change.at < due_at else due_at
        return due_at if limit is None or self._has_retries_until(service, hits, due_at) else inf

    def _begins_afresh(self, service: Service, outage: Event, seen: Hit) -> bool:
        """Return whether each location has seen the end of the previous outage, and has requests left for this one.

        It takes three to page. A location must have two more to answer another's call, because one is kept for its
        planned probe. A failure soon after a good response may be that of a retry, which a check with limited retries
        has then spent.
        """
        needed = 3 if self.world.locations == 1 else 5
        for location in {hit.location for hit in self.hits(service)}:
            earlier = [hit for hit in self.hits(service) if hit.location == location and hit.at < outage.at]
            if not earlier or earlier[-1].answer != "ok" or self.is_lost(earlier[-1]):
                return False
            if sum(hit.at > seen.at - 60 for hit in earlier) + needed > service.max_per_minute:
                return False
            if service.retry_limit is not None and seen.at - earlier[-1].at < RECOVERY + SLACK:
                return False
        return True

    def _has_retries_until(self, service: Service, failures: list[Hit], due_at: float) -> bool:
        """Return whether limited retries surely last from the first of these failures to the page.

        One that is lost with its canary is spent. So is one that another location or a related check has asked for.
        """
        began_at, limit = failures[0].at, service.retry_limit
        dead = {act.location for act in self.acts(CANARY_ABSENCES, due_at, began_at)}
        agreeing = {hit.location for hit in failures if hit.at < began_at + service.within + 1}
        is_alone, is_rare = len(dead) == self.world.locations - 1, service.every > 60
        is_first_probe = began_at < 1 or self.edits(service, "change", began_at - 1, began_at)
        is_enough = limit >= 2 - (is_alone and is_rare) and (is_alone or is_rare)
        is_planned = service.writes or is_first_probe or not self._may_be_asked_for(service, began_at)
        is_intact = is_planned and not any(self.is_lost(hit) for hit in failures if hit.at < due_at)
        return bool(is_enough and is_intact) and len(dead | agreeing) == self.world.locations

    def _may_be_asked_for(self, service: Service, at: float) -> bool:
        """Return whether a check that only reads may just have been probed for another's failure, or after an absence."""
        since = at - service.within - RECOVERY - SLACK
        others = [hit for hit in self.record.hits if hit.service != service.name or hit.target != FIRST_TARGET]
        has_failed = any(
            hit.answer != "ok" and hit.at <= at and since <= self.ended_by(hit) for hit in others if hit.location
        )
        return has_failed or bool(self.acts((*CANARY_STOPS, *CANARY_PAUSES), since, at))

    def may_have_paged(self, service: Service, page: Message) -> bool:
        """Return whether a service may have met one of the rules for a page, in the trouble that this one is about."""
        at, outages = page.at, self.outages(service, page.at)
        if service.is_job:
            return self._job_may_have_failed(service, at)
        cuts = self.world.happenings(("cut",), service.name)
        if cuts and any(self._may_be_quorum(service, cuts, t) for t in range(int(at) + 1)):
            return True
        is_distorted = self.acts(("restore", *CLOCK_STEPS), until=at)  # good results are lost, or times are wrong
        if is_distorted and len(outages) > 1:
            return True
        latest = self.outages(service, self.decided_from(page))[-1:]
        since = self.began_at(service, latest[0], is_held=True) if latest else 0.0
        waits = (service.page_after,) if service.page_after else (3, 30)
        if not service.page_after and self._surely_had_short_outage(service, since):
            waits = (30,)
        if any(min(outage.end, at) - outage.at >= waits[0] for outage in outages if outage.at >= since):
            return True
        failures = self._failures(service, at)
        is_chronic = "intermittent" in page.text and failures.may_be_chronic(self.world.locations)
        is_met = is_chronic or failures.have_added_up(waits[0], since) or any(map(failures.may_be_partial, waits))
        return len(outages) + bool(cuts) > 1 and is_met

    def _surely_had_short_outage(self, service: Service, at: float) -> bool:
        """Return whether a service's only outage before ``at`` paged, lasted under two minutes, and is ten minutes old."""
        earlier = self.outages(service, at)
        if len(earlier) != 1 or earlier[0].kind != "error" or self.acts(("restore", *CLOCK_STEPS, *CANARY_ABSENCES)):
            return False
        has_paged = self.page_due(service, earlier[0].at) < earlier[0].end
        over_at = self.recovered_by(service, earlier[0], is_held=False)
        return has_paged and over_at - earlier[0].at < SHORT_OUTAGE and over_at + HOLD < at

    def _job_may_have_failed(self, job: Service, until: float) -> bool:
        """Return whether a run has failed or got stuck by then, or a run that had no excuse was missed."""
        outages = self.outages(job, until)
        if any(outage.kind != "hang" for outage in outages):
            return True
        if self.allows(Allowance.RESTORE_FORGETS, outages and self.acts(("restore",), until=until)):
            return True
        ends = [0.0, *(at for at in self._run_ends(job) if at < until), until]
        for previous, following in pairwise(ends):
            due_at = previous + job.every
            absences = self.acts(("kill", "restart"), due_at, due_at + JOB_GRACE_SECONDS - 1)
            if any(act.end - act.at > JOB_EXCUSED_AFTER + SLACK for act in absences):
                due_at += job.every
            if outages and following > due_at + JOB_GRACE_SECONDS - Allowance.ROUNDING.seconds:
                return True
        return False

    def may_be_intermittent(self, service: Service, until: float = inf) -> bool:
        """Return whether a service's failures may have met the rule for partial or for chronic ones."""
        if any(outage.kind == "flaky" for outage in self.outages(service, until)):
            return True
        troubles = sorted(self.outages(service, until) + self.world.happenings(("cut",), service.name))
        if len(troubles) < 2:
            return False
        failures = self._failures(service, until)
        waits = (service.page_after,) if service.page_after else (3, 30)
        # One outage fills three spans too, but is no partial failure unless another is that close.
        shortest_gap = min(later.at - earlier.end for earlier, later in pairwise(troubles))
        is_partial = any(
            shortest_gap < 3 * max(wait, service.every) and failures.may_be_partial(wait) for wait in waits
        )
        return is_partial or failures.may_be_chronic(self.world.locations)

    def _failures(self, service: Service, until: float) -> Failures:
        """Return the failures in a service's outages, and the good responses that fivenines surely knows of."""
        outages = self.world.happenings(OUTAGES, service.name)
        hits = [
            hit if any(each.at <= hit.at < each.end for each in outages) else hit._replace(answer="ok")
            for hit in self.record.hits
            if hit.service == service.name and hit.at < until and not (hit.answer == "ok" and self.is_lost(hit))
        ]
        return Failures(service, hits, self.lateness())

    def _may_be_quorum(self, service: Service, cuts: list[Event], at: float) -> bool:
        """Return whether the living locations that are cut off may outnumber those that surely vote for the service."""
        stale = service.every + service.within + SLACK
        absences = self.acts(CANARY_ABSENCES, at - stale, at)
        dead = {act.location for act in absences if act.at + LAPSE + SLACK < at < act.end}
        failing = {cut.location for cut in cuts if cut.at <= at < cut.end + stale} - dead
        # A short absence costs no vote, unless it costs a probe that is not made up for.
        unsure = {act.location for act in absences if act.end - act.at > LAPSE - 5 or service.retry_limit is not None}
        good = {hit.location for hit in self.hits(service) if hit.answer == "ok" and hit.at < at - 1}
        is_forgotten = self.acts(("restore", *CLOCK_STEPS), until=at)
        return len(failing) > (0 if is_forgotten or service.quorum == 1 else len(good - failing - unsure - dead))

    def seconds_to_recover(self, service: Service) -> float:
        """Return the longest time from the end of an outage until its recovery is confirmed."""
        is_watched = service.retry_limit is None and not self.acts(("restore",))
        if service.is_job:
            return RECOVERY + service.run_seconds + (service.every if self.acts(("restore",)) else 0)
        # The results that a restore has lost can make an outage look like a partial failure, which ends later.
        spans = SPANS * span_seconds(service) if self.acts(("restore",)) else 0
        timeouts = 0 if is_watched and not self._has_hung(service) else 2 * service.within
        return (min(service.every, 60) if is_watched else service.every) + timeouts + RECOVERY + spans

    def recovered_by(self, service: Service, outage: Event, *, is_held: bool) -> float:
        """Return the time by which an outage is known to be over. A return ``is_held`` open for ten healthy minutes."""
        is_return = is_held and self.may_be_return(service, outage)
        hold = max(HOLD, 0 if service.is_job else 3 * service.every) if is_return else 0.0
        recovered_at = self.after(outage.end, self.seconds_to_recover(service))
        return self.timer(recovered_at, hold) if hold else recovered_at

    def may_be_return(self, service: Service, outage: Event) -> bool:
        """Return whether the flapping rule may apply to an outage. It does not after a blip, or a muted outage."""
        earlier = self.outages(service, outage.at)
        is_first_page = len(earlier) == 1 and earlier[0].seconds + self.lateness() < (service.page_after or 3)
        if is_first_page and not service.is_job and not self.world.happenings(("cut",), service.name):
            return False
        if earlier and self._has_surely_not_paged(service, outage.at):
            return False
        if len(earlier) == 1:
            over_at = self.recovered_by(service, earlier[0], is_held=False)
            if over_at < outage.at and self.is_muted_from_start(service, earlier[0], over_at):
                return False
        return any(outage.at < self.recovered_by(service, each, is_held=True) + RETURN for each in earlier)

    def _has_surely_not_paged(self, service: Service, at: float) -> bool:
        """Return whether a chat has heard nothing of a service by then, although nothing held its messages back."""
        if service.needs or self.acts((*MUTES, "restore"), until=at):
            return False
        if any(self.acts(ENGINE_ABSENCES, each.at, each.end + LAPSE) for each in self.outages(service, at)):
            return False
        for chat in self.own_destinations(service):
            by = self.delivered_by(chat, at + service.within * self._has_hung(service))
            heard = [each for each in self.messages[chat.name] if service.name in each.failing | each.recovered]
            if not chat.is_pager and heard and by < heard[0].at:
                return True
        return False

    def is_muted_from_start(self, service: Service, outage: Event, until: float) -> bool:
        """Return whether one mute covers a failure of checks from its start. A job or a cut may fail at other times."""
        if service.is_job or self.world.happenings(("cut",), service.name):
            return False
        return self.is_surely_muted(service, outage.at, until)

    def began_at(self, service: Service, outage: Event, *, is_held: bool) -> float:
        """Return the start of the earliest outage that fivenines may take this one to continue."""
        for previous in self.outages(service, outage.at)[-1:]:
            is_unrecovered = outage.at <= self.recovered_by(service, previous, is_held=is_held)
            if is_unrecovered or self._continues_partial_failure(service, previous, outage):
                return self.began_at(service, previous, is_held=is_held)
        return outage.at

    def _continues_partial_failure(self, service: Service, previous: Event, outage: Event) -> bool:
        """Return whether an outage begins before the healthy minute and three spans that end a partial failure."""
        if service.is_job or outage.at - previous.end > max(60, SPANS * span_seconds(service)):
            return False
        return self.allows(Allowance.INTERMITTENT, self.may_be_intermittent(service, previous.end))

    # --- People ---

    def acts(self, kinds: tuple[str, ...], since: float = -inf, until: float = inf) -> list[Act]:
        """Return the acts of these kinds that touch a span of time."""
        return [act for act in self.record.acts if act.kind in kinds and act.end >= since and act.at <= until]

    def acts_on(self, service: Service, kind: str, since: float = -inf, until: float = inf) -> list[Act]:
        """Return the acts of a kind that may apply to a service."""
        return [act for act in self.acts((kind,), since, until) if service.name in act.services | act.others]

    def acknowledgements(self, service: Service, since: float, until: float) -> list[Act]:
        """Return those that may still hold at ``until``. One ends when the outage spreads beyond a mute."""
        spreads = [act.end for act in self.mutes(service) if act.is_outgrown and act.end <= until]
        acts = self.acts_on(service, "acknowledge", max([since, *spreads]), until)
        return [act for act in acts if self._may_be_known(act, until)]

    def _may_be_known(self, acknowledgement: Act, at: float) -> bool:
        """Return False if it was given in a pager whose API has failed ever since."""
        failures = self.world.happenings(API_FAILURES, acknowledgement.pager)
        return not any(each.at + SLACK < acknowledgement.at and at < each.end for each in failures)

    def known_by(self, acknowledgement: Act) -> float:
        """Return the time by which fivenines knows of an acknowledgement."""
        if not acknowledgement.pager:
            return acknowledgement.at
        spans = self._disturbances(self.destinations[acknowledgement.pager]) + self.api_failures(acknowledgement.pager)
        return self._stretched(self._start_of_calm(acknowledgement.at, ASK_PAGERDUTY, spans), ASK_PAGERDUTY + SLACK)

    def api_failures(self, pager: str) -> list[Span]:
        """Return the times in which questions to a pager failed. One that hangs does so a little later."""
        return [(each.at, each.end + SLACK) for each in self.world.happenings(API_FAILURES, pager)]

    def edits(self, service: Service, kind: str, since: float = -inf, until: float = inf) -> list[Act]:
        """Return the reloads that did this to a service."""
        return [act for act in self.acts((kind,), since, until) if act.edited == service.name]

    def mutes(self, service: Service, since: float = -inf, until: float = inf) -> list[Act]:
        """Return the silences and windows that may cover a service in a span, also through one that it needs."""
        own = [act for kind in MUTES for act in self.acts_on(service, kind, since, until)]
        return own + [act for act in self._times_in_needed_windows(service) if act.end >= since and act.at <= until]

    def _times_in_needed_windows(self, service: Service) -> list[Act]:
        """Return the parts of the windows on needed services in which these fail, or a page waits to know that."""
        parts = []
        for needed in self.needed_by(service):
            wait = min(needed.every + needed.within + SLACK, MAX_FOLLOWER_WAIT)
            spans = [(each.at, self.after(each.at, service.every + wait)) for each in self.outages(service)]
            failures = (*self.outages(needed), *self.world.happenings(("cut",), needed.name))
            spans += [(each.at, self.after(each.end, self.seconds_to_recover(needed))) for each in failures]
            windows = self.acts_on(needed, "maintenance")
            windows = [window for window in windows if not self._has_paged_before(service, window)]
            for window, (start, end) in product(windows, spans):
                if self.allows(Allowance.FOLLOWER_IN_WINDOW, window.at < end and start < window.end):
                    parts.append(window._replace(at=max(start, window.at), end=min(end, window.end), services=NOBODY))
        return parts

    def _has_paged_before(self, follower: Service, window: Act) -> bool:
        """Return whether a follower's only outage paged before a window, and all that it needs worked until then."""
        troubles = self.world.happenings(CONDITIONS, follower.name)
        if len(troubles) != 1 or self.acts(("restore", "resolve", *RELOADS)):
            return False
        for needed in self.needed_by(follower):
            failures = self.world.happenings(CONDITIONS, needed.name)
            if any(failure.at < window.at + SLACK for failure in failures):
                return False
        return any(
            message.kind == "page" and message.failing == {follower.name}
            for destination in self.own_destinations(follower)
            for message in self.naming(destination, follower, 0.0, window.at)
        )

    def is_surely_muted(self, service: Service, since: float, until: float) -> bool:
        """Return whether one silence or window covers a service throughout. A restore or the clock may end it early."""
        return any(
            (service.name in act.services or self._covers_follower(act, service, until))
            and act.at < since
            and until < act.end - 1
            and not self.acts(("restore", "clock_ahead"), act.at, until)
            for act in self.acts(MUTES)
        )

    def _covers_follower(self, window: Act, service: Service, until: float) -> bool:
        """Return whether a service that this one needs has failed in a window, before this one and until then."""
        outages = self.outages(service, until)
        if window.kind != "maintenance" or len(outages) != 1 or self.acts(CANARY_ABSENCES, until=until):
            return False
        return any(
            window.at < cause.at <= outages[0].at < cause.end and until < self._explains_until(needed, cause, service)
            for needed in self.needed_by(service)
            if needed.name in window.services and not needed.is_job and needed.every <= 60
            for cause in self.outages(needed)
        )

    def _explains_until(self, needed: Service, cause: Event, follower: Service) -> float:
        """Return the end of an outage, or of the last that follows it before the follower's ``page_after`` is over."""
        until = cause.end
        for later in self.outages(needed):
            seen_at = later.at + needed.every + needed.within + SLACK
            if until <= later.at and seen_at < min(later.end, until + (follower.page_after or 3)):
                until = later.end
        return until

    def is_surely_acknowledged(self, service: Service, outage: Event, by: float) -> bool:
        """Return whether its own team acknowledged an outage by then, after all of its destinations were paged."""
        return not service.needs and any(
            service.name in act.services
            and self.known_by(act) <= by
            and not self.acts(("restore",), act.at, by)
            and all(self.page_due(service, worse.at) + service.every < act.at for worse in self.worsenings(service, by))
            and len({self.services[name].team for name in act.services | act.others}) == 1
            and all(
                any(
                    each.kind == "page" and each.is_answered and not each.is_vague and each.incident == act.incident
                    for each in self.naming(destination, service, outage.at, act.at - 1)
                )
                for destination in self.own_destinations(service)
            )
            for act in self.acknowledgements(service, outage.at, by)
        )

    # --- Destinations ---

    def own_destinations(self, service: Service) -> list[Destination]:
        """Return the destinations to which a service is routed."""
        return [destination for destination in self.world.destinations if destination.serves(service)]

    def may_concern(self, destination: Destination, service: Service, at: float) -> bool:
        """Return whether a destination may have been told of a service by then: by route, escalation or fallback."""
        stands_in = any(
            each.fallback == destination.name
            and any(absence.at < at for absence in self.world.happenings(ABSENCES, each.name))
            and self.may_concern(each, service, at)
            for each in self.world.destinations
        )
        return destination.serves(service) or destination.name in self.world.escalations(service) or stands_in

    def naming(self, destination: Destination, service: Service, since: float, until: float) -> list[Message]:
        """Return the messages, other than tickets, in which a destination read that a service fails."""
        messages = self.messages[destination.name]
        return [
            each
            for each in messages
            if service.name in each.failing and since <= each.at <= until and not each.is_ticket
        ]

    def may_be_sent_again(self, message: Message) -> bool:
        """Return whether fivenines may not know that a message has arrived."""
        if self.allows(Allowance.RESTORE_FORGETS, self.acts(("restore",), message.at)):
            return True
        is_in_crash = self.acts(("kill",), message.at, message.at + 0.1)
        return self.allows(Allowance.UNSURE_DELIVERY, is_in_crash or not message.is_answered)

    def believes(self, destination: Destination, service: Service, at: float) -> bool:
        """Return whether a destination takes a service for failing at a time."""
        return any(
            each.service == service.name and each.first.at <= at < each.until for each in self.beliefs[destination.name]
        )

    # --- Time ---

    def after(self, at: float, seconds: float, destination: Destination | None = None) -> float:
        """Return the end of the first undisturbed span of this length, and the slack, that begins at ``at`` or later."""
        spans = self._disturbances(destination) + ([] if destination else self._blind_spans())
        return self._stretched(self._start_of_calm(at, seconds, spans), seconds + SLACK)

    def _start_of_calm(self, at: float, seconds: float, spans: list[Span]) -> float:
        for since, until in sorted(spans):
            is_in_the_way = at < until and since <= self._stretched(at, seconds + SLACK)
            if self.allows(Allowance.EVIDENCE_STARTS_AGAIN, is_in_the_way):
                at = until
        return at

    def _after_time_away(self, at: float, seconds: float) -> float:
        """Like ``after``, but an absence of the engine alone adds only its own time, because the canaries go on."""
        lost = [(act.at, act.end + SLACK) for act in self.acts(("restore", *CLOCK_STEPS))]
        if any(since <= self.after(at, seconds) and at < until for since, until in lost + self._blind_spans()):
            return self.after(at, seconds)
        due_at = self._stretched(at, seconds + SLACK)
        for act in self.acts(ENGINE_ABSENCES, at - SLACK):
            if act.at <= due_at:
                due_at = max(due_at + act.end - act.at, act.end + min(seconds, LAPSE) + 2 * SLACK)
        return min(due_at, self.after(at, seconds))

    def timer(self, at: float, seconds: float) -> float:
        """Return the time by which a wait has run out. It goes on through a restart, unless it ends in one."""
        is_interrupted = self.acts(("restore", *CLOCK_STEPS), at - SLACK, at + seconds)
        # A process ignores a step of the clock, so the next one finds the start of the wait in the future.
        restarts_after_step = self.acts(("clock",), until=at) and self.acts(ENGINE_RESTARTS, at, at + seconds + SLACK)
        if self.allows(Allowance.TIMER_STARTS_AGAIN, is_interrupted or restarts_after_step):
            restarted_at = max((act.end for act in self.acts(("reload",), at, at + seconds + SLACK)), default=at)
            return self.after(restarted_at if restarts_after_step else at, seconds)
        return self._postponed(at + seconds, self._disturbances(None) + self._blind_spans())

    def _postponed(self, at: float, spans: list[Span]) -> float:
        """Return the time by which something has happened that is due at ``at``, but cannot happen in these spans."""
        for since, until in sorted(spans):
            if since <= at + SLACK:
                at = max(at, until)
        return self._stretched(at, SLACK)

    def _stretched(self, at: float, seconds: float, stops: tuple[str, ...] = ("reload",)) -> float:
        """Return the time by which fivenines has run for this long. Reloads and throttling only add their own time."""
        end = at + seconds
        for act in self.acts((*stops, "canary_throttle"), at):
            if act.at <= end and act.kind in stops:
                end += act.end - max(act.at, at)
            elif act.at <= end:
                end += (min(act.end, end) - max(act.at, at)) * STOPPED_SHARE / (1 - STOPPED_SHARE)
        return end

    def _blind_spans(self) -> list[Span]:
        """Return the spans in which no canary probed, or the vote of one that left or came back was out of date."""
        spans, absences = [], self.acts(CANARY_ABSENCES)
        for act in absences:
            away = [each for each in absences if each.at <= act.at < each.end]
            is_last = len({each.location for each in away}) == self.world.locations
            until = min(each.end for each in away) if is_last else min(act.end, act.at + LAPSE)
            spans += [(act.at, until + SLACK), (act.end, act.end + SLACK)]
        return spans

    def delivered_by(self, destination: Destination, at: float) -> float:
        """Return the time by which a message that is due at ``at`` has arrived."""
        return self.after(at, 2 * destination.group_seconds, destination)

    def decided_from(self, message: Message) -> float:
        """Return the earliest time at which fivenines may have decided to send a message."""
        destination = self.destinations[message.destination]
        usual = 2 * destination.group_seconds + SLACK
        standing_in_for = [each for each in self.world.destinations if each.fallback == destination.name]
        spans = [span for each in (destination, *standing_in_for) for span in self._disturbances(each)]
        at = message.at
        for since, until in sorted(spans, key=lambda span: -span[1]):
            if until >= at - usual:
                at = min(at, since)
        return at - usual

    def _disturbances(self, destination: Destination | None) -> list[Span]:
        """Return the spans in which the engine, or the destination until its next retry, was away."""
        spans = [(act.at, act.end + SLACK) for act in self.acts((*ENGINE_ABSENCES, *CLOCK_STEPS))]
        absences = self.world.happenings(ABSENCES, destination.name) if destination else []
        seconds_away = sum(each.seconds + RESPONSE_TIMEOUT * (each.kind == "stall") for each in absences)
        backoff = min(Allowance.RETRY_BACKOFF.seconds, seconds_away)
        return spans + [(each.at, each.end + backoff + RESPONSE_TIMEOUT * (each.kind == "stall")) for each in absences]


def _beliefs(destination: Destination, messages: list[Message]) -> list[Belief]:
    """Return a destination's beliefs. A chat ends one by naming the service, and a pager by closing the alert."""
    beliefs: list[Belief] = []
    # The end of a ticket names its service too, but says nothing about that service's page.
    tickets = {each.incident for each in messages if each.is_ticket}
    tickets -= {each.incident for each in messages if each.failing and not each.is_ticket}
    for message in messages:
        ends_ticket_in_chat = message.kind == "resolved" and not destination.is_pager and message.incident in tickets
        if message.is_ticket or ends_ticket_in_chat:
            continue
        current = [each for each in beliefs if each.ending is None]
        for belief in current:
            has_key = belief.first.key == message.key
            if destination.is_pager:
                is_ended = has_key and message.kind in ("resolved", "expired")
            else:
                ends_any_outage = not message.is_vague and belief.service not in message.overtaken
                is_ended = belief.service in message.recovered and (has_key or ends_any_outage)
                is_ended |= has_key and belief.service in message.closed
            if is_ended:
                belief.ending = message
            elif has_key and belief.service in message.failing:
                belief.last = message
        known = {each.service for each in current if each.first.key == message.key}
        beliefs += [Belief(name, message, message) for name in sorted(message.failing - known)]
    return beliefs
