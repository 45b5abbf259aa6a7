"""The ``python`` check: an async function from a file or an installed package (shell)."""

import hashlib
import inspect
import re
import sys
from functools import cached_property, lru_cache
from importlib.metadata import entry_points
from pathlib import Path
from time import monotonic
from types import ModuleType
from typing import Any, Literal

from pydantic import Field, JsonValue

from canary.client.probe import Probe
from canary.client.trace import AttemptFailed
from canary.kinds.kind import MAX_NAME_CHARS, SimpleKind
from canary.probes import python as interface
from canary.probes.python import GROUP, ProbeContext, ProbeFailed
from canary.web.sent_secrets import named_secrets
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.observation import Phase


class PythonCheck(SimpleKind):
    """A check that calls an async function, from a file or from the entry point group ``fivenines.probes``."""

    keys = ("python",)

    kind: Literal["python"]
    probe: str = Field(
        min_length=1,
        max_length=200,
        description="The function, as FILE.py:FUNCTION or as the name of the entry point under which it is registered.",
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

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Take the function from the key ``python``."""
        return {"probe": written.pop("python")} | written

    def default_name(self, service: str) -> str:
        """Return a name such as ``shop-depth`` for a function in a file."""
        if not _names_file(self.probe):
            return super().default_name(service)
        return re.sub(r"[^A-Za-z0-9._-]", "-", f"{service}-{self.probe.rpartition(':')[2]}")[:MAX_NAME_CHARS]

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
        began = monotonic()
        try:
            returned = await self.function(context)
        except ProbeFailed as failure:
            raise AttemptFailed("check_failed", self._masked(str(failure))) from failure
        except TimeoutError:
            raise
        except (Exception, SystemExit) as error:
            raise AttemptFailed("check_raised", self._masked(f"{type(error).__name__}: {error}")) from error
        finally:
            probe.trace.http_ms = (monotonic() - began) * 1000
        if returned is False and _names_file(self.probe):  # what an entry point returns is ignored, as documented
            raise AttemptFailed("check_failed", "the function returned False")

    def _masked(self, message: str) -> str:
        return without_secrets(message, named_secrets(self.options))


def load_probe(name: str) -> interface.Probe:
    """Load the async function ``FILE.py:FUNCTION``, or an entry point. Raises ``ValueError`` with the remedy."""
    function = _from_file(name) if _names_file(name) else _from_entry_point(name)
    if not inspect.iscoroutinefunction(function):
        raise ValueError(f"probe {name!r} is no async function; write `async def`, or start a script with `run`")
    try:
        inspect.signature(function).bind(None)
    except TypeError:
        raise ValueError(f"probe {name!r} must take one argument, the context") from None
    return function


def _names_file(name: str) -> bool:
    return ".py:" in name or name.endswith(".py")


def _from_entry_point(name: str) -> object:
    offered = {entry.name: entry for entry in entry_points(group=GROUP)}
    if name not in offered:
        raise ValueError(
            f"no probe {name!r} in the entry point group {GROUP}; there: {', '.join(sorted(offered)) or 'none'}. "
            "For a function in a file, write FILE.py:FUNCTION"
        )
    return offered[name].load()


def _from_file(name: str) -> object:
    file, _, function = name.rpartition(":")
    if not file:
        raise ValueError(f"name the function too, as in {name}:FUNCTION")
    path = Path(file).expanduser()
    try:
        module = _import_file(path.resolve(), path.read_bytes())
    except OSError as error:
        raise ValueError(f"{file} cannot be read: {error.strerror}; check the path and its permissions") from error
    if not hasattr(module, function):
        offered = ", ".join(name for name, _ in inspect.getmembers(module, inspect.iscoroutinefunction))
        raise ValueError(f"{file} has no function {function!r}; its async functions: {offered or 'none'}")
    return getattr(module, function)


@lru_cache(maxsize=256)
def _import_file(path: Path, source: bytes) -> ModuleType:
    """Execute each version of a file once. As a script can, it may import the modules beside it."""
    name = f"fivenines_check_{hashlib.sha256(bytes(path)).hexdigest()[:12]}"
    module = sys.modules[name] = ModuleType(name)  # dataclasses look their module up
    module.__file__ = str(path)
    if str(path.parent) not in sys.path:
        sys.path.append(str(path.parent))
    try:
        exec(compile(source, path, "exec"), vars(module))  # noqa: S102 -- the user's own check
    except (Exception, SystemExit) as error:
        problem = without_secrets(f"{type(error).__name__}: {error}")
        raise ValueError(f"{path.name} cannot be imported: {problem}") from error
    return module
