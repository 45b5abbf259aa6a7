"""Lookups reuse threads, but never results."""

import asyncio
import socket
import threading

from aiohttp import web
from aiohttp.test_utils import TestServer

from fivenines_core.io.http_client import http_session
from fivenines_core.io.lookup_threads import MAX_IDLE_THREADS, in_own_thread, system_addresses


def getaddrinfo(name, flags):
    return in_own_thread(lambda: system_addresses(name, flags))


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


async def test_hanging_names_hold_back_no_request_to_another_host(monkeypatch):
    hanging_names = 64  # more than any event loop has threads
    all_started, is_over, look_up = (
        threading.Barrier(hanging_names + 1, timeout=30),
        threading.Event(),
        socket.getaddrinfo,
    )

    def some_hang(host, *arguments, **options):
        if host.endswith(".internal.test"):
            all_started.wait()
            is_over.wait(60)
        return look_up("127.0.0.1", *arguments, **options)

    async def respond(_):
        return web.Response()

    monkeypatch.setattr(socket, "getaddrinfo", some_hang)
    app = web.Application()
    app.router.add_get("/", respond)
    async with TestServer(app) as server, http_session() as scrapes, http_session() as pages:
        urls = [f"http://r{number}.internal.test:{server.port}/" for number in range(hanging_names)]
        hanging = asyncio.gather(*(scrapes.get(url) for url in urls))
        try:
            await in_own_thread(all_started.wait)
            async with asyncio.timeout(30), pages.get(f"http://hooks.test:{server.port}/") as response:
                assert response.status == 200
            assert not hanging.done()
        finally:
            is_over.set()
            await hanging


async def test_a_link_local_address_keeps_its_interface(monkeypatch):
    found = [(0, 0, 0, "", ("fe80::1", 0, 0, 3)), (0, 0, 0, "", ("2001:db8::1", 0, 0, 0))]
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: found)
    assert await getaddrinfo("printer.local", 0) == ["fe80::1%3", "2001:db8::1"]
