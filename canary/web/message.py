"""An HTTP request as it is sent: built from its settings and a journey's values, then encoded (pure)."""

import html
import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from urllib.parse import quote_plus, urlencode

from canary.web.content_coding import only_readable_codings
from canary.web.request import HttpRequest
from canary.web.templates import Values, fill, fill_header, fill_json
from fivenines_core.model.http_urls import UrlTarget

FORM_TYPE = "application/x-www-form-urlencoded"

_HARMLESS_HEADERS = re.compile(r"(?i)accept(-\w+)?|content-(type|language|encoding)|cache-control|range|user-agent")


@dataclass(frozen=True, slots=True)
class Message:
    """One request. ``target`` holds the parts of ``url``."""

    method: str
    url: str
    target: UrlTarget
    headers: Mapping[str, str]
    body: str | None = None

    def header(self, name: str) -> str | None:
        """Return the value of the header with this lower-case name."""
        return _header(self.headers, name)

    def with_headers(self, headers: Mapping[str, str]) -> Message:
        """Return the request with these headers in place of any of the same name."""
        return replace(self, headers=merge_headers(self.headers, headers))

    def without_credentials(self) -> Message:
        """Return the request for another origin. Any header may hold a key, so only well-known ones stay."""
        return replace(self, headers={k: v for k, v in self.headers.items() if _HARMLESS_HEADERS.fullmatch(k)})

    def encode(self, host: str) -> bytes:
        """Return the HTTP/1.1 bytes. ``host`` is the Host header unless the request has its own."""
        # Without Accept-Encoding any coding would do: RFC 9110, section 12.5.3.
        defaults = {"Host": host, "User-Agent": "fivenines-canary", "Accept": "*/*", "Accept-Encoding": "identity"}
        lines = [f"{self.method} {self.target.path} HTTP/1.1"]
        lines += [f"{name}: {value}" for name, value in merge_headers(defaults, self.headers).items()]
        payload = (self.body or "").encode()
        if payload or self.method in ("POST", "PUT", "PATCH"):
            lines.append(f"Content-Length: {len(payload)}")
        return "\r\n".join((*lines, "", "")).encode(errors="surrogateescape") + payload


def merge_headers(general: Mapping[str, str], specific: Mapping[str, str]) -> dict[str, str]:
    """Return both sets of headers. A specific one replaces a general one whose name differs at most in case."""
    names = {name.lower() for name in specific}
    return {name: value for name, value in general.items() if name.lower() not in names} | dict(specific)


def build_message(request: HttpRequest, url: str, target: UrlTarget, values: Values) -> Message:
    """Return the request without its login. Raises ``ValueError`` if a value cannot be sent in its place."""
    headers = {name: fill_header(value, values) for name, value in request.headers.items()}
    accepted = _header(headers, "accept-encoding")
    if accepted and (request.needs_body or request.needs_whole_body):
        # A header copied from a browser asks for Brotli, which would make a healthy response unreadable.
        headers = merge_headers(headers, {"Accept-Encoding": only_readable_codings(accepted)})
    body = request.body
    if request.form is not None:
        headers = merge_headers({"Content-Type": FORM_TYPE}, headers)
        body = urlencode(
            [(fill(name, values), fill(value, values)) for name, field in request.form.items() for value in field]
        )
    elif body and values:
        body = _fill_body(body, (_header(headers, "content-type") or "").lower(), values)
    return Message(request.method, url, target, headers, body)


def _header(headers: Mapping[str, str], name: str) -> str | None:
    return next((value for key, value in headers.items() if key.lower() == name), None)


def _fill_body(body: str, content_type: str, values: Values) -> str:
    if "json" in content_type:
        return fill_json(body, values)
    if "xml" in content_type:
        return fill(body, values, html.escape)
    return fill(body, values, quote_plus if FORM_TYPE in content_type else str)
