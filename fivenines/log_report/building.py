"""Offer the sums of a log as a ledger, and compute the usual report from it (shell)."""

from collections.abc import Iterable, Sequence
from dataclasses import replace

import numpy as np

from cfa.config import CfaConfig
from cfa.reports.generating.order import Order
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from cfa.uptime.requests.runs import REACH_SECONDS
from collector.logs.interval_sums import IntervalSums, Sums
from collector.logs.slot_counts import slot_totals
from fivenines.log_report.record import GivenTime, given_downtime, record_of, watched_time
from fivenines.log_report.wording import ACCOUNTING, limits_of_figures, long_silences, origin
from fivenines_core.model.part_detail import PartDetail
from fivenines_core.model.spans import union
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.codec import UnobservedRow
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.interval import BAD_MINUTE_SHARE, interval_of
from fivenines_core.wire.part import Part
from fivenines_core.wire.progress import LostTime
from fivenines_core.wire.series import Series
from fivenines_core.wire.totals import Totals, key_of, merge_totals
from fivenines_core.wire.traffic import TrafficSource

DAYS_MAX = 366
"""Unless a period is given, older lines are left out. A single wrong date would otherwise make a report of decades."""


class LogLedger:
    """Answers a report's queries from the sums of a log, as the collector's ledger would. It has no latencies.

    ``parts`` has the name for each part number in ``sums``. ``source`` says whether the log stands for the service's
    clients or its servers. ``kept_share`` is the share of failures from which the ledger would keep slots.
    """

    def __init__(
        self,
        service: str,
        parts: Iterable[str],
        sums: IntervalSums,
        source: TrafficSource = "clients",
        kept_share: float = BAD_MINUTE_SHARE,
    ) -> None:
        series_source = Source.CUSTOMER if source == "clients" else Source.SERVER
        self._kept_share = kept_share
        self._sums = sums
        self._numbers = {part: number for number, part in enumerate(parts)}
        self._series = [
            Series(
                source=series_source,
                host="log",
                zone="",
                operation=OperationClass.CHECK,
                resource=str(Part(service, part)),
            )
            for part in self._numbers
        ]
        self._keys = {
            kind: tuple(key_of(kind, each) for each in self._series) for kind in ("tables", "cells", "checks")
        }

    async def totals(self, kind: str, start: float, end: float, parts: PartDetail = "all") -> Totals:
        """Return the sums of the intervals that begin in ``[start, end)``.

        ``kind`` selects how the ledger groups its counts; ``slots`` asks for the slots of intervals with failures.
        ``parts`` can ask for one sum for each part (``summed``), or only for the rows with failures or without a success
        (``failing``). Refused requests serve only to find the gaps of tenants, and are in ``all`` and ``failing``.
        """
        if kind != "slots" and kind not in self._keys:
            return Totals.empty(kind)
        sums = self._sums.between(start, end)
        if kind == "slots":
            failing_starts = sums.start[sums.failed > 0]
            return slot_totals(self._sums.slots_of(failing_starts), self._series, kept_share=self._kept_share)
        if parts == "summed" and len(sums.start):
            sums = _summed_by_part(sums)
        # A log has only three outcomes. The others are added last, so that their zeros need not be sorted and summed.
        rows = np.array([*sums, np.zeros_like(sums.start)])
        if parts == "all":
            rows = np.hstack([rows, self._refusals(start, end)])
        elif parts == "failing":
            rows = np.hstack([rows[:, sums.failed > 0], _without_a_success(self._refusals(start, end), sums)])
        return _with_all_outcomes(self._as_totals(kind, rows))

    def _refusals(self, start: float, end: float) -> Ints:
        return self._sums.refusals.rows(max(start, interval_of(self._sums.first_at)), end, self._numbers).T

    def _as_totals(self, kind: str, rows: Ints) -> Totals:
        """Add up some starts, numbers of parts, and good, failed and refused requests."""
        starts, parts, *counts = rows
        # Only the parts with requests get a key. ``key_of_parts`` maps a part's number to its index in ``keys``.
        has_requests = np.bincount(parts) > 0
        key_of_parts = has_requests.cumsum() - 1
        keys = tuple(self._keys[kind][number] for number in np.flatnonzero(has_requests))
        versions = np.ones_like(starts)  # every interval counts as sealed
        return merge_totals([Totals(kind, keys, key_of_parts[parts], starts, versions, np.array(counts))])

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:  # noqa: ARG002 -- a ledger's interface
        """Return nothing, since there are no probes."""
        return []

    async def excluded_times(self) -> list[LedgerExclusion]:
        """Return nothing, since nobody can have excluded any."""
        return []


