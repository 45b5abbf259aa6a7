"""A runner of components for tests of reloads, which runs nothing."""

from fivenines.config import Config
from fivenines.embedded.component_runner import ComponentRunner
from fivenines.embedded.component_specs import ComponentSpec, monitoring_components


class RecordingRunner(ComponentRunner):
    """Records the configuration with which each kind of component is started or updated."""

    def __init__(self, kinds: set[str]) -> None:
        self.kinds = kinds
        self.started: dict[str, Config] = {}
        self.updated: dict[str, Config] = {}

    def resolve(self, config: Config) -> Config:
        """Fill in nothing."""
        return config

    def components(self, config: Config) -> tuple[ComponentSpec, ...]:
        """Return the components of its kinds."""
        return tuple(component for component in monitoring_components(config) if component.kind in self.kinds)

    async def start(self, component: ComponentSpec, config: Config, /) -> None:
        """Record a start."""
        self.started[component.kind] = config

    async def stop(self, component: ComponentSpec) -> None:
        """Forget a start."""
        self.started.pop(component.kind, None)

    async def update(self, canary: ComponentSpec, config: Config, /) -> None:
        """Record a change in place."""
        self.updated[canary.kind] = config
