"""The policy for listening addresses: how one is written, and the URL that leads to it (pure)."""

import ipaddress
import re
from typing import NamedTuple, Self
from urllib.parse import urlsplit

_LISTEN = re.compile(r"(?:(?:\[(?P<ipv6>[^\]]+)\]|(?P<host>[\w.-]*|\*)):)?(?P<port>\d{1,5})", re.ASCII)


class ListenAddress(NamedTuple):
    """An address to listen on. An empty ``host`` means all addresses of the machine."""

    host: str
    port: int

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parse ``PORT``, ``:PORT``, ``HOST:PORT`` or ``[IPV6]:PORT``. Raises ``ValueError``."""
        match = _LISTEN.fullmatch(text.strip())
        if match is None or not 0 < int(match["port"]) < 65536:
            raise ValueError(f"write PORT or HOST:PORT, such as 8443, 10.0.0.5:8443 or [::]:8443, not {text!r}")
        host = str(ipaddress.IPv6Address(match["ipv6"])) if match["ipv6"] else match["host"] or ""
        return cls(host.strip("*"), int(match["port"]))

    @property
    def is_wildcard(self) -> bool:
        """True if the host is not one address that a client could dial."""
        try:
            return ipaddress.ip_address(self.host).is_unspecified
        except ValueError:
            return self.host in ("", "0")

    @property
    def bound_hosts(self) -> tuple[str, ...]:
        """The hosts to bind: ``::`` stands for IPv4 too.

        IPv4 gets a socket of its own. On a shared one, its peers would appear as ``::ffff:10.0.0.1``, and match no rule.
        """
        if self.is_wildcard and ":" in self.host:
            return (self.host, "0.0.0.0")  # noqa: S104 - the user asked for all addresses
        return (self.host,)

    def reachable(self, name: str | None = None) -> Self:
        """Return the address to connect to. A wildcard becomes ``name``, by default the loopback of its family."""
        loopback = "::1" if ":" in self.host else "127.0.0.1"
        return self._replace(host=name or loopback) if self.is_wildcard else self

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def listener_url(host: str, port: int, *, tls: bool = False, name: str | None = None) -> str:
    """Return the URL of a server that listens on ``host``.

    A wildcard becomes ``name``, or else loopback: a container's own name is unknown outside it, while its published
    port answers there.
    """
    return f"{'https' if tls else 'http'}://{ListenAddress(host, port).reachable(name)}"


def without_wildcard(url: str, name: str | None = None) -> str:
    """Return a configured URL, with a wildcard host replaced as in :func:`listener_url`."""
    host = urlsplit(url).hostname
    if not host or not (address := ListenAddress(host, 0)).is_wildcard:
        return url
    return url.replace(str(address).removesuffix(":0"), str(address.reachable(name)).removesuffix(":0"), 1)


def is_loopback(host: str | None) -> bool:
    """Return whether a host name or address refers to this machine's loopback interface."""
    try:
        return ipaddress.ip_address(host or "").is_loopback
    except ValueError:
        return host == "localhost"


def host_name(address: str) -> str | None:
    """Return the host of a URL or of ``HOST[:PORT]``, spelled as browsers send it, or None if it is malformed."""
    try:
        name = urlsplit(address if "://" in address else f"//{address}").hostname or ""
        return (name if name.isascii() else name.encode("idna").decode()).removesuffix(".")
    except ValueError:
        return None


def is_domain_name(host: str) -> bool:
    """Return whether a host could be a name in the public DNS: it has a dot, and is no IP address."""
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return "." in host
    return False
