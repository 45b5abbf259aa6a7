"""Get the OAuth2 token with which a mail account logs in (shell)."""

import time
from functools import partial
from urllib.parse import urlsplit

import aiohttp

from cfa.config.destinations import SmtpConfig
from cfa.delivery.destinations.http import CONNECT_SECONDS, RESPONSE_SECONDS
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.destinations.private_ca import private_ca_advice
from fivenines_core.io.client_tls import client_tls
from fivenines_core.io.http_client import http_session, proxy_of, read_start
from fivenines_core.io.oauth2 import TokenCache, TokenFailed, TokenRequest, TokenResponse
from fivenines_core.model.oauth2_settings import OAuth2
from fivenines_core.model.retrying import parse_retry_after

MAX_RESPONSE_BYTES = 65_536

_caches: dict[str, TokenCache] = {}
"""Pages, reports and mail to customers share a token if they have the same settings."""


async def access_token(server: SmtpConfig) -> str | None:
    """Return a valid token, or None if the account uses none. Raises ``DeliveryFailed``, which is never permanent."""
    if server.oauth2 is None:
        return None
    url = server.oauth2.token_url
    try:
        return await _cache_of(server.oauth2).get(partial(_post, server, url), time.monotonic() + RESPONSE_SECONDS)
    except TokenFailed as error:
        reason = f"no OAuth2 token from {urlsplit(url).hostname}: {error}"
        raise DeliveryFailed(reason, wait_seconds=error.wait_seconds) from None
    except ValueError as error:  # the file with the client's secret is unusable
        raise DeliveryFailed(str(error)) from None


def discard_token(server: SmtpConfig, token: str) -> None:
    """Forget a token that the mail server has refused, so that the next attempt gets a new one."""
    assert server.oauth2 is not None
    _cache_of(server.oauth2).discard(token)


def _cache_of(settings: OAuth2) -> TokenCache:
    return _caches.setdefault(settings.model_dump_json(), TokenCache(settings))


async def _post(server: SmtpConfig, url: str, request: TokenRequest, deadline: float) -> TokenResponse:
    seconds_left = deadline - time.monotonic()
    if seconds_left <= 0:  # aiohttp would take that for no limit
        raise TokenFailed("timeout")
    timeout = aiohttp.ClientTimeout(total=seconds_left, connect=CONNECT_SECONDS)
    try:
        tls = client_tls(server.ca_file) if server.ca_file else None
        async with (
            http_session(tls, timeout=timeout, headers={"User-Agent": "fivenines"}) as session,
            session.post(
                url, data=request.body, headers=request.headers, allow_redirects=False, proxy=proxy_of(url)
            ) as response,
        ):
            body = await read_start(response, MAX_RESPONSE_BYTES)
    except TimeoutError:
        raise TokenFailed("timeout") from None
    except OSError as error:
        raise TokenFailed(f"{error}{private_ca_advice(str(error))}") from None
    except (aiohttp.ClientError, ValueError) as error:  # its text may quote a garbled response, or a proxy's password
        raise TokenFailed(f"no valid response ({type(error).__name__})") from None
    wait_seconds = parse_retry_after(response.headers.get("Retry-After", ""), time.time()) or 0.0
    return TokenResponse(response.status, body.decode(errors="replace"), wait_seconds)
