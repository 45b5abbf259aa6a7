"""Receive the lines of access logs at ``POST /v1/logs/SERVICE`` (shell)."""

import asyncio
from collections.abc import Sequence
from http import HTTPStatus

from aiohttp import web

from collector.clients.payloads import RequestRejectedError, inflate
from collector.config import CollectorConfig
from collector.ingest.batch import RejectedError, RejectionReason
from collector.ingest.body import BodyReader
from collector.logs.files import LogFileError
from collector.logs.pushed_log import PushedLog, TooManyBatchesError
from fivenines_core.io.responses import closing_if_unread
from fivenines_core.model.renames import Renames

PATH = "/v1/logs/{service}"
BODY_BYTES_MAX = 10 * 1024 * 1024
"""The limit before and after unpacking. Vector's default batch just fits."""
LINES_MAX = 200_000
NAME_CHARS_MAX = 253
ARRIVING_BYTES_MAX = 64 * 1024 * 1024
UNPACKED_AT_ONCE = 8
_TOO_FAST = (HTTPStatus.TOO_MANY_REQUESTS, "busy", "lines arrive faster than they are counted; send the batch again")


class PushRoute:
    """The handler for all pushed logs. The collector's server has checked the token."""

    def __init__(self, logs: Sequence[PushedLog], config: CollectorConfig) -> None:
        self._logs = logs
        self._renames = Renames(config.renamed)
        self._body_seconds = config.request_seconds
        self._body_reader = BodyReader(BODY_BYTES_MAX, ARRIVING_BYTES_MAX)
        self._unpacking = asyncio.Semaphore(UNPACKED_AT_ONCE)

    async def post(self, request: web.Request) -> web.Response:
        """Count a batch, and answer once it is stored."""
        try:
            log = self._log_for(request)
            shipper = _shipper_of(request)
            lines = await self._lines_of(request)
            counted = await log.push(lines, request.headers.get("Idempotency-Key"), shipper)
        except RequestRejectedError as error:
            return _refusal(request, error.status, error.reason, error.detail)
        except TooManyBatchesError:
            return _refusal(request, *_TOO_FAST)
        except LogFileError as error:
            return _refusal(request, HTTPStatus.SERVICE_UNAVAILABLE, "not_counted", f"{error}; send the batch again")
        if counted is None:
            return web.json_response({"status": "duplicate"})
        return web.json_response({"status": "accepted", "lines": counted.lines, "unreadable": counted.unreadable})

    def _log_for(self, request: web.Request) -> PushedLog:
        service = self._renames.name(request.match_info["service"])
        side = request.query.get("source")
        own = [each for each in self._logs if each.source.log.service == service]
        own = [each for each in own if side in (None, each.source.log.counted_by)]
        if not own:
            remedy = "this service has no pushed log; check its name, and give it clients: {log: pushed}"
            raise RequestRejectedError(HTTPStatus.NOT_FOUND, "not_found", remedy)
        if len(own) > 1:
            remedy = "this service has two pushed logs; add ?source=clients or ?source=servers"
            raise RequestRejectedError(HTTPStatus.BAD_REQUEST, "bad_query", remedy)
        return own[0]

    async def _lines_of(self, request: web.Request) -> bytes:
        try:
            body = await self._body_reader.read(request, self._body_seconds)
        except RejectedError as error:
            if error.reason is RejectionReason.BUSY:
                raise TooManyBatchesError from error
            raise
        encoding = request.headers.get("Content-Encoding", "identity").lower()
        lines = body if encoding == "identity" else await self._unpacked(body, encoding)
        if lines.count(b"\n") > LINES_MAX:
            raise RequestRejectedError(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, "oversized", f"at most {LINES_MAX} lines")
        return lines

    async def _unpacked(self, body: bytes, encoding: str) -> bytes:
        if self._unpacking.locked():
            raise TooManyBatchesError
        async with self._unpacking:
            return await asyncio.to_thread(inflate, body, encoding, BODY_BYTES_MAX)


def _shipper_of(request: web.Request) -> str:
    """Return the name of a batch's writer. Shippers behind one address can be told apart only if they give a name."""
    name = request.query.get("from", "").strip()
    if len(name) > NAME_CHARS_MAX or not name.isprintable():
        remedy = f"from must be one line of at most {NAME_CHARS_MAX} characters, such as the server's name"
        raise RequestRejectedError(HTTPStatus.BAD_REQUEST, "bad_query", remedy)
    return f"the shipper {name}" if name else f"the shipper at {request.remote}"


def _refusal(request: web.Request, status: int, code: str, detail: str) -> web.Response:
    response = web.json_response({"error": code, "detail": detail}, status=status)
    if status in (HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE):
        response.headers["Retry-After"] = "1"
    return closing_if_unread(request, response)
