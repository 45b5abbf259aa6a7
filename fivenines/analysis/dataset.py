"""The data frames of one installation (shell)."""

import asyncio
import datetime as dt
import time
from collections.abc import Callable, Coroutine, Sequence
from concurrent.futures import ThreadPoolExecutor
from math import ceil
from typing import Any

import pandas as pd

from cfa.config import CfaConfig
from cfa.reports.contracts.periods import periods_for
from cfa.reports.generating.build import ReportTerms
from cfa.reports.generating.compute import read_days
from cfa.reports.generating.customers import CustomerFigures, record_for_contracts
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from cfa.services.part_reading import read_part_counts
from cfa.services.reading import read_shares
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.part_calculator import PartUptime, divided_services, part_uptimes
from cfa.uptime.terms import TermsHistory
from fivenines.analysis.frames import CountFrames, outage_frame
from fivenines.analysis.uptime_frames import (
    customer_frame,
    downtime_frame,
    part_frame,
    proof_frame,
    steps_of,
    uptime_frame,
)
from fivenines.clients.records import Records
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.late_counts import MAX_UNREAD_SECONDS
from fivenines_core.model.spans import Span
from fivenines_core.wire.api_customers import CustomerRow
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of

Time = str | float | dt.date


class Dataset:
    """The uptime, counts and incidents of an installation. Each call reads them afresh, and changes nothing.

    Most methods take either a ``period`` (``2026-W47``, ``2026-11`` or ``2026-11-16``) or ``start`` and ``end``; the
    default is the last 30 days. Periods and times without an offset are in :attr:`time_zone`.

    ``by`` names one or more of ``service``, ``check``, ``location`` and ``table``. Counts also have the column
    ``source``, which says who counted: rows of different sources describe the same service, so never add them up.

    Methods raise ``ValueError`` for a wrong argument, and ``OSError`` if the data cannot be read.
    """

    def __init__(self, records: Records, clock: Callable[[], float] = time.time) -> None:
        self._records, self._clock = records, clock
        self.time_zone = records.config.report_zone

    def uptime(
        self, period: str | None = None, *, start: Time | None = None, end: Time | None = None, every: str | None = None
    ) -> pd.DataFrame:
        """Return each service's uptime, downtime and budget, for the whole time or ``every`` day, week or month."""
        span = self._exact_span(period, start, end)
        steps = self._begun_steps(span, every)
        calculator = _run(self._read_calculator(*span))
        objectives = {step: ReportTerms.of(self._config_during(step, calculator)).objective_of for step in steps}
        return uptime_frame(calculator, objectives, self.time_zone)

    def parts(
        self, period: str | None = None, *, start: Time | None = None, end: Time | None = None, every: str | None = None
    ) -> pd.DataFrame:
        """Return the figures of :meth:`uptime` for each tenant or route that had requests, worst first by service."""
        span = self._exact_span(period, start, end)
        steps = self._begun_steps(span, every)
        return part_frame(_run(self._read_parts(span, steps)), self.time_zone)

    def customers(self, month: str | None = None) -> pd.DataFrame:
        """Return the uptime and the credit for each service of each customer, the worst customer first.

        ``month`` may also be a week, a quarter or a year. The default is the running month.
        """
        return customer_frame(_run(self._read_customers(self._month(month))), self.time_zone)

    def proof(self, customer: str, month: str | None = None) -> pd.DataFrame:
        """Return a customer's intervals with a failure, which add up to their downtime in :meth:`customers`.

        Its times are in the contract's time zone.
        """
        return proof_frame(_run(self._read_report(customer, self._month(month))))

    def downtime(
        self, period: str | None = None, *, start: Time | None = None, end: Time | None = None
    ) -> pd.DataFrame:
        """Return a row for each outage, blip and recorded downtime. They add up to the downtime in :meth:`uptime`."""
        span = self._exact_span(period, start, end)
        return downtime_frame(_run(self._read_calculator(*span)), *span, self.time_zone)

    def intervals(
        self,
        period: str | None = None,
        *,
        start: Time | None = None,
        end: Time | None = None,
        by: str | Sequence[str] = "service",
    ) -> pd.DataFrame:
        """Return the ``good`` and ``bad`` requests of each finished five-minute interval that has data."""
        return self.availability(period, start=start, end=end, by=by, every="5min")

    def availability(
        self,
        period: str | None = None,
        *,
        start: Time | None = None,
        end: Time | None = None,
        by: str | Sequence[str] = "service",
        every: str | None = None,
    ) -> pd.DataFrame:
        """Return ``good``, ``bad``, ``requests`` and ``availability``, counted exactly as in the report.

        ``every`` is ``5min``, ``hour``, ``day``, ``week`` or ``month``, and adds the column ``start``. Without it there
        is one row for the whole time.
        """
        span = self._span(period, start, end)
        frames = CountFrames(span.starts_until(self._clock()), span.zone, by, every, self._records.config.inventory)
        _run(self._fill(frames))
        return frames.build()

    def incidents(
        self, period: str | None = None, *, start: Time | None = None, end: Time | None = None
    ) -> pd.DataFrame:
        """Return a row for each service of each incident and blip, and one more for each time that it reopened."""
        span = self._span(period, start, end)
        return outage_frame(_run(self._records.read_incidents(span.start, span.end)), span)

    def _begun_steps(self, span: Span, every: str | None) -> list[Span]:
        """Split a time into days, weeks or months, and leave out those that lie in the future."""
        return [(start, end) for start, end in steps_of(*span, every, self.time_zone) if start <= self._clock()]

    def _config_during(self, step: Span, calculator: UptimeCalculator) -> CfaConfig:
        """Return the configuration with the inventory and the objectives of a step."""
        history = TermsHistory(calculator.record.terms, calculator.inventory.renames)
        return history.config_during(self._records.config, *step)

    def _month(self, month: str | None) -> Period:
        now = self._clock()
        period = Period.of_calendar(month, self.time_zone) if month else Period.containing(now, "month", self.time_zone)
        if period.start > now:
            raise ValueError(f"{period.name} has not begun")
        return period

    async def _read_figures(self, period: Period) -> CustomerFigures:
        config = self._records.config
        now = self._clock()
        record = await record_for_contracts(
            config, period, lambda since: self._records.read_record(since - MAX_UNREAD_SECONDS, now)
        )
        return CustomerFigures(config, record, now)

    async def _read_customers(self, period: Period) -> list[CustomerRow]:
        figures = await self._read_figures(period)
        async with self._records.open_ledger() as ledger:
            return await figures.rows(ledger, period)

    async def _read_report(self, customer: str, period: Period) -> Report:
        figures = await self._read_figures(period)
        of_all = periods_for(figures.config.customers, figures.history, period, figures.now)
        contracts = [each for each in of_all if each.customer.name == customer]
        if not contracts:
            raise ValueError(
                f"no customer {customer!r} has a contract in {period.name}: customers() lists those who do"
            )
        async with self._records.open_ledger() as ledger:
            (report,) = [report async for _, report in figures.reports(ledger, contracts)]
        return report

    async def _read_calculator(self, start: float, end: float) -> UptimeCalculator:
        """Read the services' timelines of uptime, from the alarm engine's record of outages and the ledger's counts."""
        now = self._clock()
        first = interval_of(start)
        end_of_running_interval = interval_of(now) + INTERVAL_SECONDS
        stop = max(first, min(_rounded_up(end), end_of_running_interval))
        # The first interval may hold the late counts of an earlier outage.
        record = await self._records.read_record(first - MAX_UNREAD_SECONDS, now)
        present = self._records.config.inventory
        inventory = TermsHistory(record.terms, present.renames).inventory_during(present, start, end)
        async with self._records.open_ledger((first, stop)) as ledger:
            calculator = UptimeCalculator(inventory, record, now, await ledger.excluded_times())
            await read_shares(calculator, ledger, first, stop)
        return calculator

    async def _read_parts(self, span: Span, steps: list[Span]) -> dict[float, list[PartUptime]]:
        """Return the figures of the parts in each step, by the step's start."""
        calculator = await self._read_calculator(*span)
        by_start = {}
        async with self._records.open_ledger((interval_of(span[0]), ceil(span[1]))) as ledger:
            for start, end in steps:
                inventory = self._config_during((start, end), calculator).inventory
                if inventory != calculator.inventory:  # other settings held in this step; the counts are reused
                    calculator = UptimeCalculator(
                        inventory, calculator.record, calculator.at, await ledger.excluded_times(), calculator.shares
                    )
                services = divided_services(inventory)
                counts = await read_part_counts(ledger, calculator, services, start, min(end, calculator.at))
                by_start[start] = list(part_uptimes(calculator, counts, (start, end)))
        return by_start

    async def _fill(self, frames: CountFrames) -> None:
        async with self._records.open_ledger((frames.starts.start, frames.starts.stop)) as ledger:
            async for totals in read_days(
                ledger, frames.kind, frames.starts.start, frames.starts.stop, parts=frames.parts
            ):
                frames.add(totals)
        # The bulk counters come summed by table over the whole time, so they fit only a frame without steps.
        if frames.is_report_totals and (counters := await self._records.read_counters(frames.starts)):
            frames.add(counters)

    def _span(self, period: str | None, start: Time | None, end: Time | None) -> Period:
        """Return the time of :meth:`_exact_span`, widened to whole five-minute intervals."""
        first, last = self._exact_span(period, start, end)
        return Period("", interval_of(first), _rounded_up(last), self.time_zone)

    def _exact_span(self, period: str | None, start: Time | None, end: Time | None) -> Span:
        if period is not None:
            if start is not None or end is not None:
                raise ValueError("give a period, or start and end, but not both")
            parsed = Period.parse(period, self.time_zone)
            return parsed.start, parsed.end
        last = ceil(self._clock()) if end is None else self._parse_time(end)
        first = last - BUDGET_SECONDS if start is None else self._parse_time(start)
        if first >= last:
            raise ValueError(f"start ({start}) must be before end ({end or 'now'})")
        return first, last

    def _parse_time(self, value: Time) -> float:
        if isinstance(value, int | float):
            return value
        moment = pd.Timestamp(value)
        if not moment.tzinfo:
            # When the clocks change, a repeated local time is read as summer time, and a skipped one moves forward.
            moment = moment.tz_localize(self.time_zone, ambiguous=True, nonexistent="shift_forward")
        return moment.timestamp()


def _rounded_up(end: float) -> int:
    """Return the end of the last five-minute interval that a time up to ``end`` touches."""
    # ``end`` is exclusive. Taking off a millisecond keeps an end on a boundary from adding another interval.
    return interval_of(end - 1e-3) + INTERVAL_SECONDS


def _run[T](work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine to its end. In a notebook a loop is running already, so that takes another thread."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        pass
    else:
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(asyncio.run, work).result()
    return asyncio.run(work)
