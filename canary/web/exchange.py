"""Send the HTTP request of a check or a step, follow its redirects, and evaluate the response (shell)."""

from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from functools import cache, partial
from time import monotonic, time

from canary.client.attempt import AttemptRequest
from canary.client.classify import failed
from canary.client.client_certificate import refusal_in_response
from canary.client.connection import IsEnough
from canary.client.dialer import prepare_connection
from canary.client.probe import HostTools, Probe
from canary.client.response import MAX_BODY_BYTES, Response
from canary.client.tls import HTTP_ALPN
from canary.client.trace import Trace
from canary.config import EndpointConfig
from canary.config.names import format_address, host_and_port, is_address
from canary.patterns.pacing import count_steps, take_turn
from canary.patterns.search import BoundedSearch
from canary.web.excerpt import quote_url, response_excerpt
from canary.web.expectations import Mismatch, is_enough, verify_response
from canary.web.keep import Source, extract
from canary.web.logins import login_secrets, secret_headers
from canary.web.message import Message, build_message
from canary.web.oauth2 import bearer_token
from canary.web.redirects import is_upgrade, redirected, resolve_url
from canary.web.request import HttpRequest
from canary.web.sent_secrets import body_secrets, http_secrets
from canary.web.session import Session, cookie_target
from canary.web.templates import NO_VALUES, PLACEHOLDER, Values, fill_url
from canary.web.visible_text import MAX_CHARS
from fivenines_core.io.oauth2 import TokenCache
from fivenines_core.model.http_urls import REDIRECTS, UrlTarget, parse_target, split_url
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.attributes import REDIRECTED_TO, fitting
from fivenines_core.wire.categories import Connection, Phase

MAX_REPEATS = 2
"""A chain that makes the same request more often is a loop. Once more is normal after a detour to a login server."""
READING_STEPS_PER_BYTE, QUOTING_STEPS_PER_BYTE = 4, 500
"""The estimated work of decoding and parsing a body, and of masking the part that is quoted.

Only so many steps are done in one iteration of the event loop, so that large responses do not stall other probes
(:mod:`canary.patterns.pacing`).
"""

_HTTP_PHASE_REASONS = ("unexpected_status", "header_mismatch", "url_mismatch", "redirect_loop", "bad_redirect")
_WITHOUT_IDENTITY = dict.fromkeys(("certificate_file", "key_file", "server_name"))
"""Clears the TLS settings that must not be used with another origin."""


def prepare_request(request: HttpRequest) -> None:
    """Load the request's files. Raises ``ValueError``: our own missing file is no failure of the service."""
    login_secrets(request)
    may_use_tls = request.follow or request.oauth2 or not request.url.lower().startswith("http:")
    prepare_connection(request, HTTP_ALPN if may_use_tls else None)
    if request.follow and request.certificate_file:
        prepare_connection(request.model_copy(update=_WITHOUT_IDENTITY), HTTP_ALPN)


