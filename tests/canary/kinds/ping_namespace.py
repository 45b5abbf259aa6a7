"""Probe hosts that behave in various ways, and print the results as JSON. Run it in a network namespace of its own.

The kernel responds to pings at first. Later a thread does so in its place, as the last digit of the address says.
"""

import ctypes
import json
import socket
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path

import uvloop

from canary.protocols.echo import checksum
from tests.canary.kinds.connecting import check_of, probe, reason, runner_of
from tests.canary.kinds.examples import example, reasons_in

LOSES_FIRST, SILENT, UNREACHABLE, REDIRECTED, WRONG_PAYLOAD, LOOPS = range(2, 8)
UNREACHABLE_SIZE = 99
"""IPv6 has one loopback address, so the size of a request selects the error."""


def sysctl(name, value):
    Path("/proc/sys/net", name).write_text(value)


def set_privileged(is_privileged):
    """Switch this thread's effective capabilities on or off: see capset(2)."""
    libc, header, data = ctypes.CDLL(None), (ctypes.c_uint32 * 2)(0x20080522, 0), (ctypes.c_uint32 * 6)()
    assert libc.capget(header, data) == 0
    data[0], data[3] = (data[1], data[4]) if is_privileged else (0, 0)
    assert libc.capset(header, data) == 0


def icmp(kind, code, rest):
    return struct.pack("!BBH", kind, code, checksum(bytes([kind, code]) + rest)) + rest


def respond_v4(sock):
    while packet := sock.recv(2048):
        host, request = packet[19], packet[20:]
        if request[0] != 8:
            continue
        responses = {
            LOSES_FIRST: [icmp(0, 0, request[4:])] if request[7] else [],
            UNREACHABLE: [icmp(3, 1, bytes(4) + packet[:28])],
            REDIRECTED: [icmp(5, 1, bytes([127, 0, 0, 9]) + packet[:28]), icmp(0, 0, request[4:])],
            WRONG_PAYLOAD: [icmp(0, 0, request[4:8] + bytes(56))],
            LOOPS: [icmp(11, 0, bytes(4) + packet[:28])],
        }
        for response in responses.get(host, ()):
            source = struct.pack("@I4s4s", 0, packet[16:20], bytes(4))
            sock.sendmsg([response], [(socket.IPPROTO_IP, 8, source)], 0, (socket.inet_ntoa(packet[12:16]), 0))


def respond_v6(sock):
    while request := sock.recv(2048):
        if request[0] == 128 and len(request) == 8 + UNREACHABLE_SIZE:
            header = struct.pack("!IHBB", 6 << 28, len(request), 58, 64) + socket.inet_pton(socket.AF_INET6, "::1") * 2
            sock.sendto(icmp(1, 3, bytes(4) + header + request), ("::1", 0))


def result(host, seconds=60, **settings):
    trace = probe(f"icmp://{host}", seconds, **settings)
    return [reason(trace), trace.verdict.detail] if trace.verdict else ["ok", trace.http_ms > 0]


def healthy_hosts():
    return {
        "v4": result("127.0.0.1"),
        "v6": result("[::1]"),
        "odd size": result("127.0.0.1", size=33, ttl=1),
        "fragmented": result("127.0.0.1", size=3000),
        "too big": result("127.0.0.1", size=3000, dont_fragment=True),
        "no network": result("192.0.2.1"),
        "example": reasons_in(example("network.md", "Ping"), gateway="127.0.0.1", vpn="[::1]"),
    }


def broken_hosts():
    return {
        "loses first": result(f"127.0.0.{LOSES_FIRST}"),
        "loses the only one": result(f"127.0.0.{LOSES_FIRST}", 0.2, packets=1),
        "silent": result(f"127.0.0.{SILENT}", 0.2),
        "unreachable": result(f"127.0.0.{UNREACHABLE}"),
        "unreachable v6": result("::1", size=UNREACHABLE_SIZE),
        "redirected": result(f"127.0.0.{REDIRECTED}", packets=1),
        "wrong payload": result(f"127.0.0.{WRONG_PAYLOAD}", 0.2),
        "loops": result(f"127.0.0.{LOOPS}"),
    }


def main():
    assert [name for _, name in socket.if_nameindex() if name.startswith(("eth", "en", "wl"))] == []
    subprocess.run([sys.argv[1], "link", "set", "lo", "up", "mtu", "1500"], check=True)
    results = {"raw": healthy_hosts()}
    set_privileged(False)
    check = check_of("icmp://127.0.0.1")
    try:
        check.prepare()
    except ValueError as error:
        results["remedy"] = str(error)
    set_privileged(True)
    with runner_of(check) as runner:
        set_privileged(False)
        results["refused later"] = uvloop.run(runner.run(check, 0, time.monotonic() + 60))[1].reason
        set_privileged(True)
    ignore_pings("1")
    for family, protocol, respond in ((socket.AF_INET, 1, respond_v4), (socket.AF_INET6, 58, respond_v6)):
        threading.Thread(target=respond, args=[socket.socket(family, socket.SOCK_RAW, protocol)], daemon=True).start()
    results["raw"] |= broken_hosts()
    sysctl("ipv4/ping_group_range", "0 0")
    set_privileged(False)
    results["datagram"] = broken_hosts()
    set_privileged(True)
    ignore_pings("0")
    set_privileged(False)
    results["datagram"] |= healthy_hosts()
    print(json.dumps(results))


def ignore_pings(value):
    sysctl("ipv4/icmp_echo_ignore_all", value)
    sysctl("ipv6/icmp/echo_ignore_all", value)


if __name__ == "__main__":
    main()
