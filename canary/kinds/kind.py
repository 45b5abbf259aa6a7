"""The interface of a kind of check: its settings, its shorthand and its probe (shell)."""

from abc import abstractmethod
from time import monotonic
from typing import Any, ClassVar
from urllib.parse import SplitResult, urlsplit

from canary.client.attempt import record_failure
from canary.client.probe import HostTools, Probe
from canary.client.trace import AttemptFailed, Trace
from canary.config.checks import Check
from fivenines_core.wire.categories import Phase

MAX_NAME_CHARS = 60
"""The length of a generated name, which leaves room for a number that makes it unique."""


class NotPermitted(ValueError):
    """This machine does not allow a check. The canary still starts, and the check's probes are unobserved."""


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
        """Turn the shorthand into settings: by default, a URL into ``host`` and ``port``. Raises ``ValueError``."""
        if not cls.schemes:
            return written
        url = cls.split_url(written.pop("url"))
        if "@" in url.netloc or url.path.strip("/") or url.query:
            raise ValueError(f"write {cls.example}")
        return {"host": url.hostname} | ({"port": url.port} if url.port else {}) | written

    @classmethod
    def split_url(cls, text: object) -> SplitResult:
        """Split a URL that has a host. Raises ``ValueError`` without quoting it, since it may hold a password."""
        remedy = f"write {cls.example}"
        if "@" in str(text):
            remedy += "; in a password, write / ? # @ [ ] as %2F %3F %23 %40 %5B %5D"
        try:
            url = urlsplit(str(text))
            is_valid = url.hostname and url.port != 0 and "@" not in url.path + url.query and "#" not in str(text)
        except ValueError:
            raise ValueError(remedy) from None
        if not is_valid:
            raise ValueError(remedy)
        return url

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
        trace.phase = Phase.WAIT
        try:
            async with probe.time_limit():
                await self.run(probe)
        except TimeoutError:
            trace.time_out()
        except (AttemptFailed, OSError) as error:
            record_failure(trace, error)
        trace.ended = trace.ended or monotonic()  # ``run`` may have ended the measurement earlier
        return trace
