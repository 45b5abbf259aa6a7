"""Cut the downtime of a service or part into the outages that reports and pages list (pure).

This is only a view: however the rows are cut, they have the same sum. An :class:`Episode` here is one such outage,
whether or not it had an incident.

Episodes come from three kinds of input, which are merged where they are about the same fault:

* the *failing times*, in which the alarm engine saw real requests fail;
* the recorded outages of checks, and those that operators have entered;
* the *bad times*, in which the ledger's counts show much downtime (:func:`bad_times_of`).

*Strays* are the usual scattered errors that merely happen to lie next to an outage.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field

import numpy as np

from cfa.uptime.record import FailingTime, RecordedOutage
from cfa.uptime.requests.downtime import Downtime
from fivenines_core.model.late_counts import LATE_SECONDS
from fivenines_core.model.spans import Span, clip, insert, subtract, union
from fivenines_core.model.time_units import MINUTE_SECONDS
from fivenines_core.wire.interval import BAD_MINUTE_PERCENT
from fivenines_core.wire.recorded_times import RecordedTime
from fivenines_core.wire.slots import SLOT_SECONDS, whole_slots

MIN_SECONDS = 30
MIN_FAILURES = 5
"""Without an incident, an outage must last this long, and have this many failed requests unless it is an estimate."""
MAX_PAUSE_SECONDS = 600
"""Bad minutes this close together are one fault. A quiet tenant does not notice it in every minute."""
STRAY_FRACTION = 0.1
"""Failures with less than this fraction of an outage's share are the usual errors, and no part of it."""
MAX_STRAY_SECONDS = 60
"""Failures at an outage's edge that cost this much belong to it, however large it is."""
SIMILAR_FRACTION = 0.5
"""Failures next to an incident's times continue its fault if they have this fraction of its share."""

type FailedIn = Callable[[float, float], float]
"""A function that returns the failed requests of the service or part between two times."""


@dataclass(eq=False, slots=True)
class Episode:
    """One outage, with what the engine has recorded of it. The requests' downtime in ``spans`` is its own."""

    start: float
    end: float
    incident: str | None = None
    of_checks: list[RecordedOutage] = field(default_factory=list)
    of_requests: list[FailingTime] = field(default_factory=list)
    spans: list[Span] = field(default_factory=list)
    is_blip: bool = False

    @property
    def is_ongoing(self) -> bool:
        """True if any source still sees it."""
        return any(each.is_ongoing for each in self.of_checks) or any(each.is_ongoing for each in self.of_requests)

    @property
    def by_operator(self) -> RecordedTime | None:
        """The operator's record, if that is what it is about. Such an episode has no other outage."""
        return self.of_checks[0].by_operator if self.of_checks else None

    @property
    def parts(self) -> tuple[str, ...]:
        """The tenants or routes to which it was limited. There are none if it has hit the service as a whole."""
        if self.of_checks or not all(time.parts for time in self.of_requests):
            return ()
        return tuple(sorted({part for time in self.of_requests for part in time.parts}))

    def is_near(self, start: float, end: float, seconds: float) -> bool:
        """Return whether a time is at most so many seconds away."""
        return start <= self.end + seconds and self.start <= end + seconds

    def widen(self, start: float, end: float) -> None:
        """Take in a further time."""
        self.start = min(self.start, start)
        self.end = max(self.end, end)


def episodes_of(
    outages: Sequence[RecordedOutage], failing_times: Sequence[FailingTime], requests: Downtime, failed_in: FailedIn
) -> list[Episode]:
    """Return the outages, from those of checks, the incidents' times, and the downtime of ``requests`` without excuses."""
    episodes = _of_incidents([time for time in failing_times if _has_hit(time, requests, failed_in)])
    # Each ``_join_…`` step widens the episodes that its input belongs to, and returns new episodes for the rest.
    episodes += _join_checks([outage for outage in outages if not (outage.is_blip or outage.by_operator)], episodes)
    episodes += [Episode(each.started_at, each.ended_at, of_checks=[each]) for each in outages if each.by_operator]
    if requests:
        episodes += list(_join_bad_times(requests, episodes, failed_in))
    # Blips come last, so that they can also join the episodes of bad times, which have neither kind of record.
    with_requests = [each for each in episodes if each.of_requests or not each.of_checks]
    episodes += _join_checks([outage for outage in outages if outage.is_blip], with_requests)

    # Where two overlap, the shorter one gets the requests' downtime, or it would have none.
    taken: list[Span] = []
    for episode in sorted(episodes, key=lambda each: each.end - each.start):
        slots = whole_slots(episode.start, episode.end)
        episode.spans = subtract([slots], taken)
        insert(taken, *slots)
    return episodes


def _share(requests: Downtime, start: float, end: float) -> float:
    """Return the share of a time that is downtime."""
    return requests.between(*whole_slots(start, end)).total_seconds / max(1.0, end - start)


def _has_hit(time: FailingTime, requests: Downtime, failed_in: FailedIn) -> bool:
    """Return whether the line had more than its usual errors. A failure of the whole service may spare a tenant."""
    if time.lone_client is not None:
        return False
    # A single failure may be chance, so it must come closer to the incident's share than several must.
    has_several_failures = failed_in(time.started_at, time.ended_at) > 1
    fraction = STRAY_FRACTION if has_several_failures else SIMILAR_FRACTION
    return _share(requests, time.started_at, time.ended_at) > fraction * time.share


