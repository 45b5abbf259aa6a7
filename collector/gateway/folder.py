"""The gateway's folder: the registry, the grants, the generated certificate, and both gateways' addresses (shell).

Both commands and the running gateway may write the registry and the certificate, so they take the folder's lock for
that. Each file is replaced atomically, except for ``listening``: the gateway writes its address there in place, and
keeps that file locked to show that it is running.

The *registry* lists the joined locations with the hashes of their secrets. The *grants* say which checks and endpoints
each location may report on.
"""

import contextlib
import fcntl
import logging
import os
from collections.abc import Callable, Iterator
from pathlib import Path

import msgspec

from collector.gateway.grants import Grant
from collector.gateway.registry import VERSION, Registry
from fivenines_core.io.durable_files import make_folder, replacing
from fivenines_core.model.listening import ListenAddress
from fivenines_core.wire.assignment import GatewayAddress

logger = logging.getLogger("gateway")


class GatewayFolder:
    """Reads and writes the files.

    A failed write raises ``OSError``, as does a registry that is unreadable or damaged. Addresses and grants that
    cannot be read are treated as absent.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.registry_file = path / "locations.json"
        self.certificate_file = path / "certificate.pem"
        """The generated certificate and its key, in one file so that they are replaced and restored together."""
        self._address_file = path / "listening"
        self._peer_file = path / "peer.json"
        self._grants_file = path / "grants.json"

    def read_registry(self) -> Registry:
        """Return the registry. Raises ``FileNotFoundError`` if there is none yet."""
        try:
            registry = msgspec.json.decode(self.registry_file.read_bytes(), type=Registry)
        except ValueError as error:
            remedy = "restore it from a backup, or delete it and add the locations again"
            raise OSError(f"{self.registry_file} is damaged ({error}); {remedy}") from error
        if registry.version > VERSION:
            raise OSError(f"{self.registry_file} was written by a newer fivenines; upgrade this one")
        return registry

    def update_registry(self, change: Callable[[Registry], Registry]) -> Registry:
        """Apply ``change`` to the registry, creating it if need be, and return the result."""
        with self.locked():
            old = self.read_registry() if self.registry_file.exists() else None
            new = change(old or Registry({}))
            if new != old:
                write_private(self.registry_file, msgspec.json.format(msgspec.json.encode(new)) + b"\n")
        return new

    @contextlib.contextmanager
    def locked(self) -> Iterator[None]:
        """Create the folder, and keep other writers out during the block."""
        if not self.path.exists():
            make_folder(self.path, 0o700)
            _give_to_folder_owner(self.path)
        descriptor = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX)
            yield
        finally:
            os.close(descriptor)

    @contextlib.contextmanager
    def listening_on(self, address: ListenAddress) -> Iterator[None]:
        """Record the gateway's address, and mark it as in use during the block."""
        with self._address_file.open("w") as file:
            fcntl.flock(file, fcntl.LOCK_SH)
            print(address, file=file, flush=True)
            yield

    def last_address(self) -> ListenAddress | None:
        """Return the address on which a gateway last listened, if one ever did."""
        try:
            return ListenAddress.parse(self._address_file.read_text())
        except OSError, ValueError:
            return None

    def is_listening(self) -> bool:
        """Return True if a gateway is running with this folder."""
        with contextlib.suppress(OSError), self._address_file.open("rb") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
        return False

    def read_peer(self) -> GatewayAddress | None:
        """Return the other gateway of a pair, as it last described itself."""
        try:
            return msgspec.json.decode(self._peer_file.read_bytes(), type=GatewayAddress)
        except OSError, ValueError:
            return None

    def write_peer(self, peer: GatewayAddress) -> None:
        """Save the other gateway's address, so that canaries are still told of it after a restart while it is down."""
        write_private(self._peer_file, msgspec.json.encode(peer))

    def read_grants(self) -> list[Grant]:
        """Return what the locations could report on in the last run, or nothing if that is unknown."""
        try:
            return msgspec.json.decode(self._grants_file.read_bytes(), type=list[Grant])
        except OSError, ValueError:
            return []

    def write_grants(self, grants: list[Grant]) -> None:
        """Save the grants, so that spooled results still count after a restart that withdraws their checks."""
        write_private(self._grants_file, msgspec.json.encode(grants))


class CachedRegistry:
    """The current registry, read again whenever its file has changed.

    While the file cannot be read, the last registry stays in use, ``problem`` says why, and each call tries again.
    """

    def __init__(self, folder: GatewayFolder) -> None:
        self._folder = folder
        self._registry = Registry({})
        self._file_state: tuple[int, int, int] | None = None
        self.problem: OSError | None = None

    def __call__(self) -> Registry:
        """Return the registry; it is the same object for as long as the file is unchanged."""
        try:
            status = self._folder.registry_file.stat()
            if (state := (status.st_ino, status.st_mtime_ns, status.st_size)) != self._file_state:
                self._registry, self._file_state = self._folder.read_registry(), state
            self.problem = None
        except OSError as error:
            if self.problem is None and self._file_state is not None:
                logger.warning("cannot read the list of locations, so the last one stays in use: %s", error)
            self.problem = error
        return self._registry


def write_private(path: Path, data: bytes) -> None:
    """Atomically and durably replace ``path`` with a file that only its owner can read."""
    with replacing(path, mode=0o600) as file:
        file.write(data)
        _give_to_folder_owner(Path(file.name))


def _give_to_folder_owner(path: Path) -> None:
    """Keep what ``sudo fivenines locations add`` writes readable for the user that runs the centre."""
    if os.geteuid() == 0:
        owner = path.parent.stat()
        with contextlib.suppress(OSError):  # a container may lack the capability
            os.chown(path, owner.st_uid, owner.st_gid, follow_symlinks=False)
