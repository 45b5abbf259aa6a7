"""Compare a state folder with what earlier runs left in it: its services, their former names and its files (shell)."""

import contextlib
import json
import stat
from collections.abc import Iterator
from pathlib import Path

from collector.ledger.file import database_path
from fivenines.config import Config, remembered_renames
from fivenines.config.changes import services_in
from fivenines.config.renames import RENAMES_FILE, reused_names
from fivenines_core.io.default_paths import ENGINE_DATABASE
from fivenines_core.io.durable_files import make_folder, replace_durably
from fivenines_core.io.validation_errors import locate
from fivenines_core.model.formatting import join_names

USED_FILE = "used.json"
MAX_NAMES_SHOWN = 3


def make_private(resolved: Config) -> None:
    """Close the folders of the ledger and the spools to other users: they quote the services' responses."""
    for folder in (resolved.collector.data_dir, resolved.canary.spool.dir):
        if folder is not None and folder.is_relative_to(resolved.state_dir):
            with contextlib.suppress(OSError):  # the component reports a folder that it cannot use
                make_folder(folder, 0o700)
                folder.chmod(folder.stat().st_mode & ~stat.S_IRWXO)


def remember_renames(resolved: Config) -> None:
    """Save the former names of services, so that they keep their history when ``was`` is removed."""
    renamed = dict(resolved.cfa.inventory.renames.current)
    if renamed != remembered_renames(resolved.state_dir):
        replace_durably(resolved.state_dir / RENAMES_FILE, [json.dumps(renamed, indent=1).encode()])


def reused_name_problems(config: Config) -> Iterator[str]:
    """Yield ``file:line: key: problem`` for each service that would take over the history of another."""
    for name, former, owner in reused_names(remembered_renames(config.state_dir), config.services):
        path, node, line = locate(("services", name), config.origin.tree)
        yield (
            f"{node.file}:{line}: {'.'.join(map(str, path))}: the history under the name {former} belongs to {owner}; "
            f"choose another name (title can still show any), or remove {former} from "
            f"{config.state_dir / RENAMES_FILE} to give those counts to {name}"
        )


def demo_problem(config: Config) -> str | None:
    """Return why the demo must not run with this configuration's state folder, or None if it may."""
    if not config.is_demo or not (names := _monitored_services(config.state_dir)):
        return None
    more = [f"{len(names) - MAX_NAMES_SHOWN:,} more"] if len(names) > MAX_NAMES_SHOWN else []
    return (
        f"no services are configured, but {config.state_dir} holds the history of "
        f"{join_names([*names[:MAX_NAMES_SHOWN], *more])}. The demo would resolve their incidents.\n"
        "Restore fivenines.yaml or name it with --config. For the demo, use an empty folder or another --state-dir."
    )


def _monitored_services(state_dir: Path) -> list[str]:
    """Return the services of the latest run, according to either file that lists them."""
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        if names := list(json.loads((state_dir / "given.json").read_bytes())["services"]):
            return names
    with contextlib.suppress(OSError, ValueError, TypeError):
        scopes = json.loads((state_dir / "cfa" / "watched.json").read_bytes())
        return services_in(scopes)
    return []


def _state_files(resolved: Config) -> dict[Path, str]:
    """Return the files that cannot be made again, each with its content in a user's words."""
    return {
        database_path(resolved.collector.data_dir): "the counts of earlier probes",
        resolved.cfa.data_dir / ENGINE_DATABASE: "incidents, acknowledgements, silences and maintenance windows",
        resolved.state_dir / RENAMES_FILE: "the former names of services",
    }


def lost_files(resolved: Config) -> Iterator[str]:
    """Yield a line for each state file that is empty, or is gone though an earlier run had it."""
    expected = []
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        expected = list(json.loads((resolved.state_dir / USED_FILE).read_bytes())["files"])
    for path, content in _state_files(resolved).items():
        if not path.exists():
            if path.name in expected:
                yield f"{path} is gone; it held {content}"
        elif path.stat().st_size == 0:
            yield f"{path} is empty; it held {content}"


def remember_files(resolved: Config) -> None:
    """Record which state files exist, for :func:`lost_files`. A full disk leaves the earlier record."""
    names = [path.name for path in _state_files(resolved) if path.exists()]
    with contextlib.suppress(OSError):
        replace_durably(resolved.state_dir / USED_FILE, [json.dumps({"files": names}).encode()])
