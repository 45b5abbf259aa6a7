"""Write the values in a command's help as ``--scope TEXT`` and ``[SERVICE]...`` (shell).

Recent versions of typer show Python's types, such as ``<list[str]>``, and put further brackets around an argument.
"""

import re
from typing import Any

from typer.core import TyperArgument, TyperGroup, TyperOption

_TYPE = re.compile(r"<(?:list\[)?([^>\]]+)\]?>")
_WORDS = {"int": "NUMBER", "float": "NUMBER", "path": "PATH", "file": "FILE", "directory": "FOLDER"}


def use_plain_help(command: Any) -> None:
    """Change the help of a command and of its subcommands."""
    for parameter in command.params:
        # typer has no setting for the class of the parameters that it makes.
        parameter.__class__ = _Argument if isinstance(parameter, TyperArgument) else _Option
    if isinstance(command, TyperGroup):
        for subcommand in command.commands.values():
            use_plain_help(subcommand)


class _Option(TyperOption):
    def get_help_record(self, ctx: Any) -> tuple[str, str] | None:
        record = super().get_help_record(ctx)
        if record is None:
            return None
        names, description = record
        return _TYPE.sub(lambda match: _placeholder(match[1]), names), description


class _Argument(TyperArgument):
    def get_help_record(self, ctx: Any) -> tuple[str, str] | None:
        record = super().get_help_record(ctx)
        if record is None:
            return None
        typed_name, description = record
        type_name = _TYPE.search(typed_name)
        if type_name and "|" in type_name[1]:
            return f"{self._plain_name()} {_placeholder(type_name[1])}", description
        return self._plain_name(), description

    def get_usage_pieces(self, ctx: Any) -> list[str]:  # noqa: ARG002 -- the base class's signature
        return [self._plain_name()]

    def _plain_name(self) -> str:
        name = self.metavar or str(self.name).upper()
        if name.endswith(("]", "...")):  # its author has written it out
            return name
        if not self.required:
            name = f"[{name}]"
        return name if self.nargs == 1 else f"{name}..."


def _placeholder(type_name: str) -> str:
    """Return the word for a type such as ``int range``, or the choices of one such as ``read|write``."""
    if "|" in type_name:
        return f"[{type_name}]"
    return _WORDS.get(type_name.removesuffix(" range").lower(), "TEXT")
