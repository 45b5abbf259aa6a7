"""Models of ``canary.checks`` in ``fivenines.yaml``: HTTP, TCP, TLS, DNS and Python checks.

``docs/reference/canary.md`` has an example of each kind.
"""

import ipaddress
import re
from abc import abstractmethod
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Annotated, Literal, Self
from urllib.parse import quote, urlsplit

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, JsonValue, model_validator

from canary.config.json_path import parse_path
from canary.config.names import HostName, NameServer, to_ascii_name
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.plain_text import shorten

MAX_BODY_BYTES = 1024 * 1024
MAX_SUMMARY_CHARS = 256
"""A collector refuses a whole batch if the summary of one request is longer."""


def _validate_pattern(text: str) -> str:
    try:
        re.compile(text)
    except re.error as error:
        raise ValueError(f"not a regular expression: {error}") from error
    return text


def _validate_json_path(text: str) -> str:
    parse_path(text)
    return text


def _validate_one_line(text: str) -> str:
    if not text.isprintable():
        raise ValueError("line breaks and control characters do not belong here")
    return text


def _normalize_address(text: str) -> str:
    try:
        return str(ipaddress.ip_address(text.strip("[]")))
    except ValueError as error:
        raise ValueError(f"not an IP address: {text} (the port is the check's own)") from error


def _normalize_header_name(text: str) -> str:
    name = text.strip().removesuffix(":")
    if not re.fullmatch(r"[A-Za-z0-9!#$%&'*+.^_`|~-]+", name):
        raise ValueError(f"write the header's name alone, such as X-Version, not {text!r}")
    return name.lower()


HeaderName = Annotated[str, AfterValidator(_normalize_header_name)]
Pattern = Annotated[str, AfterValidator(_validate_pattern)]
Line = Annotated[str, AfterValidator(_validate_one_line)]
JsonPath = Annotated[str, AfterValidator(_validate_json_path)]
Address = Annotated[str, AfterValidator(_normalize_address)]


class Check(BaseModel):
    """Settings common to all kinds of check."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    name: str = Field(
        min_length=1,
        max_length=64,
        pattern=r"^[A-Za-z0-9][A-Za-z0-9._-]*$",
        description="The name of the check, which must be unique.",
    )
    service: str | None = Field(
        None, max_length=64, description="The service that this check belongs to. Defaults to the check's name."
    )
    cadence_seconds: float | None = Field(
        None, gt=0, description="The time between probes. Defaults to canary.cadence_seconds."
    )
    deadline_seconds: float | None = Field(
        None, gt=0, description="The timeout of one attempt. Defaults to canary.deadline_seconds."
    )
    retries: int | None = Field(
        None,
        ge=0,
        description="The maximum number of extra requests, such as retries after a failure, for each planned "
        "probe. If unset, a check that may write gets 2, and other checks are bounded only by the "
        "rate limit on extra requests.",
    )

    @property
    def may_write(self) -> bool:
        """True if a probe may change something, so that it must not be repeated freely."""
        return False

    @property
    def connection(self) -> Literal["fresh", "pooled"]:
        """The connection type: ``fresh`` unless a subclass overrides it."""
        return "fresh"

    @property
    def address_count(self) -> int:
        """The number of addresses probed in rotation, each at the check's cadence."""
        return 1

    @property
    def request_summary(self) -> str:
        """A short description of the request, for messages."""
        return self.name


class AddressedCheck(Check):
    """A check of a target that may have several addresses."""

    addresses: tuple[Address, ...] = Field(
        (), description="The IP addresses to probe in rotation. If empty, the host name is resolved."
    )

    @property
    def address_count(self) -> int:
        """The number of configured addresses, or 1 if there are none."""
        return len(self.addresses) or 1

    @property
    @abstractmethod
    def host_and_port(self) -> tuple[str, int]:
        """The host name and port of the target."""


_QUERY_SAFE = "/%:@!$&'()*+,;=-._~?"


