"""A service's address as people type it: without a scheme, in capitals, with an umlaut or spaces around it (pure)."""

import ipaddress
import re

from yarl import URL

_SCHEME = re.compile(r"([a-z][a-z0-9+.-]*)://", re.IGNORECASE)


def candidates(typed: str) -> tuple[str, ...]:
    """The URLs that may be meant, likeliest first; raises ``ValueError`` when there is none.

    Without a scheme these are https and http; http comes first for localhost and IP addresses.
    """
    text = typed.strip()
    given = _SCHEME.match(text)
    if given and given[1].lower() not in ("http", "https"):
        raise ValueError(
            f"{text}: only http:// and https:// can be watched so; docs/reference/canary.md has the other checks"
        )
    rest = text[given.end() :] if given else text
    try:
        url = URL(f"https://{rest}")
        if not url.raw_host:
            raise ValueError("it names no host")  # noqa: TRY301 - told like what the library finds
    except ValueError as error:
        raise ValueError(f"{text}: not an address ({error}); write it like https://shop.example/health") from error
    if url.user is not None or url.password is not None:
        raise ValueError(f"{url.host}: no user name in the address: give the check a username and a password_file")
    if given:
        schemes: tuple[str, ...] = (given[1].lower(),)
    else:
        schemes = ("http", "https") if _is_near(url.raw_host or "") else ("https", "http")
    return tuple(str(URL(f"{scheme}://{rest}").with_fragment(None)) for scheme in schemes)


def name_of(url: str) -> str:
    """What a service is called after its address: the host, without ``www.``."""
    host = (URL(url).raw_host or "").removeprefix("www.")
    return re.sub(r"[^a-z0-9._-]+", "-", host).strip("-._")[:64] or "localhost"


def _is_near(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return host == "localhost" or host.endswith(".localhost")
    return True
