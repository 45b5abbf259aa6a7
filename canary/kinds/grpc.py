"""The ``grpc`` check: call a server's standard health service (shell)."""

import re
from collections.abc import Iterable
from typing import Annotated, Any, Literal
from urllib.parse import unquote

from pydantic import AfterValidator, Field

from canary.client.dialer import prepare_connection
from canary.client.probe import Probe
from canary.config.checks import HeaderName
from canary.kinds.server import ServerCheck, require_driver
from fivenines_core.io.secret_file import read_token
from fivenines_core.model.input_kinds import Line
from fivenines_core.model.settings import Holds, TokenFile
lazy from canary.protocols.grpc_client import check_health  # needs an extra

_RESERVED_NAMES = re.compile(r"grpc-.*|.*-bin|te|content-type|user-agent")


def _validate_metadata(headers: dict[str, str]) -> dict[str, str]:
    for name, value in headers.items():
        if _RESERVED_NAMES.fullmatch(name) or not re.fullmatch(r"[0-9a-z_.-]+", name):
            raise ValueError(f"gRPC does not allow text under the name {name}")
        if not re.fullmatch(r"[ -~]+", value):
            raise ValueError(f"the value of {name} must be printable ASCII")
    return headers


class GrpcCheck(ServerCheck):
    """A check that calls grpc.health.v1.Health/Check and expects SERVING. It needs the library grpclib."""

    schemes, example = ("grpc", "grpcs"), "grpc://HOST:PORT"

    kind: Literal["grpc"]
    tls: bool = Field(False, description="If true, the connection uses TLS, as with grpcs://.")
    grpc_service: Line = Field(
        "", max_length=128, description="The service whose health is requested. If empty, it is the whole server's."
    )
    headers: Annotated[dict[HeaderName, str], AfterValidator(_validate_metadata), Holds.PARAMETERS] = Field(
        {}, max_length=50, repr=False, description="The metadata to send with the call."
    )
    token_file: TokenFile | None = Field(None, description="The file with a bearer token to send with the call.")

    @property
    def request_summary(self) -> str:
        """The protocol, host, port and service."""
        return f"gRPC {self.target}"

    @property
    def target(self) -> str:
        """The host, port and service."""
        return f"{super().target}/{self.grpc_service}".removesuffix("/")

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Take the host, port, service and TLS from the URL."""
        url = cls.split_url(written.pop("url"))
        tls = url.scheme == "grpcs"
        if "@" in url.netloc or url.query or not (url.port or tls):
            raise ValueError("write grpc://HOST:PORT[/SERVICE], or grpcs:// for TLS; a login goes into headers")
        if "service" in written:
            raise ValueError("write the gRPC service in the URL, as in grpc://HOST:PORT/shop.Orders")
        service = unquote(url.path.strip("/"))
        return {"host": url.hostname, "port": url.port or 443, "tls": tls, "grpc_service": service} | written

    def _metadata(self) -> dict[str, str]:
        try:
            login = {"authorization": f"Bearer {read_token(self.token_file)}"} if self.token_file else {}
        except OSError as error:
            raise ValueError(str(error)) from error
        return self.headers | _validate_metadata(login)

    def secrets(self) -> Iterable[str]:
        """Return the values of the metadata, without a scheme such as ``Bearer``."""
        return [value.split(None, 1)[-1] for value in self._metadata().values() if value.strip()]

    def prepare(self) -> None:
        """Import the driver, and load the files for the token, TLS and the proxy."""
        require_driver("canary.protocols.grpc_client", "grpclib protobuf")
        self._metadata()
        prepare_connection(self, ("h2",) if self.tls else None)

    async def run(self, probe: Probe) -> None:
        """Make the call."""
        await check_health(probe, self, self if self.tls else None, self.grpc_service, self._metadata())
