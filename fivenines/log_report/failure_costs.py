"""Estimate how a log's downtime is shared among its failures (pure). No uptime or credit comes from this."""

import numpy as np

from cfa.reports.model.failing_kinds import FailingKind
from cfa.reports.model.period import Period
from collector.ledger.grouping import firsts_of_runs
from fivenines.log_report.counted_log import CountedLog
from fivenines.log_report.kind_tally import KindTally
from fivenines_core.model.spans import length
from fivenines_core.wire.interval import INTERVAL_SECONDS

LONE_FAILURE_SECONDS = 30.0
"""About the most that a failure costs outside a run."""


def failing_kinds(log: CountedLog, tally: KindTally, period: Period) -> list[FailingKind]:
    """Return the kinds of request with most of the whole service's downtime in a period.

    A failure costs its share of its interval. In a run without any success, it also costs the silence that follows.
    """
    sums = log.sums.between(period.start, period.end)
    firsts = firsts_of_runs(sums.start)
    starts = sums.start[firsts]
    good = np.add.reduceat(sums.good, firsts)
    failed = np.add.reduceat(sums.failed, firsts)
    requests = good + failed

    costs = np.minimum(INTERVAL_SECONDS / requests, LONE_FAILURE_SECONDS)
    # These intervals have no success, and neither has the next one with a request.
    in_run = np.flatnonzero((good[:-1] == 0) & (good[1:] == 0))
    costs[in_run] = np.diff(starts)[in_run] / requests[in_run]

    downtime_seconds = float(costs @ failed) + length(log.downtime_in(period))
    return tally.worst(dict(zip(starts.tolist(), costs.tolist(), strict=True)), downtime_seconds)
