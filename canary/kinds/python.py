"""The ``python`` check: an async function from a file or an installed package (shell)."""

import os
import re
from functools import cached_property
from pathlib import Path
from time import monotonic
from typing import Annotated, Any, Literal

from pydantic import Field, JsonValue

from canary.client.probe import Probe
from canary.client.trace import AttemptFailed
from canary.kinds.kind import MAX_NAME_CHARS, SimpleKind
from canary.probes.python import ProbeContext
from canary.web.sent_secrets import named_secrets
from fivenines_core.io.yaml_values import expand_home
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.settings import File, Holds
from fivenines_core.wire.categories import Phase
lazy from canary.probes.function import Function, function_of
lazy from canary.probes.process import Code


class PythonCheck(SimpleKind):
    """A check that calls an async function, from a file or from the entry point group ``fivenines.probes``."""

    keys = ("python",)

    kind: Literal["python"]
    probe: Annotated[str, File.MENTIONED] = Field(
        min_length=1,
        max_length=200,
        description="The function, as FILE.py:FUNCTION or as the name of the entry point under which it is registered.",
    )
    options: Annotated[dict[str, JsonValue], Holds.FIELDS] = Field(
        {}, description="The options to pass to the function."
    )

    @property
    def may_write(self) -> bool:
        """True, since a function can do anything."""
        return True

    @property
    def target(self) -> str:
        """The function's name."""
        return self.probe

    @property
    def file(self) -> Path | None:
        """The full path of the file in ``FILE.py:FUNCTION``, which need not exist. None for an entry point."""
        name = self.probe.rpartition(":")[0]
        return Path(os.path.realpath(expand_home(name))) if name.endswith(".py") else None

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
    def function(self) -> Function:
        """The function, as its file was at first use. Raises ``ValueError`` with the remedy."""
        code = Code(self.probe, *_read_file(self.probe)) if _names_file(self.probe) else Code(self.probe)
        return function_of(code, self.name)

    def prepare(self) -> None:
        """Import the function now, to find what is wrong with it."""
        try:
            self.function.prepare()
        except ValueError as error:
            vars(self).pop("function", None)  # the next try reads the file again
            raise ValueError(self._masked(str(error))) from None

    async def run(self, probe: Probe) -> None:
        """Call the function."""
        probe.trace.phase = Phase.SEMANTIC
        context = ProbeContext(self.name, probe.tools.host, probe.tools.zone, probe.deadline, self.options)
        began = monotonic()
        try:
            reason, detail = await self.function.call(context)
        finally:
            probe.trace.http_ms = (monotonic() - began) * 1000
        if reason:
            raise AttemptFailed(reason, self._masked(detail))

    def _masked(self, message: str) -> str:
        return without_secrets(message, named_secrets(self.options))


def _names_file(name: str) -> bool:
    return ".py:" in name or name.endswith(".py")


def _read_file(name: str) -> tuple[str, bytes]:
    """Return the full path and the contents of the file in ``FILE.py:FUNCTION``."""
    file = name.rpartition(":")[0]
    if not file:
        raise ValueError(f"name the function too, as in {name}:FUNCTION")
    path = Path(file).expanduser()
    try:
        return str(path.resolve()), path.read_bytes()
    except OSError as error:
        raise ValueError(f"{file} cannot be read: {error.strerror}; check the path and its permissions") from error
