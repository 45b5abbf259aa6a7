"""Find the tables that have just begun to fail, and are likely to page within half a minute (pure).

A service that needs the store holds back its own page for them (:mod:`cfa.incidents.needs`). That page may be due
before the next tick, so the counts are read directly, without the statistical test.
"""

from collections.abc import Iterable

import numpy as np

from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.dynamodb.tables.alert import MAX_ROWS_SAMPLED, CounterAlert
from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.policy import FIVE_MINUTES, SUSTAINED_SECONDS
from cfa.statistics.count_policy import MIN_CONFIRMING_FAILURES, TICKET_SECONDS
from cfa.statistics.objective import jeffreys_interval
from cfa.statistics.windows import BAD, GOOD
from fivenines_core.model.resources import service_of

MIN_SUSPECT_RATIO = 0.01
"""A table that fails less than this does not bring down a service that retries."""


def newly_failing_tables(counter_set: CounterSet, alerts: Iterable[CounterAlert], at: float) -> set[str]:
    """Return the store's tables that fail now, except those whose open alert has had its chance to page."""
    judged = set()
    for alert in alerts:
        if alert.incident is not None or at - alert.since > TICKET_SECONDS:
            judged.update(counter_set.names_of(alert.rows))

    failing = set()
    for row in _rows_with_most_failures(counter_set):
        rows = np.array([row])
        if _is_failing(counter_set, rows, at):
            failing.update(counter_set.names_of(rows))
    return {table for table in failing - judged if service_of(table) is None}


def _rows_with_most_failures(counter_set: CounterSet) -> Rows:
    all_rows = slice(counter_set.tables.rows)
    failures = counter_set.tables.rings.window(FIVE_MINUTES, all_rows)[BAD] + counter_set.pending_totals(BAD)
    worst = np.argsort(-failures, kind="stable")[:MAX_ROWS_SAMPLED]
    return worst[failures[worst] > 0]


def _is_failing(counter_set: CounterSet, rows: Rows, at: float) -> bool:
    good = int(counter_set.pending_totals(GOOD)[rows].sum())
    bad = int(counter_set.pending_totals(BAD)[rows].sum())
    for start, slot_good, slot_bad in counter_set.tables.rings.recent_slots(FIVE_MINUTES, rows):
        if start >= at - SUSTAINED_SECONDS:
            good += slot_good
            bad += slot_bad
    if bad < MIN_CONFIRMING_FAILURES:
        return False
    ratio_low, _ = jeffreys_interval(bad, good + bad)
    return ratio_low >= max(MIN_SUSPECT_RATIO, counter_set.tables.allowed(rows))
