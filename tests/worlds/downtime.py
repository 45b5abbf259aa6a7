"""Judge the downtime that fivenines shows: each outage counts, to within an interval and a timeout at each end."""

from collections.abc import Iterable, Iterator
from math import inf

from tests.worlds.truth import CANARY_ABSENCES, ENGINE_ABSENCES, SLACK, Truth, Violation
from tests.worlds.world import CLOCK_STEPS, Service

Span = tuple[float, float]
ALWAYS = [(0.0, inf)]


def wrong_downtime(truth: Truth) -> Iterator[Violation]:
    """Yield a violation for downtime that is missing, that never happened, or that is not the sum of its stretches."""
    for name, (seconds, stretches) in truth.record.downtime.items():
        service = truth.services[name]
        shown = ", ".join(f"{start:.0f} to {end:.0f} s" for start, end, _ in stretches) or "none"
        possible = _possible(truth, service)
        certain = _by_the_clock(truth, _certain(truth, service))
        wrong = {
            "missing_downtime": _without(certain, [(start, end) for start, end, share in stretches if share == 1]),
            "false_downtime": _without([(start, end) for start, end, _ in stretches], possible),
        }
        for rule, spans in wrong.items():
            for start, end in spans[:1]:
                yield Violation(truth.world.seconds, rule, f"{name} from {start:.1f} to {end:.1f} s; it has {shown}")
        if abs(seconds - sum((end - start) * share for start, end, share in stretches)) > 0.01:
            yield Violation(truth.world.seconds, "downtime_sum", f"{name} has {seconds:g} s in all, but {shown}")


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
    failing, recovery = _failing(truth, service), truth.seconds_to_recover(service)
    spans = _by_the_clock(truth, failing)
    for step in truth.world.happenings(("clock",), ""):
        moved = [(start, min(end, step.at)) for start, end in failing if start < step.at < truth.after(end, recovery)]
        spans += [(start - step.seconds, end - step.seconds) for start, end in _by_the_clock(truth, moved)]
    return [(start - _margin(service), end + _margin(service)) for start, end in spans]


def _certain(truth: Truth, service: Service) -> list[Span]:
    """Return the times that must count as downtime."""
    end, margin = truth.world.seconds, _margin(service)
    known_until = min((act.at for act in truth.acts(ENGINE_ABSENCES, end - SLACK)), default=end) - SLACK
    outages = [(each.at, each.end) for each in truth.outages(service)]
    watched = _without(outages, [*_without(ALWAYS, _running(truth)), *_lost(truth), (known_until, inf)])
    # Watched time ends with the last report before a step forward: up to two seconds earlier, and rounded.
    # The step looks like a time in which fivenines was off, so watching begins again with the next probe.
    unreported = [(step.at - 2.5, step.at + service.every) for step in truth.world.happenings(("clock_ahead",), "")]
    return _without([(start + margin, end - margin) for start, end in watched if end - start > 2 * margin], unreported)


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


def _without(spans: list[Span], holes: Iterable[Span]) -> list[Span]:
    for since, until in holes:
        parts = (part for start, end in spans for part in ((start, min(end, since)), (max(start, until), end)))
        spans = [(start, end) for start, end in parts if end - start > 0.001]
    return spans
