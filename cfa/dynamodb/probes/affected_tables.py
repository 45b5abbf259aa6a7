"""Decide when a fault that probes have located pages in place of the tables that suffer from it (pure).

A version that fails a fifth of one router's writes costs the region little, so its probes give only a ticket at first.
But each busy table loses 3 % of its writes, and calls for a page. The tables know that the fault cannot wait, and the
probes know where it is. So a table's page waits while probes fail about as often, and their ticket pages instead. That
page then mutes the tables, as any other does (:mod:`cfa.dynamodb.tables.causes`).
"""

from collections.abc import Iterable

import numpy as np

from cfa.config.policy import KINDS, SETTLED_SECONDS, WRONG_ANSWERS_PAGE
from cfa.dynamodb.probes.alert import ProbeAlert, ProbeShare
from cfa.dynamodb.probes.context import EvaluationContext
from cfa.dynamodb.probes.scan import scope_mask
from cfa.dynamodb.tables.causes import as_cause
from cfa.incidents.counter_inputs import MAX_RATIO_FACTOR
from cfa.incidents.incident import Incident
from cfa.statistics.attempts import Rows
from cfa.statistics.cube import SIDES, Cube
from fivenines_core.model.resources import service_of

TABLES_AFFECTED = "evidence_and_tables_affected"
"""The reason of such a page."""
RECENT_SECONDS = 30.0
"""The probes of this time show how a fault stands now."""
WORSE_FACTOR = 3.0


def may_be_located(tables: Incident, cube: Cube, rows: Rows) -> bool:
    """Return whether the probes in ``rows`` fail often enough that they may yet explain the incident ``tables``.

    That incident comes from the request counts of tables. Only probes of the same database and operations count.
    """
    owners = _owners(tables)
    since_start = rows.compress((rows["at"] >= tables.first_failure_at) & ~rows["confirm"])
    is_comparable = np.array(
        [service_of(path.resource) in owners and SIDES[path.side] in tables.operations for path in cube.paths], np.bool_
    )
    comparable = since_start.compress(is_comparable.take(since_start["place"]))
    share = _share(comparable, among=comparable)
    return share.failures > 0 and tables.evidence.share_low <= MAX_RATIO_FACTOR * share.high


def explains_any(alert: ProbeAlert, waiting: Iterable[Incident], at: float) -> bool:
    """Return whether an alert still fails, and its page would mute one of the ``waiting`` incidents of tables."""
    ticket = alert.incident
    is_failing = at - alert.tally.last_failure_received < RECENT_SECONDS
    if ticket is None or not is_failing or not KINDS[alert.kind].pages:
        return False
    # Another database's fault says nothing about these tables, and its page would go to other people.
    return any(_owners(tables) <= _owners(ticket) and as_cause(ticket).explains(tables) for tables in waiting)


def recent_share(alert: ProbeAlert, context: EvaluationContext) -> ProbeShare:
    """Return the alert's recent failures among all scheduled probes. It grows when the fault deepens or spreads."""
    rows = context.rows
    since = max(context.at - RECENT_SECONDS, alert.tally.first_failure_at)
    # Failures are reported before the successes of the same second, so the newest results are left out.
    is_recent = (rows["at"] >= since) & (rows["at"] < context.at - SETTLED_SECONDS)
    recent = rows.compress(is_recent & ~rows["confirm"])
    in_scope = recent.compress(scope_mask(context.cube, recent["place"], alert.node, alert.connection, alert.side))
    return _share(in_scope, among=recent)


def has_got_worse(alert: ProbeAlert, context: EvaluationContext) -> bool:
    """Return whether an alert that has paged for tables is now surely much worse than that page said.

    Its page came early, and must not use up the page that the probes would have sent for a real outage.
    """
    paged = alert.share_paged_for_tables
    if paged is None:
        return False
    if alert.tally.wrong >= WRONG_ANSWERS_PAGE:
        return True
    now = recent_share(alert, context)
    return now.low > paged.high and now.ratio >= WORSE_FACTOR * paged.ratio


def _share(rows: Rows, *, among: Rows) -> ProbeShare:
    """Return the failures in ``rows`` as a share of all attempts in ``among``."""
    return ProbeShare(failures=int(rows["bad"].sum()), attempts=int(among["good"].sum() + among["bad"].sum()))


def _owners(incident: Incident) -> set[str | None]:
    """Return the ``dynamodb:`` services whose tables fail in an incident, and None for the store's."""
    return {service_of(table) for table in incident.blast_radius.resources}
