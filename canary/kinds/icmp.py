"""The ``icmp`` check: ping a host (shell)."""

import asyncio
import contextlib
import os
import socket
from time import monotonic
from typing import Annotated, Any, Literal

from pydantic import Field

from canary.client.probe import Probe
from canary.client.trace import AttemptFailed, Trace
from canary.config.checks import AddressedCheck
from canary.config.names import HostName, host_and_port
from canary.kinds.kind import MAX_NAME_CHARS, NotPermitted, SimpleKind
from canary.protocols.echo import TOKEN_BYTES, Echo, EchoOptions, open_socket
from fivenines_core.model.settings import Holds
from fivenines_core.wire.categories import Phase

MAX_GAP_SECONDS = 1.0
"""The interval of ping(8), and the time after which TCP repeats a lost SYN."""


class IcmpCheck(AddressedCheck, SimpleKind):
    """A check that sends ICMP echo requests until one is answered."""

    schemes, example = ("icmp",), "icmp://HOST"

    kind: Literal["icmp"]
    host: Annotated[HostName, Holds.PUBLIC] = Field(min_length=1)
    packets: int = Field(
        3, ge=1, le=10, description="The most requests of one probe. The next is sent only while no reply has arrived."
    )
    size: int = Field(56, ge=TOKEN_BYTES, le=65507, description="The bytes of payload in a request.")
    ttl: int | None = Field(None, ge=1, le=255, description="The most hops that a request may take.")
    dont_fragment: bool = Field(False, description="If true, a request that exceeds the path's MTU fails (Linux).")

    @property
    def host_and_port(self) -> tuple[str, int]:
        """The host, and 0 since ICMP has no ports."""
        return self.host, 0

    @property
    def request_summary(self) -> str:
        """The protocol and host."""
        return f"ping {self.host}"

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Take the host from the URL. An IPv6 address may be written without brackets."""
        try:
            host, port = host_and_port(str(written.pop("url")).partition("://")[2].removesuffix("/"), 0)
        except ValueError:
            raise ValueError(f"write {cls.example}") from None
        if port:
            raise ValueError(f"a ping has no port; write {cls.example}, or tcp://HOST:{port} to check the port")
        return {"host": host} | written

    def default_name(self, service: str) -> str:
        """Return a name such as ``gateway-ping``."""
        return f"{service}-ping"[:MAX_NAME_CHARS]

    def prepare(self) -> None:
        """Verify that this process may ping. One sysctl governs both IP versions."""
        try:
            open_socket(socket.AF_INET).close()
        except PermissionError:
            raise NotPermitted(
                f'this user may not ping; allow it with `sudo sysctl -w net.ipv4.ping_group_range="0 {_max_group()}"` '
                "and the same line in /etc/sysctl.d/, in Docker with `--sysctl`, or in a pod's securityContext.sysctls"
            ) from None

    async def attempt(self, probe: Probe) -> Trace:
        """Run the probe, and name a missing reply as such."""
        trace = await super().attempt(probe)
        if trace.verdict and trace.verdict.reason == "connect_timeout":
            trace.fail("ping_timeout")
        return trace

    async def run(self, probe: Probe) -> None:
        """Ping one of the host's addresses."""
        (ip, _), trace, network = await probe.choose_address(self), probe.trace, probe.tools.network
        trace.phase = Phase.TCP  # the phase in which a host is reached
        try:
            sock = open_socket(socket.AF_INET6 if ":" in ip else socket.AF_INET)
        except PermissionError as error:
            raise AttemptFailed("ping_not_permitted") from error
        with sock:
            await network.outbound(trace.address or "")
            echo = Echo(sock, ip, EchoOptions(self.size, self.ttl, self.dont_fragment))
            trace.http_ms = await self._round_trip(echo, probe.deadline) * 1000
            await network.inbound(trace.address or "")

    async def _round_trip(self, echo: Echo, deadline: float) -> float:
        gap = min(MAX_GAP_SECONDS, (deadline - monotonic()) / self.packets)
        for _ in range(self.packets - 1):
            echo.send()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(gap):
                    return await echo.reply()
        echo.send()
        return await echo.reply()


def _max_group() -> int:
    """Return the end of a range of groups that includes ours, and that a container's user namespace also has."""
    return max(os.getegid(), 65535)
