"""Format the result of running a check once, as text or JSON (shell).

``fivenines watch`` and ``fivenines config check --ask`` print these results.
"""

from typing import Any, NamedTuple

import msgspec

from canary.client.classify import Verdict
from canary.client.trace import Trace
from canary.kinds.kind import Kind
from fivenines.commands.checking.remedies import Written, suggest_remedy
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.reasons import phrase_of
from fivenines_core.wire.attributes import BODY, response_headers
from fivenines_core.wire.own_faults import OWN_FAULTS

OK, FAILS, WARNING, SETUP, SKIPPED = "ok", "FAILS", "WARNS", "SETUP", "skips"
MISCONFIGURED = "misconfigured"
"""The reason in JSON of a check that this machine cannot run."""


class DiscoveryResult(NamedTuple):
    """The outcome of discovery for one ``host`` of one object, its ``source``. ``label`` gives it in a word."""

    label: str
    host: str
    source: str
    said: str


class CheckResult(msgspec.Struct, frozen=True):
    """The result of one attempt at a check.

    ``trace`` holds the timings and the response, and ``verdict`` the reason for a failure. ``address`` is set if the
    check has addresses to choose from. ``setup_problem`` says why the check was not run at all.
    ``fails_only_over_ipv6`` is True if this address is IPv6, and the same name has passed over IPv4 alone.
    ``written`` is the check's form in the configuration file, so that a remedy can name the user's own keys.
    """

    check: Kind
    trace: Trace
    verdict: Verdict
    address: str | None = None
    setup_problem: str = ""
    written: Written = Written()
    fails_only_over_ipv6: bool = False

    @property
    def label(self) -> str:
        """The outcome in a word. :data:`SETUP` means that the fault lies with this machine, not with the service."""
        if self.setup_problem or self.verdict.reason in OWN_FAULTS:
            return SETUP
        if self.verdict.reason:
            return FAILS
        if self.trace.warning:
            # A check that reads no response tests only the certificate, so a warning about that fails it.
            return FAILS if self.trace.http_ms is None else WARNING
        return OK

    @property
    def passed(self) -> bool:
        """True if the response met the check's expectations, even with a warning."""
        return not (self.setup_problem or self.verdict.reason)

    @property
    def finding(self) -> Verdict:
        """The failure, or else the warning."""
        if not self.verdict.reason and self.trace.warning:
            return self.trace.warning
        return self.verdict

    @property
    def total_ms(self) -> float:
        """The duration of all steps, or for a check without steps that of DNS, connecting, TLS and the response."""
        return sum(step.ms for step in self.trace.steps) or sum(ms or 0.0 for ms in _phase_times(self.trace).values())

    @property
    def body(self) -> str | None:
        """The start of a failed check's response."""
        return (self.trace.attributes or {}).get(BODY)

    @property
    def remedy(self) -> str | None:
        """A suggested fix for a failure or a warning. It may quote the response's Location header."""
        if not self.finding.reason:
            return self.setup_problem or None
        remedy = suggest_remedy(self.finding.reason, self.trace, self.written)
        if self.fails_only_over_ipv6:
            remedy += " It works over IPv4; to watch only that, set ip: 4."
        return without_secrets(one_line(remedy), anywhere=True)

    @property
    def problem(self) -> str:
        """The failure or warning with its detail, the response and a suggested fix; empty if there is neither."""
        if not (finding := self.finding).reason:
            return self.setup_problem and f"not run: {self.setup_problem}"
        step = f"{self.trace.failed_step}: " if self.trace.failed_step else ""
        detail = ": ".join(filter(None, (finding.reason, finding.detail)))
        response = f' Response: "{self.body}".' if self.body else ""
        return one_line(f"{step}{phrase_of(finding.reason, self.trace.status)} ({detail}).{response} {self.remedy}")


def format_steps(result: CheckResult) -> list[str]:
    """Return one line per phase of the attempt, with its duration, then ``ok`` or the problem and a suggested fix."""
    trace, days = result.trace, result.trace.certificate_days
    phases = (
        ("DNS", trace.dns_ms, ""),
        ("connect", trace.tcp_ms, trace.address or ""),
        ("TLS", trace.tls_ms, "" if days is None else f"certificate valid for {days:.0f} days"),
        ("response", trace.http_ms, _describe_response(trace)),
    )
    lines = [f"  {name:<8}{ms:>7.1f} ms  {detail}".rstrip() for name, ms, detail in phases if ms is not None]
    return [_place(result), *lines, f"  {result.label:<8}{result.problem}".rstrip()]


def format_rows(result: CheckResult) -> list[tuple[str, ...]]:
    """Return the result as table rows (status, check name, target and details), with one more for each of its steps."""
    trace = result.trace
    details = result.problem or ", ".join(filter(None, (_describe_response(trace), f"{result.total_ms:.0f} ms")))
    steps = (
        ("", "", f"  {number}. {step.label}", step.state + ("" if step.state == "skipped" else f", {step.ms:.0f} ms"))
        for number, step in enumerate(trace.steps, 1)
    )
    return [(result.label, result.check.name, _place(result), details), *steps]


def as_json(result: CheckResult) -> dict[str, Any]:
    """Return the result as a JSON object for ``--json``."""
    trace, finding = result.trace, result.finding
    return {
        "name": result.check.name,
        "place": result.check.target,
        "address": result.address or trace.address,
        "ok": result.label in (OK, WARNING),
        "reason": MISCONFIGURED if result.setup_problem else finding.reason or None,
        "detail": finding.detail,
        "body": result.body,
        "headers": response_headers(trace.attributes or {}) or None,
        "remedy": result.remedy,
        "ms": {name: None if ms is None else round(ms, 3) for name, ms in _phase_times(trace).items()},
        "steps": [{"label": step.label, "state": step.state, "ms": round(step.ms, 3)} for step in trace.steps],
        "status": trace.status,
        "bytes": None if trace.status is None else len(trace.body),
        "final_url": trace.final_url,
        "certificate_days": None if trace.certificate_days is None else round(trace.certificate_days, 1),
    }


def _place(result: CheckResult) -> str:
    return f"{result.check.target} at {result.address}" if result.address else result.check.target


def _phase_times(trace: Trace) -> dict[str, float | None]:
    return {"dns": trace.dns_ms, "connect": trace.tcp_ms, "tls": trace.tls_ms, "answer": trace.http_ms}


def _describe_response(trace: Trace) -> str:
    redirected = f", from {trace.final_url}" if trace.final_url else ""
    return "" if trace.status is None else f"status {trace.status}, {len(trace.body)} bytes{redirected}"
