"""Choose the proxy that the environment sets for a host, as curl does (pure). See curl(1), ENVIRONMENT."""

import contextlib
import ipaddress
from collections.abc import Mapping
from urllib.parse import urlsplit


def environment_proxy(scheme: str, host: str, port: int, environ: Mapping[str, str]) -> str | None:
    """Return the URL in ``SCHEME_proxy``, unless ``no_proxy`` exempts the host. Lower-case names come first."""
    proxy, exempt = (
        (environ.get(name) or environ.get(name.upper()) or "").strip() for name in (f"{scheme}_proxy", "no_proxy")
    )
    if not proxy or any(_covers(entry, host, port) for entry in exempt.replace(",", " ").split()):
        return None
    return proxy if "://" in proxy else f"http://{proxy}"


def _covers(entry: str, host: str, port: int) -> bool:
    """Return True if an entry of ``no_proxy`` covers the host: ``*``, a network, or a domain with an optional port."""
    with contextlib.suppress(ValueError):
        return ipaddress.ip_address(host) in ipaddress.ip_network(entry.strip("[]"), strict=False)
    with contextlib.suppress(ValueError):
        parts = urlsplit(f"//{entry.lstrip('*.')}")
        if parts.hostname and parts.port in (None, port):
            return _dotted(host).endswith(_dotted(parts.hostname))
    return entry == "*"


def _dotted(name: str) -> bytes:
    return b"." + name.rstrip(".").encode("idna")
