"""Decide what a centre may make a joined canary execute and read (shell).

Most programs can be made to run others, or to send a file away, through their arguments, variables or working folder.
A command is therefore allowed as a whole, and only a ``*`` leaves a part of it to the centre.
"""

import glob
import os
import re
import shlex
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path
from typing import NamedTuple, Self

from canary.kinds.command import ASSIGNMENT, CommandCheck
from canary.kinds.kind import Kind
from canary.kinds.python import PythonCheck
from fivenines_core.model.join_token import TOKEN_VARIABLES

ANYTHING = "*"
_PROCESS_FILES = Path("/proc")
"""The canary's environment and command line, and so its token, can be read there."""
_ONLY_WORDS = re.compile(
    r"""
    (?!\s*\w+=)              # no variable is set first
    (?: [\w@%+=:,./ \t-]     # a character without a special meaning, or a space between words
      | '[^']*'              # anything in single quotes
      | "[^"$`\\]*"          # double quotes, with nothing to expand or escape
    )*
    \n?
    """,
    re.VERBOSE,
)
"""A line that means the same with and without a shell."""


class NotAllowed(Exception):
    """The canary's owner has not allowed this. The message has the remedy."""


class _AllowedCommand(NamedTuple):
    """One ``--allow-command``: ``[cd FOLDER &&] [NAME=VALUE]... PROGRAM [ARGUMENT]... [*]``."""

    cwd: Path | None
    env: dict[str, str]
    line: str
    words: tuple[str, ...]

    @classmethod
    def parse(cls, text: str) -> Self:
        try:
            words = shlex.split(text)
        except ValueError as error:
            raise ValueError(f"--allow-command {text!r}: {str(error).lower()}; write it as in a shell") from None
        cwd, env = None, {}
        if words[:1] == ["cd"] and words[2:3] == ["&&"]:
            cwd, words = Path(words[1]).expanduser(), words[3:]
        while words and ASSIGNMENT.match(words[0]):
            name, _, value = words.pop(0).partition("=")
            env[name] = value
        if not words or words[0] == ANYTHING:
            raise ValueError(f"--allow-command {text!r} names no program; to allow all, use --allow-any-command")
        return cls(cwd, env, text.strip(), tuple(words))

    def apply(self, check: CommandCheck) -> CommandCheck | None:
        """Return the check in the form in which it may run, or None if this option does not allow it.

        A ``run`` that is exactly the allowed line stays a line for the shell. Any other line must be free of shell
        syntax. It is split into words, which are compared with the allowed ones and then run without a shell.
        """
        words = check.run
        if isinstance(words, str):
            if words.strip() == self.line and not (check.env or check.cwd):
                return check
            if not _ONLY_WORDS.fullmatch(words):
                return None
            words = tuple(shlex.split(words))
        if self._allows_words(words) and self._allows_env(check.env) and check.cwd == self.cwd:
            return check.model_copy(update={"run": words})
        return None

    def _allows_words(self, words: tuple[str, ...]) -> bool:
        """Return True for the same words. A final ``*`` stands for any further arguments."""
        if self.words[-1] == ANYTHING:
            fixed = self.words[:-1]
            return words[: len(fixed)] == fixed
        return words == self.words

    def _allows_env(self, env: dict[str, str]) -> bool:
        """Return True for the same variables with the same values. A ``*`` stands for any value."""
        return env.keys() == self.env.keys() and all(self.env[name] in (value, ANYTHING) for name, value in env.items())