@dataclass(frozen=True, slots=True)
class UrlTarget:
    """The host, port, scheme and request path of a URL."""

    host: str
    port: int
    tls: bool
    path: str


@lru_cache(maxsize=1024)
def parse_target(url: str) -> UrlTarget:
    """Split an already validated URL into its parts."""
    parts = urlsplit(url)
    tls = parts.scheme == "https"
    path = quote(parts.path or "/", safe="/%:@!$&'()*+,;=-._~")
    query = f"?{quote(parts.query, safe=_QUERY_SAFE)}" if parts.query else ""
    return UrlTarget(to_ascii_name(parts.hostname or ""), parts.port or (443 if tls else 80), tls, path + query)


@lru_cache(maxsize=4096)
def _summarize_request(method: str, url: str) -> str:
    start = urlsplit(url)._replace(query="", fragment="").geturl()[: MAX_SUMMARY_CHARS + 200]  # ample for any token
    return shorten(f"{method} {without_secrets(start)}", MAX_SUMMARY_CHARS)


class HttpCheck(AddressedCheck):
    """A check that sends one HTTP request. Redirects are not followed."""

    kind: Literal["http"]
    url: Line = Field(description="The http:// or https:// URL to request, including its path and query.")
    method: Literal["GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"] = "GET"
    headers: dict[Line, Line] = Field({}, max_length=50)
    header_files: dict[Line, Path] = Field(
        {}, max_length=50, description="Maps a request header to the file that holds its secret value."
    )
    token_file: Path | None = Field(None, description="The file with a bearer token to send with the request.")
    username: Line | None = Field(
        None, description="The user name for HTTP basic authentication. Requires password_file."
    )
    password_file: Path | None = None
    body: str | None = Field(None, max_length=65536)
    pooled: bool = Field(False, description="If true, the connection is reused between probes.")
    ca_file: Path | None = Field(
        None, description="The CA file that verifies the server's certificate. Defaults to the system's CAs."
    )
    expect_status: tuple[int, ...] = Field(
        (200,), min_length=1, description="The HTTP status codes that count as success."
    )
    expect_headers: dict[Line, Pattern] = Field(
        {}, description="Maps a response header to a regular expression that its value must match."
    )
    expect_json: dict[JsonPath, JsonValue] = Field(
        {},
        description="Maps a dotted path in the JSON response to the value expected there, for example "
        "{'db.nodes[0].state': ok}.",
    )
    expect_body: tuple[str, ...] = Field((), description="Strings that the response body must contain.")
    expect_body_pattern: Pattern | None = Field(
        None, description="A regular expression that the response body must match."
    )
    version_header: HeaderName | None = Field(
        None, description="The response header that holds the service's software version."
    )
    max_body_bytes: int = Field(MAX_BODY_BYTES, ge=0, le=MAX_BODY_BYTES)
    excerpt: bool = Field(
        True,
        description="If true, a failure carries the start of the response's body and a few of its headers, without "
        "secrets.",
    )

    @property
    def may_write(self) -> bool:
        """True for every method but GET."""
        return self.method != "GET"

    @property
    def host_and_port(self) -> tuple[str, int]:
        """The host name and port of the URL."""
        target = parse_target(self.url)
        return target.host, target.port

    @property
    def connection(self) -> Literal["fresh", "pooled"]:
        """The connection type that the ``pooled`` setting selects."""
        return "pooled" if self.pooled else "fresh"

    @property
    def request_summary(self) -> str:
        """The method and URL, without the query string and tokens, which may be secret."""
        return _summarize_request(self.method, self.url)

    @model_validator(mode="after")
    def _check_url(self) -> Self:
        parts = urlsplit(self.url)
        if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0:
            raise ValueError(f"url must be http://HOST… or https://HOST…, not {self.url}")
        if parts.username or parts.password:
            raise ValueError("no user name in the url: use username and password_file")
        to_ascii_name(parts.hostname)
        return self

    @model_validator(mode="after")
    def _check_login(self) -> Self:
        if (self.username is None) != (self.password_file is None):
            raise ValueError("username and password_file belong together")
        names = [*{name.lower() for name in self.headers}, *map(str.lower, self.header_files)]
        names += ["authorization" for file in (self.token_file, self.password_file) if file]
        if twice := next((name for name in names if names.count(name) > 1), None):
            raise ValueError(
                f"the header {twice} is set twice; keep one of headers, header_files, token_file, username"
            )
        return self


