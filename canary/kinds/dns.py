"""The ``dns`` check: one query to one name server (shell)."""

import asyncio
import random
import socket
from functools import cached_property
from time import monotonic
from typing import Annotated, Any, Literal, Self
from urllib.parse import urlsplit

from pydantic import Field, model_validator
lazy import dns.exception
lazy import dns.flags
lazy import dns.message
lazy import dns.resolver
lazy import dns.reversename

from canary.client.connection import open_stream, open_tcp
from canary.client.dialer import choose_address, prepare_connection
from canary.client.dns_wire import is_response_to
from canary.client.probe import Probe
from canary.client.resolver import TRUNCATED, exchange_over_stream
from canary.client.trace import AttemptFailed
from canary.config import EndpointConfig
from canary.config.connection import ConnectionSettings, IpSettings
from canary.config.names import DNS_PORT, HostName, NameServer, format_address, host_and_port, is_address
from canary.kinds.kind import SimpleKind
from canary.patterns.search import BoundedSearch
from canary.protocols.dns_records import DnsExpectations
from canary.protocols.echo import socket_address
from fivenines_core.model.settings import CaFile, Holds, Inherited
from fivenines_core.wire.categories import Phase

TLS_PORT = 853


class DnsCheck(DnsExpectations, IpSettings, SimpleKind):
    """A check that sends one query to one name server."""

    schemes, example = ("dns",), "dns://NAME"

    kind: Literal["dns"]
    query: HostName = Field(description="The DNS name to look up. For the type PTR, it may be an IP address.")
    server: Annotated[NameServer | None, Holds.PUBLIC] = Field(
        None,
        description="The name server to query, as HOST or HOST:PORT. Defaults to the resolver that the canaries are "
        "configured to use for this name, or else to the system's first name server.",
    )
    transport: Literal["udp", "tcp", "tls"] = Field(
        "udp", description="How the query is sent. With udp, it is sent again over TCP if the response is truncated."
    )
    recursion: bool = Field(True, description="If false, the server is asked to respond only from its own data.")
    query_class: Literal["IN", "CH", "HS"] = Field("IN", description="The class of the query.")
    verify: Annotated[bool, Inherited.IF_NOT_WRITTEN] = Field(
        True, description="With the transport tls: if false, any certificate is accepted."
    )
    ca_file: Annotated[CaFile | None, Inherited.IF_EMPTY] = Field(
        None, description="With the transport tls: the CA file. Defaults to the system's CAs."
    )
    server_name: HostName | None = Field(
        None, description="With the transport tls: the name in the certificate. Defaults to the server's host."
    )

    @model_validator(mode="before")
    @classmethod
    def _default_to_tls_port(cls, values: Any) -> Any:
        if not isinstance(values, dict) or values.get("transport") != "tls":
            return values
        if not isinstance(server := values.get("server"), str):
            raise ValueError("the transport tls needs a server")  # noqa: TRY004 -- pydantic needs a ValueError
        return values | {"server": format_address(*host_and_port(server, TLS_PORT))}

    @model_validator(mode="after")
    def _check_name(self) -> Self:
        try:
            _ = self._message
        except dns.exception.DNSException as error:
            raise ValueError(f"{self.query!r} is not a DNS name: {error}") from error
        return self

    @property
    def request_summary(self) -> str:
        """The record type and name."""
        return f"DNS {self.type} {self.query}"

    @property
    def target(self) -> str:
        """The name and record type."""
        return f"{self.query} {self.type}"

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Take the name from the URL, and the records from ``expect``."""
        url = urlsplit(written.pop("url"))
        if not url.netloc or url.path not in ("", "/"):
            raise ValueError(f"write {cls.example}")
        derived: dict[str, Any] = {"query": url.netloc.strip("[]")}
        if "expect" in written:
            expect = written.pop("expect")
            derived["expect_answers"] = expect if isinstance(expect, list) else [expect]
        return derived | written

    @cached_property
    def _message(self) -> bytes:
        """The encoded query without its first two bytes, the id, which each probe chooses anew."""
        name = dns.reversename.from_address(self.query) if self.type == "PTR" and is_address(self.query) else self.query
        flags = dns.flags.RD if self.recursion else 0
        return dns.message.make_query(name, self.type, self.query_class, id=0, flags=flags).to_wire()[2:]

    @cached_property
    def _tls_settings(self) -> ConnectionSettings:
        return ConnectionSettings(verify=self.verify, ca_file=self.ca_file, server_name=self.server_name)

    def prepare(self) -> None:
        """Load the CA file."""
        if self.transport == "tls":
            prepare_connection(self._tls_settings)

    async def run(self, probe: Probe) -> None:
        """Send the query and compare the response."""
        trace, server = probe.trace, self.server or probe.tools.resolver.for_name(self.query).server
        trace.phase = Phase.DNS
        host, port = host_and_port(server or _system_name_server(), DNS_PORT)
        ip = host if is_address(host) else await self._resolve_server(probe, host, port)
        trace.address = format_address(ip, port)
        query, began = random.randbytes(2) + self._message, monotonic()
        # This hangs if a drill has cut the host off from the network, and otherwise does nothing.
        await probe.tools.network.name_service()
        wire = await _exchange_udp(query, ip, port) if self.transport == "udp" else None
        if wire is None or wire[2] & TRUNCATED:
            with await open_tcp(asyncio.get_running_loop(), ip, port) as sock:
                wire = await self._exchange_tcp(query, sock, host, probe)
        trace.dns_ms = (monotonic() - began) * 1000 - (trace.tls_ms or 0.0)
        if problem := await self.problem(wire, BoundedSearch(self.name, probe.deadline)):
            raise AttemptFailed(*problem)

    async def _resolve_server(self, probe: Probe, host: str, port: int) -> str:
        endpoint = EndpointConfig(name=self.name, host=host, port=port)
        try:
            addresses = await probe.tools.dialer.resolve(endpoint, self, probe.trace)
        except AttemptFailed as error:
            if not error.reason.startswith("dns_"):
                raise
            # Its own reason, such as "DNS name does not exist", would be read as being about the query.
            raise AttemptFailed("dns_unreachable", f"the server's name {host} does not resolve") from error
        return choose_address(addresses, probe.turn, probe.address)[0]

    async def _exchange_tcp(self, query: bytes, sock: socket.socket, host: str, probe: Probe) -> bytes:
        async with open_stream(sock) as (reader, writer):
            if self.transport == "tls":
                await probe.start_tls(writer, self._tls_settings, host)
                probe.trace.phase = Phase.DNS
            return await exchange_over_stream(query, reader, writer)


async def _exchange_udp(query: bytes, ip: str, port: int) -> bytes:
    loop = asyncio.get_running_loop()
    with socket.socket(socket.AF_INET6 if ":" in ip else socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.setblocking(False)
        sock.connect(socket_address(ip, port))
        sock.send(query)
        while not is_response_to(wire := await loop.sock_recv(sock, 65535), query):
            await asyncio.sleep(0)  # a flood of other datagrams must not outlast the deadline
        return wire


def _system_name_server() -> str:
    try:
        return str(dns.resolver.get_default_resolver().nameservers[0])
    except dns.resolver.NoResolverConfiguration as error:
        raise AttemptFailed("dns_unreachable", "this machine has no name server: name one in the check") from error
