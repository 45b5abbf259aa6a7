"""Put a backup's configuration files in place, without ever replacing an existing file (shell)."""

import filecmp
import shutil
from dataclasses import dataclass
from pathlib import Path

from fivenines.backup.manifest import CONFIG, OUTSIDE_CONFIG, Manifest

SUFFIX = ".from-backup"


@dataclass(frozen=True)
class ConfigPlan:
    """The unpacked files by their target: ``missing`` ones to create, and ``differing`` ones to save beside it."""

    missing: dict[Path, Path]
    differing: dict[Path, Path]
    notes: list[str]


def plan_config(manifest: Manifest, unpacked: Path, main: Path) -> ConfigPlan:
    """Compare the backup's configuration with the one at ``main``.

    If ``main`` differs, the files that the backup includes are not created either, since it might include them too.
    """
    plan, root = ConfigPlan({}, {}, []), unpacked / CONFIG
    sources = {main.parent / path.relative_to(root): path for path in sorted(root.rglob("*")) if path.is_file()}
    if manifest.config_file:
        sources[main] = sources.pop(main.parent / manifest.config_file)
    is_other_config = main in sources and main.exists() and not _is_same(main, sources[main])
    for target, source in sources.items():
        if not target.exists() and not (is_other_config and target.suffix in (".yaml", ".yml", ".json")):
            plan.missing[target] = source
        elif not _is_same(target, source):
            plan.differing[Path(f"{target}{SUFFIX}")] = source
            problem = "differs from the backup's and was kept" if target.exists() else "was not created"
            plan.notes.append(f"{target} {problem}; the backup's is {target}{SUFFIX}")
    for name, original in manifest.outside_config.items():
        source, target = unpacked / OUTSIDE_CONFIG / name, main.parent / f"{Path(name).name}{SUFFIX}"
        if not _is_same(Path(original), source):
            plan.differing[target] = source
            plan.notes.append(f"the included file {original} is missing or differs; the backup's is {target}")
    return plan


def _is_same(path: Path, other: Path) -> bool:
    return path.is_file() and filecmp.cmp(path, other, shallow=False)


def write_files(sources: dict[Path, Path]) -> None:
    """Copy each source to its target, with its mode."""
    for target, source in sources.items():
        target.parent.mkdir(parents=True, exist_ok=True)
        target.touch(0o600)
        shutil.copy(source, target)
