"""Check that fivenines can start: its state directory and ports are free (shell).

The "stack" is the set of components that one ``fivenines up`` runs on this machine.
"""

import contextlib
import errno
import fcntl
import json
import os
import socket
import time
from collections.abc import Iterator
from pathlib import Path

from fivenines.embedded.component_specs import ComponentSpec
from fivenines_core.io.full_disk import unless_disk_full
from fivenines_core.io.listener import try_listening
from fivenines_core.model.listening import ListenAddress


class StartupConflict(Exception):
    """Something prevents the stack from starting; the message says what it is and how to fix it."""


@contextlib.contextmanager
def lock_state_dir(state_dir: Path, console_url: str) -> Iterator[None]:
    """Hold the lock of ``state_dir``; raise :class:`StartupConflict` if it is unwritable or another stack holds it."""
    try:
        state_dir.mkdir(parents=True, exist_ok=True)
        file = (state_dir / "lock").open("a+")
    except OSError as error:
        remedy = f"make it writable for user {os.getuid()}, or choose another state_dir"
        raise StartupConflict(f"{state_dir} cannot be written ({error.strerror}); {remedy}") from error
    with file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            raise StartupConflict(_already_running_message(state_dir, file.name)) from error
        file.seek(0)
        file.truncate()
        holder = json.dumps({"pid": os.getpid(), "started_at": time.time(), "console": console_url})
        with unless_disk_full("the process id"):
            os.write(file.fileno(), holder.encode())
        yield
        file.truncate(0)


def _already_running_message(state_dir: Path, lock: str) -> str:
    try:
        holder = json.loads(Path(lock).read_text())
    except OSError, ValueError:
        return f"another fivenines is using {state_dir}"
    return (
        f"fivenines is already up here: process {holder['pid']}, console {holder['console']}, data in {state_dir}.\n"
        "Look at it with 'fivenines status'. If fivenines.yaml has changed, apply it with 'fivenines config reload'."
    )


def check_ports(components: tuple[ComponentSpec, ...]) -> None:
    """Raise :class:`StartupConflict` listing each address in use, the component that needs it and, if known, its holder."""
    addresses_in_use = [
        (component.name, address)
        for component in components
        for address in component.listens
        if not _is_free(component.name, address.host, address.port)
    ]
    if not addresses_in_use:
        return
    lines = [
        f"  {address}  needed by {name}, {_describe_holder(address.host, address.port)}"
        for name, address in addresses_in_use
    ]
    advice = "Stop what listens there (another fivenines?), or choose other ports in fivenines.yaml: 'fivenines config schema'."
    raise StartupConflict("\n".join(["these addresses are taken:", *lines, advice]))


def check_new_ports(old: tuple[ComponentSpec, ...], new: tuple[ComponentSpec, ...]) -> None:
    """Run :func:`check_ports` before a reload, for the components in ``new``.

    A component is skipped if it has a port that the running components (``old``) listen on, because our own
    listener would be reported as a conflict.
    """
    current_ports = {address.port for component in old for address in component.listens}
    check_ports(
        tuple(component for component in new if all(address.port not in current_ports for address in component.listens))
    )


def _is_free(name: str, host: str, port: int) -> bool:
    try:
        try_listening(host, port)
    except (socket.gaierror, UnicodeError) as error:
        raise StartupConflict(
            f"{name}: cannot listen on {host}: no such host. Write an address such as 127.0.0.1 or ::1."
        ) from error
    except OSError as error:
        if error.errno != errno.EADDRINUSE:
            raise StartupConflict(f"{name}: {error.strerror}. Choose another address in fivenines.yaml.") from error
        return False
    return True


def _describe_holder(host: str, port: int) -> str:
    """Describe the process listening at this address; this works on Linux, for processes that we may inspect."""
    inodes = (_listening_inode(each, port) for each in ListenAddress(host, port).bound_hosts)
    for inode in filter(None, inodes):
        for entry in Path("/proc").glob("[0-9]*/fd/*"):
            with contextlib.suppress(OSError):
                if entry.readlink().name == f"socket:[{inode}]":
                    pid = entry.parts[2]
                    command = Path("/proc", pid, "cmdline").read_bytes().replace(b"\0", b" ").decode(errors="replace")
                    return f"held by process {pid} ({command.strip()[:80]})"
    return "held by a process that cannot be seen from here"


def _listening_inode(host: str, port: int) -> str | None:
    """Return the inode of the socket that listens at this address, according to ``/proc/net/tcp``."""
    with contextlib.suppress(OSError):
        for family, *_, address in socket.getaddrinfo(host or None, port, type=socket.SOCK_STREAM):
            # The kernel prints an address as 32-bit words in hex, in this machine's byte order. Zeros mean any address.
            packed = "".join(f"{word:08X}" for word in memoryview(socket.inet_pton(family, str(address[0]))).cast("I"))
            local_addresses = {f"{each}:{port:04X}" for each in (packed, "0" * len(packed))}
            table = Path("/proc/net/tcp6" if family == socket.AF_INET6 else "/proc/net/tcp")
            for fields in map(str.split, table.read_text(encoding="ascii").splitlines()[1:]):
                # Column 1 is the local address, column 3 the state (0A is LISTEN), and column 9 the inode.
                if fields[1] in local_addresses and fields[3] == "0A":
                    return fields[9]
    return None
