"""Format the result of running a check once, as text or JSON (pure).

``fivenines watch`` and ``fivenines config check --ask`` print these results.
"""

from typing import Any

import msgspec

from canary.client.classify import Verdict
from canary.client.trace import Trace
from canary.config.checks import AnyCheck, DnsCheck, HttpCheck, PythonCheck
from fivenines.commands.remedies import remedy

OK, FAILS = "ok", "FAILS"


class Answer(msgspec.Struct, frozen=True):
    """The result of one attempt at a check. ``certificate_days``: days until its certificate expires, if it has one."""

    check: AnyCheck
    trace: Trace
    verdict: Verdict
    certificate_days: float | None = None

    @property
    def well(self) -> bool:
        """True if the response met the check's expectations."""
        return not self.verdict.reason

    @property
    def problem(self) -> str:
        """The failure reason, its detail and a suggested fix; empty if the check passed."""
        if self.well:
            return ""
        detail = f" ({self.verdict.detail})" if self.verdict.detail else ""
        return f"{self.verdict.reason}{detail}. {remedy(self.verdict.reason, self.trace)}"


def place(check: AnyCheck) -> str:
    """Return the check's target: a URL, a DNS query, a Python function or ``host:port``."""
    match check:
        case HttpCheck():
            return check.url
        case DnsCheck():
            return f"{check.query} {check.type}"
        case PythonCheck():
            return check.probe
        case _:
            return f"{check.host}:{check.port}"


def steps(answer: Answer) -> list[str]:
    """Return one line per step of the attempt, with its duration, then ``ok`` or the failure and a suggested fix."""
    trace, days = answer.trace, answer.certificate_days
    phases = (
        ("DNS", trace.dns_ms, ""),
        ("connect", trace.tcp_ms, trace.address or ""),
        ("TLS", trace.tls_ms, "" if days is None else f"certificate valid for {days:.0f} days"),
        ("answer", trace.http_ms, _content(trace)),
    )
    lines = [f"  {name:<8}{ms:>7.1f} ms  {detail}".rstrip() for name, ms, detail in phases if ms is not None]
    return [place(answer.check), *lines, f"  FAILS   {answer.problem}" if answer.problem else "  ok"]


def row(answer: Answer) -> tuple[str, ...]:
    """Return the result as a table row: status, check name, target and details."""
    total_ms = sum(ms or 0.0 for ms in _times(answer.trace).values())
    details = answer.problem or ", ".join(filter(None, (_content(answer.trace), f"{total_ms:.0f} ms")))
    return OK if answer.well else FAILS, answer.check.name, place(answer.check), details


def as_json(answer: Answer) -> dict[str, Any]:
    """Return the result as a JSON object for ``--json``."""
    trace, verdict = answer.trace, answer.verdict
    return {
        "name": answer.check.name,
        "place": place(answer.check),
        "ok": answer.well,
        "reason": verdict.reason or None,
        "detail": verdict.detail,
        "remedy": None if answer.well else remedy(verdict.reason, trace),
        "ms": {name: None if ms is None else round(ms, 3) for name, ms in _times(trace).items()},
        "status": trace.status,
        "bytes": None if trace.status is None else len(trace.body),
        "certificate_days": None if answer.certificate_days is None else round(answer.certificate_days, 1),
    }


def _times(trace: Trace) -> dict[str, float | None]:
    return {"dns": trace.dns_ms, "connect": trace.tcp_ms, "tls": trace.tls_ms, "answer": trace.http_ms}


def _content(trace: Trace) -> str:
    return "" if trace.status is None else f"status {trace.status}, {len(trace.body)} bytes"
