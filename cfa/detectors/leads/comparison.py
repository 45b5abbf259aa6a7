"""Compare failed requests with good ones by every field, and return what stands out (pure).

A *tally* counts requests by the values of their fields, such as the route and the server. A lead is up to three values
of one field whose requests fail clearly more often than the others. An *explanation* is one lead, or two, of which the
second is sought among the requests that the first leaves.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from cfa.detectors.leads.counts import GroupCounts, evidence, summed
from fivenines_core.model.addresses_of_failures import few_addresses
from fivenines_core.model.spans import Span
from fivenines_core.wire.leads import (
    ABSENT,
    LOST_HOST,
    LOST_STATUS,
    METHOD,
    RARE,
    ROUTE,
    FieldCounts,
    FieldTally,
    Lead,
    Leads,
    LostRoute,
    ValueCounts,
)

VALUES_MAX = 3
LEAD_SHARE = 0.5
"""A lead has at least this share of the failures that it is judged on."""
VALUE_SHARE = 0.1
"""Each of its values has at least this share of all failures. Fewer may be somebody's usual errors."""
EQUAL_EVIDENCE = 0.95
"""Leads within this factor of the best explain the failures equally well."""
SAME_FAILURES = 0.95
"""A lead with this fraction of another's failures lacks only the usual errors."""
ALIKE_FACTOR = 1.5
ALIKE_FAILURES = 20
"""With fewer failures, a lead could have been missed by chance."""
TRIED_CANDIDATES = 6
LISTED_VALUES = 5
REQUEST_IDS_MAX = 3


class _RequestGroup(NamedTuple):
    """The requests that agree in all fields."""

    values: Mapping[str, str]
    counts: GroupCounts
    request_ids: list[str]


class _PossibleLead(NamedTuple):
    lead: Lead
    evidence: float
    values_of_field: int
    """How many different values the lead's field has."""


def compare(tallies: Sequence[FieldTally], time: Span) -> Leads:
    """Return the leads in tallies that have failures."""
    groups = _groups(tallies)
    by_field = _by_field(groups)
    whole = summed(group.counts for group in groups)
    found = _best_explanation(groups, whole)
    examples = [group for group in groups if not found or _has(group, found[0])]
    varied = [field for field, by_value in by_field.items() if len(by_value) > 1]
    addresses = max(tally.addresses for tally in tallies)
    failing_addresses = few_addresses(_failures_by_client(tallies).values(), whole.failed, addresses)
    are_alike = not found and not failing_addresses and all(_are_alike(by_field[field]) for field in varied)
    since, until = time
    return Leads(
        since=since,
        until=until,
        failures=whole.failed,
        requests=whole.requests,
        found=tuple(found),
        alike=tuple(varied) if are_alike else (),
        fields=tuple(_listed(field, by_field[field]) for field in varied),
        request_ids=_request_ids(examples),
        failing_addresses=failing_addresses,
        addresses=addresses if failing_addresses else None,
        lost_routes=_lost_routes(groups, whole.failed),
    )


def _groups(tallies: Sequence[FieldTally]) -> list[_RequestGroup]:
    rows = defaultdict(list)
    for tally in tallies:
        for row in tally.rows:
            rows[tally.fields, row.values].append(row)
    return [
        _RequestGroup(
            values={field: value for field, value in zip(fields, values, strict=True) if value != ABSENT},
            counts=GroupCounts(sum(row.good for row in own), sum(row.failed for row in own)),
            request_ids=[row.request_id for row in own if row.request_id],
        )
        for (fields, values), own in rows.items()
    ]


def _by_field(groups: Sequence[_RequestGroup]) -> dict[str, dict[str, GroupCounts]]:
    """Sum by field and value. Requests that lack a field, as cached ones lack an upstream, say nothing about it."""
    pieces: dict[str, dict[str, list[GroupCounts]]] = defaultdict(lambda: defaultdict(list))
    for group in groups:
        for field, value in group.values.items():
            if field not in (LOST_HOST, LOST_STATUS):  # no good request has them, so there is nothing to compare
                pieces[field][value].append(group.counts)
    return {field: {value: summed(own) for value, own in by_value.items()} for field, by_value in pieces.items()}


def _has(group: _RequestGroup, lead: Lead) -> bool:
    return group.values.get(lead.field) in lead.values


def _best_explanation(groups: Sequence[_RequestGroup], whole: GroupCounts) -> list[Lead]:
    """Return the one or two leads that together best tell failed from good requests. Of equals, the broadest.

    By itself, the best lead for two causes may be a list of routes that each of them touches.
    """
    explanations = []
    for first in _best_candidates(groups, whole.failed):
        rest = [group for group in groups if not _has(group, first.lead)]
        pairs = [[first, second] for second in _best_candidates(rest, whole.failed)]
        explanations += pairs or [[first]]
    if not explanations:
        return []
    best = max(map(_evidence_of, explanations))
    equals = [each for each in explanations if _evidence_of(each) >= EQUAL_EVIDENCE * best]
    return [candidate.lead for candidate in min(equals, key=_narrowness)]


