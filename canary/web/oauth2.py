"""Get a check's OAuth2 token with the canary's HTTP client, and turn a failure into a probe's result (shell)."""

from collections.abc import Awaitable, Callable
from time import monotonic

from canary.client.response import MAX_BODY_BYTES
from canary.client.trace import Trace
from canary.web.expectations import Mismatch, body_text
from canary.web.message import Message
from fivenines_core.io.oauth2 import TokenCache, TokenFailed, TokenRequest, TokenResponse
from fivenines_core.model.http_urls import parse_target, summarize_request
from fivenines_core.model.reasons import phrase_of
from fivenines_core.wire.categories import Phase
from fivenines_core.wire.own_faults import OWN_FAULTS

Send = Callable[[Message, float], Awaitable[Trace]]
"""Sends a request by a monotonic deadline."""


async def bearer_token(tokens: TokenCache, token_url: str, send: Send, deadline: float) -> str | Trace:
    """Return a valid token, or the failed trace."""
    traces: list[Trace] = []

    async def post(request: TokenRequest, deadline: float) -> TokenResponse:
        message = Message("POST", token_url, parse_target(token_url), request.headers, request.body)
        trace = await send(message, deadline)
        traces.append(trace)
        if trace.verdict:
            raise TokenFailed(phrase_of(trace.verdict.reason))
        return TokenResponse(trace.status or 0, _body_of(trace))

    try:
        return await tokens.get(post, deadline)
    except TokenFailed as error:
        if not traces:  # the time ran out while another probe was fetching the token
            return _failure(Trace(phase=Phase.WAIT, has_timed_out=True), token_url, error)
        # After a refusal, the secret is sent in another way. If that does not help, the first refusal is reported.
        return _failure(traces[0] if error.is_refusal else traces[-1], token_url, error)


def _failure(trace: Trace, token_url: str, error: TokenFailed) -> Trace:
    """Return a failure without the token endpoint's address, which is not one of the service's."""
    if trace.verdict and trace.verdict.reason in OWN_FAULTS:
        return trace
    failure = Trace(phase=trace.phase, status=trace.status, headers=trace.headers, ended=monotonic())
    failure.has_timed_out = trace.has_timed_out
    reason = "token_refused" if error.is_refusal else "token_failed"
    failure.fail(reason, f"{summarize_request('POST', token_url)}: {error}")
    return failure


def _body_of(trace: Trace) -> str:
    try:
        return body_text(trace.headers, trace.body, MAX_BODY_BYTES)
    except Mismatch:
        return ""
