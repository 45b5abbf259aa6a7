"""Judge the downtime that fivenines shows against the requests that each service received.

An outage counts from its first failed request to the next good one, to the second. Time in an excluded maintenance
window does not count. Where the requests leave the ends open, each may be off by an interval and a timeout.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from math import inf, isclose

from tests.worlds.record import Act, Downtime, Hit
from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.truth import (
    CANARY_ABSENCES,
    CANARY_PAUSES,
    ENGINE_ABSENCES,
    LAPSE,
    RECOVERY,
    SLACK,
    Span,
    Truth,
    Violation,
)
from tests.worlds.world import CLOCK_STEPS, OBJECTIVE, OUTAGES, RELOADS, Event, Service

ALWAYS = [(0.0, inf)]
MAX_VOUCHED_SECONDS = 300.0
RESTARTS_SHARE = 0.002
LATEST_SECONDS = 600.0
ROUNDING = Allowance.ROUNDING.seconds


def wrong_downtime(truth: Truth) -> Iterator[Violation]:
    """Yield a violation for downtime that is missing, that never happened, or that the figures do not add up to."""
    for name, downtime in truth.record.downtime.items():
        yield from _wrong_stretches(truth, truth.services[name], downtime)
        yield from _wrong_sample(truth, truth.services[name], downtime)
        yield from _wrong_figures(truth, truth.services[name], downtime)


def _wrong_stretches(truth: Truth, service: Service, downtime: Downtime) -> Iterator[Violation]:
    counted = [(start, end) for start, end, _ in downtime.stretches]
    counted_in_full = _with_the_right_share(truth, service, downtime)
    shown = (
        ", ".join(f"{share:.0%} of {start:.0f} to {end:.0f} s" for start, end, share in downtime.stretches) or "none"
    )
    certain, possible = _certain(truth, service), _possible(truth, service)
    surely_excluded, maybe_excluded = _excluded(truth, service)
    owed = _by_the_clock(truth, _without(certain, maybe_excluded))
    # Each rule has the times that test it, and those in which it is broken.
    rules = {
        "missing_downtime": (owed, _without(owed, counted_in_full)),
        "false_downtime": (counted, _without(counted, possible)),
        "excluded_downtime": (_within(certain, surely_excluded), _within(counted, surely_excluded)),
    }
    for rule, (tested, wrong) in rules.items():
        for start, end in (wrong or tested)[:1]:
            text = f"{service.name} from {start:.1f} to {end:.1f} s; it has {shown}"
            yield from truth.check(not wrong, Violation(truth.world.seconds, rule, text, service.name))


def _with_the_right_share(truth: Truth, service: Service, downtime: Downtime) -> list[Span]:
    """Return the times that count with the share of the service's addresses that were down."""
    if service.addresses == 1:
        return [(start, end) for start, end, share in downtime.stretches if share == 1]
    spans = []
    for outage in truth.world.happenings(OUTAGES, service.name):
        true_share = len(outage.failing_targets(service)) / service.addresses
        # Each address has its own probes, so the share changes in steps at either end.
        ends = [(at - _margin(service), at + _margin(service)) for at in (outage.at, outage.end)]
        for start, end, share in downtime.stretches:
            spans += _within([(start, end)], [(outage.at, outage.end), *ends] if isclose(share, true_share) else ends)
    return spans


def _wrong_sample(truth: Truth, service: Service, downtime: Downtime) -> list[Violation]:
    """Each failed probe of a flaky service stands for its interval, as far as a quorum of the locations agree."""
    outages = truth.outages(service)
    is_only_flaky = outages and all(each.kind == "flaky" for each in outages)
    if not is_only_flaky or truth.acts(("maintenance", "resolve", *CANARY_ABSENCES)):
        return []
    if any(min(each.end, _known_until(truth)) < truth.page_due(service, each.at) for each in outages):
        return []
    failures = Counter(hit.location for hit in truth.record.hits if hit.service == service.name and hit.answer != "ok")
    _, agreed = failures.most_common()[truth.world.quorum(service) - 1]
    seconds_each = service.every / service.addresses
    expected = agreed * seconds_each
    truth.allows(Allowance.SAMPLED_FAILURES)
    is_right = expected - 2 * len(outages) * seconds_each <= downtime.seconds <= expected
    text = f"{service.name} has {downtime.seconds:g} s, but a quorum saw {agreed} failures of {seconds_each:g} s each"
    return truth.check(is_right, Violation(truth.world.seconds, "sampled_downtime", text, service.name))


