"""Async HTTP client for a collector's ledger, its database of request counts (shell)."""

from typing import Any, Self

import msgspec
lazy import aiohttp

from fivenines.clients.instance import WRONG_INSTANCE_REMEDY, LedgerAccess
from fivenines_core.io.client_tls import collector_tls
from fivenines_core.io.secret_file import read_token
lazy from fivenines.config import Config
lazy from fivenines_core.io.http_client import http_session

TIMEOUT_SECONDS = 120.0


class CollectorUnreachable(OSError):
    """No collector accepts connections at the address."""


class LedgerRequestFailed(OSError):
    """The collector rejected a request, or the request failed in another way; the message says why."""


class LedgerClient:
    """Client for one collector's ledger API."""

    def __init__(self, access: LedgerAccess) -> None:
        self.url = access.url
        self._access = access

    @classmethod
    def from_config(cls, config: Config) -> Self:
        """Create a client for the configured collector."""
        return cls(LedgerAccess.from_config(config))

    async def get(self, path: str, parameters: dict[str, str]) -> Any:
        """Send a GET and return the JSON response; raise :class:`CollectorUnreachable` or :class:`LedgerRequestFailed`."""
        return await self._request("GET", path, params=parameters)

    async def post(self, path: str, value: dict[str, Any]) -> Any:
        """POST ``value`` as JSON and return the JSON response; raise the same errors as :meth:`get`."""
        return await self._request("POST", path, json=value)

    async def _request(self, method: str, path: str, **options: Any) -> Any:
        headers = {}
        token_file = self._access.token_file
        if token_file is not None and token_file.exists():
            try:
                headers["Authorization"] = f"Bearer {read_token(token_file)}"
            except (OSError, ValueError) as error:
                raise LedgerRequestFailed(f"collector.token_file: {error}") from error
        timeout = aiohttp.ClientTimeout(total=TIMEOUT_SECONDS, connect=3.0)
        try:
            async with (
                http_session(collector_tls(self._access, self.url), timeout=timeout, headers=headers) as session,
                session.request(method, self.url + path, **options) as response,
            ):
                body = await response.read()
        except aiohttp.ClientSSLError as error:
            raise LedgerRequestFailed(
                f"TLS to {self.url} failed: {error.__cause__ or error}. "
                "Check cfa.collector_tls, and that the collector's certificate names this host."
            ) from error
        except (aiohttp.ClientConnectorError, ConnectionRefusedError) as error:
            raise CollectorUnreachable(
                f"Cannot reach the collector at {self.url}. Start `fivenines collector run`."
            ) from error
        except (aiohttp.ClientError, OSError) as error:
            message = f"{self.url}: {str(error) or 'no answer'}"
            if method != "GET" and isinstance(error, aiohttp.ClientError | TimeoutError):
                message += ". The collector may have recorded it all the same; see fivenines ledger exclude --list"
            raise LedgerRequestFailed(message) from error
        if response.status == 401:
            raise LedgerRequestFailed(f"HTTP 401: the collector needs collector.token_file; {WRONG_INSTANCE_REMEDY}")
        if response.status == 503 and b"storage_unavailable" in body:
            detail = msgspec.json.decode(body)["detail"]
            raise LedgerRequestFailed(f"the collector cannot use its disk ({detail}); make room there, and try again")
        if response.status >= 300:
            raise LedgerRequestFailed(f"HTTP {response.status}: {body[:300].decode(errors='replace')}")
        return msgspec.json.decode(body)
