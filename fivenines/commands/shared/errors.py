"""End a command with a message when a component cannot be reached or rejects its request (shell)."""

import contextlib
from collections.abc import Iterator

from fivenines.clients.alarm_engine import EngineUnreachable, RequestRejected
from fivenines.commands.shared.output import fail


@contextlib.contextmanager
def exit_on_error(command: str, *also: type[Exception]) -> Iterator[None]:
    """Print an error of the alarm engine, or one of ``also``, after the command's name, and exit with status 2."""
    errors: tuple[type[Exception], ...] = (EngineUnreachable, RequestRejected, *also)
    try:
        yield
    except errors as error:
        fail(f"fivenines {command}: {error}")