def _wrong_figures(truth: Truth, service: Service, downtime: Downtime) -> Iterator[Violation]:
    """The downtime is the sum of its stretches, and the uptime is the rest of the time in which a canary ran."""

    def check(is_right: bool, rule: str, text: str) -> list[Violation]:
        return truth.check(is_right, Violation(truth.world.seconds, rule, f"{service.name} {text}", service.name))

    total = sum((end - start) * share for start, end, share in downtime.stretches)
    if total or downtime.seconds:
        text = f"has {downtime.seconds:g} s in all, but its stretches have {total:g} s"
        yield from check(abs(downtime.seconds - total) <= 0.01, "downtime_sum", text)
    watched = downtime.watched_seconds
    if not watched:
        return
    if downtime.seconds:
        text = f"has an uptime of {downtime.uptime}, with {downtime.seconds:g} s down of {watched:g} s"
        yield from check(abs(downtime.uptime - (1 - downtime.seconds / watched)) < 1e-6, "uptime", text)
    if downtime.verdict:
        text = f'is judged "{downtime.verdict}", with {downtime.seconds:g} s down of {downtime.period_seconds:g} s'
        yield from check(downtime.verdict in _verdicts(truth, service, downtime), "verdict", text)
    if not truth.acts(("restore", *CLOCK_STEPS)) and not any(truth.edits(service, kind) for kind in ("add", "remove")):
        least, most = _watched_seconds(truth, service)
        text = f"was watched for {least:.0f} to {most:.0f} s, not {watched:g} s"
        yield from check(least <= watched <= most, "watched_time", text)


def _verdicts(truth: Truth, service: Service, downtime: Downtime) -> list[str]:
    """Return the manual's verdict: missed above the period's budget, and met if that also covers the unknown time.

    Restarts, the latest minutes and planned work are unwatched but may not be unknown. Where they decide, both will do.
    """
    budget_seconds = round((1 - OBJECTIVE) * downtime.period_seconds, 6)
    if downtime.seconds > budget_seconds:
        return ["missed"]
    excess = downtime.seconds + downtime.period_seconds - downtime.watched_seconds - budget_seconds
    if excess <= 0:
        return ["met"]
    _, maybe_excluded = _excluded(truth, service)
    planned_seconds = sum(end - start for start, end in maybe_excluded)
    may_be_known = RESTARTS_SHARE * downtime.period_seconds + LATEST_SECONDS + planned_seconds
    return ["not_enough_watched"] if excess > may_be_known else ["met", "not_enough_watched"]


def _watched_seconds(truth: Truth, service: Service) -> tuple[float, float]:
    """Return the least and the most time that may count as watched. A short pause of the canaries may."""
    end = _known_until(truth)
    gaps = _without([(0.0, truth.world.seconds)], _running(truth))
    least = end - SLACK - sum(until - since + _margin(service) + SLACK for since, until in gaps)
    least -= _unproven_seconds(truth, service)
    unwatched = [until - since - _vouched_seconds(truth, since, until) - LAPSE - SLACK for since, until in gaps]
    most = truth.world.seconds + SLACK - sum(max(0.0, seconds) for seconds in unwatched)
    return least, most


def _unproven_seconds(truth: Truth, service: Service) -> float:
    """Return the time in which a canary ran, but of which no result says so."""
    reported = [hit for hit in truth.record.hits if not truth.is_lost(hit)]
    own = [hit.at for hit in reported if hit.service == service.name]
    has_lost_first_probe = any(truth.is_lost(hit) for hit in truth.hits(service)[:1])
    seconds = min(own, default=0.0) if has_lost_first_probe else 0.0
    for absence in truth.acts(ENGINE_ABSENCES):
        next_probe_at = min([absence.end, *(hit.at for hit in reported if hit.at > absence.at)])
        is_long = next_probe_at - absence.at > LAPSE - Allowance.LAST_REPORT.seconds
        if truth.allows(Allowance.UNPROVEN_CANARY, is_long and truth.world.locations > 1):
            seconds += next_probe_at - absence.at
    return seconds