class TcpCheck(AddressedCheck):
    """A check that opens a TCP connection, and optionally sends text and expects a reply."""

    kind: Literal["tcp"]
    host: HostName
    port: int = Field(ge=1, le=65535)
    send: str | None = Field(None, max_length=4096, description="The text to send after connecting.")
    expect: Pattern | None = Field(
        None,
        description="A regular expression that the reply must match. If unset, the check succeeds as soon as it "
        "connects.",
    )
    excerpt: bool = Field(True, description="If true, a failure carries the start of the reply, without secrets.")

    @property
    def host_and_port(self) -> tuple[str, int]:
        """The ``host`` and ``port`` settings."""
        return self.host, self.port

    @property
    def request_summary(self) -> str:
        """The protocol, host and port."""
        return f"TCP {self.host}:{self.port}"


class TlsCheck(AddressedCheck):
    """A TLS handshake that verifies the chain and host name, and checks the days until the certificate expires."""

    kind: Literal["tls"]
    host: HostName
    port: int = Field(443, ge=1, le=65535)
    server_name: HostName | None = Field(
        None, description="The name that is sent as SNI and that the certificate must be valid for. Defaults to host."
    )
    ca_file: Path | None = Field(
        None, description="The CA file that verifies the server's certificate. Defaults to the system's CAs."
    )
    min_days: float | None = Field(
        None,
        ge=0,
        description="A ticket is opened when the certificate expires in fewer than this many days. Defaults to "
        "14, or to a sixth of the certificate's validity period if that is less.",
    )

    @property
    def host_and_port(self) -> tuple[str, int]:
        """The ``host`` and ``port`` settings."""
        return self.host, self.port

    @property
    def request_summary(self) -> str:
        """The protocol, host and port."""
        return f"TLS {self.host}:{self.port}"


class DnsCheck(Check):
    """A check that sends one query to one name server, over UDP, or TCP if the response is truncated."""

    kind: Literal["dns"]
    query: HostName = Field(description="The DNS name to look up.")
    type: Literal["A", "AAAA", "CNAME", "MX", "NS", "PTR", "SOA", "SRV", "TXT", "CAA", "HTTPS", "SVCB"] = "A"
    server: NameServer | None = Field(
        None,
        description="The name server to query, as IP or IP:port. Defaults to the resolver that the canaries are "
        "configured to use for this name, or else to the system's first name server.",
    )
    expect_rcode: Literal["NOERROR", "NXDOMAIN", "SERVFAIL", "REFUSED"] = "NOERROR"
    expect_answers: tuple[str, ...] = Field(
        (), description="Records that must be among the answers, written as in a zone file."
    )
    only: bool = Field(False, description="If true, any answer that is not in expect_answers fails the check.")
    min_answers: int | None = Field(
        None, ge=0, description="The minimum number of answers. Defaults to 1, or to 0 if expect_rcode is not NOERROR."
    )

    @property
    def request_summary(self) -> str:
        """The record type and name."""
        return f"DNS {self.type} {self.query}"


class PythonCheck(Check):
    """A check that calls an async function, registered by a package in the entry point group ``fivenines.probes``."""

    kind: Literal["python"]
    probe: str = Field(
        min_length=1, max_length=100, description="The name of the entry point under which the function is registered."
    )
    options: dict[str, JsonValue] = Field({}, description="The options to pass to the function.")

    @property
    def may_write(self) -> bool:
        """True, since a function can do anything."""
        return True


AnyCheck = Annotated[HttpCheck | TcpCheck | TlsCheck | DnsCheck | PythonCheck, Field(discriminator="kind")]
