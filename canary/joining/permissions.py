"""Decide what a centre may make a joined canary execute and read (shell)."""

from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True, slots=True, kw_only=True)
class Permissions:
    """The choices that were made with ``join``. By default, no check may execute anything.

    ``commands`` are those of ``--allow-command``, ``python_modules`` those of ``--allow-python``, and ``any_command``
    is ``--allow-any-command``. ``private_paths`` are the files and folders that no check may read: the canary's state
    folder, and the file with its token.
    """

    commands: tuple[str, ...] = ()
    python_modules: tuple[str, ...] = ()
    any_command: bool = False
    private_paths: tuple[Path, ...] = ()
