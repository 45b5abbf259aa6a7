"""The ``tcp`` check: connect, optionally with TLS, and optionally hold a dialogue (shell).

The calls of ``network.outbound`` and ``network.inbound`` apply the delays and losses that a drill has injected.
"""

import asyncio
import re
from collections.abc import Awaitable, Callable, Iterable
from functools import partial
from time import monotonic
from typing import Annotated, Any, Literal, Self
from urllib.parse import urlsplit

from pydantic import Field, model_validator

from canary.client.dialer import prepare_connection
from canary.client.probe import Probe
from canary.client.trace import AttemptFailed, Trace
from canary.kinds.kind import MAX_NAME_CHARS
from canary.kinds.server import ServerCheck
from canary.patterns.match import Search
from canary.patterns.search import BoundedSearch
from canary.protocols.dialogue import BytesPattern, Dialogue, TalkStep, validate_dialogue
from canary.protocols.greetings import GreetingListener, answer_greeting
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.settings import Holds, Unset
from fivenines_core.wire.categories import Phase

MAX_RESPONSE_BYTES = 64 * 1024
_LOGIN_COMMAND = re.compile(r"(?i)\b(?:auth|pass|login)\b(.*)")

Receive = Callable[[], Awaitable[bytes]]
"""Returns the next bytes from the server, or none once it has hung up."""


