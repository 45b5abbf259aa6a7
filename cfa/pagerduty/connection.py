"""Make one GET request to PagerDuty's REST API (shell). Simulations replace the methods of :class:`ApiConnection`."""

from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

import aiohttp

from cfa.delivery.destinations.port import DeliveryFailed
from fivenines_core.io.client_tls import client_tls
from fivenines_core.io.http_client import http_session, proxy_of
from fivenines_core.model.masking import without_secrets


class Response(NamedTuple):
    """An HTTP response."""

    status: int
    headers: Mapping[str, str]
    body: bytes


class ApiConnection:
    """A connection pool that only questions use, so that a slow answer holds up no page."""

    def __init__(self, ca_file: Path | None) -> None:
        tls = client_tls(ca_file, None, None) if ca_file else None
        self._session = http_session(tls, cookie_jar=aiohttp.DummyCookieJar())

    async def get(self, url: str, query: Mapping[str, str], headers: Mapping[str, str]) -> Response:
        """Return the response, whatever its status, or raise ``DeliveryFailed``. The caller limits the time."""
        try:
            request = self._session.get(url, params=query, headers=headers, allow_redirects=False, proxy=proxy_of(url))
            async with request as response:
                return Response(response.status, response.headers, await response.read())
        except aiohttp.ClientResponseError as error:  # from a proxy, whose URL may hold a password
            raise DeliveryFailed(f"HTTP {error.status} {error.message}") from None
        except (aiohttp.ClientError, OSError, ValueError) as error:
            raise DeliveryFailed(without_secrets(str(error)) or type(error).__name__) from None

    async def close(self) -> None:
        """Close the connections."""
        await self._session.close()
