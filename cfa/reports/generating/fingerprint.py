"""Reduce all that a finished period's report is computed from to a *fingerprint* (shell).

While the fingerprint stays the same, so does the report. It leaves out what happened after the last counts that the
report needed. It also leaves out the configuration, because a reload starts a new alarm engine.
"""

import hashlib
from copy import copy

import msgspec
from msgspec import structs

from cfa.feeds.port import FeedUnavailable
from cfa.reports.generating.collectors import fetch_revisions, open_collectors
from cfa.reports.generating.order import Order
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.record import RETENTION_SECONDS, FailingTime, RecordedOutage
from cfa.uptime.requests.runs import MINUTES, REACH_SECONDS, SURROUNDING_SECONDS

AROUND_SECONDS = SURROUNDING_SECONDS + MINUTES.max_silence_seconds
"""A run of failures may cross the edge of a period, so the hours around it always matter."""


async def fingerprint_of(order: Order, until: float, *more_inputs: object) -> bytes | None:
    """Return the fingerprint of an order and its counts ``until`` a time, or None if the report could change unnoticed."""
    since = order.record.since - REACH_SECONDS
    is_expiring = order.record.since - AROUND_SECONDS < order.now - RETENTION_SECONDS
    has_open_incident = any(incident.closed_at is None for incident in order.incidents or ())
    # Time alone changes a report while its counts are still to come, its oldest records are being deleted for their
    # age, or one of its incidents is open.
    if order.now < until or is_expiring or has_open_incident:
        return None
    if order.config.counters_feed:  # bulk counters have no revision
        return None
    try:
        revisions = await fetch_revisions(order.config, since, until)
        async with open_collectors(order.config) as ledgers:
            exclusions = [each for each in await ledgers.excluded_times() if each.start < until]
    except FeedUnavailable:
        return None
    if None in revisions:
        return None

    record = order.record
    job_runs = {job: record.runs_between(job, order.period.start, order.period.end) for job in record.job_runs}
    of_engine = (order.incidents, _record_between(record, since, until), job_runs, _checked_by_others(order))
    return hashlib.sha256(msgspec.msgpack.encode((revisions, exclusions, of_engine, more_inputs))).digest()


def _record_between(record: UptimeRecord, since: float, until: float) -> tuple[object, ...]:
    """Return what the record says about a time: the failures in it, and the rest of the record cut down to it.

    A field that is not named here is included whole, so that a new field is never missing from the fingerprint.
    """
    watched = copy(record.watched)
    watched.keep(since, until)
    counted_until = {service: at for service, at in record.parts_counted_until.items() if at < until}
    windows = [window for window in record.windows if window.start < until]
    by_operators = [each for each in record.recorded_times if each.start < until]
    recorded: list[RecordedOutage | FailingTime] = [
        each for by_id in record.outages.values() for each in by_id.values()
    ]
    recorded += [each for by_id in record.failing_times.values() for each in by_id.values()]
    failures = [each for each in recorded if each.started_at < until and each.ended_at >= since]
    rest = structs.replace(
        record,
        watched=watched,
        windows=windows,
        recorded_times=by_operators,
        outages={},
        failing_times={},
        job_runs={},
        parts_counted_until=counted_until,
    )
    return failures, rest


def _checked_by_others(order: Order) -> list[str]:
    """Return the services that are not configured here but still have results. A report calls any others removed."""
    configured = order.config.inventory.services
    watched = order.record.watched.services
    return [name for name in watched if name not in configured and any(end >= order.now for _, end in watched[name])]
