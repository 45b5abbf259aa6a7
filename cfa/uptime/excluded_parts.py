"""Take a part that has planned work or an exclusion out of the outages of the whole service (pure).

Work on a tenant excuses the outages within its scope. But the tenant's failed requests may also be in an outage of
everybody, or in that of a balancer which knows no tenants. There they become a record of their own, with that scope.

A *part* is a tenant or a route. A scope names it under the key ``table``, as in ``{"table": "api/acme"}``. An outage's
``failed`` lists its failed requests, so it is empty for an outage of checks. A part's *witnesses* are the records from
which its downtime is taken: the outage itself if that names the part, and otherwise those of the other source.
"""

from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.record import RecordedOutage
from cfa.uptime.scattered import LATE_SECONDS
from fivenines_core.model.spans import Stretch, added_up, seconds_between, stretches_between

ECHO_FACTOR = 1.15
"""A source that has up to this many times the other's downtime has only counted the same failed requests again."""


def with_excluded_parts_apart(outages: Sequence[RecordedOutage], evidence: UptimeEvidence) -> Iterator[RecordedOutage]:
    """Yield the outages, with those of the whole divided where work on a part has touched them."""
    on_parts = [work for work in evidence.excuses if "table" in work.scope]
    for outage in outages:
        is_of_whole = outage.failed and "table" not in outage.scope
        during = [work for work in on_parts if work.concerns(outage)]
        if is_of_whole and during:
            yield from _divided(outage, during, evidence.all_outages)
        else:
            yield outage


def _divided(
    outage: RecordedOutage, works: Sequence[Excuse], all_outages: Sequence[RecordedOutage]
) -> Iterator[RecordedOutage]:
    """Yield a record for each part that ``works`` cover, and then what is left of the outage."""
    overlapping = [each for each in all_outages if each.failed and each.overlaps(outage)]
    of_other_source = [each for each in overlapping if each.source != outage.source]
    known_here = {part for each in overlapping if each.source == outage.source for part in each.parts}
    known_elsewhere = {part for each in of_other_source for part in each.parts} - known_here
    # For each stretch, this is the fraction that no part has taken yet.
    left = [1.0] * len(outage.stretches)
    for part in sorted({*outage.parts, *known_elsewhere}):
        scope = outage.scope | {"table": f"{outage.service}/{part}"}
        if not any(work.covers(scope) for work in works):
            continue
        fractions = _fractions_of(part, outage, witnesses=[outage] if part in outage.parts else of_other_source)
        fractions = [min(pair) for pair in zip(fractions, left, strict=True)]
        left = [before - taken for before, taken in zip(left, fractions, strict=True)]
        yield replace(_scaled(outage, fractions), id=f"{outage.id} {part}", scope=scope)
    yield _scaled(outage, left)


def _fractions_of(part: str, outage: RecordedOutage, witnesses: Sequence[RecordedOutage]) -> list[float]:
    """Return the fraction of each of an outage's stretches that a part has caused, according to some records."""
    of_part = added_up(stretch for each in witnesses for stretch in _cost_to_service(part, each))
    of_all = added_up(stretch for each in witnesses for stretch in each.stretches)
    fractions = []
    for start, end, share in outage.stretches:
        # Two sources date a failure differently, so the witnesses' shares just before and after count too.
        near = (start - LATE_SECONDS, end + LATE_SECONDS)
        highest_share = max((each.share for each in stretches_between(of_all, *near)), default=0.0)
        if share > ECHO_FACTOR * highest_share:
            # More has failed than the witnesses saw, so the part accounts only for its own downtime.
            fractions.append(seconds_between(of_part, start, end) / ((end - start) * share))
        else:
            # Both saw the same failures, so the part has the same fraction here as among the witnesses.
            compared = (start, end) if seconds_between(of_all, start, end) else near
            fractions.append(seconds_between(of_part, *compared) / seconds_between(of_all, *compared))
    return fractions


def _cost_to_service(part: str, outage: RecordedOutage) -> Sequence[Stretch]:
    """Return a part's downtime in an outage as a share of all requests."""
    if part not in outage.parts:
        return ()
    if "table" in outage.scope:
        return outage.stretches
    failed = sum(each.requests for each in outage.failed_by_part[part])
    seconds = outage.seconds * failed / sum(each.requests for each in outage.failed)
    weight = seconds / sum(stretch.seconds for stretch in outage.parts[part])
    return [Stretch(start, end, weight * share) for start, end, share in outage.parts[part]]


def _scaled(outage: RecordedOutage, fractions: Sequence[float]) -> RecordedOutage:
    stretches = []
    for (start, end, share), fraction in zip(outage.stretches, fractions, strict=True):
        if scaled := round(share * fraction, 9):
            stretches.append(Stretch(start, end, scaled))
    overall = sum(stretch.seconds for stretch in stretches) / outage.seconds
    failed = tuple(each._replace(requests=each.requests * overall) for each in outage.failed)
    return replace(outage, stretches=tuple(stretches), failed=failed)
