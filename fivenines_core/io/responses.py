"""JSON answers and refusals of every HTTP API (shell; a contract module)."""

from typing import TypeVar

import msgspec
from aiohttp import web

T = TypeVar("T")


def json_answer(value: object, status: int = 200) -> web.Response:
    """``value`` as JSON. A client that gets a 503 may try again after a second."""
    headers = {"Retry-After": "1"} if status == 503 else None
    return web.Response(
        body=msgspec.json.encode(value), status=status, headers=headers, content_type="application/json"
    )


class Refused(Exception):
    """A request that is not carried out: its status, a word for programs, a sentence for people."""

    def __init__(self, status: int, word: str, detail: str) -> None:
        super().__init__(detail)
        self.status, self.word, self.detail = status, word, detail

    def answer(self) -> web.Response:
        """The refusal as JSON. RFC 9110 §15.5.2: a 401 names the way to authenticate."""
        response = json_answer({"error": self.word, "detail": self.detail}, self.status)
        if self.status == 401:
            response.headers["WWW-Authenticate"] = 'Bearer realm="fivenines"'
        return response


async def json_body(request: web.Request, kind: type[T]) -> T:
    """The body as a ``kind``; raises :class:`Refused`. RFC 8259 §8.1: JSON is UTF-8, and a byte order mark may be ignored."""
    try:
        return msgspec.json.decode((await request.read()).decode("utf-8-sig"), type=kind)
    except UnicodeDecodeError as error:
        raise Refused(422, "bad_value", f"the body is not UTF-8 (byte {error.start}): send JSON as UTF-8") from error
    except (msgspec.DecodeError, RecursionError) as error:
        raise Refused(422, "bad_value", str(error)) from error
