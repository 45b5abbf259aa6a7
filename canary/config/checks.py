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

MAX_BODY_BYTES = 1024 * 1024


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
        min_length=1, max_length=64, pattern=r"^[A-Za-z0-9][A-Za-z0-9._-]*$", description="unique name of the check"
    )
    service: str | None = Field(None, max_length=64, description="service it belongs to; none: the check's name")
    cadence_seconds: float | None = Field(None, gt=0, description="time between probes; none: canary.cadence_seconds")
    deadline_seconds: float | None = Field(
        None, gt=0, description="timeout of an attempt; none: canary.deadline_seconds"
    )
    retries: int | None = Field(
        None,
        ge=0,
        description="most extra requests for each planned probe; none: 2 if the check may write, else only the rate limit",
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
        (), description="IP addresses to probe in rotation; none: resolve the host name"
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


class HttpCheck(AddressedCheck):
    """A check that sends one HTTP request. Redirects are not followed."""

    kind: Literal["http"]
    url: Line = Field(description="http:// or https://, with path and query")
    method: Literal["GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"] = "GET"
    headers: dict[Line, Line] = Field({}, max_length=50)
    header_files: dict[Line, Path] = Field({}, max_length=50, description="header → file with its secret value")
    token_file: Path | None = Field(None, description="file with a bearer token")
    username: Line | None = Field(None, description="for basic authentication, with password_file")
    password_file: Path | None = None
    body: str | None = Field(None, max_length=65536)
    pooled: bool = Field(False, description="reuse the connection between probes")
    ca_file: Path | None = Field(None, description="CA file that verifies the server; none: the system's CAs")
    expect_status: tuple[int, ...] = Field((200,), min_length=1, description="accepted status codes")
    expect_headers: dict[Line, Pattern] = Field({}, description="header → regular expression that its value must match")
    expect_json: dict[JsonPath, JsonValue] = Field(
        {}, description="dotted path → value, e.g. {'db.nodes[0].state': ok}"
    )
    expect_body: tuple[str, ...] = Field((), description="strings that the body must contain")
    expect_body_pattern: Pattern | None = Field(None, description="regular expression that the body must match")
    version_header: HeaderName | None = Field(None, description="the response header that names the version")
    max_body_bytes: int = Field(MAX_BODY_BYTES, ge=0, le=MAX_BODY_BYTES)
    excerpt: bool = Field(True, description="quote the start of a text or JSON response that has an unexpected status")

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
        """The method and URL, without the query string, which may hold a secret."""
        return f"{self.method} {urlsplit(self.url)._replace(query='', fragment='').geturl()}"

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
    send: str | None = Field(None, max_length=4096, description="text to send after connecting")
    expect: Pattern | None = Field(
        None, description="regular expression that the reply must match; none: connecting is enough"
    )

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
    server_name: HostName | None = Field(None, description="SNI and verified name; none: host")
    ca_file: Path | None = Field(None, description="CA file that verifies the server; none: the system's CAs")
    min_days: float | None = Field(
        None,
        ge=0,
        description="open a ticket when the certificate has fewer days left; none: 14, or a sixth of its validity if less",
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
    query: HostName = Field(description="name to look up")
    type: Literal["A", "AAAA", "CNAME", "MX", "NS", "PTR", "SOA", "SRV", "TXT", "CAA", "HTTPS", "SVCB"] = "A"
    server: NameServer | None = Field(
        None,
        description="name server as IP or IP:port; none: the canaries' resolver for this name, else the system's first",
    )
    expect_rcode: Literal["NOERROR", "NXDOMAIN", "SERVFAIL", "REFUSED"] = "NOERROR"
    expect_answers: tuple[str, ...] = Field(
        (), description="records, as in a zone file, that must be among the answers"
    )
    only: bool = Field(False, description="allow no answers other than expect_answers")
    min_answers: int | None = Field(
        None, ge=0, description="minimum number of answers; none: 1, or 0 if expect_rcode is not NOERROR"
    )

    @property
    def request_summary(self) -> str:
        """The record type and name."""
        return f"DNS {self.type} {self.query}"


class PythonCheck(Check):
    """A check that calls an async function, registered by a package in the entry point group ``fivenines.probes``."""

    kind: Literal["python"]
    probe: str = Field(min_length=1, max_length=100, description="name of the entry point")
    options: dict[str, JsonValue] = Field({}, description="options passed to the function")

    @property
    def may_write(self) -> bool:
        """True, since a function can do anything."""
        return True


AnyCheck = Annotated[HttpCheck | TcpCheck | TlsCheck | DnsCheck | PythonCheck, Field(discriminator="kind")]
