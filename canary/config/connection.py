"""The settings that say how a check connects: IP version, proxy and TLS (pure).

Each class extends the one before it. A kind of check inherits the last one that applies to it.
"""

from dataclasses import dataclass, field
from functools import lru_cache
from typing import Annotated, Literal, Self
from urllib.parse import unquote, urlsplit

from pydantic import AfterValidator, BeforeValidator, Field, model_validator

from canary.config.names import HostName
from fivenines_core.model.host_names import to_ascii_name
from fivenines_core.model.settings import CaFile, CertificateFile, Frozen, Inherited, KeyFile, NeededBy, TokenFile

IpChoice = Literal[4, 6, "prefer-4", "prefer-6"]
_IP_SPELLINGS = {f"{prefix}{version}": version for prefix in ("", "v", "ip", "ipv") for version in (4, 6)}
_PROXY_PORTS = {"http": 80, "socks5": 1080, "socks5h": 1080}
_PROXY_FORMS = "write http://HOST:PORT, socks5://HOST:PORT or socks5h://HOST:PORT, with USER:PASSWORD@ for a login"


@dataclass(frozen=True, slots=True)
class ProxyUrl:
    """The parts of a proxy's URL."""

    scheme: str
    host: str
    port: int
    username: str | None
    password: str | None = field(repr=False)


@lru_cache(maxsize=256)
def parse_proxy(url: str) -> ProxyUrl:
    """Split a proxy's URL. Raises ``ValueError`` without quoting the URL, which may hold a password."""
    try:
        parts = urlsplit(url)
        host, port = to_ascii_name(parts.hostname or ""), parts.port
    except ValueError:
        raise ValueError(f"{_PROXY_FORMS}; percent-encode special characters in the password") from None
    has_more = parts.path.strip("/") or parts.query or parts.fragment
    if parts.scheme not in _PROXY_PORTS or not host or port == 0 or has_more or not url.isprintable():
        raise ValueError(_PROXY_FORMS)
    username, password = (unquote(text) if text else None for text in (parts.username, parts.password))
    return ProxyUrl(parts.scheme, host, port or _PROXY_PORTS[parts.scheme], username, password)


def _validate_proxy(url: str) -> str:
    if url.lower() in ("none", "no", "off", "false", "direct"):
        raise ValueError("to use no proxy, write null")
    parse_proxy(url)
    return url


def _normalize_ip(value: object) -> object:
    text = str(value).lower()
    if text not in (*_IP_SPELLINGS, "prefer-4", "prefer-6"):
        raise ValueError("write 4, 6, prefer-4 or prefer-6")
    return _IP_SPELLINGS.get(text, text)


class IpSettings(Frozen):
    """The choice between IPv4 and IPv6."""

    ip: Annotated[IpChoice, BeforeValidator(_normalize_ip), NeededBy.PROBES, Inherited.IF_NOT_WRITTEN] | None = Field(
        None,
        description="The IP version to use: only 4 or 6, or prefer-4 or prefer-6, which use the other version if "
        "the name has no such address. By default, all addresses that this machine can reach are probed in rotation.",
    )


class ProxySettings(IpSettings):
    """The route of a TCP connection."""

    proxy: Annotated[str, AfterValidator(_validate_proxy), NeededBy.PROBES, Inherited.IF_NOT_WRITTEN] | None = Field(
        None,
        repr=False,
        description="The proxy to connect through: http://, socks5:// or socks5h://, then [USER[:PASSWORD]@]HOST:PORT.",
    )
    proxy_password_file: Annotated[TokenFile | None, NeededBy.PROBES] = Field(
        None, description="The file with the password of the proxy's user."
    )

    @model_validator(mode="after")
    def _check_proxy_login(self) -> Self:
        proxy = parse_proxy(self.proxy) if self.proxy else None
        if self.proxy_password_file and not (proxy and proxy.username and proxy.password is None):
            raise ValueError("proxy_password_file needs a proxy with a user and no password: http://USER@HOST:PORT")
        return self


class ConnectionSettings(ProxySettings):
    """The route of a TCP connection, and its TLS."""

    verify: Annotated[bool, Inherited.IF_NOT_WRITTEN] = Field(
        True, description="If false, any certificate is accepted."
    )
    ca_file: Annotated[CaFile | None, Inherited.IF_EMPTY] = Field(
        None, description="The CA file that verifies the server's certificate. Defaults to the system's CAs."
    )
    certificate_file: CertificateFile | None = Field(
        None, description="The client certificate, if the server requires one."
    )
    key_file: KeyFile | None = Field(
        None, description="The private key of the client certificate, unless certificate_file holds it too."
    )
    server_name: HostName | None = Field(
        None,
        description="The name that is sent as SNI and that the certificate must be valid for. Defaults to the host.",
    )
    min_days: Annotated[float | None, Inherited.IF_NOT_WRITTEN] = Field(
        None,
        ge=0,
        description="A ticket is opened when a certificate of the chain expires in fewer than this many days. Defaults "
        "to 14, or to a sixth of the certificate's validity period if that is less. 0 turns the ticket off.",
    )

    def tls_name(self, host: str) -> str:
        """Return the name for the handshake with ``host``, without any trailing dot (RFC 6066, section 3)."""
        return (self.server_name or host).removesuffix(".")

    @model_validator(mode="after")
    def _check_key_pair(self) -> Self:
        if self.key_file and not self.certificate_file:
            raise ValueError("key_file needs certificate_file")
        return self
