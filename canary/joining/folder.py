"""The files in which a joined canary keeps its token, its last assignment and its status (shell).

All of them, and the spool, are in ``STATE_DIR/joined``, which only its owner can read.
"""

import contextlib
import fcntl
import hashlib
import os
import socket
import time
from pathlib import Path
from typing import IO

import msgspec

from fivenines_core.io.durable_files import make_folder, replace_durably, replacing
from fivenines_core.wire.assignment import Assignment, GatewayAddress
from fivenines_core.wire.canary_report import UnusableCheck


class JoinError(Exception):
    """A reason why the canary cannot join or run. The text gives the remedy."""


class Membership(msgspec.Struct, frozen=True, kw_only=True):
    """The options of the last ``join``. ``token_file`` is only kept so that no check can read it."""

    url: str
    token: str
    token_file: str | None = None
    commands: tuple[str, ...] = ()
    python_modules: tuple[str, ...] = ()
    any_command: bool = False
    secrets: tuple[str, ...] = ()
    health_address: tuple[str, int] | None = None


class SavedClock(msgspec.Struct, frozen=True):
    """Two ways to work out the centre's time after a restart.

    ``booted_at`` is when this machine booted, by the centre's clock. It holds while the kernel's boot id is ``boot``.
    After a reboot, ``offset_seconds`` is used instead: this machine's clock minus the centre's.
    """

    offset_seconds: float
    boot: str
    booted_at: float

    def is_close_to(self, other: SavedClock) -> bool:
        """Return True if both give the same time, within a second."""
        return max(abs(self.offset_seconds - other.offset_seconds), abs(self.booted_at - other.booted_at)) < 1.0


class LastContact(msgspec.Struct, frozen=True, kw_only=True):
    """All that the canary needs to probe while the centre is away."""

    assignment: Assignment | None = None
    other_gateways: tuple[GatewayAddress, ...] = ()
    clock: SavedClock | None = None

    def differs_from(self, saved: LastContact) -> bool:
        """Return True if this is worth saving, which a clock's drift by less than a second is not."""
        if self.clock and saved.clock and self.clock.is_close_to(saved.clock):
            return (self.assignment, self.other_gateways) != (saved.assignment, saved.other_gateways)
        return self != saved


class Status(msgspec.Struct, frozen=True, kw_only=True):
    """The canary's state for ``fivenines status``. ``problem`` says why it is not ``connected`` to the centre."""

    location: str | None = None
    host: str | None = None
    connected: bool = False
    problem: str | None = None
    checks: int = 0
    unusable: tuple[UnusableCheck, ...] = ()
    queued_batches: int = 0
    clock_offset_seconds: float | None = None


class _Identity(msgspec.Struct, frozen=True):
    """A host's id, and the machine and folder for which it was made. A copy of the folder needs another id."""

    id: str
    made_for: str


class JoinedFolder:
    """The folder of one joined canary. Its methods raise ``OSError`` if it cannot be read or written."""

    def __init__(self, state_dir: Path) -> None:
        self.state_dir = state_dir.absolute()
        self.path = self.state_dir / "joined"
        self.membership_file = self.path / "membership.json"
        self.spool = self.path / "spool"

    def lock(self) -> IO[str]:
        """Create the folder, and keep other processes out until the returned file is closed."""
        try:
            make_folder(self.path, 0o700)
            file = (self.path / "lock").open("a")
        except OSError as error:
            raise JoinError(
                f"{self.path} cannot be written ({error.strerror}); use a folder of your own, or --state-dir"
            ) from error
        for _ in range(3):  # `fivenines status` holds the lock for a moment
            with contextlib.suppress(BlockingIOError):
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                return file
            time.sleep(0.05)
        file.close()
        raise JoinError(f"a canary already runs with {self.state_dir}; stop it, or join from another folder")

    def is_running(self) -> bool:
        """Return True if a process holds the lock."""
        try:
            with (self.path / "lock").open() as file:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except OSError as error:
            return isinstance(error, BlockingIOError)
        return False

    def membership(self) -> Membership | None:
        """Return the saved options, or None if there are none or their file is damaged."""
        return self._read(self.membership_file, Membership)

    def last_contact(self) -> LastContact:
        """Return what was last received from the centre."""
        return self._read(self.path / "assignment.json", LastContact) or LastContact()

    def status(self) -> Status:
        """Return the status that the canary last saved."""
        return self._read(self.path / "status.json", Status) or Status()

    def save_membership(self, membership: Membership) -> None:
        """Replace the options."""
        self._write(self.membership_file, membership)

    def save_last_contact(self, contact: LastContact) -> None:
        """Replace what was last received from the centre."""
        self._write(self.path / "assignment.json", contact)

    def save_status(self, status: Status) -> None:
        """Replace the status, without waiting for the disk."""
        with replacing(self.path / "status.json", durable=False) as file:
            file.write(msgspec.json.encode(status))

    def host_name(self, location: str) -> str:
        """Return this folder's name among the hosts of its location.

        The name is saved, because a container's host name changes with each start. It is derived from the machine and
        the path, so that a pod with a stable host name gets it again after losing its volume.
        """
        file, machine = self.path / "host.json", _machine_id()
        identity = self._read(file, _Identity)
        # A copy of the folder has another inode or machine, so it does not keep the original's name.
        made_for = _digest(machine, str(self.path.stat().st_ino))
        if identity is None or identity.made_for != made_for:
            identity = _Identity(_digest(machine, socket.gethostname(), str(self.path.resolve())), made_for)
            self._write(file, identity)
        return f"{location}-canary-{identity.id}"

    @staticmethod
    def _read[T](file: Path, kind: type[T]) -> T | None:
        try:
            return msgspec.json.decode(file.read_bytes(), type=kind)
        except FileNotFoundError, ValueError:
            return None

    @staticmethod
    def _write(file: Path, value: object) -> None:
        replace_durably(file, [msgspec.json.encode(value)], 0o600)


def _machine_id() -> str:
    """Return the id of machine-id(5), which tells apart machines of the same name. Containers usually have none."""
    with contextlib.suppress(OSError):
        return Path("/etc/machine-id").read_text(encoding="ascii", errors="replace").strip()
    return ""


def _digest(*parts: str) -> str:
    return hashlib.sha256(os.fsencode("\n".join(parts))).hexdigest()[:8]
