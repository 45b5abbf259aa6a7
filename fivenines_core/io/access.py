"""Who may read and who may write, at every HTTP API (shell; a contract module). ``docs/reference/security.md`` has the rules."""

import base64
import hmac
import ipaddress
from dataclasses import dataclass
from pathlib import Path

from aiohttp import web
from aiohttp.typedefs import Handler

from fivenines_core.io.responses import Refused
from fivenines_core.io.secret_file import token_in

READING = ("GET", "HEAD")


@dataclass(frozen=True, slots=True)
class Token:
    """A token's setting, for messages, and its file if one is configured. The file may change at any time."""

    setting: str = ""
    file: Path | None = None

    def matches(self, shown: bytes) -> bool:
        """Compares in constant time; raises :class:`Refused` if the file has never been readable."""
        try:
            return self.file is not None and hmac.compare_digest(shown, token_in(self.file).encode())
        except (OSError, ValueError) as error:
            raise Refused(503, "token_unreadable", f"the file of {self.setting} cannot be read") from error


@dataclass(frozen=True, slots=True)
class Access:
    """Without ``write``, only programs on this machine may write. Without ``read``, everyone may read.

    The write token reads, too. Everyone may read the paths in ``public``.
    """

    write: Token = Token()
    read: Token = Token()
    public: tuple[str, ...] = ("/ready",)

    def load(self) -> None:
        """Reads the tokens, so that a part does not start without them; raises ``OSError`` that names the setting."""
        for token in (self.write, self.read):
            try:
                if token.file is not None:
                    token_in(token.file)
            except (OSError, ValueError) as error:
                raise OSError(f"{token.setting}: {error}") from error

    def check(self, request: web.Request) -> None:
        """Raises :class:`Refused` unless the sender may do what the request's method stands for."""
        if request.method not in READING:
            if not self.may_write(request):
                raise self._write_refused()
        elif request.path not in self.public and not self.may_read(request):
            raise _unauthorized(self.read)

    @web.middleware
    async def guard(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """:meth:`check` as a middleware; the listener turns a refusal into the answer."""
        self.check(request)
        return await handler(request)

    def may_read(self, request: web.Request) -> bool:
        """A reader shows a bearer token, or the token as the password of a browser's login."""
        if self.read.file is None:
            return True
        shown = _credentials(request, "bearer") or _password(request)
        return self.read.matches(shown) or self.write.matches(shown)

    def may_write(self, request: web.Request) -> bool:
        """A browser's login never writes: the browser would also add it to the requests of other sites.

        Browsers send ``Origin`` with every method but GET and HEAD, also to the page's own host name (Fetch Standard,
        "`Origin` header"). So a name that was rebound to this machine gains nothing.
        """
        if self.write.file is not None:
            return self.write.matches(_credentials(request, "bearer"))
        if "Origin" in request.headers or "Sec-Fetch-Site" in request.headers:
            return False
        return is_loopback(request.remote) or bool(request.get_extra_info("peercert"))

    def _write_refused(self) -> Refused:
        if self.write.file is not None:
            return _unauthorized(self.write)
        detail = f"other machines and web pages may not write without a token: set {self.write.setting}"
        return Refused(403, "not_from_here", detail)


def is_loopback(remote: str | None) -> bool:
    """Whether a client's address is this machine's loopback."""
    try:
        return ipaddress.ip_address(remote or "").is_loopback
    except ValueError:
        return False


def _unauthorized(token: Token) -> Refused:
    return Refused(401, "unauthorized", f"send the token of {token.setting} as Authorization: Bearer TOKEN")


def _credentials(request: web.Request, scheme: str) -> bytes:
    """RFC 9110 §11.1: the scheme's name is case-insensitive."""
    named, _, value = request.headers.get("Authorization", "").partition(" ")
    shown = value.strip().encode("utf-8", "surrogateescape") if named.lower() == scheme else b""
    try:
        shown.decode()
    except UnicodeDecodeError:  # Python's http.client sends headers in ISO-8859-1
        return shown.decode("latin-1").encode()
    return shown


def _password(request: web.Request) -> bytes:
    """RFC 7617 §2: base64 of ``user:password``."""
    try:
        return base64.b64decode(_credentials(request, "basic")).partition(b":")[2].strip()
    except ValueError:
        return b""
