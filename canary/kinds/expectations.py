"""Compare the results of HTTP, TLS and DNS checks with their configured expectations (pure)."""

import codecs
import re
from collections.abc import Mapping
from contextlib import suppress

import dns.exception
import dns.message
import dns.rcode
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import msgspec

from canary.config.checks import MAX_BODY_BYTES, DnsCheck, HttpCheck, TlsCheck
from canary.config.json_path import equal, find
from canary.kinds.content_coding import decompress

_MAX_SHOWN_CHARS = 80


def http_problem(check: HttpCheck, status: int, headers: Mapping[str, str], body: bytes) -> tuple[str, str] | None:
    """Return the reason code and detail of the first unmet expectation, or None. Header names must be lower case."""
    if status not in check.expect_status:
        return "unexpected_status", f"status {status}, expected {', '.join(map(str, check.expect_status))}"
    for name, pattern in check.expect_headers.items():
        value = headers.get(name.lower())
        if value is None or not re.search(pattern, value):
            return "header_mismatch", f"{name}: {_short(value)}, expected /{pattern}/"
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
    return _body_problem(check, _decode_body(content, headers.get("content-type", "")), len(content))


def _decode_body(body: bytes, content_type: str) -> str:
    """Decode a body by its byte order mark, its header or its first 1024 bytes.

    See HTML, "Determining the character encoding". Valid UTF-8 is tried first, because many servers declare ISO-8859-1
    whatever they send.
    """
    if body.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return body.decode("utf-16", "replace")
    declared = re.search(
        r"""(?i)(?:charset|encoding)\s*=\s*["']?([\w-]+)""", f"{content_type} {body[:1024].decode('latin-1')}"
    )
    charset = declared[1].lower() if declared else "utf-8"
    if not charset.startswith(("utf-16", "iso-2022")):
        with suppress(UnicodeDecodeError):
            return body.decode("utf-8-sig")
    with suppress(LookupError, ValueError):
        return body.decode("cp1252" if charset in ("iso-8859-1", "latin1") else charset, "replace")
    return body.decode("utf-8", "replace")


def _body_problem(check: HttpCheck, text: str, size: int) -> tuple[str, str] | None:
    for part in check.expect_body:
        if part not in text:
            return "body_mismatch", f"no {_short(part)} in {size} bytes"
    if check.expect_body_pattern and not re.search(check.expect_body_pattern, text):
        return "body_mismatch", f"nothing like /{check.expect_body_pattern}/ in {size} bytes"
    return _json_problem(check, text) if check.expect_json else None


def _json_problem(check: HttpCheck, text: str) -> tuple[str, str] | None:
    try:
        document = msgspec.json.decode(text)
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        return "json_mismatch", f"not JSON: {error}"
    for path, wanted in check.expect_json.items():
        actual = find(document, path)
        if not equal(actual, wanted):
            return "json_mismatch", f"{path} is {_short(actual)}, expected {_short(wanted)}"
    return None


def min_days_left(check: TlsCheck, validity_days: float) -> float:
    """Return the days that a certificate valid for ``validity_days`` must have left.

    Certbot renews with a third of the validity left, or half if that is under ten days (EFF, "Certbot 4.0: Long Live
    Short-Lived Certs!"). So with a sixth left, renewal is overdue.
    """
    return min(14.0, validity_days / 6) if check.min_days is None else check.min_days


def _short(value: object) -> str:
    text = repr(value)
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