class TcpCheck(ServerCheck):
    """A check that opens a TCP connection, and optionally sends text and expects replies."""

    schemes, example = ("tcp",), "tcp://HOST:PORT"

    kind: Literal["tcp"]
    tls: bool = Field(False, description="If true, the connection begins with a TLS handshake.")
    send: Annotated[str | None, Holds.BODY, Unset.STAYS] = Field(
        None, max_length=4096, description="The text to send after connecting."
    )
    expect: Annotated[BytesPattern | None, Holds.EXPECTATION, Unset.STAYS] = Field(
        None,
        description="A regular expression that the reply must match. If unset, the check succeeds as soon as it "
        "connects.",
    )
    talk: tuple[TalkStep, ...] = Field((), max_length=50, description="The steps of a dialogue, in order.")

    @model_validator(mode="after")
    def _check_dialogue(self) -> Self:
        if self.talk and (self.send is not None or self.expect is not None):
            raise ValueError("with talk, write send and expect in its steps")
        validate_dialogue(self.talk, starts_with_tls=self.tls)
        return self

    @property
    def may_write(self) -> bool:
        """True for a dialogue that sends anything."""
        return any(step.sends for step in self.talk)

    @property
    def request_summary(self) -> str:
        """The protocol, host and port."""
        return f"TCP {self.target}"

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Take host and port from the URL."""
        url = urlsplit(written.pop("url"))
        if not (url.hostname and url.port):
            raise ValueError(f"write {cls.example}")
        if "json" in written:
            raise ValueError("json is the body of an HTTP request; what is sent over tcp:// is called send")
        return {"host": url.hostname, "port": url.port} | written

    def default_name(self, service: str) -> str:
        """Return a name such as ``db-tcp-5432``."""
        return f"{service}-tcp-{self.port}"[:MAX_NAME_CHARS]

    def secrets(self) -> Iterable[str]:
        """Return the arguments of login commands."""
        sent = "\n".join(step.send or "" for step in self.talk) or self.send or ""
        return [word for arguments in _LOGIN_COMMAND.findall(sent) for word in arguments.split()]

    def prepare(self) -> None:
        """Load the files for TLS and the proxy."""
        # The second argument lists the ALPN protocols, or is None without TLS.
        prepare_connection(self, () if self.tls or any(step.starttls for step in self.talk) else None)

    async def attempt(self, probe: Probe) -> Trace:
        """Run the probe. If a step of the dialogue times out after some reply, report a wrong reply instead."""
        trace = await super().attempt(probe)
        if trace.verdict and trace.verdict.reason == "deadline" and trace.phase is Phase.SEMANTIC:
            trace.fail("answer_mismatch", "no match by the deadline")
        return trace

    async def run(self, probe: Probe) -> None:
        """Connect, send, and read the replies."""
        trace = probe.trace
        if not (self.tls or self.talk or self.send or self.expect is not None):
            await self._check_port(probe)
            return
        async with probe.stream(self) as (reader, writer):
            if self.tls:
                await probe.start_tls(writer, self, self.host)
            began, earlier_tls_ms = monotonic(), trace.tls_ms or 0.0
            await _send(writer, (self.send or "").encode(), probe)
            receive = partial(self._receive, reader, writer, probe)
            if self.expect is not None:
                await _read_until(receive, self.expect, trace, BoundedSearch(self.name, probe.deadline))
            await self._talk(receive, writer, probe)
            await probe.tools.network.inbound(trace.address or "")
            if self.talk or self.send or self.expect:
                # This is the response time. A handshake within the dialogue counts as ``tls_ms`` instead.
                trace.http_ms = (monotonic() - began) * 1000 - ((trace.tls_ms or 0.0) - earlier_tls_ms)

    async def _check_port(self, probe: Probe) -> None:
        async with probe.connected(self) as sock:
            probe.trace.ended = monotonic()  # the wait for a greeting is no part of the response time
            listener = probe.tools.resource(("greeting", self.name), GreetingListener)
            await listener.listen(sock, probe)

    async def _receive(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, probe: Probe) -> bytes:
        received = await reader.read(4096)
        only_listens = not self.send and not any(step.sends or step.starttls for step in self.talk)
        if only_listens:
            await answer_greeting(received, reader, writer, probe)
        return received

    async def _talk(self, receive: Receive, writer: asyncio.StreamWriter, probe: Probe) -> None:
        trace, dialogue = probe.trace, Dialogue()
        for number, step in enumerate(self.talk, 1):
            # The step is named in advance, because a failure or the deadline may end it at any point.
            trace.failed_step = f"step {number}, {self.request_summary}"
            await _send(writer, dialogue.message(step), probe)
            await _await_reply(receive, dialogue, step, trace, BoundedSearch(self.name, probe.deadline))
            if step.starttls:
                dialogue.unread = b""  # plain text must not pass for a reply within TLS
                await probe.start_tls(writer, self, self.host)
        trace.phase, trace.failed_step = Phase.WAIT, None


async def _send(writer: asyncio.StreamWriter, message: bytes, probe: Probe) -> None:
    if message:
        probe.trace.phase = Phase.SEND
        await probe.tools.network.outbound(probe.trace.address or "")
        writer.write(message)
        await writer.drain()
        await asyncio.sleep(0)  # uvloop writes at the end of the iteration, and the connection may be closed next


async def _read_until(receive: Receive, pattern: str, trace: Trace, search: Search) -> None:
    """Read until ``pattern`` matches. Fail if the response ends or grows too long without a match."""
    trace.phase = Phase.WAIT
    while not await search(pattern.encode(), trace.body):
        piece = await receive()
        trace.body += piece
        if not piece or len(trace.body) > MAX_RESPONSE_BYTES:
            raise _mismatch(f"nothing like /{pattern}/ in {len(trace.body)} bytes", trace)


async def _await_reply(receive: Receive, dialogue: Dialogue, step: TalkStep, trace: Trace, search: Search) -> None:
    """Read until the step's expectation is met. ``trace.body`` gets only what this step has seen."""
    trace.phase, trace.body, has_ended = Phase.WAIT, dialogue.unread, False
    while (is_met := await dialogue.consume(step, search, has_ended=has_ended)) is None:
        if len(trace.body) > MAX_RESPONSE_BYTES:
            break
        piece = await receive()
        dialogue.unread += piece
        trace.body += piece
        # This phase tells ``TcpCheck.attempt`` that the server has replied.
        trace.phase, has_ended = Phase.SEMANTIC, not piece
    if not is_met:
        if not trace.body:
            raise AttemptFailed("connection_closed")
        raise _mismatch(
            f"expected {step.expect_bytes!r}" if step.expect_bytes else f"no line like /{step.expect}/", trace
        )


def _mismatch(detail: str, trace: Trace) -> AttemptFailed:
    trace.phase = Phase.SEMANTIC
    return AttemptFailed("answer_mismatch", without_secrets(detail))
