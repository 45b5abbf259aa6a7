"""Read HTTP request bodies with limits on size, on time and on the total bytes being received at once (shell)."""

import asyncio

from aiohttp import ClientError, web

from collector.ingest.batch import Refusal, RefusedError


class Bodies:
    """Reader of request bodies. ``body_max`` limits one body, ``total_max`` all that are being received, in bytes."""

    def __init__(self, body_max: int, total_max: int) -> None:
        self._one_max, self._all_max = body_max, total_max
        self._arriving = 0

    async def read(self, request: web.Request, seconds: float) -> bytes:
        """Return the complete body; raises :class:`RefusedError` if it exceeds a limit or takes over ``seconds``."""
        if (request.content_length or 0) > self._one_max:
            raise RefusedError(Refusal.OVERSIZED, f"body: {request.content_length} bytes, at most {self._one_max}")
        body = bytearray()
        try:
            async with asyncio.timeout(seconds):
                async for chunk in request.content.iter_any():
                    self._arriving += len(chunk)
                    body += chunk
                    if len(body) > self._one_max:
                        raise RefusedError(Refusal.OVERSIZED, f"body: more than {self._one_max} bytes")
                    if self._arriving > self._all_max:
                        raise RefusedError(Refusal.BUSY, "too much is arriving at once: send it again")
        except TimeoutError as error:
            raise RefusedError(Refusal.BODY_TIMEOUT, f"body: not here within {seconds:g} s") from error
        except (ClientError, web.RequestPayloadError) as error:
            raise RefusedError(Refusal.MALFORMED, f"body: {error}") from error
        finally:
            self._arriving -= len(body)
        return bytes(body)


def refuse_encoded(request: web.Request) -> None:
    """Raise :class:`RefusedError` if the body is compressed; the collector does not decompress it."""
    if request.headers.get("Content-Encoding", "identity") != "identity":
        raise RefusedError(Refusal.UNSUPPORTED_ENCODING, "Content-Encoding: identity only")
