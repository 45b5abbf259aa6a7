"""List the components to run on this machine, with their names, readiness URLs and listening addresses (pure)."""

from dataclasses import dataclass

from cluster.config.topology import Address
from collector.config.gateway import GatewayConfig
from fivenines.config import Config
from fivenines_core.model.listening import ListenAddress, listener_url

COLLECTOR_KEYS = (
    "collector.host",
    "collector.port",
    "collector.token_file",
    "collector.tls_certificate_file",
    "canary.collector_tls",
)
"""The settings of other sections that the gateway reads when it starts."""


@dataclass(frozen=True, slots=True)
class ComponentSpec:
    """One component to run.

    ``kind`` and ``zone`` select the program; the kind ``cfa`` is the alarm engine, and the kind ``zone`` is one
    availability zone of the store. ``ready_url`` returns 200 once the component is ready. Components with a lower
    ``wave`` start first. ``listens`` holds the addresses that the component binds.
    """

    name: str
    kind: str
    zone: str | None
    ready_url: str
    wave: int
    listens: tuple[Address | ListenAddress, ...] = ()

    @property
    def section(self) -> str:
        """The configuration section that this component uses."""
        return "cluster" if self.kind in ("zone", "dns") else self.kind


def monitoring_components(config: Config) -> tuple[ComponentSpec, ...]:
    """Return the components needed for monitoring: collector, alarm engine and console, then the canaries."""
    collector = ListenAddress(config.collector.host, config.collector.port)
    cfa = ListenAddress(config.cfa.host, config.cfa.port)
    console = ListenAddress(config.console.host, config.console.port)
    canaries = (
        (zone, ListenAddress(config.canary.admin_host, config.canary.admin_port(zone))) for zone in config.canary.zones
    )
    return (
        ComponentSpec("collector", "collector", None, f"{listener_url(*collector)}/ready", 0, (collector,)),
        ComponentSpec("cfa", "cfa", None, f"{listener_url(*cfa)}/ready", 0, (cfa,)),
        ComponentSpec("console", "console", None, f"{listener_url(*console)}/api/health", 0, (console,)),
        *(
            ComponentSpec(f"canary-{zone}", "canary", zone, f"{listener_url(*address)}/ready", 1, (address,))
            for zone, address in canaries
        ),
    )


def gateway_component(address: ListenAddress) -> ComponentSpec:
    """Return the gateway, which always runs as a task."""
    return ComponentSpec(name="gateway", kind="gateway", zone=None, ready_url="", wave=0, listens=(address,))


def gateway_settings(config: Config, listen: ListenAddress | None) -> GatewayConfig:
    """Return the ``gateway`` section in effect. ``listen`` is the option ``--listen``, which overrides the setting."""
    return config.gateway.model_copy(update={"listen": str(listen)}) if listen else config.gateway
