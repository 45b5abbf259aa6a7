"""Get, keep and renew the bearer token of OAuth2 client credentials (RFC 6749, section 4.4) (shell)."""

import asyncio
import math
import re
from collections.abc import Awaitable, Callable
from time import monotonic
from urllib.parse import quote_plus, urlencode

from canary.client.response import MAX_BODY_BYTES
from canary.client.trace import Trace
from canary.web.expectations import Mismatch, body_text, json_document
from canary.web.login_settings import OAuth2
from canary.web.logins import basic_authorization, client_secret
from canary.web.message import FORM_TYPE, Message
from canary.web.urls import parse_target, summarize_request
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.reasons import phrase_of
from fivenines_core.wire.observation import Phase
from fivenines_core.wire.own_faults import OWN_FAULTS

DEFAULT_LIFETIME_SECONDS = 300.0
"""Assumed for a token whose response has no ``expires_in``."""
RENEWAL_RATIO = 0.8
"""A token is renewed after this much of its lifetime, which leaves time to try again."""

_REFUSED = (400, 401, 403)
_TOKEN = re.compile(r"[!-~]{1,16384}")

Send = Callable[[Message, float], Awaitable[Trace]]
"""Sends a request by a monotonic deadline."""


class TokenCache:
    """The token of one client, shared by the checks of a canary host."""

    def __init__(self, settings: OAuth2) -> None:
        self._settings = settings
        self._token = ""
        self._renew_at = self._expires_at = -math.inf
        self._secret_in_body = False
        self._lock = asyncio.Lock()

    async def get(self, send: Send, deadline: float) -> str | Trace:
        """Return a valid token, or the failed trace. A failed renewal is no failure while the old token lasts."""
        now = monotonic()
        # The token must last until the probe's deadline. If it does, there is no need to wait for another's renewal.
        is_valid = deadline < self._expires_at
        if is_valid and (now < self._renew_at or self._lock.locked()):
            return self._token
        old_token, old_expiry = self._token, self._expires_at
        try:
            async with asyncio.timeout(deadline - now):
                await self._lock.acquire()
        except TimeoutError:
            return self._failure(Trace(phase=Phase.WAIT, has_timed_out=True), "token_failed", "timeout")
        try:
            if self._expires_at > old_expiry:  # another probe got one meanwhile
                return self._token
            # While the old token is valid, the renewal gets only half of the time, which leaves the rest for the probe.
            failure = await self._fetch(send, (now + deadline) / 2 if is_valid else deadline)
        finally:
            self._lock.release()
        return self._token if failure is None else old_token if is_valid else failure

    def discard(self, token: str) -> None:
        """Forget a token that the service has refused, so that the next probe gets a new one."""
        if token == self._token:
            self._renew_at = self._expires_at = -math.inf

    def close(self) -> None:
        """Forget the token."""
        self.discard(self._token)

    async def _fetch(self, send: Send, deadline: float) -> Trace | None:
        """Request a token. Servers take the secret in a header or in the body, so a refusal tries the other way."""
        began = monotonic()
        trace = await send(self._request(in_body=self._secret_in_body), deadline)
        if trace.verdict is None and trace.status in _REFUSED:
            other = await send(self._request(in_body=not self._secret_in_body), deadline)
            if other.verdict is None and other.status not in _REFUSED:
                trace, self._secret_in_body = other, not self._secret_in_body
        if verdict := trace.verdict:
            return (
                trace
                if verdict.reason in OWN_FAULTS
                else self._failure(trace, "token_failed", phrase_of(verdict.reason))
            )
        response = _json_object(trace)
        if not 200 <= (trace.status or 0) < 300:
            error = f", {str(response['error'])[:200]!r}" if "error" in response else ""
            reason = "token_refused" if trace.status in _REFUSED else "token_failed"
            return self._failure(trace, reason, f"HTTP {trace.status}{error}")
        token = response.get("access_token")
        if not isinstance(token, str) or not _TOKEN.fullmatch(token):
            return self._failure(trace, "token_failed", "no usable access_token in the response")
        lifetime = _lifetime(response.get("expires_in"))
        self._token, self._renew_at, self._expires_at = token, began + lifetime * RENEWAL_RATIO, began + lifetime
        return None

    def _request(self, *, in_body: bool) -> Message:
        settings, secret = self._settings, client_secret(self._settings)
        fields = {"grant_type": "client_credentials"} | settings.params
        headers = {"Content-Type": FORM_TYPE, "Accept": "application/json"}
        if settings.scopes:
            fields["scope"] = " ".join(settings.scopes)
        if in_body:
            fields |= {"client_id": settings.client_id, "client_secret": secret}
        else:  # RFC 6749, section 2.3.1
            headers["Authorization"] = basic_authorization(quote_plus(settings.client_id), quote_plus(secret))
        body = urlencode(fields, doseq=True)
        return Message("POST", settings.token_url, parse_target(settings.token_url), headers, body)

    def _failure(self, trace: Trace, reason: str, problem: str) -> Trace:
        """Return a failure without the token endpoint's address, which is not one of the service's."""
        failure = Trace(phase=trace.phase, status=trace.status, headers=trace.headers, ended=monotonic())
        failure.has_timed_out = trace.has_timed_out
        masked = without_secrets(problem, [client_secret(self._settings)], anywhere=True)
        failure.fail(reason, f"{summarize_request('POST', self._settings.token_url)}: {masked}")
        return failure


def _json_object(trace: Trace) -> dict[str, object]:
    try:
        document = json_document(body_text(trace.headers, trace.body, MAX_BODY_BYTES))
    except Mismatch:
        return {}
    return document if isinstance(document, dict) else {}


def _lifetime(expires_in: object) -> float:
    """Read ``expires_in``, which some servers send as a string."""
    try:
        seconds = float(str(expires_in))
    except ValueError:
        return DEFAULT_LIFETIME_SECONDS
    return seconds if 0 < seconds < math.inf else DEFAULT_LIFETIME_SECONDS
