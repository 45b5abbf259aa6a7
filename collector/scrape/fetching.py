"""Fetch a scrape target's response over HTTP, and classify failures by a short code (shell)."""

import json

import aiohttp

from collector.customers.payloads import NotTakenError, inflate
from collector.scrape.server import Server

ANSWER_BYTES_MAX = 8 * 1024 * 1024


class Silent(Exception):
    """A scrape gave no usable response. ``problem`` is a short code, and the message is human-readable detail."""

    def __init__(self, problem: str, detail: str = "") -> None:
        super().__init__(detail)
        self.problem = problem


async def fetch(server: Server, session: aiohttp.ClientSession) -> tuple[str, str]:
    """Return the response's text and its Date header. Raises :class:`Silent`."""
    try:
        async with session.get(server.url, headers=server.headers, allow_redirects=False) as response:
            text = inflate(await _read(response), response.headers.get("Content-Encoding", "identity"))
            if response.status != 200:
                raise Silent(f"http_{response.status}", _complaint(text))
            return text.decode("utf-8", "replace"), response.headers.get("Date", "")
    except TimeoutError as error:
        raise Silent("timeout") from error
    except aiohttp.ClientSSLError as error:
        raise Silent("tls_error", str(error)) from error
    except aiohttp.ClientConnectorError as error:
        raise Silent("connect_refused", error.strerror or "") from error
    except (aiohttp.ClientError, OSError) as error:
        raise Silent("connection_lost", str(error)) from error
    except NotTakenError as error:
        raise Silent("not_metrics", str(error)) from error


async def _read(answer: aiohttp.ClientResponse) -> bytes:
    body = bytearray()
    async for chunk in answer.content.iter_any():
        body += chunk
        if len(body) > ANSWER_BYTES_MAX:
            raise Silent("not_metrics", f"more than {ANSWER_BYTES_MAX} bytes")
    return bytes(body)


def _complaint(body: bytes) -> str:
    """Return the message of a Prometheus error body (``{"status": "error", "error": …}``), or "" for other bodies."""
    try:
        parsed = json.loads(body)
    except ValueError:
        return ""
    return str(parsed.get("error", ""))[:200] if isinstance(parsed, dict) else ""
