"""Lookups reuse threads, but never results."""

import asyncio
import socket
import threading

from canary.client.lookup_threads import MAX_IDLE_THREADS, getaddrinfo


async def test_successive_lookups_each_ask_the_system_in_the_same_thread(monkeypatch):
    threads = []

    def look_up(*_, **__):
        threads.append(threading.current_thread())
        return [(0, 0, 0, "", (f"192.0.2.{len(threads)}", 0))]

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    assert [await getaddrinfo("shop.test", 0) for _ in range(2)] == [["192.0.2.1"], ["192.0.2.2"]]
    assert threads[0] is threads[1]


async def test_spare_threads_end_quietly_after_abandoned_lookups(monkeypatch, caplog):
    count = 3 * MAX_IDLE_THREADS
    all_started, threads = threading.Barrier(count + 1, timeout=30), []

    def look_up(*_, **__):
        threads.append(threading.current_thread())
        all_started.wait()
        return []

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    for _ in range(count):
        getaddrinfo("shop.test", 0).cancel()
    all_started.wait()
    for _ in range(1000):
        await asyncio.sleep(0.01)
        if (alive := sum(thread.is_alive() for thread in threads)) <= MAX_IDLE_THREADS:
            break
    assert alive <= MAX_IDLE_THREADS
    assert not caplog.records