def _vouched_seconds(truth: Truth, since: float, until: float) -> float:
    """Return how much of a time without a canary may count as watched, because a probe was under way in its pause.

    fivenines cannot tell that from a canary that went on probing while it could not report.
    """
    if not truth.acts(("canary_pause",), since, until):
        return 0.0
    under_way = _probes_under_way(truth, since)
    if not truth.allows(Allowance.PROBE_ACROSS_A_GAP, under_way):
        return 0.0
    return min(MAX_VOUCHED_SECONDS, max(truth.services[hit.service].every for hit in under_way))


def _probes_under_way(truth: Truth, at: float) -> list[Hit]:
    """Return the requests that had been sent by this time, and whose results may not have been reported yet."""
    return [hit for hit in truth.record.hits if hit.at <= at <= truth.ended_by(hit) + ROUNDING]


def _excluded(truth: Truth, service: Service) -> tuple[list[Span], list[Span]]:
    """Return the times that excluded windows surely take out of a service's downtime, and those that they may."""
    surely, maybe = [], []
    is_engine_there = not truth.acts(ENGINE_ABSENCES, truth.world.seconds - SLACK)
    for window in truth.acts(("maintenance",)):
        if not window.is_excluded:
            continue
        inner = [(window.at + ROUNDING, window.end - ROUNDING)] if is_engine_there else []
        outer = [(_planned_start(truth, window) - ROUNDING, window.end + ROUNDING)]
        if service.name in window.services:
            surely += inner
            maybe += outer
        for needed in truth.needed_by(service):
            if needed.name in window.services and not needed.is_job:
                surely += _within(inner, _certain(truth, needed))
                maybe += _within(outer, _possible(truth, needed))
    return surely, maybe


def _planned_start(truth: Truth, window: Act) -> float:
    """Return the start that a window was given. It lies in the past if the engine was slow to take it."""
    events = [each for name in window.services for each in truth.world.happenings(("maintenance",), name)]
    return min([window.at, *(each.at for each in events if each.at <= window.at < each.end)])


def charged_seconds(truth: Truth, service: Service, since: float, until: float) -> tuple[float, float]:
    """Return the downtime that uptime charges between two times, and how much it may be with all that it leaves out.

    It leaves out excluded windows, and what the engine had not recorded when the world ended.
    """
    charged = sum(
        share * max(0.0, min(end, until) - max(start, since))
        for start, end, share in truth.record.downtime[service.name].stretches
    )
    _, excluded = _excluded(truth, service)
    left_out = _within([(since, until)], [*excluded, (_known_until(truth), inf)])
    return charged, charged + sum(end - start for start, end in _within(left_out, _possible(truth, service)))


def tolerance(truth: Truth, service: Service) -> float:
    """Return by how much two measurements of a service's downtime may differ."""
    return 2 * _margin(service) * len(_failing(truth, service))


def _margin(service: Service) -> float:
    return service.every + service.within


def _failing(truth: Truth, service: Service) -> list[Span]:
    """Return its outages, and each cut from the moment at which its location was a quorum by itself."""
    spans = [(each.at, each.end) for each in truth.outages(service)]
    for cut in truth.world.happenings(("cut",), service.name):
        alone = _without([(cut.at, cut.end)], [] if service.quorum == 1 else _running(truth, but=cut.location))
        spans += [(start, cut.end) for start, _ in alone[:1]]  # only a location that saw an outage can end it
    return spans


def _possible(truth: Truth, service: Service) -> list[Span]:
    """Return the times that may count as downtime. An open outage keeps its length when the clock is set back."""
    measured = [each for each in truth.outages(service) if is_measurable(truth, service, each)]
    exact = [span for outage in measured for span in _longest_by_requests(truth, service, outage)]
    failing = [span for span in _failing(truth, service) if span not in {(each.at, each.end) for each in measured}]
    spans = _by_the_clock(truth, failing)
    for step in truth.world.happenings(("clock",), ""):
        moved = _in_open_alert(truth, service, failing, step.at)
        spans += [(start - step.seconds, end - step.seconds) for start, end in _by_the_clock(truth, moved)]
    spans += _by_the_clock(truth, list(_bridged_by_restore(truth, service)))
    return exact + [(start - _margin(service), end + _margin(service)) for start, end in spans]


