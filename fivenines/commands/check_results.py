"""Format the result of running a check once, as text or JSON (pure).

``fivenines watch`` and ``fivenines config check --ask`` print these results.
"""

from typing import Any

import msgspec

from canary.client.classify import Verdict
from canary.client.trace import Trace
from canary.config.checks import Check
from fivenines.commands.remedies import suggest_remedy
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.reasons import phrase_of
from fivenines_core.wire.attributes import BODY, response_headers

OK, FAILS = "ok", "FAILS"


class CheckResult(msgspec.Struct, frozen=True):
    """The result of one attempt at a check.

    ``trace`` holds the timings and the response. ``verdict`` holds the reason for a failure, if there was one.
    ``certificate_days`` is the number of days until the server's certificate expires, if it has one.
    """

    check: Check
    trace: Trace
    verdict: Verdict
    certificate_days: float | None = None

    @property
    def passed(self) -> bool:
        """True if the response met the check's expectations."""
        return not self.verdict.reason

    @property
    def body(self) -> str | None:
        """The start of a failed check's response."""
        return (self.trace.attributes or {}).get(BODY)

    @property
    def remedy(self) -> str | None:
        """A suggested fix for a failed check. It may quote the response's Location header."""
        if self.passed:
            return None
        return without_secrets(one_line(suggest_remedy(self.verdict.reason, self.trace)), anywhere=True)

    @property
    def problem(self) -> str:
        """The failure reason, its detail, the response and a suggested fix; empty if the check passed."""
        if self.passed:
            return ""
        phrase = phrase_of(self.verdict.reason, self.trace.status)
        detail = ": ".join(filter(None, (self.verdict.reason, self.verdict.detail)))
        response = f' Response: "{self.body}".' if self.body else ""
        return f"{phrase} ({detail}).{response} {self.remedy}"


def format_steps(result: CheckResult) -> list[str]:
    """Return one line per step of the attempt, with its duration, then ``ok`` or the failure and a suggested fix."""
    trace, days = result.trace, result.certificate_days
    phases = (
        ("DNS", trace.dns_ms, ""),
        ("connect", trace.tcp_ms, trace.address or ""),
        ("TLS", trace.tls_ms, "" if days is None else f"certificate valid for {days:.0f} days"),
        ("response", trace.http_ms, _describe_response(trace)),
    )
    lines = [f"  {name:<8}{ms:>7.1f} ms  {detail}".rstrip() for name, ms, detail in phases if ms is not None]
    return [result.check.target, *lines, f"  FAILS   {result.problem}" if result.problem else "  ok"]


def format_row(result: CheckResult) -> tuple[str, ...]:
    """Return the result as a table row: status, check name, target and details."""
    total_ms = sum(ms or 0.0 for ms in _phase_times(result.trace).values())
    details = result.problem or ", ".join(filter(None, (_describe_response(result.trace), f"{total_ms:.0f} ms")))
    return OK if result.passed else FAILS, result.check.name, result.check.target, details


def as_json(result: CheckResult) -> dict[str, Any]:
    """Return the result as a JSON object for ``--json``."""
    trace, verdict = result.trace, result.verdict
    return {
        "name": result.check.name,
        "place": result.check.target,
        "ok": result.passed,
        "reason": verdict.reason or None,
        "detail": verdict.detail,
        "body": result.body,
        "headers": response_headers(trace.attributes or {}) or None,
        "remedy": result.remedy,
        "ms": {name: None if ms is None else round(ms, 3) for name, ms in _phase_times(trace).items()},
        "status": trace.status,
        "bytes": None if trace.status is None else len(trace.body),
        "certificate_days": None if result.certificate_days is None else round(result.certificate_days, 1),
    }


def _phase_times(trace: Trace) -> dict[str, float | None]:
    return {"dns": trace.dns_ms, "connect": trace.tcp_ms, "tls": trace.tls_ms, "answer": trace.http_ms}


def _describe_response(trace: Trace) -> str:
    return "" if trace.status is None else f"status {trace.status}, {len(trace.body)} bytes"
