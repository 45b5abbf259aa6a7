"""The record of one probe attempt: step timings, response and failure, filled in as it proceeds (pure)."""

import msgspec

from canary.client.classify import Verdict, failed, timeout_reason
from fivenines_core.wire.categories import Phase
from fivenines_core.wire.steps import TimedStep


class AttemptFailed(Exception):
    """A step of an attempt failed. ``reason`` is a code from :data:`canary.client.classify.OUTCOMES`."""

    def __init__(self, reason: str, detail: str | None = None) -> None:
        super().__init__(reason)
        self.reason = reason
        self.detail = detail


MAX_REQUEST_ID_CHARS = 128
"""A collector refuses a whole batch for one id that is too long."""
_SENT = frozenset({Phase.SEND, Phase.WAIT, Phase.HTTP})


class Trace(msgspec.Struct):
    """The timings (in ms) and response of one attempt. ``phase`` is the current step; ``verdict`` is set on failure."""

    phase: Phase = Phase.DNS
    call_id: str = ""
    address: str | None = None
    is_address_remembered: bool = False
    """No name server answered, so ``address`` is the last that the name was known to have."""
    status: int | None = None
    headers: dict[str, str] = msgspec.field(default_factory=dict)
    """By lower-case name. The values of a repeated header are joined by commas."""
    repeated_headers: dict[str, list[str]] | None = None
    body: bytes = b""
    dns_ms: float | None = None
    tcp_ms: float | None = None
    tls_ms: float | None = None
    http_ms: float | None = None
    certificate_days: float | None = None
    """Days until the first certificate of the chain expires. Only checks set it."""
    certificate_expires_at: float | None = None
    warning: Verdict | None = None
    """A problem that needs attention although the attempt succeeded."""
    attributes: dict[str, str] | None = None
    """An excerpt of a failed check's response (:mod:`fivenines_core.wire.attributes`)."""
    steps: tuple[TimedStep, ...] = ()
    """The steps of a check that has several, in order."""
    failed_step: str | None = None
    """The step that failed, which messages name in place of the whole check."""
    final_url: str | None = None
    """The last URL that redirects led to, without secrets."""
    awaited_proxy: str | None = None
    """The proxy's ``HOST:PORT``, while the attempt is trying to reach it."""
    has_timed_out: bool = False
    """The deadline ended the attempt, even if the verdict names another reason."""
    ended: float = 0.0
    verdict: Verdict | None = None

    @property
    def request_id(self) -> str | None:
        """The server's request id, or failing that our own call id if the request was sent."""
        server_id = self.headers.get("x-amzn-requestid", "")[:MAX_REQUEST_ID_CHARS]
        return server_id or (self.call_id if self.phase in _SENT and self.call_id else None)

    def fail(self, reason: str, detail: str | None = None) -> None:
        """Record that the current step failed."""
        self.verdict = failed(reason, self.phase, detail)

    def time_out(self) -> None:
        """Record that the deadline passed in the current step."""
        self.has_timed_out = True
        if self.awaited_proxy is None:
            self.fail(timeout_reason(self.phase))
        else:
            self.fail("proxy_unreachable", f"{self.awaited_proxy}: timeout")

    def header_values(self, name: str) -> list[str]:
        """Return the value of each response header line with this lower-case name, in order."""
        if self.repeated_headers and name in self.repeated_headers:
            return self.repeated_headers[name]
        return [self.headers[name]] if name in self.headers else []
