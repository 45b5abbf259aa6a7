"""The ``python`` check: an async function from an installed package (shell)."""

import inspect
from functools import cached_property
from importlib.metadata import entry_points
from typing import Literal

from pydantic import Field, JsonValue

from canary.client.probe import Probe
from canary.client.trace import AttemptFailed
from canary.kinds.kind import SimpleKind
from canary.probes import python as interface
from canary.probes.python import GROUP, ProbeContext, ProbeFailed
from canary.web.sent_secrets import named_secrets
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.observation import Phase


class PythonCheck(SimpleKind):
    """A check that calls an async function, registered by a package in the entry point group ``fivenines.probes``."""

    kind: Literal["python"]
    probe: str = Field(
        min_length=1, max_length=100, description="The name of the entry point under which the function is registered."
    )
    options: dict[str, JsonValue] = Field({}, description="The options to pass to the function.")

    @property
    def may_write(self) -> bool:
        """True, since a function can do anything."""
        return True

    @property
    def target(self) -> str:
        """The function's name."""
        return self.probe

    @cached_property
    def function(self) -> interface.Probe:
        """The function, imported at first use."""
        return load_probe(self.probe)

    def prepare(self) -> None:
        """Import the function now, because that blocks."""
        _ = self.function

    async def run(self, probe: Probe) -> None:
        """Call the function."""
        probe.trace.phase = Phase.SEMANTIC
        context = ProbeContext(self.name, probe.tools.host, probe.tools.zone, probe.deadline, self.options)
        try:
            await self.function(context)
        except ProbeFailed as failure:
            raise AttemptFailed("check_failed", self._masked(str(failure))) from failure
        except TimeoutError:
            raise
        except Exception as error:
            raise AttemptFailed("check_raised", self._masked(f"{type(error).__name__}: {error}")) from error

    def _masked(self, message: str) -> str:
        return without_secrets(message, named_secrets(self.options))


def load_probe(name: str) -> interface.Probe:
    """Load the async function registered under ``name``. Raises ValueError, listing the available names."""
    offered = {entry.name: entry for entry in entry_points(group=GROUP)}
    if name not in offered:
        raise ValueError(
            f"no probe {name!r} in the entry point group {GROUP}; there: {', '.join(sorted(offered)) or 'none'}"
        )
    probe = offered[name].load()
    if not inspect.iscoroutinefunction(probe):
        raise ValueError(f"probe {name!r} is no async function")
    return probe  # type: ignore[no-any-return]  # an entry point's type is not known statically