def _evidence_of(explanation: Sequence[_PossibleLead]) -> float:
    return sum(each.evidence for each in explanation)


def _narrowness(explanation: Sequence[_PossibleLead]) -> tuple[int, int, int]:
    """Return a sort key that puts the broadest first: the fewest values, the fewest leads, and the coarsest field."""
    values = sum(len(each.lead.values) for each in explanation)
    return values, len(explanation), explanation[0].values_of_field


def _best_candidates(groups: Sequence[_RequestGroup], all_failures: int) -> list[_PossibleLead]:
    judged = summed(group.counts for group in groups)
    by_field = _by_field(groups)
    candidates = [each for field in by_field for each in _candidates(field, by_field[field], judged, all_failures)]
    candidates = [each for each in candidates if not _is_method_of_one_route(each.lead, candidates)]
    return sorted(candidates, key=lambda each: -each.evidence)[:TRIED_CANDIDATES]


def _is_method_of_one_route(lead: Lead, candidates: Sequence[_PossibleLead]) -> bool:
    """Return whether one route has a method's failures. If only ``POST /cart`` fails, other POST requests work."""
    routes = [each.lead for each in candidates if each.lead.field == ROUTE and len(each.lead.values) == 1]
    least_share = SAME_FAILURES * lead.share_of_failures
    return lead.field == METHOD and any(route.share_of_failures >= least_share for route in routes)


def _candidates(
    field: str, by_value: Mapping[str, GroupCounts], judged: GroupCounts, all_failures: int
) -> Iterator[_PossibleLead]:
    """Yield a field's worst value, its worst two and its worst three, as far as they are leads.

    ``judged`` sums the requests among which a lead is sought. For a second lead, that leaves out those of the first,
    whereas ``all_failures`` still includes their failures.
    """
    notable = [value for value, own in by_value.items() if value != RARE and own.failed >= VALUE_SHARE * all_failures]
    notable.sort(key=lambda value: (-by_value[value].share, value))
    for count in range(1, min(len(notable), VALUES_MAX) + 1):
        own = summed(by_value[value] for value in notable[:count])
        others = summed(by_value.values()).without(own)
        are_worse = all(by_value[value].is_clearly_worse_than(others) for value in notable[:count])
        if are_worse and own.failed >= LEAD_SHARE * judged.failed:
            lead = Lead(
                field=field,
                values=tuple(sorted(notable[:count])),
                share_of_failures=own.failed / all_failures,
                failed_share=own.share,
                others_failed_share=others.share,
            )
            yield _PossibleLead(lead, evidence([own, judged.without(own)]), len(by_value))


def _are_alike(by_value: Mapping[str, GroupCounts]) -> bool:
    """Return whether all values of a field are known to fail about equally often."""
    whole = summed(by_value.values())
    if whole.failed < ALIKE_FAILURES:
        return False
    shares = [own.share for own in by_value.values()]
    # Chance alone gives half a unit of evidence for each value.
    is_chance = evidence(list(by_value.values())) < len(by_value) + 1
    return is_chance or max(shares) < ALIKE_FACTOR * min(shares)


def _listed(field: str, by_value: Mapping[str, GroupCounts]) -> FieldCounts:
    named = sorted(by_value.keys() - {RARE}, key=lambda value: (-by_value[value].failed, -by_value[value].good, value))
    listed = {value: by_value[value] for value in named[:LISTED_VALUES]}
    if len(listed) < len(by_value):
        listed[RARE] = summed(by_value.values()).without(summed(listed.values()))
    return FieldCounts(field, tuple(ValueCounts(value, own.failed, own.requests) for value, own in listed.items()))


def _lost_routes(groups: Sequence[_RequestGroup], all_failures: int) -> tuple[LostRoute, ...]:
    """Return the worst hosts for which the proxy has no route, unless they explain hardly any of the failures."""
    failures = Counter[LostRoute]()
    for group in groups:
        if LOST_HOST in group.values:
            failures[LostRoute(group.values[LOST_HOST], group.values[LOST_STATUS])] += group.counts.failed
    if failures.total() < VALUE_SHARE * all_failures:
        return ()
    worst_first = [lost for lost, _ in failures.most_common()]
    unlisted = [LostRoute(RARE, lost.status) for lost in worst_first[VALUES_MAX:]]
    return tuple(dict.fromkeys([*worst_first[:VALUES_MAX], *unlisted]))


def _request_ids(groups: Sequence[_RequestGroup]) -> tuple[str, ...]:
    worst_first = sorted(groups, key=lambda group: -group.counts.failed)
    return tuple(dict.fromkeys(each for group in worst_first for each in group.request_ids))[:REQUEST_IDS_MAX]


def _failures_by_client(tallies: Sequence[FieldTally]) -> Counter[str]:
    failures = Counter[str]()
    for tally in tallies:
        for row in tally.rows:
            if row.client not in (ABSENT, RARE):
                failures[row.client] += row.failed
    return failures
