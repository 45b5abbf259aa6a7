"""Connect to one gateway of the centre, and request the assignment from it (shell).

Nothing is sent before the gateway's certificate is accepted. A certificate is accepted, whatever its dates and names,
if it matches the *pin*: the fingerprint that the join token or the centre gave for this gateway. Any other is accepted
only if this machine's certificate authorities vouch for it.
"""

import asyncio
import contextlib
import socket
import ssl
from collections.abc import AsyncIterator, Mapping
from time import monotonic
from urllib.parse import quote, urlsplit

import msgspec

from canary.client.connection import HttpConnection, open_http
from canary.client.proxy import Proxy
from canary.client.response import MalformedHttp, Response
from canary.client.tls import tls_context
from canary.client.trace import AttemptFailed
from canary.config.connection import ProxySettings
from canary.joining.addresses import proxy_for
from canary.reporting.collector_link import CollectorLink, open_any_address
from fivenines_core.io.certificates import unverified_context
from fivenines_core.model.join_token import pin_of
from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.wire.assignment import ASSIGNMENT_PATH, AssignmentUpdate, GatewayAddress

CONNECT_SECONDS = 6.0
ADDRESS_SECONDS = 2.0
"""The time after which a name's next address is tried."""
RESPONSE_SECONDS = 4.0
"""A response must begin this soon after a long poll's wait has ended, or the connection is taken for dead."""
DOWNLOAD_SECONDS = 60.0
MAX_ASSIGNMENT_BYTES = 64 * 1024 * 1024
_LISTEN_HINT = "use the address that `fivenines up --listen` printed on the centre"


class GatewayError(OSError):
    """The gateway cannot be used. The text gives the cause and the remedy."""


class Unreachable(GatewayError):
    """The gateway does not respond, or cannot serve at the moment."""


class TokenRefused(GatewayError):
    """The gateway does not know the token, or knows that it ``is_revoked``."""

    def __init__(self, text: str, *, is_revoked: bool) -> None:
        super().__init__(text)
        self.is_revoked = is_revoked


class _Error(msgspec.Struct):
    error: str = ""
    detail: str = ""


class GatewayLink:
    """The way to one gateway. Raises ``ValueError`` if ``environ`` names a proxy that is not valid.

    ``pin`` may be replaced, and is None while the gateway is not a part of the centre.
    """

    def __init__(self, address: GatewayAddress, secret: str, environ: Mapping[str, str]) -> None:
        parts = urlsplit(address.url)
        self.url = address.url
        self.pin: str | None = address.pin
        self._host, self._port = parts.hostname or "", parts.port or 443
        proxy = proxy_for(self._host, self._port, environ)
        self._proxy = Proxy(proxy, ProxySettings()) if proxy else None
        self._any_certificate = unverified_context()
        self._link = CollectorLink(address.url, lambda: secret, self.dial)

    async def dial(self) -> HttpConnection:
        """Return a new connection, with an accepted certificate. Raises :class:`GatewayError`."""
        if self.pin is None:
            raise Unreachable(f"{self.url} is no longer a part of the centre")
        connection = await self._connect(self._any_certificate)
        certificate = connection.ssl_object and connection.ssl_object.getpeercert(binary_form=True)
        if certificate and pin_of(certificate) == self.pin:
            return connection
        connection.abort()
        # The pin does not match. Connect again, and this time verify the certificate with the system's CAs.
        return await self._connect(tls_context(None)())

    async def fetch(self, digest: str, wait_seconds: float) -> tuple[AssignmentUpdate, float]:
        """Wait for an assignment with another digest. Return the response, and the seconds of its round trip."""
        if self.pin is None:
            # Without its kept connection, the link has to call ``dial``, which refuses a removed gateway.
            self.close()
        connection = await self._link.connect()
        connection.max_body_bytes = MAX_ASSIGNMENT_BYTES
        path, began = f"{ASSIGNMENT_PATH}?digest={quote(digest, safe='')}&wait={wait_seconds:g}", monotonic()
        try:
            async with _response_begins_within(wait_seconds + RESPONSE_SECONDS, connection):
                response = await self._link.request(path, DOWNLOAD_SECONDS)
        except (OSError, MalformedHttp) as error:
            raise self._unreachable(error) from error
        update = self._decode(response)
        return update, monotonic() - began - update.waited_seconds

    def close(self) -> None:
        """Close the connection that ``fetch`` keeps."""
        self._link.close()

    async def _connect(self, tls: ssl.SSLContext) -> HttpConnection:
        try:
            async with asyncio.timeout(CONNECT_SECONDS):
                return await open_http(asyncio.get_running_loop(), await self._open_socket(), tls, self._host)
        except ssl.SSLCertVerificationError as error:
            raise GatewayError(
                f"{self.url} has another certificate than the token names, and no authority vouches for it "
                f"({error.verify_message}). The token was not sent. Check the address; if the centre has a new "
                "certificate, get a new token there with `fivenines locations add`"
            ) from error
        except ssl.SSLError as error:
            raise GatewayError(f"{self.url} does not speak TLS ({error.reason}); {_LISTEN_HINT}") from error
        except (OSError, AttemptFailed, UnicodeError) as error:
            raise self._unreachable(error) from error

    async def _open_socket(self) -> socket.socket:
        if self._proxy is None:
            return await open_any_address(self._host, self._port, ADDRESS_SECONDS)
        sock = await open_any_address(self._proxy.url.host, self._proxy.url.port, ADDRESS_SECONDS)
        try:
            await self._proxy.open_tunnel(sock, self._host, self._port)
        except BaseException:
            sock.close()
            raise
        return sock

    def _unreachable(self, error: Exception) -> Unreachable:
        if isinstance(error, TimeoutError):
            cause = "no response in time"
        else:
            cause = getattr(error, "detail", None) or getattr(error, "strerror", None) or str(error) or "disconnected"
        route = f" through the proxy {self._proxy.name} (HTTPS_PROXY)" if self._proxy else ""
        return Unreachable(f"cannot reach {self.url}{route}: {cause}")

    def _decode(self, response: Response) -> AssignmentUpdate:
        problem = _Error()
        with contextlib.suppress(ValueError):
            if response.status == 200:
                return msgspec.json.decode(response.body, type=AssignmentUpdate)
            problem = msgspec.json.decode(response.body, type=_Error)
        detail = shorten(one_line(problem.detail), 300)
        if response.status == 401 and problem.error in ("unauthorized", "revoked"):
            raise TokenRefused(f"{self.url} refuses the token: {detail}", is_revoked=problem.error == "revoked")
        if response.status >= 500 or response.status in (408, 429):
            raise Unreachable(f"{self.url} is not ready: HTTP {response.status} {detail}".strip())
        raise GatewayError(f"{self.url} is not a fivenines centre (HTTP {response.status}); {_LISTEN_HINT}")


@contextlib.asynccontextmanager
async def _response_begins_within(seconds: float, connection: HttpConnection) -> AsyncIterator[None]:
    """Raise ``TimeoutError`` unless a response begins in time. It may then take long on a slow link."""
    async with asyncio.timeout(None) as timeout:

        def give_up_if_silent() -> None:
            if not connection.has_response_begun:
                timeout.reschedule(0)

        timer = asyncio.get_running_loop().call_later(seconds, give_up_if_silent)
        try:
            yield
        finally:
            timer.cancel()
