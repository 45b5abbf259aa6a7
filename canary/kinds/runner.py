"""Run the checks of one canary host, whatever their kind (shell)."""

import asyncio
import contextlib
from collections.abc import Callable, Iterable
from typing import cast

from canary.client.classify import SUCCESS, Verdict
from canary.client.network import Network
from canary.client.probe import HostTools, Probe
from canary.client.resolver import Resolver
from canary.client.tls import HTTP_ALPN, ssl_context
from canary.client.trace import Trace
from canary.config.checks import Check
from canary.kinds.http import HttpCheck
from canary.kinds.kind import Kind, NotPermitted
from canary.kinds.python import PythonCheck
from canary.reporting.probe_errors import log_probe_error
from canary.schedule.plan import Host


class CheckRunner:
    """Runs the checks of one canary host. Raises ``ValueError`` if this machine lacks something that one needs.

    The runner owns ``resolver``. ``stood_still`` returns the total seconds so far for which the event loop has not run,
    and a probe's deadline is extended as that grows. The default, ``float``, always returns 0.0.
    """

    def __init__(
        self,
        checks: Iterable[Check],
        host: Host,
        network: Network,
        resolver: Resolver,
        stood_still: Callable[[], float] = float,
    ) -> None:
        self._tools = HostTools(host.name, host.zone, network, resolver, stood_still)
        kinds = cast("list[Kind]", list(checks))
        self._refreshed = [check for check in kinds if check.connection == "pooled"]
        self.probes_in_flight = 0
        self._loaded: dict[str, object] = {}
        for check in kinds:
            try:
                with contextlib.suppress(NotPermitted):
                    check.prepare()
                self._loaded[check.name] = _loaded_from_files(check)
            except ValueError as error:
                raise ValueError(f"the check {check.name}: {error}") from error

    async def run(
        self, check: Check, number: int, deadline: float, address: str | None = None
    ) -> tuple[Trace, Verdict]:
        """Make one attempt by the monotonic ``deadline``.

        ``number`` selects the address in rotation, unless ``address`` (``IP:port``) names one.
        """
        self.probes_in_flight += 1
        try:
            trace = await cast("Kind", check).attempt(Probe(self._tools, number, deadline, address))
        finally:
            self.probes_in_flight -= 1
        return trace, trace.verdict or SUCCESS

    async def refresh(self, seconds: float) -> None:
        """Let the checks with pooled connections renew what they keep."""
        await asyncio.gather(*(self._refresh(check, seconds) for check in self._refreshed))

    async def _refresh(self, check: Kind, seconds: float) -> None:
        try:
            await check.refresh(self._tools, seconds)
        except Exception as error:  # noqa: BLE001 -- the check keeps what it has
            log_probe_error(check.name, error)

    def is_current(self, check: Check) -> bool:
        """Return False if the runner's check of the same name has older Python code or TLS files than ``check``.

        The runner never reads those again, so it cannot go on running that check after a reload.
        """
        return self._loaded[check.name] is _loaded_from_files(check)

    def forget(self, name: str) -> None:
        """Stop refreshing a check that was removed or replaced."""
        self._refreshed = [check for check in self._refreshed if check.name != name]

    def close(self) -> None:
        """Close pooled connections and sockets."""
        self._tools.close()
        self._tools.resolver.close()


def _loaded_from_files(check: Check) -> object:
    """Return a check's code, or the TLS context of its open connections. Other files are read again by each probe.

    Both are cached, so the same object is returned for as long as the files are unchanged.
    """
    if isinstance(check, PythonCheck):
        return check.function
    if isinstance(check, HttpCheck) and check.pooled and (check.ca_file or check.certificate_file):
        return ssl_context(check, HTTP_ALPN)
    return None
