"""The base of the checks of a server at a host and port: settings, URL, optional driver and excerpt (shell)."""

import importlib
from collections.abc import Iterable
from typing import Annotated

from pydantic import Field

from canary.client.probe import Probe
from canary.client.trace import Trace
from canary.config.checks import AddressedCheck
from canary.config.connection import ConnectionSettings
from canary.config.names import HostName, format_address
from canary.kinds.kind import SimpleKind
from canary.web.excerpt import response_excerpt
from fivenines_core.model.settings import Holds, Inherited


class ServerCheck(ConnectionSettings, AddressedCheck, SimpleKind):
    """A check over one TCP connection. Its probe leaves the server's reply or error message in ``trace.body``."""

    host: Annotated[HostName, Holds.PUBLIC]
    port: int = Field(ge=1, le=65535)
    excerpt: Annotated[bool, Inherited.IF_NOT_WRITTEN] = Field(
        True, description="If true, a failure carries the start of the reply, without secrets."
    )

    @property
    def host_and_port(self) -> tuple[str, int]:
        """The ``host`` and ``port`` settings."""
        return self.host, self.port

    @property
    def target(self) -> str:
        """The host and port."""
        return format_address(self.host, self.port)

    def secrets(self) -> Iterable[str]:
        """Return what the check sends and must not quote."""
        return ()

    async def attempt(self, probe: Probe) -> Trace:
        """Run the probe, and quote the reply if it fails."""
        trace = await super().attempt(probe)
        trace.ended = min(trace.ended, probe.deadline)  # without the time for hanging up
        if self.excerpt and trace.verdict is not None:
            trace.attributes = response_excerpt({}, trace.body, list(self.secrets())) or None
        return trace


def require_driver(module: str, libraries: str) -> None:
    """Import one of our modules that needs an extra, now because that blocks. Raises ``ValueError`` with the remedy."""
    try:
        importlib.import_module(module)
    except ImportError as error:
        raise ValueError(
            f"this check needs a library that is missing ({error}); "
            f"run `pip install {libraries}` in the environment of fivenines"
        ) from error
