"""Run the gateway as a task of this process, and hand it the assignments of each configuration (shell)."""

import asyncio

from collector.gateway.boards import AssignmentBoard, Workload
from collector.gateway.process import run
from collector.gateway.upstream import CollectorAddress
from fivenines.config import Config
from fivenines.config.assignments import assignment_for
from fivenines.embedded.component_specs import gateway_settings
from fivenines_core.io.client_tls import collector_tls
from fivenines_core.model.listening import ListenAddress, listener_url


class EmbeddedGateway:
    """The gateway's side of a runner. ``listen`` is the option ``--listen``, which overrides the setting."""

    def __init__(self, listen: ListenAddress | None) -> None:
        self._listen = listen
        self._board = AssignmentBoard()

    async def run(self, config: Config, ready: asyncio.Event) -> None:
        """Run the gateway until it is cancelled."""
        await self.publish(config)
        await run(
            gateway_settings(config, self._listen), config.state_dir, _collector_address(config), self._board, ready
        )

    async def publish(self, config: Config) -> None:
        """Give the joined canaries their assignments under ``config``."""
        self._board.publish(await asyncio.to_thread(self._workloads, config), config.canary.zones)

    def _workloads(self, config: Config) -> dict[str, Workload]:
        return {location: _workload(config, location) for location in config.cfa.inventory.joined}


def _workload(config: Config, location: str) -> Workload:
    share = config.canary.share_of(location)
    names = [check.name for check in share.checks] + [endpoint.name for endpoint in share.endpoints]
    return Workload(assignment_for(config, location), frozenset(names))


def _collector_address(config: Config) -> CollectorAddress:
    collector, tls = config.collector, config.canary.collector_tls
    url = config.gateway.collector or listener_url(
        collector.host, collector.port, tls=bool(collector.tls_certificate_file)
    )
    context = collector_tls(tls, url)
    return CollectorAddress(url.rstrip("/"), collector.token_file, context)