def _in_open_alert(truth: Truth, service: Service, failing: list[Span], at: float) -> list[Span]:
    """Return the failures so far whose alert may be open at a time. One before a confirmed recovery prolongs it."""
    spans = []
    open_since = at
    for start, end in sorted(failing, reverse=True):
        if start < at and open_since < truth.after(end, truth.seconds_to_recover(service)):
            spans.append((start, min(end, at)))
            open_since = start
    return spans


def _bridged_by_restore(truth: Truth, service: Service) -> Iterator[Span]:
    """Yield the watched time just before each restore that has lost the recovery between two outages."""
    for restore in truth.acts(("restore",)):
        backup = truth.acts(("backup",), until=restore.at)[-1]
        outages = truth.outages(service, restore.end + _margin(service))
        is_in_backup = any(each.at < backup.at < truth.recovered_by(service, each, is_held=False) for each in outages)
        fails_again = any(each.end > restore.at for each in outages)
        starts = [hit.at for hit in _probes_under_way(truth, restore.at)]
        if truth.allows(Allowance.PROBE_ACROSS_A_GAP, is_in_backup and fails_again and starts):
            yield min(starts), restore.end


def _certain(truth: Truth, service: Service) -> list[Span]:
    """Return the times that must count as downtime."""
    margin, unknown = _margin(service), [(_known_until(truth), inf)]
    unwatched = [*_without(ALWAYS, _running(truth)), *_lost(truth), *unknown]
    spans = []
    for outage in truth.outages(service):
        if outage.kind == "flaky":  # only the sum of its downtime is certain
            continue
        watched = _without([(outage.at, outage.end)], unwatched)
        spans += [(start + margin, end - margin) for start, end in watched if end - start > 2 * margin]
        for span in watched:
            spans += _between_failures(truth, service, span)
        if is_measurable(truth, service, outage):
            spans += _without(_shortest_by_requests(truth, service, outage), unknown)
    steps = truth.world.happenings(("clock_ahead",), "")
    truth.allows(Allowance.STEP_FORWARD, steps and spans)
    return _without(spans, [(step.at - Allowance.LAST_REPORT.seconds, step.at + service.every) for step in steps])


def _between_failures(truth: Truth, service: Service, watched: Span) -> list[Span]:
    """Return the time in a watched part of an outage in which each location had failed, and was to fail again."""
    since, until = watched
    hits = [hit for hit in truth.hits(service) if since + ROUNDING < hit.at and truth.ended_by(hit) + SLACK < until]
    if truth.may_be_intermittent(service) or any(map(truth.is_lost, hits)):
        return []
    away = {act.location for act in truth.acts(CANARY_ABSENCES, until, since - LAPSE)}
    firsts = {hit.location: hit.at for hit in reversed(hits)}
    lasts = {hit.location: hit.at for hit in hits}
    if not hits or len(firsts.keys() | away) < truth.world.locations:
        return []
    start, end = max(firsts.values()) + ROUNDING, min(lasts.values()) - truth.lateness() - ROUNDING
    return [(start, end)] if start < end else []


def _known_until(truth: Truth) -> float:
    """Return the time up to which the engine had the results when the world ended."""
    end = truth.world.seconds
    return min((act.at for act in truth.acts(ENGINE_ABSENCES, end - SLACK)), default=end) - SLACK


def is_measurable(truth: Truth, service: Service, outage: Event) -> bool:
    """Return whether the recorded requests say to the second how long an outage counts."""
    since, until = outage.at - _margin(service), outage.end + _margin(service) + SLACK
    is_disturbed = (
        not truth.hits(service)
        or truth.acts(("restore", *CLOCK_STEPS))
        or truth.acts_on(service, "resolve", outage.end - service.every, until)  # that ends it before a good request
        or truth.acts((*CANARY_ABSENCES, *CANARY_PAUSES), since - LAPSE, until)
        or any(truth.edits(service, kind, since, until) for kind in RELOADS)
        or truth.world.happenings(("cut", "last_gasp", "flaky"), service.name)
    )
    if truth.allows(Allowance.UNCERTAIN_ENDS, is_disturbed):
        return False
    lengths = [failed[-1].at - failed[0].at if failed else 0.0 for failed, _ in _runs(truth.hits(service), outage)]
    is_short = min(lengths) < max(RECOVERY, service.page_after or 30, service.every) + 2 * ROUNDING
    return not truth.allows(Allowance.SAMPLED_FAILURES, is_short and truth.may_be_intermittent(service))


