"""The state that the requests of one attempt share: cookies, kept values, addresses and secrets (pure)."""

from dataclasses import dataclass, field, replace

from canary.web.cookies import CookieJar
from canary.web.message import Message
from canary.web.sent_secrets import http_secrets, possibly_secret
from canary.web.templates import as_text
from fivenines_core.model.http_urls import UrlTarget, split_url


@dataclass(slots=True)
class Session:
    """One attempt's visit, which starts without cookies as a new customer's does."""

    cookies: CookieJar = field(default_factory=CookieJar)
    values: dict[str, object] = field(default_factory=dict)
    """The values that fill placeholders."""
    addresses: dict[tuple[str, int, bool], str] = field(default_factory=dict)
    """The address that served each origin. Later requests go there too, so that a result is about one server."""
    sent: list[Message] = field(default_factory=list)
    known_secrets: list[str] = field(default_factory=list)
    """Secrets that cannot be read from the requests, such as a password before its encoding, and kept values."""

    def with_cookies(self, message: Message, now: float) -> Message:
        """Return the request with its cookies. They replace those of the same name in a configured header."""
        cookies = self.cookies.for_request(cookie_target(message), now) if self.cookies else ()
        if not cookies:
            return message
        names = {name for name, _ in cookies}
        configured = (pair.strip() for pair in (message.header("cookie") or "").split(";"))
        pairs = [pair for pair in configured if pair and pair.partition("=")[0] not in names]
        # Headers were read as Latin-1, and a cookie must go back as the same bytes.
        pairs += [f"{name}={value}".encode("latin-1").decode(errors="surrogateescape") for name, value in cookies]
        return message.with_headers({"Cookie": "; ".join(pairs)})

    def keep(self, name: str, value: object) -> None:
        """Store a value for later steps. It may be a token, so it counts as a secret."""
        self.values[name] = value
        if not isinstance(value, bool):
            self.known_secrets.append(as_text(value))

    def secrets(self) -> list[str]:
        """Return all that may be secret in the requests so far, and in the cookies."""
        known = [*self.known_secrets, *possibly_secret(self.cookies.pairs())]
        found = [*known, *(secret for message in self.sent for secret in http_secrets(message, ()))]
        # This replaces with "?" what is not valid Unicode, such as the raw bytes of a cookie in a sent header.
        return [secret.encode(errors="replace").decode() for secret in dict.fromkeys(found)]


def cookie_target(message: Message) -> UrlTarget:
    """Return the target whose cookies a request has. A Host header of its own names the site, as in curl."""
    host = message.header("host")
    try:
        return replace(message.target, host=split_url(f"http://{host}").host) if host else message.target
    except ValueError:
        return message.target
