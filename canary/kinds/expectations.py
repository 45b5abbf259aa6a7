"""Compare the results of HTTP, TLS and DNS checks with their configured expectations (pure)."""

import re
from collections.abc import Mapping, Sequence

import dns.exception
import dns.message
import dns.rcode
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import msgspec

from canary.config.checks import MAX_BODY_BYTES, DnsCheck, HttpCheck, TlsCheck
from canary.config.json_path import equal, find
from canary.kinds.content_coding import decode_body, decompress
from fivenines_core.model.masking import MASK, SECRET_NAME, without_secrets

_MAX_SHOWN_CHARS = 80
_MAX_MASKED_CHARS = 2000


def http_problem(
    check: HttpCheck, status: int, headers: Mapping[str, str], body: bytes, secrets: Sequence[str] = ()
) -> tuple[str, str] | None:
    """Return the reason code and detail of the first unmet expectation, or None.

    Header names must be lower case. ``secrets`` are masked in the values that the detail quotes.
    """
    if status not in check.expect_status:
        return "unexpected_status", f"status {status}, expected {', '.join(map(str, check.expect_status))}"
    for name, pattern in check.expect_headers.items():
        value = headers.get(name.lower())
        if value is None or not re.search(pattern, value):
            shown = MASK if value and SECRET_NAME.search(name) else _short(value, secrets)
            return "header_mismatch", f"{name}: {shown}, expected /{pattern}/"
    needs_body = bool(check.expect_body or check.expect_body_pattern or check.expect_json)
    if len(body) > check.max_body_bytes and (needs_body or check.max_body_bytes < MAX_BODY_BYTES):
        return "body_too_large", f"more than {check.max_body_bytes} bytes"
    if not needs_body:
        return None
    try:
        content = decompress(body, headers.get("content-encoding", ""), check.max_body_bytes)
    except ValueError as error:
        return "body_mismatch", str(error)
    if len(content) > check.max_body_bytes:
        return "body_too_large", f"more than {check.max_body_bytes} bytes once unpacked"
    return _body_problem(check, decode_body(content, headers.get("content-type", "")), len(content), secrets)


def _body_problem(check: HttpCheck, text: str, size: int, secrets: Sequence[str]) -> tuple[str, str] | None:
    for part in check.expect_body:
        if part not in text:
            return "body_mismatch", f"no {_short(part, secrets)} in {size} bytes"
    if check.expect_body_pattern and not re.search(check.expect_body_pattern, text):
        return "body_mismatch", f"nothing like /{check.expect_body_pattern}/ in {size} bytes"
    return _json_problem(check, text, secrets) if check.expect_json else None


def _json_problem(check: HttpCheck, text: str, secrets: Sequence[str]) -> tuple[str, str] | None:
    try:
        document = msgspec.json.decode(text)
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        return "json_mismatch", f"not JSON: {error}"
    for path, wanted in check.expect_json.items():
        actual = find(document, path)
        if not equal(actual, wanted):
            return "json_mismatch", f"{path} is {_short(actual, secrets)}, expected {_short(wanted, secrets)}"
    return None


def min_days_left(check: TlsCheck, validity_days: float) -> float:
    """Return the days that a certificate valid for ``validity_days`` must have left.

    Certbot renews with a third of the validity left, or half if that is under ten days (EFF, "Certbot 4.0: Long Live
    Short-Lived Certs!"). So with a sixth left, renewal is overdue.
    """
    return min(14.0, validity_days / 6) if check.min_days is None else check.min_days


def _short(value: object, secrets: Sequence[str]) -> str:
    text = without_secrets(repr(value)[:_MAX_MASKED_CHARS], secrets, anywhere=True)
    return text if len(text) <= _MAX_SHOWN_CHARS else f"{text[:_MAX_SHOWN_CHARS]}…"


def dns_problem(check: DnsCheck, wire: bytes) -> tuple[str, str] | None:
    """Return the reason code and detail of the first unmet expectation, or None."""
    try:
        message = dns.message.from_wire(wire, ignore_trailing=True)
    except (dns.exception.DNSException, ValueError) as error:
        return "dns_malformed", str(error)
    rcode = dns.rcode.to_text(message.rcode())
    if rcode != check.expect_rcode:
        return _wrong_rcode_reason(rcode), f"{rcode}, expected {check.expect_rcode}"
    kind = dns.rdatatype.from_text(check.type)
    actual = {record.to_text().lower() for rrset in message.answer if rrset.rdtype == kind for record in rrset}
    wanted = {_canonical(check, text) for text in check.expect_answers}
    if wanted - actual:
        return (
            "dns_wrong_answers",
            f"no {', '.join(sorted(wanted - actual))} among {', '.join(sorted(actual)) or 'none'}",
        )
    if check.only and actual - wanted:
        return "dns_wrong_answers", f"unexpected: {', '.join(sorted(actual - wanted))}"
    minimum = check.min_answers if check.min_answers is not None else int(check.expect_rcode == "NOERROR")
    if len(actual) < minimum:
        return ("dns_too_few_answers" if actual else "dns_empty"), f"{len(actual)} answers, expected {minimum}"
    return None


def _wrong_rcode_reason(rcode: str) -> str:
    reasons = {"NXDOMAIN": "dns_nxdomain", "SERVFAIL": "dns_servfail", "REFUSED": "dns_refused"}
    return reasons.get(rcode, "dns_wrong_rcode")


def _canonical(check: DnsCheck, text: str) -> str:
    """Normalize a record to dnspython's spelling, in lower case. Text that is not a record is only lower-cased."""
    try:
        return str(dns.rdata.from_text(dns.rdataclass.IN, check.type, text)).lower()
    except (dns.exception.DNSException, ValueError):
        return text.lower()
