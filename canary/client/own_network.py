"""Read Linux's routing tables to find out if this machine has a network at all, and if it has IPv6 (shell)."""

import socket
from pathlib import Path

PROC = Path("/proc/net")


def has_network(tables: Path = PROC) -> bool:
    """Return True if any route uses a non-loopback interface, or if /proc/net (see proc(5)) cannot be read."""
    try:
        interfaces = {line.split()[0] for line in (tables / "route").read_text().splitlines()[1:]}
    except OSError:
        return True
    ipv6 = tables / "ipv6_route"
    if ipv6.exists():
        interfaces |= {line.split()[-1] for line in ipv6.read_text().splitlines()}
    return bool(interfaces - {"lo"})


def has_ipv6(tables: Path = PROC) -> bool:
    """Return True if the machine has a global IPv6 address (2000::/3) and a default IPv6 route.

    Without both, programs prefer IPv4 (RFC 6724, section 5). Returns False if /proc/net cannot be read.
    """
    try:
        addresses = (tables / "if_inet6").read_text().splitlines()
        routes = [line.split() for line in (tables / "ipv6_route").read_text().splitlines()]
    except OSError:
        return False
    # Each line of if_inet6 begins with the address in hex. A route's second column is its prefix length, which is 00
    # for a default route, and its last column is the interface.
    has_global_address = any(line[0] in "23" for line in addresses)
    return has_global_address and any(route[1] == "00" and route[-1] != "lo" for route in routes)


def has_route(ip: str) -> bool:
    """Return True if the kernel has a route to ``ip``. Connecting a UDP socket sends nothing."""
    try:
        with socket.socket(socket.AF_INET6 if ":" in ip else socket.AF_INET, socket.SOCK_DGRAM) as sock:
            sock.connect((ip, 9))
    except OSError:
        return False
    return True