def _without_a_success(refusals: Ints, sums: Sums) -> Ints:
    """Return the refusals of those intervals in which their part had no success."""
    starts, parts, *_ = refusals
    # A start and a part are packed into one number.
    part_count = max(parts.max(initial=0), sums.part.max(initial=0)) + 1
    with_success = (sums.start * part_count + sums.part)[sums.good > 0]
    return refusals[:, ~np.isin(starts * part_count + parts, with_success)]


def _summed_by_part(sums: Sums) -> Sums:
    """Return one row for each part, with the start of its first interval."""
    good = np.bincount(sums.part, sums.good).astype(np.int64)
    failed = np.bincount(sums.part, sums.failed).astype(np.int64)
    starts = np.full(len(good), sums.start.max())
    np.minimum.at(starts, sums.part, sums.start)
    parts = np.flatnonzero(good + failed)
    return Sums(starts[parts], parts, good[parts], failed[parts])


def _with_all_outcomes(totals: Totals) -> Totals:
    """Widen totals whose counts are only the good, the failed and the refused requests."""
    if not len(totals.start):
        return totals
    good, failed, refused = totals.counts
    counts = np.zeros((len(OUTCOMES), len(totals.start)), np.int64)
    counts[OUTCOMES.index(Outcome.SUCCESS)] = good
    counts[OUTCOMES.index(Outcome.SERVER_FAULT)] = failed
    counts[OUTCOMES.index(Outcome.CUSTOMER_FAULT)] = refused
    return replace(totals, counts=counts)


def covered_period(sums: IntervalSums, zone: str) -> Period:
    """Return the days from the first request to the last."""
    first_at = next(start for start in sums.starts() if start > sums.last_at - DAYS_MAX * DAY_SECONDS)
    return Period.covering(first_at, sums.last_at, zone)


def computed_as_of(period: Period, sums: IntervalSums, now: float) -> float:
    """Return the time that the computation of a period is to take as the present. For an old log, it is in the past."""
    # The computation drops records that are too old, but a log never expires. So stay as close to the period as
    # possible: no count after this time can change its figures.
    figures_final_at = period.end + REACH_SECONDS
    # The weeks since the log's last line would be taken for a silence, which ends a run of failures.
    day_after_log_and_period = max(period.end, sums.last_at) + DAY_SECONDS
    return min(now, figures_final_at, day_after_log_and_period)


async def build_report(
    config: CfaConfig,
    parts: Iterable[str],
    sums: IntervalSums,
    period: Period,
    now: float,
    *,
    lost: Sequence[LostTime] = (),
    given: Sequence[GivenTime] = (),
) -> Report:
    """Compute the report of the configuration's only service. ``given`` has the operator's own times."""
    (service,) = config.inventory.services
    (failure_rule,) = config.inventory.services[service].failure_rules.values()
    record = record_of(service, sums, lost, given)
    order = Order(config, config.default_report, period, computed_as_of(period, sums, now), record=record)
    report = await order.compute(LogLedger(service, parts, sums))
    span = (period.start, period.end)
    watched = union([*watched_time(sums), *given_downtime(given, span)])
    has_given_downtime = bool(given_downtime(given, span, [Part(service, line.part) for line in report.parts]))
    return replace(
        report,
        computed_at=now,
        from_logs=True,
        accounting=(f"{origin(has_given_downtime=has_given_downtime)} {failure_rule}", *ACCOUNTING),
        missing=(*long_silences(watched, period), *limits_of_figures(report)),
    )
