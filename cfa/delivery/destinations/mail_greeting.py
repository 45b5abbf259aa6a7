"""Choose the name with which this machine greets a mail server (shell).

Relays refuse a client that claims to be localhost, or whose name is not fully qualified (RFC 5321 §4.1.1.1).
"""

import re
import smtplib
import socket
from functools import cache

_QUALIFIED_NAME = re.compile(r"([a-z0-9][a-z0-9-]*\.)+[a-z][a-z0-9-]*")
_PLACEHOLDER = re.compile(r"^localhost\d*\.|\.(localhost|localdomain\d*|in-addr\.arpa|ip6\.arpa)$")
"""The names that hosts files and resolvers give to a machine that has none."""


@cache
def machine_name() -> str:
    """Return the fullest name that this machine knows for itself. It may block on the resolver."""
    return socket.getfqdn()


def greeting(name: str, own_address: str) -> str:
    """Return the machine's ``name`` if it is a real one, and otherwise the address that it connects from."""
    name = name.lower().rstrip(".")
    if _QUALIFIED_NAME.fullmatch(name) and not _PLACEHOLDER.search(name):
        return name
    address = own_address.partition("%")[0]
    return f"[IPv6:{address}]" if ":" in address else f"[{address}]"


@cache
def correct_smtplib_greeting() -> None:
    """Make smtplib greet by the same rule. Apprise sends its mail with it, and has no option for the name."""
    send_ehlo = smtplib.SMTP.ehlo

    def ehlo(self: smtplib.SMTP, name: str = "") -> tuple[int, bytes]:
        if self.sock is not None:
            self.local_hostname = greeting(machine_name(), self.sock.getsockname()[0])
        return send_ehlo(self, name)

    smtplib.SMTP.ehlo = ehlo  # type: ignore[method-assign]
