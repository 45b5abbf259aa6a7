"""Find the instance that a command talks to, and make a client for its alarm engine (shell).

While ``fivenines up`` runs, this does not import the configuration's models.
"""

from pathlib import Path

from fivenines.clients.alarm_engine import TIMEOUT_SECONDS, AlarmEngineClient, first_readable_token
from fivenines.clients.instance import Instance
from fivenines.clients.running import find_running
from fivenines.commands.shared.config_options import REGION
from fivenines.commands.shared.output import fail
from fivenines.commands.shared.unapplied_edit import warn_of_unapplied_edit
from fivenines_core.io.secret_file import read_token
lazy from fivenines.commands.shared.options import load_effective_config

OPERATOR_TIMEOUT_SECONDS = 15.0
"""People act during an outage, which is when the alarm engine is busiest."""
COMPUTING_TIMEOUT_SECONDS = 600.0
"""The figures of a thousand customers may take minutes."""


def find_instance(path: Path | None, state_dir: Path | None = None, *, warn_of_edit: bool = True) -> Instance:
    """Return the instance that ``--config``, ``--state-dir`` and ``--region`` choose, or exit with status 2."""
    running = find_running(path, state_dir)
    if running and REGION.get() is None:
        if warn_of_edit:
            warn_of_unapplied_edit(running)
        return running.instance
    # Only a running ``up`` notes in its state directory how to reach it; separate components do not. And only the
    # configuration says which regions there are.
    return Instance.from_config(load_effective_config(path, state_dir))


def reading_client(
    instance: Instance, url: str | None = None, timeout_seconds: float = TIMEOUT_SECONDS
) -> AlarmEngineClient:
    """Return a client with the least privileged token that this user can read. ``url`` is the option ``--cfa``."""
    token = first_readable_token(instance.read_token_file, instance.operator_token_file)
    return AlarmEngineClient(url or instance.engine_url, timeout_seconds, token)


def operator_client(
    instance: Instance, url: str | None, timeout_seconds: float = OPERATOR_TIMEOUT_SECONDS
) -> AlarmEngineClient:
    """Return a client with the operator token, if there is one. ``url`` is the option ``--cfa``."""
    token_file = instance.operator_token_file
    try:
        if token_file is None or not token_file.exists():
            return reading_client(instance, url, timeout_seconds)
        token = read_token(token_file)
    except OSError as error:
        cause = f"{token_file}: {error.strerror}" if error.strerror else error
        fail(f"Cannot read cfa.operator_token_file: {cause}. Run this as the user that runs the alarm engine.")
    except ValueError as error:
        fail(f"cfa.operator_token_file: {error}")
    return AlarmEngineClient(url or instance.engine_url, timeout_seconds, token)
