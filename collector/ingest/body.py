"""Read HTTP request bodies with limits on size, on time and on the total bytes being received at once (shell)."""

import asyncio

from aiohttp import ClientError, web

from collector.ingest.batch import RejectedError, RejectionReason


class BodyReader:
    """Reader of request bodies. ``body_max`` limits one body, ``total_max`` all that are being received, in bytes."""

    def __init__(self, body_max: int, total_max: int) -> None:
        self._body_max, self._total_max = body_max, total_max
        self._bytes_in_flight = 0

    async def read(self, request: web.Request, seconds: float) -> bytes:
        """Return the complete body; raises :class:`RejectedError` if it exceeds a limit or takes over ``seconds``."""
        if (request.content_length or 0) > self._body_max:
            raise RejectedError(
                RejectionReason.OVERSIZED, f"body: {request.content_length} bytes, at most {self._body_max}"
            )
        body = bytearray()
        try:
            async with asyncio.timeout(None if request.content.is_eof() else seconds):
                async for chunk in request.content.iter_any():
                    self._bytes_in_flight += len(chunk)
                    body += chunk
                    if len(body) > self._body_max:
                        raise RejectedError(RejectionReason.OVERSIZED, f"body: more than {self._body_max} bytes")
                    if self._bytes_in_flight > self._total_max:
                        raise RejectedError(RejectionReason.BUSY, "too much is arriving at once: send it again")
        except TimeoutError as error:
            raise RejectedError(RejectionReason.BODY_TIMEOUT, f"body: did not arrive within {seconds:g} s") from error
        except (ClientError, web.RequestPayloadError) as error:
            raise RejectedError(RejectionReason.MALFORMED, f"body: {error}") from error
        finally:
            self._bytes_in_flight -= len(body)
        return bytes(body)


def reject_compressed(request: web.Request) -> None:
    """Raise :class:`RejectedError` if the body is compressed; the collector does not decompress it."""
    if request.headers.get("Content-Encoding", "identity") != "identity":
        raise RejectedError(RejectionReason.UNSUPPORTED_ENCODING, "Content-Encoding: identity only")