@dataclass(frozen=True, slots=True, kw_only=True)
class Permissions:
    """The choices that were made with ``join``. By default, no check may execute anything.

    ``commands`` are those of ``--allow-command``, ``python_modules`` those of ``--allow-python``, and ``any_command``
    is ``--allow-any-command``. ``secrets`` are those of ``--allow-secret``; without any, checks may name every variable
    and file. ``private_paths`` are the files and folders that no check may read: the canary's state folder, and the
    file with its token. Raises ``ValueError`` for a malformed command.
    """

    commands: tuple[str, ...] = ()
    python_modules: tuple[str, ...] = ()
    any_command: bool = False
    secrets: tuple[str, ...] = ()
    private_paths: tuple[Path, ...] = ()

    def __post_init__(self) -> None:
        """Refuse a malformed command now, and not when a check needs it."""
        if not all(map(str.strip, self.secrets)):
            raise ValueError("--allow-secret is empty; name a variable, a file or a folder")
        for text in self.commands:
            _AllowedCommand.parse(text)

    def allowed(self, check: Kind) -> Kind:
        """Return the check in the form in which it may run. Raises :class:`NotAllowed`, and imports nothing."""
        if isinstance(check, CommandCheck) and not self.any_command:
            return self._allowed_command(check)
        if isinstance(check, PythonCheck) and not self.any_command and not self._allows_function(check.probe):
            file = check.probe.rpartition(":")[0] or check.probe
            raise NotAllowed(f"this location may not run {check.probe}; join with --allow-python {shlex.quote(file)}")
        return check

    def require_variable(self, name: str) -> None:
        """Raise :class:`NotAllowed` for a variable that belongs to the canary itself, or is not among ``secrets``."""
        if name in TOKEN_VARIABLES:
            raise NotAllowed(f"{name} belongs to the canary itself; give the check's variable another name")
        if self.secrets and not any(fnmatchcase(name, allowed) for allowed in self.secrets):
            raise NotAllowed(f"this location may not use the variable {name}; join with --allow-secret {name}")

    def require_readable(self, file: Path) -> None:
        """Raise :class:`NotAllowed` for a file that belongs to the canary itself, is not among ``secrets``, or is no file."""
        real = _real(file)
        if any(real.is_relative_to(_real(private)) for private in (*self.private_paths, _PROCESS_FILES)):
            raise NotAllowed(f"{file} belongs to the canary itself; keep the check's files in another folder")
        if self.secrets and not any(_is_within(real, allowed) for allowed in self.secrets):
            raise NotAllowed(f"this location may not read {file}; join with --allow-secret {shlex.quote(str(file))}")
        if os.path.exists(real) and not (real.is_file() or real.is_dir()):  # noqa: PTH110 -- Path.exists may raise
            raise NotAllowed(f"{file} is a device or a pipe; name an ordinary file")

    def _allowed_command(self, check: CommandCheck) -> CommandCheck:
        for text in self.commands:
            if allowed := _AllowedCommand.parse(text).apply(check):
                return allowed
        folder = "cd FOLDER && " if check.cwd else ""
        variables = "".join(f"{name}=VALUE " for name in check.env)
        form = f"{folder}{variables}COMMAND"
        raise NotAllowed(
            f"this location may not run this {check.request_summary} command; join with --allow-command '{form}', "
            "with the program and all its arguments in place of COMMAND"
        )

    def _allows_function(self, probe: str) -> bool:
        """Return True if ``--allow-python`` names the function.

        It may give an entry point's name, ``FILE.py:FUNCTION``, or ``FILE.py`` for all functions of a file.
        """
        file, _, function = probe.rpartition(":")
        for allowed in self.python_modules:
            allowed_file, _, allowed_function = allowed.partition(".py:")
            if allowed_function:
                allowed_file += ".py"  # it was cut off as a part of the separator
            is_same_file = file.endswith(".py") and _is_same_path(file, allowed_file)
            if allowed == probe or (is_same_file and allowed_function in ("", function)):
                return True
        return False


def _is_within(real: Path, allowed: str) -> bool:
    """Return True if the path ``real``, whose links are resolved, is the file ``allowed`` or lies in that folder.

    A ``*`` in ``allowed`` stands for part of one name.
    """
    pattern = str(Path(allowed).expanduser())
    return any(real.is_relative_to(_real(Path(path))) for path in (pattern, *glob.glob(pattern)))  # noqa: PTH207 -- it may be absolute


def _is_same_path(first: str, second: str) -> bool:
    return _real(Path(first).expanduser()) == _real(Path(second).expanduser())


def _real(path: Path) -> Path:
    return Path(os.path.realpath(path))