def runs_in(truth: Truth, service: Service, outage: Event) -> Iterator[tuple[list[Hit], float]]:
    """Yield the runs of failures of all of a service's targets in an outage, each with the time of its next success."""
    return _runs([hit for hit in truth.record.hits if hit.service == service.name], outage)


def _runs(hits: list[Hit], outage: Event) -> Iterator[tuple[list[Hit], float]]:
    """Yield for each check and location the requests that failed in an outage, and the time of its next good one."""
    for check in sorted({(hit.location, hit.target) for hit in hits}):
        own = [hit for hit in hits if (hit.location, hit.target) == check]
        failed = [hit for hit in own if outage.at <= hit.at < outage.end and hit.answer != "ok"]
        last_at = failed[-1].at if failed else outage.at
        yield failed, next((hit.at for hit in own if hit.at > last_at and hit.answer == "ok"), inf)


def _longest_by_requests(truth: Truth, service: Service, outage: Event) -> list[Span]:
    """Return the times from any check's first failure to its next success."""
    runs = runs_in(truth, service, outage)
    return [(failed[0].at - ROUNDING, good_at + ROUNDING) for failed, good_at in runs if failed]


def _shortest_by_requests(truth: Truth, service: Service, outage: Event) -> list[Span]:
    """Return the time in which every location was failing, if each had confirmed that before any succeeded."""
    # A failure in the same second as a success counts as neither.
    good = [hit.at for hit in truth.hits(service) if hit.answer == "ok" and hit.at < outage.at]
    clear_from = max(outage.at, max(good, default=-inf) + ROUNDING)
    runs = list(_runs(truth.hits(service), replace(outage, at=clear_from, seconds=outage.end - clear_from)))
    if len(runs) < truth.world.locations or any(len(failed) < 2 for failed, _ in runs):
        return []
    start = max(failed[0].at for failed, _ in runs)
    confirmed_at = max(truth.ended_by(failed[1]) for failed, _ in runs)
    end = min(good_at for _, good_at in runs)
    if confirmed_at + 2 * ROUNDING > min(end, _known_until(truth)):
        return []
    return [(start + ROUNDING, end - 1.5 * ROUNDING)]


def _running(truth: Truth, but: str = "") -> Iterator[Span]:
    """Yield the times in which each location's canary ran."""
    for location in {f"az{number + 1}" for number in range(truth.world.locations)} - {but}:
        yield from _without(
            ALWAYS, [(act.at, act.end) for act in truth.acts(CANARY_ABSENCES) if act.location == location]
        )


def _lost(truth: Truth) -> Iterator[Span]:
    """Yield the times between a backup and its restore, and those that a clock that is set back takes again."""
    for restore in truth.acts(("restore",)):
        yield truth.acts(("backup",), until=restore.at)[-1].at, restore.end
    for step in truth.world.happenings(("clock",), ""):
        yield step.at - step.seconds, step.at


def _by_the_clock(truth: Truth, spans: list[Span]) -> list[Span]:
    """Return the spans as the clock showed them."""
    steps = [event for event in truth.world.events if event.kind in CLOCK_STEPS and event.at < truth.world.seconds]
    shown, offset = [], 0.0
    for step in steps:
        shown += [(start + offset, end + offset) for start, end in _without(spans, [(step.at, inf)])]
        spans = _without(spans, [(-inf, step.at)])
        offset += step.seconds if step.kind == "clock_ahead" else -step.seconds
    return shown + [(start + offset, end + offset) for start, end in spans]


def _within(spans: list[Span], limits: list[Span]) -> list[Span]:
    return _without(spans, _without([(-inf, inf)], limits))


def _without(spans: list[Span], holes: Iterable[Span]) -> list[Span]:
    for since, until in holes:
        parts = (part for start, end in spans for part in ((start, min(end, since)), (max(start, until), end)))
        spans = [(start, end) for start, end in parts if end - start > 0.001]
    return spans