def _of_incidents(times: Sequence[FailingTime]) -> list[Episode]:
    """Return an episode for each group of failing times that have the same incident, and are at most a slot apart."""
    episodes = []
    latest: dict[str | None, Episode] = {}
    for time in sorted(times, key=lambda each: each.started_at):
        episode = latest.get(time.incident)
        if episode is None or not episode.is_near(time.started_at, time.ended_at, SLOT_SECONDS):
            episode = Episode(time.started_at, time.ended_at, time.incident)
            episodes.append(episode)
            latest[time.incident] = episode
        episode.of_requests.append(time)
        episode.widen(time.started_at, time.ended_at)
    return episodes


def _join_checks(outages: Sequence[RecordedOutage], of_requests: Sequence[Episode]) -> list[Episode]:
    """Add each outage of checks to the episode of requests that is the same fault, and return episodes for the others."""
    others = []
    for outage in outages:
        same = next((episode for episode in of_requests if _is_same_fault(episode, outage)), None)
        if same:
            same.of_checks.append(outage)
            same.widen(outage.started_at, outage.ended_at)
            same.incident = same.incident or outage.incident
        else:
            others.append(
                Episode(outage.started_at, outage.ended_at, outage.incident, of_checks=[outage], is_blip=outage.is_blip)
            )
    return others


def _is_same_fault(episode: Episode, outage: RecordedOutage) -> bool:
    if not (episode.incident and outage.incident):
        return episode.is_near(outage.started_at, outage.ended_at, 0)
    # Checks and requests date an outage differently, so their times of a short one need not overlap. That margin is
    # allowed only for an episode's first outage of checks.
    seconds = 0 if episode.of_checks else LATE_SECONDS
    return episode.incident == outage.incident and episode.is_near(outage.started_at, outage.ended_at, seconds)


def _join_bad_times(requests: Downtime, recorded: Sequence[Episode], failed_in: FailedIn) -> Iterator[Episode]:
    """Add bad times to the ``recorded`` episodes that they continue, and yield episodes for the notable others."""
    taken = union(whole_slots(each.start, each.end) for each in recorded)
    faults: list[Span] = []
    bad_times = subtract(bad_times_of(requests), taken)
    for start, end in bad_times:
        # Bad times are not joined across a recorded episode.
        is_after_episode = faults and clip(taken, faults[-1][1], start)
        insert(faults, start, end, max_gap=0 if is_after_episode else MAX_PAUSE_SECONDS)
    for fault in faults:
        start, end = _without_strays(clip(bad_times, *fault), requests)
        same = next((each for each in recorded if _continues(each, start, end, requests)), None)
        if same:
            same.widen(start, end)
        elif end - start >= MIN_SECONDS and _has_evidence(start, end, requests, failed_in):
            yield Episode(start, end)


def _without_strays(bad_times: Sequence[Span], requests: Downtime) -> Span:
    """Return a fault's time without the lone failures that happened to precede or follow it."""
    spells: list[Span] = []  # the bad times, joined across short pauses
    for span in bad_times:
        insert(spells, *span, max_gap=LATE_SECONDS)
    if len(spells) == 1:
        return spells[0]
    starts, ends = np.array(spells).T
    seconds = requests.between(starts[0], ends[-1]).seconds_in(starts, ends)
    # Spells are dropped at each end for as long as their downtime together stays below ``stray_seconds``. They are
    # summed, and not judged one by one, because many small ones are a milder phase of the fault.
    from_the_start = seconds.cumsum()
    from_the_end = seconds[::-1].cumsum()[::-1]
    stray_seconds = min(MAX_STRAY_SECONDS, STRAY_FRACTION * seconds.max())
    kept = np.flatnonzero((from_the_start >= stray_seconds) & (from_the_end >= stray_seconds))
    return float(starts[kept[0]]), float(ends[kept[-1]])


def _has_evidence(start: float, end: float, requests: Downtime, failed_in: FailedIn) -> bool:
    return failed_in(start, end) >= MIN_FAILURES or requests.between(start, end).estimated_seconds >= MIN_SECONDS


def _continues(episode: Episode, start: float, end: float, requests: Downtime) -> bool:
    """Return whether a bad time adjoins an episode, and is either about as severe or short enough to be its edge."""
    if not episode.is_near(start, end, SLOT_SECONDS):
        return False
    is_similar = _share(requests, start, end) >= SIMILAR_FRACTION * _share(requests, episode.start, episode.end)
    return is_similar or end - start <= LATE_SECONDS


def bad_times_of(requests: Downtime) -> list[Span]:
    """Return the stretches in and next to minutes with 5 % of downtime, without the usual errors around an outage."""
    least_share = BAD_MINUTE_PERCENT / 100
    bad = requests.take(requests.shares >= least_share)
    # Each stretch is compared with the worse of two minutes: the one that ends with it, and the one that begins with it.
    before = requests.seconds_in(bad.end - MINUTE_SECONDS, bad.end)
    after = requests.seconds_in(bad.start, bad.start + MINUTE_SECONDS)
    minute_shares = np.maximum(before, after) / MINUTE_SECONDS
    return bad.take((minute_shares >= least_share) & (bad.shares > STRAY_FRACTION * minute_shares)).spans()
