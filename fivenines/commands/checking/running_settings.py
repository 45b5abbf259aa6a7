"""Ask the processes on this machine whether they run with the settings of a file, for ``config check`` (shell).

Each process reads the file itself, because this command may have other variables or another working directory.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from cfa.config.destinations import Destination
from fivenines.config.reach import delivery_digest
from fivenines.embedded.reload_socket import Comparison, find_reload_sockets, request_comparison
from fivenines_core.model.formatting import list_first

MOST_KEYS_SHOWN = 10


@dataclass(frozen=True)
class RunningSettings:
    """The answers of the processes that use the file. ``errors`` says why other processes could not be asked."""

    comparisons: list[Comparison] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)

    @property
    def has_engine(self) -> bool:
        """True if an alarm engine has answered."""
        return any(each.paging is not None for each in self.comparisons)

    def warnings(self, reload_command: str) -> Iterator[str]:
        """Yield a line, with its remedy, for each process that has other settings or could not be asked."""
        for each in self.comparisons:
            process = f"the running fivenines ({each.process}, pid {each.pid})"
            difference = f"{process} has other settings for {list_first(each.changed, MOST_KEYS_SHOWN)}"
            problems = "; ".join(each.problems)
            if each.changed and problems:
                yield f"{difference}, and would refuse a reload: {problems}"
            elif each.changed:
                yield f"{difference}; apply the file with: {reload_command}"
            elif problems:
                yield f"{process} keeps the settings that it has, because it cannot reload this file: {problems}"
        for error in self.errors:
            yield f"cannot tell whether a running fivenines has these settings: {error}"

    def doubt_about(self, destination: Destination, *, should_be_paged: bool) -> str | None:
        """Return why a running alarm engine may not notify a destination as the file says, or None."""
        digest = delivery_digest(destination)
        for each in self.comparisons:
            # Only an alarm engine sends ``paging``. It maps each destination's digest to whether an outage pages it.
            if each.paging is None:
                continue
            is_known = digest in each.paging
            if is_known and (each.paging[digest] or not should_be_paged):
                continue
            if each.problems:
                return "the running fivenines would not page it, and cannot reload this file"
            if each.changed:
                return "the running fivenines would not page it; reload, and test again"
            # The engine sees no change in the file, so the difference must come from its environment.
            return "the running fivenines has other variables for it than this shell; if these are right, restart it"
        return "it is unknown whether a running fivenines would page it" if self.errors else None

    def as_json(self) -> list[dict[str, Any]]:
        """Return the answers for ``--json``, without the digests, which are derived from secrets."""
        return [
            {"process": each.process, "pid": each.pid, "changed": each.changed, "problems": each.problems}
            for each in self.comparisons
        ]


def compare_with_running(file: Path, state_dir: Path) -> RunningSettings:
    """Ask each process that keeps its state in ``state_dir``. This changes nothing in any of them."""
    try:
        sockets = find_reload_sockets(state_dir, pid=None)
    except PermissionError:
        return RunningSettings(errors=[f"no permission for {state_dir}; run this as the user that runs fivenines"])
    except OSError:  # no process can have a socket there either, as when it is a file
        return RunningSettings()
    running = RunningSettings()
    for path in sockets:
        try:
            if comparison := request_comparison(path, file):
                running.comparisons.append(comparison)
        except OSError as error:
            running.errors.append(f"no answer from {path.stem} ({error})")
    return running
