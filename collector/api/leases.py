"""The HTTP endpoint at which redundant alarm engines acquire the lease to send notifications (shell).

``POST /v1/lease`` ``{"name", "holder", "seconds", "epoch"}`` → ``{"granted", "holder", "epoch", "seconds"}``. A request
with ``"seconds": 0`` releases the lease. The epoch is a number that grows with each new holder.

Alarm engines that have only the read token share a secret key, and send it in the header ``Lease-Key`` so that other
readers cannot take their lease. The rules are in :mod:`collector.api.lease`.
"""

import time
from collections.abc import Callable
from typing import Annotated

import msgspec
from aiohttp import web

from collector.api.http import read_json
from collector.api.lease import LEASE_SECONDS_MAX, WRITER, Claim, Leases
from fivenines_core.io.responses import json_response

PATH = "/v1/lease"
_NAME = Annotated[str, msgspec.Meta(min_length=1, max_length=128)]


class LeaseRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The body of ``POST /v1/lease``."""

    name: _NAME
    holder: _NAME
    seconds: Annotated[float, msgspec.Meta(ge=0, le=LEASE_SECONDS_MAX)]
    epoch: Annotated[int, msgspec.Meta(ge=0)] = 0


class LeaseApi:
    """The lease handler; the application's middleware has already authenticated the caller."""

    def __init__(
        self, leases: Leases | None = None, may_write: Callable[[web.Request], bool] = lambda _: False
    ) -> None:
        self._may_write = may_write
        self._leases = leases or Leases(time.monotonic())

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register ``POST /v1/lease``."""
        router.add_post(PATH, self.post_lease)

    async def post_lease(self, request: web.Request) -> web.Response:
        """Handle ``POST /v1/lease``: acquire, renew or release a lease."""
        body = await read_json(request, LeaseRequest)
        now = time.monotonic()
        claim = WRITER if self._may_write(request) else Claim(may_write=False, key=request.headers.get("Lease-Key", ""))
        if not body.seconds:
            self._leases.release(body.name, body.holder, now, claim)
            return json_response({"granted": False, "holder": "", "epoch": 0, "seconds": 0.0})
        grant = self._leases.acquire(
            body.name, body.holder, seconds=body.seconds, epoch=body.epoch, at=now, wall=time.time(), claim=claim
        )
        return json_response(grant)
