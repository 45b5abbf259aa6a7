"""Read when the certificates of a TLS connection expire, and decide whether to warn (shell)."""

import ssl
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from canary.client.classify import Verdict, failed
from canary.client.trace import Trace
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.categories import Phase
from fivenines_core.wire.certificate_end import end_detail

DEFAULT_MIN_DAYS = 14.0


@dataclass(frozen=True, slots=True)
class Certificate:
    """A certificate's expiry in UTC epoch seconds, the days it must have left by default, and the warning to give about it."""

    expires_at: float
    default_min_days: float
    warning: Verdict


type Chain = tuple[Certificate, ...]
"""A server's certificate and its issuers, up to the trusted one. They are sorted so that the first expires first."""


def read_chain(ssl_object: ssl.SSLObject | None) -> Chain:
    """Return the chain that OpenSSL built in the handshake. It leaves out certificates that were sent needlessly."""
    if ssl_object is None:
        return ()
    host = ssl_object.server_hostname or ""
    try:
        # There is a public method too, but it returns DER, which the standard library cannot parse.
        return _parse_chain(tuple(ssl_object._sslobj.get_verified_chain() or ()), host)  # type: ignore[attr-defined]
    except AttributeError:  # a Python without this private interface still shows the server's own certificate
        info = ssl_object.getpeercert()
        return (_parse(info, host, is_issuer=False),) if info else ()


@lru_cache(maxsize=1024)
def _parse_chain(certificates: tuple[Any, ...], host: str) -> Chain:
    chain = (_parse(each.get_info(), host, is_issuer=depth > 0) for depth, each in enumerate(certificates))
    return tuple(sorted(chain, key=lambda certificate: certificate.expires_at))


def _parse(info: dict[str, Any], host: str, *, is_issuer: bool) -> Certificate:
    start, end = ssl.cert_time_to_seconds(info["notBefore"]), ssl.cert_time_to_seconds(info["notAfter"])
    detail = f"{end_detail(end)} for {host}"  # after a redirect or in a journey, that is not the check's own host
    if is_issuer:
        name = dict(pair for part in info["subject"] for pair in part).get("commonName", "")
        detail += f", with its issuer {''.join(filter(str.isprintable, name))}".rstrip()
    warning = failed("certificate_expires_soon", Phase.TLS, detail)
    return Certificate(end, default_min_days((end - start) / DAY_SECONDS), warning)


def default_min_days(validity_days: float) -> float:
    """Return the days that a certificate valid for ``validity_days`` must have left.

    Certbot renews with a third of the validity left, or half if that is under ten days (EFF, "Certbot 4.0: Long Live
    Short-Lived Certs!"). So with a sixth left, renewal is overdue.
    """
    return min(DEFAULT_MIN_DAYS, validity_days / 6)


def expiry_warning(chain: Chain, min_days: float | None, at: float) -> Verdict | None:
    """Return the warning about the first certificate that has too few days left at UTC time ``at``."""
    if min_days == 0:
        return None
    for certificate in chain:
        if certificate.expires_at - at < (min_days or certificate.default_min_days) * DAY_SECONDS:
            return certificate.warning
    return None


def record_expiry(trace: Trace, chain: Chain, min_days: float | None, at: float) -> None:
    """Record in ``trace`` the days that the chain has left at UTC time ``at``, and any warning."""
    if chain:
        trace.certificate_days = (chain[0].expires_at - at) / DAY_SECONDS
        trace.certificate_expires_at = chain[0].expires_at
        trace.warning = expiry_warning(chain, min_days, at)
