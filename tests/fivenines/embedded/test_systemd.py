"""``up`` speaks systemd's notification protocol."""

import asyncio
import os
import socket

from fivenines.embedded.systemd import SystemdNotifier


async def test_it_reports_readiness_pings_the_watchdog_and_reports_stopping(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    for name, value in {"NOTIFY_SOCKET": "./notify", "WATCHDOG_USEC": "40000", "WATCHDOG_PID": os.getpid()}.items():
        monkeypatch.setenv(name, str(value))
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("notify")
        manager.setblocking(False)
        loop, notifier = asyncio.get_running_loop(), SystemdNotifier()
        assert not {"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"} & os.environ.keys()
        with notifier.ready():
            assert [await loop.sock_recv(manager, 64) for _ in range(3)] == [b"READY=1", b"WATCHDOG=1", b"WATCHDOG=1"]
        while (message := manager.recv(64)) == b"WATCHDOG=1":
            pass
        assert message == b"STOPPING=1"


async def test_a_missing_socket_does_not_stop_monitoring(monkeypatch, caplog):
    monkeypatch.setenv("NOTIFY_SOCKET", "./no-such-socket")
    with SystemdNotifier().ready():
        assert "cannot send READY=1 to systemd" in caplog.text
