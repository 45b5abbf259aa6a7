"""Fetch a scrape target's response over HTTP, and classify failures by a short code (shell)."""

import json

import aiohttp

from collector.customers.payloads import RequestRejectedError, inflate
from collector.scrape.server import ScrapedServer

RESPONSE_BYTES_MAX = 8 * 1024 * 1024


class ScrapeError(Exception):
    """A scrape gave no usable response. ``problem`` is a short code, and the message is human-readable detail."""

    def __init__(self, problem: str, detail: str = "") -> None:
        super().__init__(detail)
        self.problem = problem


async def fetch(server: ScrapedServer, session: aiohttp.ClientSession) -> tuple[str, str]:
    """Return the response's text and its Date header. Raises :class:`ScrapeError`."""
    try:
        async with session.get(server.url, headers=server.headers, allow_redirects=False) as response:
            text = inflate(await _read_body(response), response.headers.get("Content-Encoding", "identity"))
            if response.status != 200:
                raise ScrapeError(f"http_{response.status}", _prometheus_error(text))
            return text.decode("utf-8", "replace"), response.headers.get("Date", "")
    except TimeoutError as error:
        raise ScrapeError("timeout") from error
    except aiohttp.ClientSSLError as error:
        raise ScrapeError("tls_error", str(error)) from error
    except aiohttp.ClientConnectorError as error:
        raise ScrapeError("connect_refused", error.strerror or "") from error
    except (aiohttp.ClientError, OSError) as error:
        raise ScrapeError("connection_lost", str(error)) from error
    except RequestRejectedError as error:
        raise ScrapeError("not_metrics", str(error)) from error


async def _read_body(response: aiohttp.ClientResponse) -> bytes:
    body = bytearray()
    async for chunk in response.content.iter_any():
        body += chunk
        if len(body) > RESPONSE_BYTES_MAX:
            raise ScrapeError("not_metrics", f"more than {RESPONSE_BYTES_MAX} bytes")
    return bytes(body)


def _prometheus_error(body: bytes) -> str:
    """Return the message of a Prometheus error body (``{"status": "error", "error": …}``), or "" for other bodies."""
    try:
        parsed = json.loads(body)
    except ValueError:
        return ""
    return str(parsed.get("error", ""))[:200] if isinstance(parsed, dict) else ""
