"""Keep the registry equal to the locations that the files in ``gateway.tokens_dir`` declare (shell).

Each file is named after a location, and holds the token with which that location's canaries join.
"""

import asyncio
import time
from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from pathlib import Path

from collector.gateway.folder import GatewayFolder
from collector.gateway.registry import name_problem
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.io.secret_file import files_in, load_secret
from fivenines_core.model.join_token import JoinToken
from fivenines_core.wire.internal_problems import InternalProblemKind

POLL_SECONDS = 1.0
REMOVAL_SECONDS = 15.0
"""A location is removed only when its file has been gone for this long.

A tool may empty the folder before it fills it again, and a canary whose token was revoked meanwhile would exit.
"""
COMPONENT = "gateway"


@dataclass(frozen=True)
class Declarations:
    """The content of the folder by location: its secret, or why its file cannot be used."""

    secrets: dict[str, str] = field(repr=False)
    problems: dict[str, str]

    @property
    def names(self) -> set[str]:
        """The locations that have a file."""
        return {*self.secrets, *self.problems}


def read_declarations(tokens_dir: Path, zones: Collection[str]) -> Declarations:
    """Read the folder. ``zones`` are the centre's own locations. Raises ``OSError`` if it cannot be listed."""
    secrets: dict[str, str] = {}
    problems: dict[str, str] = {}
    for file in files_in(tokens_dir):
        try:
            secrets[file.name] = _read_secret(file, zones, secrets)
        except (OSError, ValueError) as error:
            problems[file.name] = str(error)
    # A copied file must not take over the canaries of the original, so neither counts.
    for name, secret in secrets.items():
        if twin := next((other for other in secrets if other != name and secrets[other] == secret), None):
            problems[name] = f"{tokens_dir / name} holds the same token as {twin}; give each location its own"
    return Declarations({name: secret for name, secret in secrets.items() if name not in problems}, problems)


def declared_names(tokens_dir: Path | None) -> list[str]:
    """Return the locations that have a file, as far as this user can see."""
    if tokens_dir is None:
        return []
    try:
        return [file.name for file in files_in(tokens_dir)]
    except OSError:
        return []


def _read_secret(file: Path, zones: Collection[str], others: Collection[str]) -> str:
    if file.name in zones:
        raise ValueError(f"{file}: {file.name} is a location of the centre itself; choose another name")
    if problem := name_problem(file.name, (*zones, *others)):
        raise ValueError(f"{file}: {problem}")
    text = load_secret(file)
    try:
        return JoinToken.parse(text).secret
    except ValueError:
        remedy = f"`fivenines locations add {file.name} --token-file FILE` makes one"
        raise ValueError(f"{file} holds no complete token; {remedy}") from None


class DeclaredLocations:
    """Applies the folder at the start and after each change. A mistake opens a ticket, and revokes no token."""

    def __init__(self, tokens_dir: Path | None, folder: GatewayFolder, zones: Callable[[], Collection[str]]) -> None:
        self._tokens_dir = tokens_dir
        self._folder = folder
        self._zones = zones
        self._last_read: Declarations | None = None
        self._changed_at = 0.0
        self._applied: Declarations | None = None
        self._missing: set[str] = set()
        """The declared locations that have lost their file, and are not removed yet."""

    async def follow(self) -> None:
        """Poll the folder, if there is one, until cancelled."""
        while self._tokens_dir is not None:
            await asyncio.sleep(POLL_SECONDS)
            await asyncio.to_thread(self.poll, time.monotonic())

    def poll(self, now: float) -> None:
        """Read the folder once, and update the registry and the ticket. It blocks; ``now`` is monotonic."""
        try:
            problems = self._apply(self._tokens_dir, now) if self._tokens_dir else []
        except OSError as error:
            problems = [str(error)]
        if problems:
            INTERNAL_PROBLEMS.report(InternalProblemKind.TOKENS_UNUSABLE, COMPONENT, "; ".join(problems))
        else:
            INTERNAL_PROBLEMS.clear(InternalProblemKind.TOKENS_UNUSABLE, COMPONENT)

    def _apply(self, tokens_dir: Path, now: float) -> list[str]:
        """Apply the folder if it has changed, and return the problems of what is in effect."""
        found = read_declarations(tokens_dir, self._zones())
        if found != self._last_read:
            self._last_read = found
            self._changed_at = now
        unchanged_seconds = now - self._changed_at

        # Only a change is applied. Otherwise the gateways of a pair would undo each other while their folders differ.
        # It must also have lasted for one poll, so that a folder that is still being written is not applied.
        if self._applied is None or (found != self._applied and unchanged_seconds >= POLL_SECONDS):
            registry = self._folder.update_registry(lambda old: old.with_declared(found.secrets, time.time()))
            self._applied = found
            self._missing = registry.declared_names - found.names

        if self._missing and unchanged_seconds >= REMOVAL_SECONDS:
            # An empty folder revokes nothing. It may be a volume that is not mounted, and all canaries would exit.
            if not found.names:
                return self._problems_of_empty_folder(tokens_dir)
            self._folder.update_registry(lambda old: old.without_declared(self._missing, time.time()))
            self._missing = set()
        return list(self._applied.problems.values())

    def _problems_of_empty_folder(self, tokens_dir: Path) -> list[str]:
        names = ", ".join(sorted(self._folder.read_registry().declared_names))
        if not names:
            return []
        remedy = "put the files back, or revoke each token with `fivenines locations remove NAME`"
        return [f"{tokens_dir} is empty, so the tokens of {names} stay valid; {remedy}"]
