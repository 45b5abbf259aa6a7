"""Validate and normalize the host names, name servers and ``HOST:PORT`` values in the configuration (pure)."""

import ipaddress
from functools import lru_cache
from typing import Annotated, Any
from urllib.parse import urlsplit

from pydantic import AfterValidator

from fivenines_core.model.host_names import to_ascii_name
from fivenines_core.model.input_kinds import validate_one_line

DNS_PORT = 53


def _normalize_host(text: str) -> str:
    return to_ascii_name(validate_one_line(text))


def _normalize_name_server(text: str) -> str:
    """Return the name server as ``IP:port``, with port 53 by default (RFC 1035, section 4.2)."""
    try:
        address = ipaddress.ip_address(text.strip("[]"))
    except ValueError:
        host, _, port = (text if ":" in text else f"{text}:{DNS_PORT}").rpartition(":")
        if not host or not port.isdecimal() or not 0 < int(port) < 65536:
            raise ValueError(f"a name server is IP or IP:port, not {text!r}") from None
        return f"{host}:{port}"
    return f"[{address}]:{DNS_PORT}" if address.version == 6 else f"{address}:{DNS_PORT}"


@lru_cache(maxsize=256)
def is_address(host: str) -> bool:
    """Return True if ``host`` is an IP address rather than a name."""
    if ":" not in host and not host[-1:].isdigit():  # a shortcut, because ipaddress is slow to reject a name
        return False
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


@lru_cache(maxsize=4096)
def format_address(ip: str, port: int) -> str:
    """Return ``IP:port``, with an IPv6 address in brackets."""
    return f"[{ip}]:{port}" if ":" in ip else f"{ip}:{port}"


@lru_cache(maxsize=4096)
def host_and_port(text: str, port: int) -> tuple[str, int]:
    """Split ``HOST`` or ``HOST:PORT``, with ``port`` as the default.

    An IPv6 address may be bare, or bracketed as in URLs (RFC 3986, section 3.2).
    """
    try:
        return str(ipaddress.ip_address(text.strip("[]"))), port
    except ValueError:
        parts = urlsplit(f"//{text}")
    if parts.netloc != text or not parts.hostname or set(text) & set("@ ") or text.endswith(":") or parts.port == 0:
        raise ValueError("no HOST or HOST:PORT")
    return to_ascii_name(parts.hostname), parts.port or port


def _validate_host_and_port(text: str) -> str:
    try:
        host_and_port(text, 0)
    except ValueError as error:
        raise ValueError(f"write HOST or HOST:PORT, not {text!r}") from error
    return text


HostName = Annotated[str, AfterValidator(_normalize_host)]
NameServer = Annotated[str, AfterValidator(_normalize_name_server)]
HostAndPort = Annotated[str, AfterValidator(_validate_host_and_port)]


def endpoint_address(url: str) -> dict[str, Any]:
    """Return an endpoint's ``host``, ``port`` and ``tls``. Raises ``ValueError`` with the remedy."""
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0 or parts.path.strip("/"):
        raise ValueError(f"write the endpoint's address, such as https://dynamodb.eu-west-1.amazonaws.com, not {url}")
    tls = parts.scheme == "https"
    return {"host": parts.hostname, "port": parts.port or (443 if tls else 80), "tls": tls}
