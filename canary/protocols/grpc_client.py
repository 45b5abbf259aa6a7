"""Call the gRPC health service, through grpclib (shell)."""

import contextlib
from collections.abc import Mapping
from time import monotonic

from google.protobuf.wrappers_pb2 import Int32Value, StringValue
from grpclib.client import Channel, UnaryUnaryMethod
from grpclib.const import Status
from grpclib.exceptions import GRPCError, StreamTerminatedError
from grpclib.protocol import H2Protocol

from canary.client.probe import Probe
from canary.client.trace import AttemptFailed
from canary.config.checks import AddressedCheck
from canary.config.connection import ConnectionSettings
from canary.protocols.driver_connection import DriverConnections, record_response_time
from fivenines_core.wire.categories import Phase

_SERVING = 1
_STATUS_NAMES = {0: "UNKNOWN", 2: "NOT_SERVING", 3: "SERVICE_UNKNOWN"}
_HINTS = {Status.NOT_FOUND: "it does not know this service", Status.UNIMPLEMENTED: "it has no health service"}


class _ProbeChannel(Channel):
    """A channel over a connection that the probe opens."""

    def __init__(self, probe: Probe, check: AddressedCheck, tls: ConnectionSettings | None) -> None:
        host, port = check.host_and_port
        super().__init__(tls.tls_name(host) if tls else host, port)
        self._scheme = "https" if tls else "http"
        self._probe, self._check, self._tls, self._connections = probe, check, tls, DriverConnections(("h2",))

    async def _create_connection(self) -> H2Protocol:
        probe, connections = self._probe, self._connections
        sock = await connections.open_socket(probe, self._check)
        if self._tls is None:
            return (await connections.attach(probe, sock, self._protocol_factory))[1]
        return (await connections.attach_with_tls(probe, sock, self._protocol_factory, self._tls, self._host))[1]

    def close(self) -> None:
        super().close()
        self._connections.close()


async def check_health(
    probe: Probe, check: AddressedCheck, tls: ConnectionSettings | None, service: str, metadata: Mapping[str, str]
) -> None:
    """Raise ``AttemptFailed`` unless the service is SERVING, with the server's message in the trace's body."""
    trace, began = probe.trace, monotonic()
    with contextlib.closing(_ProbeChannel(probe, check, tls)) as channel:
        # These types are encoded exactly as the health messages are. grpclib's own cannot be imported beside those of
        # grpcio, which a Python check may use.
        call = UnaryUnaryMethod(channel, "/grpc.health.v1.Health/Check", StringValue, Int32Value)
        try:
            reply = await call(StringValue(value=service), metadata=metadata)
        except GRPCError as error:
            trace.phase, trace.body = Phase.SEMANTIC, (error.message or "").encode()
            is_login = error.status in (Status.UNAUTHENTICATED, Status.PERMISSION_DENIED)
            detail = ": ".join(filter(None, (error.status.name, _HINTS.get(error.status))))
            raise AttemptFailed("login_refused" if is_login else "grpc_error", detail) from error
        except StreamTerminatedError as error:
            raise AttemptFailed("connection_closed", f"{error}; check the port, and grpc:// or grpcs://") from error
        except AttemptFailed, OSError:
            raise
        except Exception as error:  # grpclib and h2 raise all kinds of errors for what is not gRPC
            raise AttemptFailed(
                "protocol_error", f"not a reply of the health service ({type(error).__name__})"
            ) from error
    record_response_time(trace, began)
    if reply.value != _SERVING:
        trace.phase, trace.body = Phase.SEMANTIC, _STATUS_NAMES.get(reply.value, str(reply.value)).encode()
        raise AttemptFailed("grpc_not_serving")
