"""The interface of a kind of check: its settings, its shorthand and its probe (shell)."""

from abc import abstractmethod
from time import monotonic
from typing import Any, ClassVar

from canary.client.pooled_attempt import record_failure
from canary.client.probe import HostTools, Probe
from canary.client.trace import AttemptFailed, Trace
from canary.config.checks import Check

MAX_NAME_CHARS = 60
"""The length of a generated name, which leaves room for a number that makes it unique."""


class Kind(Check):
    """The base of every kind. A subclass adds its settings, with the literal field ``kind`` among them.

    In shorthand, a URL with one of ``schemes`` selects the kind, or one of ``keys`` does. ``example`` shows the
    shorthand in error messages.
    """

    schemes: ClassVar[tuple[str, ...]] = ()
    keys: ClassVar[tuple[str, ...]] = ()
    example: ClassVar[str] = ""
    open_files: ClassVar[int] = 1
    """The files that one waiting probe holds."""

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Turn the shorthand into settings. Raises ``ValueError`` with the remedy."""
        return written

    def default_name(self, service: str) -> str:
        """Return the name of an unnamed check of ``service``. It depends only on the check's own settings."""
        return f"{service}-{self.model_dump(include={'kind'})['kind']}"[:MAX_NAME_CHARS]

    def prepare(self) -> None:
        """Load what the probe needs. Raises ``ValueError`` with the remedy if this machine cannot run the check."""

    async def refresh(self, tools: HostTools, seconds: float) -> None:
        """Renew, within ``seconds``, what a check with pooled connections keeps. It is called periodically."""

    @abstractmethod
    async def attempt(self, probe: Probe) -> Trace:
        """Make one attempt by the probe's deadline. A failure is recorded in the trace, never raised."""


class SimpleKind(Kind):
    """A kind whose probe is one coroutine, which is cancelled at the deadline."""

    @abstractmethod
    async def run(self, probe: Probe) -> None:
        """Probe the target and fill in ``probe.trace``. Raises ``AttemptFailed`` or ``OSError`` if it is unhealthy."""

    async def attempt(self, probe: Probe) -> Trace:
        """Run the probe, and record a timeout or an error as its verdict."""
        trace = probe.trace
        try:
            async with probe.time_limit():
                await self.run(probe)
        except TimeoutError:
            trace.time_out()
        except (AttemptFailed, OSError) as error:
            record_failure(trace, error)
        trace.ended = monotonic()
        return trace