class Requester:
    """Sends one configured request from one canary host, and holds what stays the same between attempts.

    An *origin* is a host, a port and whether TLS is used. Only the origin of ``home_url`` gets the request's headers,
    login, client certificate and ``addresses``.

    :meth:`attempt` sends a plain check's one request directly. A step of a journey, and a check with redirects or
    OAuth2, goes through :meth:`exchange`, whose requests share a ``Session``. Each request returns a ``Trace``, whose
    ``verdict`` is None unless it has failed.
    """

    def __init__(
        self,
        tools: HostTools,
        name: str,
        request: HttpRequest,
        *,
        home_url: str,
        addresses: tuple[str, ...] = (),
        pooled: bool = False,
    ) -> None:
        self._tools, self._name, self._request = tools, name, request
        self._home = parse_target(home_url)
        self._endpoint = _endpoint(name, self._home, addresses)
        self._connection = Connection.POOLED if pooled else Connection.FRESH
        # ``_constant_message`` fills in these three at its first call, and again whenever the login's headers change.
        self._login: dict[str, str] | None = None
        self._message = Message(request.method, home_url, self._home, {})
        self._encode: Callable[[str], bytes] = self._message.encode

    async def attempt(self, probe: Probe) -> Trace:
        """Make a check's attempt by the probe's deadline. A failure is recorded in the trace, never raised."""
        request = self._request
        if request.follow or request.oauth2:
            return await self.exchange(probe, Session(), probe.deadline)
        message = self._constant_message()
        attempt = AttemptRequest(
            self._endpoint,
            self._connection,
            probe.turn,
            self._encode,
            probe.deadline,
            address=probe.address,
            settings=request,
            is_enough=self._enough_by(probe.deadline, NO_VALUES),
        )
        trace = await self._tools.http.attempt(attempt)
        if trace.verdict is None:
            try:
                await self._verify(message.url, trace, NO_VALUES, probe.deadline)
            except Mismatch as mismatch:
                self.record(trace, mismatch, http_secrets(message, login_secrets(request)))
        return trace

    async def exchange(self, probe: Probe, session: Session, deadline: float) -> Trace:
        """Send the request within a session, by the monotonic ``deadline``, and evaluate the final response."""
        request, trace = self._request, Trace()
        session.known_secrets += login_secrets(request)
        try:
            message = self._first_message(session)
            token = await self._token(probe, deadline)
            if isinstance(token, Trace):
                return token
            if token:
                message = message.with_headers({"Authorization": f"Bearer {token}"})
            trace = await self._follow(probe, message, session, deadline)
            if token and trace.status == 401:
                self._tokens().discard(token)
            if trace.verdict is None:
                await self._verify(session.sent[-1].url, trace, session.values, deadline)
        except Mismatch as mismatch:
            trace.ended = trace.ended or monotonic()
            self.record(trace, mismatch, session.secrets())
        return trace

    async def extract(
        self, name: str, source: Source, trace: Trace, cookies: dict[str, str], deadline: float
    ) -> object:
        """Return the value to keep as ``name``. Raises ``Mismatch`` if the response has none."""
        await self._take_turn(trace, reads_body=source.reads_body)
        limit, search = self._request.max_body_bytes, BoundedSearch(self._name, deadline)
        return await extract(name, source, trace.headers, trace.body, cookies, max_bytes=limit, search=search)

    def record(self, trace: Trace, mismatch: Mismatch, secrets: Sequence[str]) -> None:
        """Record in the trace that the response was wrong, with an excerpt of it."""
        phase = Phase.HTTP if mismatch.reason in _HTTP_PHASE_REASONS else Phase.SEMANTIC
        trace.verdict = failed(mismatch.reason, phase, mismatch.detail(secrets))
        if mismatch.reason == "unexpected_status" and (refusal := refusal_in_response(trace.status or 0, trace.body)):
            trace.verdict = failed("client_certificate_refused", Phase.TLS, refusal)
        if self._request.excerpt:
            count_steps(min(len(trace.body), MAX_CHARS) * QUOTING_STEPS_PER_BYTE)
            excerpt = response_excerpt(trace.headers, trace.body, secrets)
            trace.attributes = fitting((trace.attributes or {}) | excerpt) or None

    async def refresh(self, seconds: float) -> None:
        """Resolve the name again for pooled connections."""
        await self._tools.http.refresh(self._endpoint, seconds, self._request)

    def close(self) -> None:
        """Do nothing: connections belong to the host's pool."""

    async def _verify(self, url: str, trace: Trace, values: Values, deadline: float) -> None:
        """Evaluate the response once the event loop has room for the work. Raises ``Mismatch``."""
        await self._take_turn(trace, reads_body=self._request.needs_body)
        await verify_response(self._request, url, trace, values, BoundedSearch(self._name, deadline))

    @staticmethod
    def _take_turn(response: Response | Trace, *, reads_body: bool) -> Awaitable[None]:
        # A compressed body may unpack to any size, so assume the largest.
        size = MAX_BODY_BYTES if "content-encoding" in response.headers else len(response.body)
        return take_turn(size * READING_STEPS_PER_BYTE if reads_body else 0)

    def _enough_by(self, deadline: float, values: Values) -> IsEnough:
        """Return a test of whether enough of a body has been read, since a body may never end.

        The HTTP client calls it from time to time while more of the body arrives, and stops reading at the first True.
        """
        halfway = (monotonic() + deadline) / 2

        async def evaluate(response: Response) -> bool:
            await self._take_turn(response, reads_body=self._request.needs_body)
            search = BoundedSearch(self._name, deadline)
            return await is_enough(self._request, values, response, search, is_late=monotonic() > halfway)

        return evaluate

    def _constant_message(self) -> Message:
        """Return the request with no placeholders filled in. It is cached until the files of its login change."""
        request = self._request
        if (login := secret_headers(request)) != self._login:
            self._message = build_message(request, request.url, self._home, {}).with_headers(login)
            self._login = login
            self._encode = cache(self._message.encode)
        return self._message

    def _first_message(self, session: Session) -> Message:
        request = self._request
        if not session.values:
            return self._constant_message()
        try:
            url = fill_url(request.url, session.values)
            # A URL that was kept from an earlier response may be relative, like a link.
            is_kept = PLACEHOLDER.match(request.url) is not None
            if is_kept:
                url, target = resolve_url(session.sent[-1].url, url)
            else:
                target = split_url(url)
            login = secret_headers(request, session.values)
            return build_message(request, url, target, session.values).with_headers(login)
        except ValueError as error:
            raise Mismatch("value_unusable", "{}", error) from error

    async def _follow(self, probe: Probe, message: Message, session: Session, deadline: float) -> Trace:
        """Return the trace of the last response, with the address and the connection times of the first."""
        first = trace = await self._send(probe, message, session, deadline)
        if trace.status not in REDIRECTS:
            return trace
        repeats = Counter[tuple[str, str, str | None]]()  # by method, URL and cookies: a new cookie may end a loop
        while self._request.follow and trace.verdict is None and trace.status in REDIRECTS:
            if not (location := next(iter(trace.header_values("location")), "")):
                break
            repeats[message.method, message.url, session.sent[-1].header("cookie")] += 1
            try:
                message = self._next_message(message, trace.status, location, session, repeats)
            except Mismatch as mismatch:
                self.record(trace, mismatch, session.secrets())
                break
            previous, trace = trace, await self._send(probe, message, session, deadline)
            keep_earliest_expiry(trace, previous)
        if trace is not first:
            trace.address, trace.dns_ms, trace.tcp_ms = first.address, first.dns_ms, first.tcp_ms
            trace.tls_ms = first.tls_ms
            # Everything after the first response counts as response time.
            trace.http_ms = (first.http_ms or 0.0) + (trace.ended - first.ended) * 1000
            trace.final_url = quote_url(message.url, session.known_secrets)
            trace.attributes = fitting({REDIRECTED_TO: trace.final_url} | (trace.attributes or {}))
        return trace

    def _next_message(
        self,
        message: Message,
        status: int,
        location: str,
        session: Session,
        repeats: Counter[tuple[str, str, str | None]],
    ) -> Message:
        """Return the request that a redirect asks for. Raises ``Mismatch`` if it must not be followed."""
        if max(repeats.values()) > MAX_REPEATS:
            raise Mismatch("redirect_loop", "the redirects go round in a circle")
        if repeats.total() > (limit := self._request.max_redirects):
            raise Mismatch("redirect_loop", "more redirects than follow allows ({})", limit)
        try:
            following = redirected(message, status, location)
        except ValueError as error:
            raise Mismatch("bad_redirect", "the Location cannot be followed: {}", error) from error
        body, origin = following.body, following.target.origin
        # A body with secrets may go to the home origin, to one that has it already, or from there to its https site.
        is_foreign = origin not in (self._home.origin, message.target.origin)
        is_foreign &= not is_upgrade(message.target, following.target)
        if body and is_foreign:
            has_secrets = bool(body_secrets(body)) or without_secrets(body, session.known_secrets) != body
            if has_secrets:
                raise Mismatch("bad_redirect", "HTTP {} would send a body with secrets to another origin", status)
        return following

    async def _send(self, probe: Probe, message: Message, session: Session, deadline: float) -> Trace:
        """Make one request. Another origin gets only its own cookies."""
        target = message.target
        address = session.addresses.get(target.origin)  # the server that has answered for this origin before, if any
        endpoint, connection, settings = self._endpoint, self._connection, self._request
        if target.origin == self._home.origin:
            address = address or probe.address
        else:
            message = message.without_credentials()
            settings = self._request.model_copy(update=_WITHOUT_IDENTITY)
            endpoint = _endpoint(self._name, target, ())
            connection = Connection.FRESH
            if is_upgrade(self._home, target) and (home_address := session.addresses.get(self._home.origin)):
                # Stay on the same server, or each address would be tested only for its redirect to https.
                configured_ips = tuple(filter(is_address, self._endpoint.addresses))
                endpoint = _endpoint(self._name, target, configured_ips)
                same_ip, _ = host_and_port(home_address, 0)
                address = format_address(same_ip, target.port)
        message = session.with_cookies(message, time())
        session.sent.append(message)
        attempt = AttemptRequest(
            endpoint,
            connection,
            probe.turn,
            self._encode if message is self._message else message.encode,
            deadline,
            address=address,
            settings=settings,
            is_enough=self._enough_by(deadline, session.values),
        )
        trace = await self._tools.http.attempt(attempt)
        if trace.address:
            session.addresses.setdefault(target.origin, trace.address)
        if lines := trace.header_values("set-cookie"):
            session.cookies.store(lines, cookie_target(message), time())
        return trace

    async def _token(self, probe: Probe, deadline: float) -> str | Trace:
        """Return the OAuth2 token, "" if the request needs none, or the trace of the failure to get one."""
        if self._request.oauth2 is None:
            return ""
        send = partial(self._send_token_request, probe.turn)
        return await bearer_token(self._tokens(), self._request.oauth2.token_url, send, deadline)

    def _tokens(self) -> TokenCache:
        oauth2 = self._request.oauth2
        assert oauth2 is not None
        return self._tools.resource(("oauth2", oauth2.model_dump_json()), partial(TokenCache, oauth2))

    async def _send_token_request(self, turn: int, message: Message, deadline: float) -> Trace:
        is_home = message.target.origin == self._home.origin
        endpoint = self._endpoint if is_home else _endpoint(self._name, message.target, ())
        settings = self._request if is_home else self._request.model_copy(update={"server_name": None})
        attempt = AttemptRequest(endpoint, Connection.FRESH, turn, message.encode, deadline, settings=settings)
        return await self._tools.http.attempt(attempt)


def keep_earliest_expiry(trace: Trace, other: Trace) -> None:
    """Give ``trace`` the certificate's expiry and warning of an ``other`` request, if that one expires sooner."""
    days = other.certificate_days
    if days is not None and (trace.certificate_days is None or days < trace.certificate_days):
        trace.certificate_days, trace.warning = days, other.warning or trace.warning
        trace.certificate_expires_at = other.certificate_expires_at
    trace.warning = trace.warning or other.warning


def _endpoint(name: str, target: UrlTarget, addresses: tuple[str, ...]) -> EndpointConfig:
    """Build an endpoint without validation, which a host name from a response need not pass."""
    return EndpointConfig.model_construct(
        name=name, host=target.host, port=target.port, tls=target.tls, addresses=addresses
    )
