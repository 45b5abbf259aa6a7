"""Cut the engine's record back to an earlier time, for the figures of a period as it stood then (pure).

A calculator reads no counts and applies no planned work after its own time. It does take the record as it is, because
a record of the present holds nothing later.
"""

from collections.abc import Iterator, Sequence
from copy import copy
from math import inf

from msgspec import structs

from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.record import RecordedOutage
from cfa.uptime.terms import CustomerTerms, Terms


def record_until(record: UptimeRecord, end: float) -> UptimeRecord:
    """Return the record without what happened from ``end`` on. What was learnt later about the time before stays."""
    watched = copy(record.watched)
    watched.keep(-inf, end)
    outages = {
        service: {each.id: _outage_until(each, end) for each in by_id.values() if each.started_at < end}
        for service, by_id in record.outages.items()
    }
    recorded = [structs.replace(each, end=min(each.end, end)) for each in record.recorded_times if each.start < end]
    terms = list(_without_later_contracts(record.terms, end))
    return structs.replace(record, watched=watched, outages=outages, recorded_times=recorded, terms=terms)


def _outage_until(outage: RecordedOutage, end: float) -> RecordedOutage:
    stretches = (each._replace(end=min(each.end, end)) for each in outage.stretches if each.start < end)
    return structs.replace(outage, stretches=tuple(stretches))


def _without_later_contracts(history: Sequence[Terms], end: float) -> Iterator[Terms]:
    """Leave out later changes of contracts. A customer's first terms stay, because they apply to all earlier time."""
    customers = set()
    for terms in history:
        if not isinstance(terms, CustomerTerms):
            yield terms
        elif terms.since < end or terms.name not in customers:
            customers.add(terms.name)
            yield terms
