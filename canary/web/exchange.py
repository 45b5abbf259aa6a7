"""Send one HTTP request of a check, and evaluate its response (shell)."""

from functools import lru_cache

from canary.client.attempt import AttemptRequest
from canary.client.classify import failed
from canary.client.probe import Probe
from canary.client.trace import Trace
from canary.config import EndpointConfig
from canary.web.excerpt import response_excerpt
from canary.web.expectations import http_problem
from canary.web.logins import file_secrets, secret_headers
from canary.web.request import HttpRequest, parse_target
from canary.web.sent_secrets import http_secrets
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.observation import Connection, Phase


async def exchange(probe: Probe, request: HttpRequest, endpoint: EndpointConfig, connection: Connection) -> Trace:
    """Send the request to ``endpoint`` by the probe's deadline. A failure is recorded in the trace, never raised."""
    build = lambda host: http_request(request, host)  # noqa: E731
    attempt = AttemptRequest(endpoint, connection, probe.turn, build, probe.deadline, address=probe.address)
    trace = await probe.tools.client(request.ca_file).attempt(attempt)
    if trace.verdict is not None:
        return trace
    secrets = http_secrets(request, file_secrets(request))
    if problem := http_problem(request, trace.status or 0, trace.headers, trace.body, secrets):
        reason, detail = problem
        if request.excerpt:
            trace.attributes = response_excerpt(trace.headers, trace.body, secrets) or None
        phase = Phase.HTTP if reason in ("unexpected_status", "header_mismatch") else Phase.SEMANTIC
        trace.verdict = failed(reason, phase, without_secrets(detail, secrets))
    return trace


@lru_cache(maxsize=1024)
def _request(method: str, url: str, headers: tuple[tuple[str, str], ...], body: str | None, host: str) -> bytes:
    header_names = {name.lower() for name, _ in headers}
    lines = [f"{method} {parse_target(url).path} HTTP/1.1"]
    if "host" not in header_names:
        lines.append(f"Host: {host}")
    if "user-agent" not in header_names:
        lines.append("User-Agent: fivenines-canary")
    if "accept-encoding" not in header_names:  # without it any coding would do: RFC 9110, section 12.5.3
        lines.append("Accept-Encoding: identity")
    lines += [f"{name}: {value}" for name, value in headers]
    payload = (body or "").encode()
    if payload or method in ("POST", "PUT", "PATCH"):
        lines.append(f"Content-Length: {len(payload)}")
    return "\r\n".join((*lines, "", "")).encode() + payload


def http_request(check: HttpRequest, host: str) -> bytes:
    """Return the HTTP/1.1 request bytes (cached). ``host`` is the Host header unless the check sets its own."""
    return _request(check.method, check.url, (*check.headers.items(), *secret_headers(check).items()), check.body, host)
