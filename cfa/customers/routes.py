"""HTTP endpoints that list the customers, and send or cancel their reports (shell)."""

import asyncio
from collections.abc import Callable, Sequence

from aiohttp import web

from cfa.api.operators import parse_body
from cfa.config import CfaConfig
from cfa.customers.closing import Closing
from cfa.customers.desk import Desk
from cfa.customers.drafts import Computed
from cfa.customers.releasing import digest_of
from cfa.customers.sent import SentReport
from cfa.feeds.port import FeedUnavailable
from cfa.incidents.actions import MAX_AUTHOR_CHARACTERS
from cfa.reports.contracts.periods import periods_for
from cfa.reports.generating.job_process import ReportFailed
from cfa.reports.model.period import Period
from cfa.state.file import NotStoredError
from cfa.uptime.terms import TermsHistory
from fivenines_core.io.responses import RequestRejected, json_response, rejecting_bad_values
from fivenines_core.wire.api_customers import SENDABLE, CustomerList, SendBody

BRIEF_WAIT_SECONDS = 2.0


class CustomersApi:
    """Handlers for ``/v1/customers``. The application's middleware has already checked access."""

    def __init__(
        self, config: CfaConfig, history: TermsHistory, desk: Desk, closing: Closing, clock: Callable[[], float]
    ) -> None:
        self._config = config
        self._history = history
        self._desk = desk
        self._closing = closing
        self._clock = clock

    async def list_customers(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/customers?period=``. With ``wait=false``, the response is 202 while the figures are computed."""
        period = self.period(request.query.get("period"))
        try:
            async with asyncio.timeout(BRIEF_WAIT_SECONDS if request.query.get("wait") == "false" else None):
                computed = await self.drafts(period)
        except TimeoutError:
            return json_response({"period": period.name, "computing": True}, 202)
        rows = tuple(draft.row for draft in computed.drafts)
        services = {line.about.service for row in rows for line in row.single_lines}
        customers = CustomerList(
            period=period.name,
            time_zone=period.zone,
            computed_at=computed.at,
            customers=rows,
            digest=digest_of(rows),
            drafts=self._closing.waiting_drafts(),
            has_mail_server=self._config.customer_mail_server is not None,
            reading_past=tuple(sorted(computed.reading_past & services)),
            cannot_store=self._desk.storage_problem,
            unstored_counts=computed.unstored.problem,
        )
        return json_response(customers)

    async def send(self, request: web.Request) -> web.Response:
        """Serve ``POST /v1/customers/send``. The reports are stored before the response, and mailed after it."""
        body = await _body_with_author(request)
        if self._config.customer_mail_server is None:
            raise RequestRejected(
                409, "no_mail_server", "there is no mail server; add customer_mail to the configuration"
            )
        period = self.period(body.period)
        computed = await self.drafts(period)
        if body.digest not in (None, digest_of(draft.row for draft in computed.drafts)):
            raise RequestRejected(409, "changed", "figures or addresses have changed; look at the list again")
        try:
            if body.customers:
                result = await self._desk.release(self.only(body.customers, computed, period), lambda _: True, body.by)
            else:
                result = await self._desk.release(computed, lambda row: row.state in SENDABLE, body.by)
        except NotStoredError as error:
            raise RequestRejected(503, "cannot_store", str(error)) from error
        return json_response(result)

    async def cancel(self, request: web.Request) -> web.Response:
        """Serve ``POST /v1/customers/cancel``. The ``digest`` is ignored, because a changed figure is a reason to cancel."""
        body = await _body_with_author(request)
        period = self.period(body.period)
        contracts = periods_for(self._config.customers, self._history, period, self._clock())
        own_periods = {contract.customer.name: contract.period.name for contract in contracts}
        names = set(body.customers)
        for name in body.customers:
            if name not in own_periods and not self._desk.has_released(name, period.name):
                raise _unknown_customer(name, period)

        def is_wanted(report: SentReport) -> bool:
            is_of_period = report.period in (period.name, own_periods.get(report.customer))
            return is_of_period and (not names or report.customer in names)

        return json_response(await self._desk.cancel(is_wanted, body.by))

    def period(self, typed: str | None) -> Period:
        """Return the named period, or else the running month. Raises :class:`RequestRejected`."""
        zone = self._config.report_zone
        with rejecting_bad_values(400):
            period = Period.of_calendar(typed, zone) if typed else Period.containing(self._clock(), "month", zone)
        zones = {zone, *(customer.sla.time_zone or zone for customer in self._config.customers)}
        if all(period.in_zone(each).start > self._clock() for each in zones):
            raise RequestRejected(400, "bad_value", f"{period.name} has not begun")
        return period

    async def drafts(self, period: Period) -> Computed:
        """Return a period's drafts. Raises :class:`RequestRejected`."""
        try:
            return await self._desk.drafts(period)
        except (FeedUnavailable, ReportFailed) as error:
            raise RequestRejected(502, "not_computed", f"the figures cannot be computed: {error}") from error

    def only(self, names: Sequence[str], computed: Computed, period: Period) -> Computed:
        """Return the drafts of these customers. Raises :class:`RequestRejected` if one has none."""
        by_name = {draft.row.name: draft for draft in computed.drafts}
        for name in names:
            if name not in by_name:
                raise _unknown_customer(name, period)
        return computed._replace(drafts=[by_name[name] for name in dict.fromkeys(names)])


async def _body_with_author(request: web.Request) -> SendBody:
    body: SendBody = await parse_body(request, SendBody)
    if not body.by.strip() or not body.by.isprintable() or len(body.by) > MAX_AUTHOR_CHARACTERS:
        raise RequestRejected(422, "bad_value", f"by must be a name of up to {MAX_AUTHOR_CHARACTERS} characters")
    return body


def _unknown_customer(name: str, period: Period) -> RequestRejected:
    return RequestRejected(404, "unknown_customer", f"there is no customer {name!r} in {period.name}")
