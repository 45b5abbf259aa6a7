"""Give the open incidents of the two counter detectors of snapshots up to version 7 to today's one (pure)."""

from collections.abc import Iterable

import numpy as np

from cfa.dynamodb.tables.alert import CounterAlert
from cfa.dynamodb.tables.layout import row_of
from cfa.dynamodb.tables.request_failures import RequestFailureDetector
from cfa.dynamodb.tables.table_index import VANTAGES
from cfa.incidents.incident import Incident
from cfa.statistics.cube import SIDES
from fivenines_core.wire.categories import Source


def adopt_counter_incident(
    detector: RequestFailureDetector, incident: Incident, vantage: Source, tables: Iterable[str]
) -> None:
    """Take over an open incident that another detector opened.

    If the incident's scope names no table, it becomes a service-wide alert about all ``tables``.
    """
    vantage_index = VANTAGES.index(vantage)
    scope_table = incident.scope.get("table")
    failing_tables = [scope_table] if scope_table else tables
    subjects = [detector.counter_set.table_index.register(vantage_index, table) for table in failing_tables]
    detector.counter_set.reserve()
    evidence = incident.evidence
    alert = CounterAlert(
        vantage=vantage_index,
        kind="table" if scope_table else "service",
        scope=incident.scope,
        rows=np.array([row_of(each, SIDES.index(side)) for each in sorted(subjects) for side in incident.operations]),
        since=incident.first_failure_at,
        good=evidence.attempts - evidence.failures,
        bad=evidence.failures,
        requested_at=incident.opened_at,
        incident=incident,
    )
    detector.alerts.open.append(alert)
