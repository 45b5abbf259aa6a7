"""Token-based read and write authorization for every HTTP API (shell).

``docs/reference/security.md`` describes the rules.
"""

import base64
import hmac
from dataclasses import dataclass
from pathlib import Path

from aiohttp import web
from aiohttp.typedefs import Handler

from fivenines_core.io.own_names import is_own_name
from fivenines_core.io.responses import RequestRejected
from fivenines_core.io.secret_file import read_token
from fivenines_core.model.listening import is_loopback

READ_METHODS = ("GET", "HEAD")


@dataclass(frozen=True, slots=True)
class Token:
    """An access token's file, if configured, and its setting's name for messages. The file may change at any time."""

    setting: str = ""
    file: Path | None = None

    def matches(self, presented: bytes) -> bool:
        """Compare ``presented`` with the token in constant time.

        Raises :class:`RequestRejected` if the file has never been readable.
        """
        try:
            return self.file is not None and hmac.compare_digest(presented, read_token(self.file).encode())
        except (OSError, ValueError) as error:
            raise RequestRejected(503, "token_unreadable", f"the file of {self.setting} cannot be read") from error


@dataclass(frozen=True, slots=True)
class AccessPolicy:
    """The read and write tokens of one HTTP API.

    Without ``write``, only programs on this machine may write. Without ``read``, everyone may read who uses one of
    the listener's own names, which include the configured ``own_names``. The write token also grants read access.
    Everyone may read the paths in ``public``, under any name.
    """

    write: Token = Token()
    read: Token = Token()
    public: tuple[str, ...] = ("/ready",)
    own_names: tuple[str, ...] = ()

    def load(self) -> None:
        """Read the token files, so that a component fails at startup if one is unusable.

        Raises an ``OSError`` that names the setting.
        """
        for token in (self.write, self.read):
            try:
                if token.file is not None:
                    read_token(token.file)
            except (OSError, ValueError) as error:
                raise OSError(f"{token.setting}: {error}") from error

    def check(self, request: web.Request) -> None:
        """Raise :class:`RequestRejected` unless the client may read (GET, HEAD) or write (any other method)."""
        if request.method not in READ_METHODS:
            self.check_write(request)
        elif request.path not in self.public:
            self.check_read(request)

    def check_read(self, request: web.Request) -> None:
        """Raise :class:`RequestRejected` unless the client may read, whatever its method."""
        if not self.may_read(request):
            raise _unauthorized(self.read)
        if self.read.file is None:
            self.check_host(request)

    def check_host(self, request: web.Request) -> None:
        """Raise :class:`RequestRejected` if the request may come from another site's page, whose name leads here.

        Such a page has no token. Nor does it get through TLS, because our certificate is not for its name.
        """
        host = request.headers.get("Host", "")
        if request.secure or is_own_name(host, self.own_names) or self.write.matches(presented_token(request)):
            return
        detail = f"fivenines does not know the name {host[:255]!a}; if it is yours, add it to allowed_hosts"
        raise RequestRejected(421, "unknown_host", detail)

    def check_write(self, request: web.Request) -> None:
        """Raise :class:`RequestRejected` unless the client may write, whatever its method."""
        if not self.may_write(request):
            raise self._write_rejection()

    @web.middleware
    async def guard(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Run :meth:`check` as a middleware. The listener turns a rejection into the response."""
        self.check(request)
        return await handler(request)

    def may_read(self, request: web.Request) -> bool:
        """Return True if reading is open, or a valid token is sent as bearer token or as Basic auth password."""
        if self.read.file is None:
            return True
        presented = presented_token(request)
        return self.read.matches(presented) or self.write.matches(presented)

    def may_write(self, request: web.Request) -> bool:
        """Return True if the client may write: by bearer token or, if none is set, by loopback or client certificate.

        Basic auth never grants writes, because a browser would also add it to requests from other sites. Browsers send
        ``Origin`` with every method but GET and HEAD, even to the page's own host name (Fetch Standard, "`Origin`
        header"), so DNS rebinding to this machine gains nothing.
        """
        if self.write.file is not None:
            return self.write.matches(_credentials(request, "bearer"))
        if "Origin" in request.headers or "Sec-Fetch-Site" in request.headers:
            return False
        return is_loopback(request.remote) or bool(request.get_extra_info("peercert"))

    def _write_rejection(self) -> RequestRejected:
        if self.write.file is not None:
            return _unauthorized(self.write)
        detail = f"other machines and web pages may not write without a token: set {self.write.setting}"
        return RequestRejected(403, "not_from_here", detail)


def presented_token(request: web.Request) -> bytes:
    """Return the token that is sent for reading: as a bearer token, or as the password of Basic auth."""
    return _credentials(request, "bearer") or _password(request)


def _unauthorized(token: Token) -> RequestRejected:
    return RequestRejected(401, "unauthorized", f"send the token of {token.setting} as Authorization: Bearer TOKEN")


def _credentials(request: web.Request, scheme: str) -> bytes:
    """Return the ``Authorization`` credentials for ``scheme``, which is case-insensitive (RFC 9110 §11.1)."""
    sent_scheme, _, value = request.headers.get("Authorization", "").partition(" ")
    presented = value.strip().encode("utf-8", "surrogateescape") if sent_scheme.lower() == scheme else b""
    try:
        presented.decode()
    except UnicodeDecodeError:  # Python's http.client sends headers in ISO-8859-1
        return presented.decode("latin-1").encode()
    return presented


def _password(request: web.Request) -> bytes:
    """Return the Basic auth password, sent as base64 of ``user:password`` (RFC 7617 §2)."""
    try:
        return base64.b64decode(_credentials(request, "basic")).partition(b":")[2].strip()
    except ValueError:
        return b""
