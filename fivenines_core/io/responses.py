"""Request parsing, JSON responses and error responses for every HTTP API (shell)."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

import msgspec
from aiohttp import web

LATEST_TIME = 1e11
"""Stands in for any later time, for which there may be no date."""
_GZIP_ALLOWED = re.compile(r"\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))", re.IGNORECASE)


def accepts_gzip(request: web.Request) -> bool:
    """Return whether a request's ``Accept-Encoding`` allows gzip. ``gzip;q=0`` forbids it (RFC 9110 §12.5.3)."""
    return bool(_GZIP_ALLOWED.search(request.headers.get("Accept-Encoding", "")))


def parse_timestamp(request: web.Request, name: str, default: float) -> float:
    """Return a query parameter's value as epoch seconds, or ``default`` if it is absent."""
    try:
        return min(float(request.query[name]), LATEST_TIME) if name in request.query else default
    except ValueError as error:
        raise web.HTTPBadRequest(text=f"{name} must be a number of seconds since 1970") from error


def json_response(value: object, status: int = 200) -> web.Response:
    """Return ``value`` as a JSON response. A 503 carries ``Retry-After: 1``."""
    headers = {"Retry-After": "1"} if status == 503 else None
    return web.Response(
        body=msgspec.json.encode(value), status=status, headers=headers, content_type="application/json"
    )


def closing_if_unread(request: web.Request, response: web.Response) -> web.Response:
    """Return a refusal, which closes the connection if the request's body was not read to its end."""
    if not request.content.at_eof():
        response.force_close()
    return response


class RequestRejected(Exception):
    """A rejected request: the HTTP status, an error code for programs and a message for people."""

    def __init__(self, status: int, code: str, detail: str) -> None:
        super().__init__(detail)
        self.status, self.code, self.detail = status, code, detail

    def to_response(self) -> web.Response:
        """Return the JSON error response. A 401 names the authentication scheme (RFC 9110 §15.5.2)."""
        response = json_response({"error": self.code, "detail": self.detail}, self.status)
        if self.status == 401:
            response.headers["WWW-Authenticate"] = 'Bearer realm="fivenines"'
        return response


@contextmanager
def rejecting_bad_values(status: int) -> Iterator[None]:
    """Turn a ``ValueError`` of the block into a :class:`RequestRejected` with the same message."""
    try:
        yield
    except ValueError as error:
        raise RequestRejected(status, "bad_value", str(error)) from error


async def json_body[T](request: web.Request, kind: type[T]) -> T:
    """Parse the request body as JSON of type ``kind``. Raises :class:`RequestRejected`.

    The body must be UTF-8, and a byte order mark is ignored (RFC 8259 §8.1).
    """
    try:
        return msgspec.json.decode((await request.read()).decode("utf-8-sig"), type=kind)
    except UnicodeDecodeError as error:
        raise RequestRejected(
            422, "bad_value", f"the body is not UTF-8 (byte {error.start}): send JSON as UTF-8"
        ) from error
    except (msgspec.DecodeError, RecursionError) as error:
        raise RequestRejected(422, "bad_value", str(error)) from error
