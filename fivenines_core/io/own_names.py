"""Decide whether a request's ``Host`` header names this listener (shell).

The owner of any domain can point it at this machine while one of its pages is open in a browser here (DNS rebinding).
The browser then lets that page read our responses. Its requests differ from others only in ``Host``, which a page
cannot set. ``X-Forwarded-Host`` proves nothing, because a page can set that.
"""

import socket
from collections.abc import Iterable
from fnmatch import fnmatchcase
from functools import cache
from threading import Thread

from fivenines_core.model.listening import host_name, is_domain_name

CLUSTER_NAMES = ("*.svc", "*.svc.cluster.local")
"""The names of Kubernetes' Services. ``*.svc.*`` would be too wide, as anybody can create such a name in a domain."""

_full_machine_names: list[str] = []
"""Empty until the resolver has answered :func:`look_up_machine_name`."""


@cache
def look_up_machine_name() -> None:
    """Find the machine's name with its domain, once. Nothing waits for it, because the resolver may be silent."""
    Thread(target=lambda: _full_machine_names.append(socket.getfqdn()), name="look up own name", daemon=True).start()


def is_own_name(host: str, configured: Iterable[str] = ()) -> bool:
    """Return whether a ``Host`` header has no name that a stranger could own. ``configured`` may contain ``*``."""
    name = host_name(host)
    if name is None:
        return False
    if not is_domain_name(name):
        return True
    machine = socket.gethostname()
    own_names = (machine, f"{machine}.local", *_full_machine_names, *CLUSTER_NAMES, *configured)
    return any(fnmatchcase(name, own.lower()) for own in own_names)
