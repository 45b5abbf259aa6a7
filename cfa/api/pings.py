"""Serve ``POST /v1/ping``, to which the console forwards the pings of jobs (shell).

A job's token is the only credential, so the route needs neither the read token nor the operator's.
"""

import asyncio
import hmac
import logging
from collections.abc import Mapping

import msgspec
from aiohttp import web

from cfa.api.ping_tokens import token_digest
from cfa.config.jobs import JobSettings
from cfa.engine.pings import PingQueue
from fivenines_core.io.responses import RequestRejected, json_body, json_response
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.secret_digest import secret_digest
from fivenines_core.wire.ping import PING_PATH, PingRequest

logger = logging.getLogger("cfa.api")

STORE_SECONDS = 5.0
MAX_OUTPUT_CHARS = 300


class PingApi:
    """The route's handler."""

    def __init__(self, jobs: Mapping[str, JobSettings], queue: PingQueue) -> None:
        self._jobs, self._queue = jobs, queue
        self._unreadable: set[str] = set()

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Add the route to ``router``."""
        router.add_post(PING_PATH, self._receive)

    async def _receive(self, request: web.Request) -> web.Response:
        body = await json_body(request, PingRequest)
        service = self._service_of(body.token)
        if self._jobs[service].methods not in (None, body.method):
            raise RequestRejected(405, "method_not_allowed", "this job accepts only POST")
        ping = msgspec.structs.replace(body.ping, output=_end_of_output(body.ping.output, body.token))
        try:
            is_stored = await asyncio.wait_for(self._queue.submit(service, ping), STORE_SECONDS)
        except TimeoutError:
            is_stored = False
        if not is_stored:
            raise RequestRejected(503, "not_stored", "the ping could not be stored; send it again")
        return json_response({"service": service})

    def _service_of(self, token: str) -> str:
        """Return the job that has this token. Every job's token is compared, each in constant time."""
        digest = secret_digest(token)
        services = [name for name in self._jobs if hmac.compare_digest(digest, self._digest_of(name))]
        if len(services) > 1:
            raise RequestRejected(409, "ambiguous_token", "several jobs have this token; give each its own")
        if not services and self._unreadable:
            raise RequestRejected(500, "token_unreadable", "a job's token_file is unusable; run fivenines config check")
        if not services:
            raise RequestRejected(404, "not_found", "not found")
        return services[0]

    def _digest_of(self, service: str) -> str:
        try:
            digest = token_digest(self._jobs[service])
        except (OSError, ValueError) as error:
            if service not in self._unreadable:
                logger.error("the pings of %s cannot be received: %s", service, error)  # noqa: TRY400 -- the reason is enough
            self._unreadable.add(service)
            return ""
        self._unreadable.discard(service)
        return digest


def _end_of_output(output: str, token: str) -> str:
    """Return the end of a job's output, where its error usually is, as one line without secrets."""
    text = without_secrets(one_line(output), [token], anywhere=True)
    return text if len(text) <= MAX_OUTPUT_CHARS else f"…{text[1 - MAX_OUTPUT_CHARS :]}"
