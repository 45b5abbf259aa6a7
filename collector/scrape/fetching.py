"""Fetch a scrape target's response over HTTP, and classify failures by a short code (shell)."""

import errno
import ssl
from base64 import b64encode
from collections.abc import Mapping

import aiohttp
from yarl import URL

from collector.clients.payloads import RequestRejectedError, inflate
from collector.config.scrape_access import ScrapeAccess
from collector.scrape.prometheus_query import NO_CACHE
from collector.scrape.reader import PAGE_LIMITS, FetchLimits, ScrapeReader
from fivenines_core.io.client_tls import client_tls
from fivenines_core.io.http_client import read_within
from fivenines_core.io.secret_file import read_secret, read_token
from fivenines_core.model.http_urls import REDIRECTS
from fivenines_core.wire.error_body import error_in

REDIRECTS_MAX = 10
_LOGIN_HINT = "the login is missing or refused; set token_file, or username and password_file, and tenant if needed"


class ScrapeError(Exception):
    """A scrape gave no usable response. ``problem`` is a short code, and the message is human-readable detail.

    The problem ``connect_refused`` stands for any failure to connect. ``is_refused`` says that the server's machine was
    reached, and nothing listened there.
    """

    def __init__(self, problem: str, detail: str = "", *, is_refused: bool = False) -> None:
        super().__init__(detail)
        self.problem = problem
        self.is_refused = is_refused


async def fetch(reader: ScrapeReader, session: aiohttp.ClientSession) -> tuple[str, str]:
    """Return the response's text and its Date header. Raises :class:`ScrapeError`.

    Several URLs are queries of Prometheus. Their responses are joined in a JSON array, with the date of the last.
    """
    texts = []
    date = ""
    for url in reader.urls:
        text, date = await fetch_url(url, reader.headers, reader.target.access, session, reader.limits)
        texts.append(text)
    if len(texts) == 1:
        return texts[0], date
    return f"[{','.join(texts)}]", date


async def fetch_url(
    url: str,
    headers: Mapping[str, str],
    access: ScrapeAccess | None,
    session: aiohttp.ClientSession,
    limits: FetchLimits = PAGE_LIMITS,
) -> tuple[str, str]:
    """Like :func:`fetch`, for any URL."""
    try:
        return await _follow_redirects(URL(url), headers, access or ScrapeAccess(), session, limits)
    except TimeoutError as error:
        raise ScrapeError("timeout") from error
    except aiohttp.ClientSSLError as error:
        raise ScrapeError("tls_error", str(error)) from error
    except aiohttp.ClientConnectorError as error:
        raise ScrapeError("connect_refused", error.strerror or "", is_refused=_is_refused(error, URL(url))) from error
    except (aiohttp.ClientError, OSError) as error:
        raise ScrapeError("connection_lost", str(error)) from error
    except RequestRejectedError as error:
        raise ScrapeError("not_metrics", str(error)) from error


def _is_refused(error: aiohttp.ClientConnectorError, url: URL) -> bool:
    """Return whether a URL's own server has refused the connection, and not one that it redirects to."""
    # If several addresses were tried, the error has a number only if they all gave the same.
    return error.errno == errno.ECONNREFUSED and (error.host, error.port) == (url.raw_host, url.port)


async def _follow_redirects(
    first: URL, headers: Mapping[str, str], access: ScrapeAccess, session: aiohttp.ClientSession, limits: FetchLimits
) -> tuple[str, str]:
    """Fetch a URL. The login, the user's headers and the client certificate go only to the configured server."""
    url, is_own = first, True
    is_longer = limits.timeout_seconds > (session.timeout.total or 0)
    timeout = aiohttp.ClientTimeout(total=limits.timeout_seconds) if is_longer else session.timeout
    for _ in range(REDIRECTS_MAX + 1):
        login, tls = _credentials(access if is_own else ScrapeAccess(ca_file=access.ca_file), url)
        async with session.get(
            str(url), headers={**headers, **login}, ssl=tls, timeout=timeout, allow_redirects=False
        ) as response:
            if response.status in REDIRECTS and "Location" in response.headers:
                url = _redirect_target(url, response.headers["Location"])
                is_own = is_own and is_same_server(first, url)
                continue
            body = await read_within(response, limits.bytes_max)
            if body is None:
                raise ScrapeError("not_metrics", f"more than {limits.bytes_max} bytes")
            # A compressed response may be twice the limit once it is decompressed.
            text = inflate(body, response.headers.get("Content-Encoding", "identity"), 2 * limits.bytes_max)
            if response.status == 200:
                return text.decode("utf-8", "replace"), response.headers.get("Date", "")
            # Google's managed Prometheus refuses any parameter that it does not know, and not every such server names it.
            if response.status == 400 and NO_CACHE in url.query:
                url = url.without_query_params(NO_CACHE)
                continue
            detail = error_in(text)[:200]
            if response.status in (401, 403) and not detail:
                detail = _LOGIN_HINT if is_own else f"redirected to {url.origin()}, which gets no login; use that URL"
            raise ScrapeError(f"http_{response.status}", detail)
    raise ScrapeError("bad_redirect", f"more than {REDIRECTS_MAX} redirects")


def is_same_server(first: URL, later: URL) -> bool:
    """Return True if both URLs have one origin, or if the later only moves to HTTPS on the default ports."""
    before = (first.scheme, first.port)
    after = (later.scheme, later.port)
    moves_to_https = before == ("http", 80) and after == ("https", 443)
    return first.host == later.host and (before == after or moves_to_https)


def _redirect_target(url: URL, location: str) -> URL:
    try:
        target = url.join(URL(location))
    except ValueError as error:
        raise ScrapeError("bad_redirect", "the Location header is not a URL") from error
    if target.scheme not in ("http", "https") or not target.host:
        raise ScrapeError("bad_redirect", "the Location header is not an http:// or https:// URL")
    return target.with_user(None)


def _credentials(access: ScrapeAccess, url: URL) -> tuple[dict[str, str], ssl.SSLContext | bool]:
    """Return the headers and the TLS context, from the files' current contents. True is aiohttp's default for TLS."""
    headers = access.headers | ({"X-Scope-OrgID": access.tenant} if access.tenant else {})
    files = (access.ca_file, access.certificate_file, access.key_file)
    try:
        token = read_token(access.token_file) if access.token_file else access.token
        if token:
            headers["Authorization"] = f"Bearer {token}"
        if access.username is not None:
            password = read_secret(access.password_file) if access.password_file else access.password
            headers["Authorization"] = f"Basic {b64encode(f'{access.username}:{password}'.encode()).decode()}"
        return headers, client_tls(*files) if url.scheme == "https" and any(files) else True
    except (OSError, ValueError) as error:
        raise ScrapeError("unusable_file", str(error)) from error
