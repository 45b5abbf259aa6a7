"""Serve ``GET /v1/budgets``: the accounts of many services at once, without the rest of their rows (shell)."""

import asyncio
import contextlib
from itertools import batched
from math import inf

from aiohttp import web

from cfa.api.service_routes import ServicesApi, chosen_services
from cfa.feeds.port import FeedUnavailable
from fivenines_core.io.responses import RequestRejected, json_response
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.similar_names import similar_names
from fivenines_core.wire.api_accounts import Budgets, ServiceBudgets

READ_SECONDS = 20.0
"""A pipeline would rather wait for the ledger than be given old figures. What is not read by then is not measured."""
SERVICES_AT_ONCE = 50


async def list_budgets(services: ServicesApi, inventory: Inventory, request: web.Request) -> web.Response:
    """Answer for the services that are named, or else for all, within the ``team`` and the ``group``."""
    chosen = chosen_services(request, inventory)
    with contextlib.suppress(FeedUnavailable, TimeoutError):
        async with asyncio.timeout(READ_SECONDS):
            await services.uptime.read_ledger()
    board = await services.board()
    numbers = {board.names[number]: number for number in board.order}
    names = [inventory.renames.name(name) for name in request.query.getall("service", ())] or list(numbers)
    if unknown := next((name for name in names if name not in numbers), None):
        hint = "".join(f"; did you mean {name}?" for name in similar_names(unknown, numbers)[:1])
        raise RequestRejected(404, "not_found", f"no service {unknown}{hint}")
    names = [name for name in dict.fromkeys(names) if chosen is None or name in chosen]

    jobs = {name for name, service in inventory.services.items() if not service.is_measured}
    listed = []
    for batch in batched((name for name in names if name not in jobs), SERVICES_AT_ONCE, strict=False):
        listed += [
            ServiceBudgets(name=name, title=inventory.title_of(name), accounts=board.accounts(numbers[name]))
            for name in batch
        ]
        await asyncio.sleep(0)  # the alarm engine shares this event loop
    listed.sort(key=lambda service: (_least_left(service), service.name))
    skipped = sorted(jobs.intersection(names))
    return json_response(Budgets(at=board.at, time_zone=inventory.time_zone, services=listed, jobs=skipped))


def _least_left(service: ServiceBudgets) -> float:
    shares = (account.share_left for account in service.accounts.values())
    return min((share for share in shares if share is not None), default=inf)
