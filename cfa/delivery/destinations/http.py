"""The HTTP client shared by all HTTP destinations: one POST with timeouts, credentials and verified TLS (shell)."""

import time
from base64 import b64encode
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import aiohttp
import msgspec

from cfa.config.destinations import Access, checked_url
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.destinations.private_ca import private_ca_advice
from cfa.delivery.destinations.refusal import describe, refusal
from fivenines_core.io import secret_file
from fivenines_core.io.client_tls import client_tls
from fivenines_core.io.http_client import http_session, proxy_of, read_start, tcp_connector
from fivenines_core.io.secret_file import bearer_header
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.retrying import parse_retry_after

CONNECT_SECONDS = 5.0
RESPONSE_SECONDS = 30.0
"""The response gets longer, because a slow receiver may already have the message and a retry repeats it."""
MAX_RESPONSE_BYTES = 2000


@dataclass(frozen=True, slots=True)
class SecretText:
    """A secret that is in the configuration rather than in a file. It never prints its text."""

    text: str = field(repr=False)

    def __str__(self) -> str:
        return "the destination's setting"


type SecretSource = Path | SecretText


def read_secret(source: SecretSource) -> str:
    """Return a secret. A file is read on every use, so that it can be rotated. Raises :class:`DeliveryFailed`."""
    try:
        return (source.text if isinstance(source, SecretText) else secret_file.read_secret(source)).strip()
    except (OSError, ValueError) as error:
        raise DeliveryFailed(str(error)) from None


class JsonPoster:
    """A client that posts JSON to one destination. It has its own connection pool, so a stuck one blocks no other."""

    def __init__(
        self, url: str | SecretSource, access: Access, path: str = "", secret_headers: dict[str, str] | None = None
    ) -> None:
        """Create the client. ``path`` is appended to ``url``, and ``secret_headers`` are sent with each request.

        If the URL is secret, ``url`` is its source, and no error message repeats it.
        """
        self._url = url
        """A ``str`` is an ordinary URL. Anything else is the source of a secret one."""
        self._path = path
        self._access = access
        self._secret_headers = secret_headers or {}
        timeout = aiohttp.ClientTimeout(total=RESPONSE_SECONDS, connect=CONNECT_SECONDS)
        files = (access.ca_file, access.certificate_file, access.key_file)
        custom_tls = client_tls(*files) if any(files) else None
        connector = tcp_connector(custom_tls)
        headers = {"User-Agent": "fivenines"}
        if access.tenant:
            headers["X-Scope-OrgID"] = access.tenant  # how Grafana Mimir and Cortex tell their tenants apart
        self._session = http_session(
            timeout=timeout,
            connector=connector,
            headers=headers,
            cookie_jar=aiohttp.DummyCookieJar(),
        )

    async def post(self, body: Any, headers: dict[str, str] | None = None) -> None:
        """Post a value as JSON once. Raises :class:`DeliveryFailed` on anything but 2xx."""
        await self.post_bytes(msgspec.json.encode(body), headers)

    async def post_bytes(self, body: bytes, headers: dict[str, str] | None = None) -> str:
        """Post encoded JSON once and return the start of the response. Raises :class:`DeliveryFailed` unless 2xx."""
        url = self._resolve_url()
        try:
            all_headers = {"Content-Type": "application/json", **self._auth_headers(), **(headers or {})}
            all_headers = self._secret_headers | all_headers
            proxy = proxy_of(url)
            async with self._session.post(
                url, data=body, headers=all_headers, allow_redirects=False, proxy=proxy
            ) as response:
                if not 200 <= response.status < 300:
                    text = (await read_start(response, MAX_RESPONSE_BYTES)).decode(errors="replace").strip()
                    wait = parse_retry_after(response.headers.get("Retry-After", ""), time.time()) or 0.0
                    secret_url = "" if isinstance(self._url, str) else url
                    text_without_secrets = describe(text, secret_url, self._secret_headers.values())
                    raise refusal(response.status, text_without_secrets, wait)  # a DeliveryFailed
                return await _read_first_chunk(response)
        except aiohttp.ConnectionTimeoutError as error:
            raise DeliveryFailed(f"no connection within {CONNECT_SECONDS:g} s") from error
        except TimeoutError as error:
            raise DeliveryFailed(f"no response within {RESPONSE_SECONDS:g} s") from error
        except aiohttp.ClientResponseError as error:  # from a proxy, whose URL may hold a password
            raise DeliveryFailed(f"HTTP {error.status} {error.message}") from None
        except (aiohttp.ClientError, OSError, ValueError) as error:
            raise DeliveryFailed(self._describe_error(error) + private_ca_advice(str(error))) from None

    def _auth_headers(self) -> dict[str, str]:
        access = self._access
        if access.username is None or access.password_file is None:
            return bearer_header(access.token_file)
        pair = f"{access.username}:{read_secret(access.password_file)}"
        return {"Authorization": f"Basic {b64encode(pair.encode()).decode()}"}

    def _resolve_url(self) -> str:
        try:
            url = self._url if isinstance(self._url, str) else checked_url(read_secret(self._url))
        except ValueError:
            raise DeliveryFailed(f"{self._url} does not hold an http:// or https:// address") from None
        if not self._path:
            return url
        # People write the address with or without the path.
        return url.rstrip("/").removesuffix(self._path) + self._path

    def _describe_error(self, error: Exception) -> str:
        """Return the error's text, or only its type if the text could reveal a secret URL."""
        if isinstance(self._url, str):
            return without_secrets(str(error)) or type(error).__name__
        host = getattr(error, "host", None)
        return f"{type(error).__name__} ({host})" if host else type(error).__name__

    async def close(self) -> None:
        """Close the HTTP connections."""
        await self._session.close()


async def _read_first_chunk(response: aiohttp.ClientResponse) -> str:
    """Return the first chunk of the body. Waiting for more would let a body that never ends delay the next page.

    Read errors are ignored: the status has already decided the outcome.
    """
    with suppress(aiohttp.ClientError, OSError):
        return (await response.content.read(MAX_RESPONSE_BYTES)).decode(errors="replace").strip()
    return ""
