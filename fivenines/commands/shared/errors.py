"""End a command with a message when a component cannot be reached or rejects its request (shell)."""

from contextlib import AbstractContextManager

from fivenines.clients.alarm_engine import EngineUnreachable, RequestRejected
from fivenines.commands.shared.output import exit_on


def exit_on_error(command: str, *also: type[Exception]) -> AbstractContextManager[None]:
    """Print an error of the alarm engine, or one of ``also``, after the command's name, and exit with status 2."""
    return exit_on(EngineUnreachable, RequestRejected, *also, prefix=f"fivenines {command}")
