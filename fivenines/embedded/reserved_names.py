"""Warn about a user's module that has the name of one of fivenines' packages (shell)."""

import os
from collections.abc import Iterable, Iterator
from pathlib import Path

from canary.kinds.kind import Kind
from canary.kinds.python import PythonCheck

RESERVED_NAMES = ("canary", "cfa", "cluster", "collector", "dashboards", "fivenines", "fivenines_core")
_INSTALLED_IN = Path(__file__).resolve().parents[2]


def hidden_modules(checks: Iterable[Kind]) -> Iterator[str]:
    """Yield a warning for each module that lies beside a Python check's file, but that the check cannot import."""
    files = [check.file for check in checks if isinstance(check, PythonCheck) and check.file]
    # A check's own file is run by its path, so it may have any name.
    modules = {module for file in files for module in _reserved_modules(file.parent) if module != file}
    for module in sorted(modules):
        yield f"{module}: a Python check that imports {module.stem} gets fivenines' package of that name; rename yours"


def _reserved_modules(folder: Path) -> Iterator[Path]:
    if folder == _INSTALLED_IN:
        return
    for name in RESERVED_NAMES:
        # Unlike the methods of Path, these functions do not raise if the folder is closed to this user.
        if os.path.isfile(folder / f"{name}.py"):  # noqa: PTH113
            yield folder / f"{name}.py"
        if os.path.isfile(folder / name / "__init__.py"):  # noqa: PTH113
            yield folder / name
