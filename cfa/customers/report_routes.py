"""The HTTP endpoint that shows one customer's report, as a draft or as it was sent (shell)."""

import asyncio
from importlib.util import find_spec

from aiohttp import web

from cfa.customers.documents import unpack
from cfa.customers.files import ReportFiles
from cfa.customers.naming import file_name
from cfa.customers.releasing import next_document
from cfa.customers.routes import CustomersApi
from cfa.customers.sent import ReportKey, SentReports
from cfa.reports.model.period import Period
from cfa.reports.publishing.edition import media_type
from fivenines_core.io.responses import RequestRejected

PROOF_FORMATS = ("xlsx", "csv")
FORMATS = ("html", "pdf", "json", *PROOF_FORMATS)
MAX_REQUESTS = 16
"""Reports are rendered one at a time, so further readers would wait too long."""


class ReportRoutes:
    """The handler for ``/v1/customers/report``. The application's middleware has already checked access."""

    def __init__(self, api: CustomersApi, sent: SentReports, files: ReportFiles) -> None:
        self._api = api
        self._sent = sent
        self._files = files
        self._requests = asyncio.Semaphore(MAX_REQUESTS)

    async def get(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/customers/report?customer=&period=&format=&version=``."""
        customer = request.query.get("customer")
        if not customer:
            raise RequestRejected(400, "bad_value", "name a customer with customer=NAME")
        file_format = request.query.get("format", "html")
        if file_format not in FORMATS:
            raise RequestRejected(400, "bad_value", "format must be html, pdf, json, xlsx or csv")
        period = self._api.period(request.query.get("period"))
        if self._requests.locked():
            raise RequestRejected(503, "busy", "other reports are being made; try again in a moment")
        try:
            async with self._requests:
                if version := request.query.get("version"):
                    return await self._as_sent(self._key(customer, period, version), file_format)
                return await self._current(customer, period, file_format)
        except OSError as error:
            raise RequestRejected(502, "not_rendered", f"the report cannot be made: {error}") from error

    def _key(self, customer: str, period: Period, version: str) -> ReportKey:
        try:
            key = ReportKey(customer, period.name, int(version))
        except ValueError:
            raise RequestRejected(400, "bad_value", "version must be a number such as 1") from None
        if self._sent.get(key) is None:
            detail = f"{customer!r} has not been sent a version {key.version} for {period.name}"
            raise RequestRejected(404, "unknown_version", detail)
        return key

    async def _current(self, customer: str, period: Period, file_format: str) -> web.Response:
        """Return the latest sent report if its figures still hold, and otherwise the one that would be sent now."""
        computed = await self._api.drafts(period)
        has_left = all(draft.row.name != customer for draft in computed.drafts)
        if has_left and (versions := self._sent.versions(customer, period.name)):
            return await self._as_sent(ReportKey(customer, period.name, versions[-1].version), file_format)
        (draft,) = self._api.only([customer], computed, period).drafts
        if draft.row.sent and draft.row.state not in ("running", "changed"):
            return await self._as_sent(ReportKey(customer, draft.row.period, draft.row.sent[-1].version), file_format)
        return await self._rendered(next_document(draft), file_format)

    async def _as_sent(self, key: ReportKey, file_format: str) -> web.Response:
        edition, folder = await self._files.edition(key)
        for name in edition.files:
            if name.endswith(f".{file_format}"):
                return _response(name, await asyncio.to_thread((folder / name).read_bytes))
        return await self._rendered(await self._sent.document(key), file_format)

    async def _rendered(self, document: bytes, file_format: str) -> web.Response:
        if file_format == "pdf" and find_spec("weasyprint") is None:
            detail = "PDF needs WeasyPrint on the alarm engine's machine: python -m pip install 'weasyprint>=66'"
            raise RequestRejected(501, "no_pdf", detail)
        report = await asyncio.to_thread(unpack, document)
        if file_format in PROOF_FORMATS and not report.proof:
            detail = "this version was sent without a workbook: ask for html, pdf or json"
            raise RequestRejected(404, "no_workbook", detail)
        body = await self._files.render(document, file_format)
        return _response(file_name(report, file_format), body)


def _response(name: str, body: bytes) -> web.Response:
    disposition = "attachment" if name.endswith(PROOF_FORMATS) else "inline"
    headers = {"Content-Disposition": f'{disposition}; filename="{name}"'}
    charset = "utf-8" if name.endswith((".html", ".csv")) else None
    return web.Response(body=body, content_type=media_type(name), charset=charset, headers=headers)
