"""The ``tcp`` check: connect, and optionally send text and expect a reply (shell)."""

import asyncio
import re
import socket
from time import monotonic
from typing import Any, Literal
from urllib.parse import urlsplit

from pydantic import Field

from canary.client.probe import Probe
from canary.client.trace import AttemptFailed, Trace
from canary.config.checks import AddressedCheck, Pattern
from canary.config.names import HostName
from canary.kinds.kind import MAX_NAME_CHARS, SimpleKind
from canary.web.excerpt import response_excerpt
from fivenines_core.wire.observation import Phase

MAX_RESPONSE_BYTES = 64 * 1024
_LOGIN_COMMAND = re.compile(r"(?i)\b(?:auth|pass|login)\b(.*)")


class TcpCheck(AddressedCheck, SimpleKind):
    """A check that opens a TCP connection, and optionally sends text and expects a reply."""

    schemes, example = ("tcp",), "tcp://HOST:PORT"

    kind: Literal["tcp"]
    host: HostName
    port: int = Field(ge=1, le=65535)
    send: str | None = Field(None, max_length=4096, description="The text to send after connecting.")
    expect: Pattern | None = Field(
        None,
        description="A regular expression that the reply must match. If unset, the check succeeds as soon as it "
        "connects.",
    )
    excerpt: bool = Field(True, description="If true, a failure carries the start of the reply, without secrets.")

    @property
    def host_and_port(self) -> tuple[str, int]:
        """The ``host`` and ``port`` settings."""
        return self.host, self.port

    @property
    def request_summary(self) -> str:
        """The protocol, host and port."""
        return f"TCP {self.host}:{self.port}"

    @property
    def target(self) -> str:
        """The host and port."""
        return f"{self.host}:{self.port}"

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

    async def attempt(self, probe: Probe) -> Trace:
        """Run the probe, and quote the reply if it fails, without the arguments of login commands."""
        trace = await super().attempt(probe)
        if self.excerpt and trace.verdict is not None:
            secrets = [word for arguments in _LOGIN_COMMAND.findall(self.send or "") for word in arguments.split()]
            trace.attributes = response_excerpt({}, trace.body, secrets) or None
        return trace

    async def run(self, probe: Probe) -> None:
        """Connect, send, and read the reply."""
        trace, network = probe.trace, probe.tools.network
        async with probe.connected(self) as sock:
            began = monotonic()
            if self.send is not None:
                trace.phase = Phase.SEND
                await network.outbound(trace.address or "")
                await asyncio.get_running_loop().sock_sendall(sock, self.send.encode())
            if self.expect is not None:
                trace.phase = Phase.WAIT
                await _read_until(sock, re.compile(self.expect.encode()), trace)
                await network.inbound(trace.address or "")
            trace.http_ms = (monotonic() - began) * 1000 if self.send or self.expect else None


async def _read_until(sock: socket.socket, pattern: re.Pattern[bytes], trace: Trace) -> None:
    """Read until ``pattern`` matches. Fail if the response ends or grows too long without a match."""
    while not pattern.search(trace.body):
        piece = await asyncio.get_running_loop().sock_recv(sock, 4096)
        trace.body += piece
        if not piece or len(trace.body) > MAX_RESPONSE_BYTES:
            trace.phase = Phase.SEMANTIC
            raise AttemptFailed(
                "answer_mismatch", f"nothing like /{pattern.pattern.decode()}/ in {len(trace.body)} bytes"
            )
