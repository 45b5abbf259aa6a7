"""Simulate the customers (tenants) of the demo's shop: call it through its load balancer, and count the results (shell)."""

import asyncio
import itertools

import aiohttp
from aiohttp import web

from fivenines.practice.demo.shop.counter import RequestCounter
from fivenines.practice.demo.shop.names import BALANCERS, TENANTS


class Customers:
    """A client application that sends every tenant's requests, and serves its counts as Prometheus metrics."""

    def __init__(self, session: aiohttp.ClientSession, shop_url: str) -> None:
        self._session = session
        self._url = f"{shop_url}/products"
        self._balancers = itertools.cycle(BALANCERS)
        self._counter = RequestCounter("app_requests_total", "balancer", "outcome")
        for tenant, balancer in itertools.product(TENANTS, BALANCERS):
            self._counter.declare(tenant, balancer, "ok")

    def routes(self) -> list[web.RouteDef]:
        """Return the route of the app's metrics."""
        return [web.get("/app/metrics", self._counter.metrics)]

    async def run(self) -> None:
        """Browse the shop until cancelled."""
        while True:
            await asyncio.gather(self.browse(), asyncio.sleep(1.0))

    async def browse(self) -> None:
        """Send one second's requests. Sent together, they cost less CPU than if each woke the process."""
        tenants = [tenant for tenant, requests in TENANTS.items() for _ in range(requests)]
        await asyncio.gather(*(self._request(tenant, next(self._balancers)) for tenant in tenants))

    async def _request(self, tenant: str, balancer: str) -> None:
        is_served = await self._is_served(tenant, balancer)
        self._counter.count(tenant, balancer, "ok" if is_served else "failed")

    async def _is_served(self, tenant: str, balancer: str) -> bool:
        try:
            async with self._session.get(self._url, params={"tenant": tenant, "balancer": balancer}) as response:
                await response.read()
                return response.ok
        except aiohttp.ClientError, OSError:
            return False
