"""Get, keep and renew the access token of OAuth2 client credentials (RFC 6749, section 4.4) (shell).

The caller posts the requests, because a check and a mail account each have an HTTP client of their own.
"""

import asyncio
import math
import re
from base64 import b64encode
from collections.abc import Awaitable, Callable
from contextlib import suppress
from time import monotonic
from typing import NamedTuple
from urllib.parse import quote_plus, urlencode

import msgspec

from fivenines_core.io.secret_file import read_token
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.oauth2_settings import OAuth2

DEFAULT_LIFETIME_SECONDS = 300.0
"""Assumed for a token whose response has no ``expires_in``."""
RENEWAL_RATIO = 0.8
"""A token is renewed after this much of its lifetime, which leaves time to try again."""
MAX_ERROR_CHARS = 200

_REFUSED = (400, 401, 403)
_TOKEN = re.compile(r"[!-~]{1,16384}")
_MICROSOFT_CODE = re.compile(r"AADSTS\d{1,10}")
"""Microsoft's ``error`` is the same for a wrong secret and an expired one. Only this code tells them apart."""


class TokenRequest(NamedTuple):
    """What to post to the token endpoint."""

    headers: dict[str, str]
    body: str


class TokenResponse(NamedTuple):
    """The token endpoint's answer. ``wait_seconds`` is the delay that it has asked for."""

    status: int
    body: str
    wait_seconds: float = 0.0


class TokenFailed(Exception):
    """There is no token. The message gives the reason, without secrets.

    If it ``is_refusal``, the endpoint has rejected the client's credentials or scopes.
    """

    def __init__(self, reason: str, *, is_refusal: bool = False, wait_seconds: float = 0.0) -> None:
        super().__init__(reason)
        self.is_refusal = is_refusal
        self.wait_seconds = wait_seconds


type Post = Callable[[TokenRequest, float], Awaitable[TokenResponse]]
"""Posts a request by a monotonic deadline. Raises :class:`TokenFailed` if there is no response."""


class TokenCache:
    """The token of one client, shared by all who log in as that client."""

    def __init__(self, settings: OAuth2) -> None:
        self._settings = settings
        self._token = ""
        self._renew_at = self._expires_at = -math.inf
        self._secret_in_body = False
        self._lock = asyncio.Lock()

    async def get(self, post: Post, deadline: float) -> str:
        """Return a token, or raise :class:`TokenFailed`. A failed renewal is no failure while the old token lasts."""
        now = monotonic()
        # The token must last until the caller's deadline. If it does, use it even while another caller is renewing it.
        is_valid = deadline < self._expires_at
        if is_valid and (now < self._renew_at or self._lock.locked()):
            return self._token
        old_expiry = self._expires_at
        try:
            async with asyncio.timeout(deadline - now):
                await self._lock.acquire()
        except TimeoutError:
            raise TokenFailed("timeout") from None
        try:
            was_renewed_meanwhile = self._expires_at > old_expiry
            if not was_renewed_meanwhile:
                # While the old token is valid, the renewal gets only half of the time, and the caller the rest.
                await self._fetch(post, (now + deadline) / 2 if is_valid else deadline)
        except TokenFailed:
            if not is_valid:
                raise
        finally:
            self._lock.release()
        return self._token

    def discard(self, token: str) -> None:
        """Forget a token that a server has refused, so that the next caller gets a new one."""
        if token == self._token:
            self._renew_at = self._expires_at = -math.inf

    def close(self) -> None:
        """Forget the token."""
        self.discard(self._token)

    async def _fetch(self, post: Post, deadline: float) -> None:
        began = monotonic()
        response = await self._ask(post, deadline)
        if not 200 <= response.status < 300:
            raise self._failure(response)
        document = _json_object(response.body)
        token = document.get("access_token")
        if not isinstance(token, str) or not _TOKEN.fullmatch(token):
            raise TokenFailed("no usable access_token in the response")
        lifetime = _lifetime(document.get("expires_in"))
        self._token = token
        self._renew_at = began + lifetime * RENEWAL_RATIO
        self._expires_at = began + lifetime

    async def _ask(self, post: Post, deadline: float) -> TokenResponse:
        """Request a token. Servers take the secret in a header or in the body, so a refusal tries the other way."""
        response = await post(self._request(in_body=self._secret_in_body), deadline)
        if response.status in _REFUSED:
            with suppress(TokenFailed):
                other = await post(self._request(in_body=not self._secret_in_body), deadline)
                if other.status not in _REFUSED:
                    self._secret_in_body = not self._secret_in_body
                    return other
        return response

    def _request(self, *, in_body: bool) -> TokenRequest:
        settings = self._settings
        fields = {"grant_type": "client_credentials"} | settings.params
        headers = {"Content-Type": "application/x-www-form-urlencoded", "Accept": "application/json"}
        if settings.scopes:
            fields["scope"] = " ".join(settings.scopes)
        if in_body:
            fields |= {"client_id": settings.client_id, "client_secret": client_secret(settings)}
        else:
            headers["Authorization"] = self._authorization()
        return TokenRequest(headers, urlencode(fields, doseq=True))

    def _authorization(self) -> str:
        """Return the credentials as a header has them (RFC 6749, section 2.3.1)."""
        return basic_authorization(quote_plus(self._settings.client_id), quote_plus(client_secret(self._settings)))

    def _failure(self, response: TokenResponse) -> TokenFailed:
        document = _json_object(response.body)
        reason = f"HTTP {response.status}"
        if "error" in document:
            secrets = [client_secret(self._settings), self._authorization().removeprefix("Basic ")]
            error = without_secrets(str(document["error"]), secrets, anywhere=True)
            reason += f", {error[:MAX_ERROR_CHARS]!r}"
        if code := _MICROSOFT_CODE.match(str(document.get("error_description"))):
            reason += f", {code[0]}"
        return TokenFailed(reason, is_refusal=response.status in _REFUSED, wait_seconds=response.wait_seconds)


def basic_authorization(username: str, password: str) -> str:
    """Return the value of the ``Authorization`` header (RFC 7617, section 2)."""
    return f"Basic {b64encode(f'{username}:{password}'.encode()).decode()}"


def client_secret(oauth2: OAuth2) -> str:
    """Return the client's current secret. Raises ``ValueError`` if its file has never been usable."""
    try:
        return read_token(oauth2.client_secret_file) if oauth2.client_secret_file else oauth2.client_secret or ""
    except (OSError, ValueError) as error:
        raise ValueError(f"its login: {error}") from error


def _json_object(text: str) -> dict[str, object]:
    try:
        return msgspec.json.decode(text, type=dict[str, object])
    except msgspec.DecodeError, UnicodeError, RecursionError:
        return {}


def _lifetime(expires_in: object) -> float:
    """Read ``expires_in``, which some servers send as a string."""
    try:
        seconds = float(str(expires_in))
    except ValueError:
        return DEFAULT_LIFETIME_SECONDS
    return seconds if 0 < seconds < math.inf else DEFAULT_LIFETIME_SECONDS
