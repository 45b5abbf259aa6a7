"""The HTTP endpoint that serves the list of customers as a spreadsheet (shell)."""

import asyncio

from aiohttp import web

from cfa.customers.export import CONTENT_TYPES, export
from cfa.customers.routes import CustomersApi
from fivenines_core.io.responses import RequestRejected


async def export_customers(customers: CustomersApi, request: web.Request) -> web.Response:
    """Serve ``GET /v1/customers/export?period=&format=csv|xlsx``."""
    file_format = request.query.get("format", "csv")
    if file_format not in CONTENT_TYPES:
        raise RequestRejected(400, "bad_value", "format must be csv or xlsx")
    period = customers.period(request.query.get("period"))
    computed = await customers.drafts(period)
    content = await asyncio.to_thread(export, [draft.row for draft in computed.drafts], file_format)
    headers = {"Content-Disposition": f'attachment; filename="customers-{period.name}.{file_format}"'}
    return web.Response(body=content, content_type=CONTENT_TYPES[file_format], headers=headers)
