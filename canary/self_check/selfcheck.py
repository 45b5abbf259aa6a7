"""Run a canary host's self-checks: echo requests, event loop lag, clock offset and open files (shell).

:mod:`canary.self_check.host_health` uses the results to decide if the host's probes of tables can be trusted.
"""

import asyncio
import contextlib
import logging
import math
import os
import time
from collections import deque
from collections.abc import Callable, Collection, Mapping
from time import monotonic
from typing import cast

import msgspec

from canary.client.clock import Clock
from canary.client.connection import connect
from canary.client.network import Network
from canary.client.resolver import machine_addresses
from canary.client.response import MalformedHttp
from canary.client.trace import AttemptFailed
from canary.config.names import is_address
from canary.self_check.host_health import EchoResult, HostHealth, SelfCheckResult
from canary.self_check.stalls import LAG_TICK_SECONDS, LONG_SECONDS, NOTICED_SECONDS, StallLog
from fivenines_core.io.open_files import file_limit
from fivenines_core.io.tasks import wait_at_most
from fivenines_core.wire.series import Health

logger = logging.getLogger("canary")

CHECK_SECONDS = 1.0
RECHECK_SECONDS = 0.25
EARLY_CHECK_GAP_SECONDS = 2.0
ECHO_TIMEOUT_SECONDS = 0.5
LOOKUP_TIMEOUT_SECONDS = 0.5
_GREETING = b"echo"


def suspended_seconds() -> float:
    """Return how long the machine has been suspended since boot (clock_gettime(2), CLOCK_BOOTTIME).

    A measurement is never too high, but is too low if another process ran between the two clock reads.
    """
    if not hasattr(time, "CLOCK_BOOTTIME"):
        return 0.0
    return time.clock_gettime(time.CLOCK_BOOTTIME) - time.clock_gettime(time.CLOCK_MONOTONIC)


class LagTicker:
    """Measures event loop lag, including machine suspension, by waking ten times a second."""

    def __init__(self) -> None:
        self._log = StallLog()
        self._expected = 0.0
        """The monotonic time at which the next tick is due, or 0 until the ticker runs."""
        self._suspended = max(suspended_seconds() for _ in range(3))
        """The highest result of :func:`suspended_seconds` so far, since a single result may be too low."""
        self._worst_ms: dict[str, float] = {}
        """For each caller of :meth:`worst_ms`, the worst lag since its last call. All hosts share one ticker."""
        self._recent_ms = deque([0.0], maxlen=round(1 / LAG_TICK_SECONDS) + 1)
        """The lag of each tick of the last second, and of the tick that is due next."""

    async def run(self) -> None:
        """Measure the lag until cancelled."""
        loop = asyncio.get_running_loop()
        timer: asyncio.TimerHandle

        def set_timer() -> asyncio.TimerHandle:
            self._expected = monotonic() + LAG_TICK_SECONDS
            return loop.call_later(LAG_TICK_SECONDS, tick)

        def tick() -> None:  # a callback costs half as much as a sleeping task
            nonlocal timer
            self._record_lag(monotonic())
            self._recent_ms.append(0.0)
            timer = set_timer()

        timer = set_timer()
        try:
            await loop.create_future()
        finally:
            timer.cancel()

    def _record_lag(self, now: float) -> None:
        slept = max(0.0, suspended_seconds() - self._suspended)
        self._suspended += slept
        stall_start = self._expected
        if slept > LAG_TICK_SECONDS:  # the machine was suspended, which may have begun right after the last tick
            stall_start -= LAG_TICK_SECONDS
        self._log.record(stall_start, now, slept)
        lag_ms = max(0.0, (now - self._expected + slept) * 1000)
        self._recent_ms[-1] = max(self._recent_ms[-1], lag_ms)
        for reader, worst in self._worst_ms.items():
            self._worst_ms[reader] = max(worst, lag_ms)

    def stalls(self, until: float) -> StallLog:
        """Return the stalls up to a monotonic time, including one that the ticker has not noticed yet."""
        if self._expected:
            self._record_lag(until)
        return self._log

    def stood_still(self) -> float:
        """Return the time for which the loop has stood still so far."""
        if self._expected and (now := monotonic()) > self._expected + NOTICED_SECONDS:
            self._record_lag(now)
        return self._log.total_seconds

    def running_seconds(self, start: float, end: float) -> float:
        """Return the duration of a probe without the long stalls in it."""
        if end - start < LONG_SECONDS or not self._expected:
            return end - start
        self._record_lag(end)
        return max(0.0, end - start - self._log.lost_seconds(start, end, LONG_SECONDS))

    def recent_seconds(self) -> float:
        """Return the worst lag of the last second."""
        return max(self._recent_ms) / 1000

    def worst_ms(self, reader: str) -> float:
        """Return the worst lag since this reader's last call."""
        worst = self._worst_ms.get(reader, 0.0)
        self._worst_ms[reader] = 0.0
        return worst


class _Greeter(asyncio.Protocol):
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        cast("asyncio.Transport", transport).write(_GREETING)
        transport.close()


async def serve_loopback() -> tuple[asyncio.Server, int]:
    """Start a server that greets each connection, on a free port of 127.0.0.1, and return it with its port."""
    server = await asyncio.get_running_loop().create_server(_Greeter, "127.0.0.1", 0)
    return server, server.sockets[0].getsockname()[1]


class SelfCheckRunner:
    """Runs one host's self-check every second, and sooner after a failed probe."""

    def __init__(
        self,
        host: str,
        zone: str,
        *,
        network: Network,
        clock: Clock,
        ticker: LagTicker,
        loopback_port: int | None,
        echoes: Mapping[str, tuple[str, int]],
        on_change: Callable[[], None],
        peers: Collection[str] = (),
    ) -> None:
        """Set up the checks.

        ``echoes`` maps each zone to the address of its canary's ``/echo`` endpoint. ``peers`` are the zones whose
        canary runs on another machine. Such a machine may be powered off, so its silence does not count against this
        host. ``on_change`` is called when the host becomes trusted or untrusted, or the reasons change. Without
        ``loopback_port``, the loopback interface is not tested.
        """
        self._host = host
        self._zone = zone
        self._network = network
        self._clock = clock
        self._lag_ticker = ticker
        self._loopback_port = loopback_port
        self._echoes, self._peers = dict(echoes), frozenset(peers)
        self._addresses: dict[str, str] = {}
        """The latest IP address of each host name in ``echoes``."""
        self._responding: set[str] = set()
        """The host names whose latest echo was answered, and which therefore need no new lookup."""
        self._on_change = on_change
        self.has_tables = True
        """False if the host probes no DynamoDB tables.

        Such a host is never marked untrusted as a whole. The recorder decides for each probe whether it counts.
        """
        self.network_failed_at = -math.inf
        """The latest monotonic time at which the host was known not to reach its own loopback interface."""
        self._host_health = HostHealth()
        self._reasons: tuple[str, ...] = ()
        self._last_result: SelfCheckResult | None = None
        self._check_requested = asyncio.Event()
        self._next_early_check_at = 0.0

    @property
    def untrusted(self) -> bool:
        """True while the host's probes of tables are untrusted."""
        return bool(self._reasons)

    def request_check(self) -> None:
        """Request a self-check now, after a failed attempt. Requests are rate-limited for long outages."""
        if monotonic() >= self._next_early_check_at:
            self._next_early_check_at = monotonic() + EARLY_CHECK_GAP_SECONDS
            self._check_requested.set()

    def health(self) -> Health | None:
        """Return the host's health report, or None before the first self-check."""
        check = self._last_result
        if check is None:
            return None
        return Health(
            host=self._host,
            zone=self._zone,
            at=self._clock.wall(),
            untrusted=self.untrusted,
            reasons=self._reasons,
            loop_lag_ms=round(check.lag_ms, 1),
            clock_offset_ms=None if check.clock_offset_ms is None else round(check.clock_offset_ms, 1),
        )

    async def run(self) -> None:
        """Run self-checks until cancelled."""
        while True:
            self._check_requested.clear()
            check = await self._run_check()
            failing = self._host_health.step(check, monotonic())
            # A reason stays in ``failing`` for some seconds after a recovery, so this check must have failed too.
            if "loopback_failed" in failing and check.loopback is not EchoResult.ANSWERED:
                self.network_failed_at = monotonic()
            self._last_result = check
            reasons = failing if self.has_tables else ()
            if reasons != self._reasons:
                self._reasons = reasons
                logger.warning("%s is %s", self._host, f"recused: {', '.join(reasons)}" if reasons else "trusted again")
                self._on_change()
            await self._pause()

    async def _pause(self) -> None:
        """Wait for the next self-check: a second, or only ``RECHECK_SECONDS`` after a first failure or on request."""
        earliest = monotonic() + RECHECK_SECONDS
        if not self._host_health.suspicious:
            await wait_at_most(CHECK_SECONDS, self._check_requested.wait())
        if (seconds := earliest - monotonic()) > 0:
            await asyncio.sleep(seconds)

    async def _run_check(self) -> SelfCheckResult:
        # The own zone's echo only helps to decide if probes of tables are trusted, so a host without tables skips it.
        zones = [zone for zone in self._echoes if self.has_tables or zone != self._zone]
        started = monotonic()
        async with asyncio.TaskGroup() as group:
            echoes = {zone: group.create_task(self._echo(*self._echoes[zone])) for zone in zones}
            loopback = await self._loopback()
        by_zone = {zone: echo.result() for zone, echo in echoes.items()}
        ended = monotonic()
        # A skipped echo counts as answered. This process would have answered it with time.time(), so the clock offset
        # is known without a request.
        known_offset_ms = (self._clock.wall() - time.time()) * 1000 if self._zone in self._echoes else None
        own_echo, own_offset_ms = by_zone.pop(self._zone, (EchoResult.ANSWERED, known_offset_ms))
        offsets = [offset for _, offset in by_zone.values() if offset is not None]
        # The own zone shares our system clock and would hide a wrong one, so its offset is only a fallback.
        if not offsets and own_offset_ms is not None:
            offsets = [own_offset_ms]
        return SelfCheckResult(
            loopback=loopback,
            own_zone=own_echo,
            other_zones={zone: echo for zone, (echo, _) in by_zone.items() if zone not in self._peers},
            lag_ms=self._lag_ticker.worst_ms(self._host),
            # Use the smallest offset: if any other clock agrees with ours, assume that ours is right.
            clock_offset_ms=min(offsets, key=abs) if offsets else None,
            fd_ratio=_fd_usage() if self.has_tables else 0.0,
            was_stalled=self._lag_ticker.stalls(ended).explains_failure(started, ended, is_timeout=True),
        )

    async def _loopback(self) -> EchoResult:
        if self._loopback_port is None:
            return EchoResult.ANSWERED
        try:
            async with asyncio.timeout(ECHO_TIMEOUT_SECONDS):
                self._network.refuse_if_sick()  # raises OSError while an injected fault cuts this host off
                reader, writer = await asyncio.open_connection("127.0.0.1", self._loopback_port)
                try:
                    return EchoResult.ANSWERED if await reader.read(len(_GREETING)) == _GREETING else EchoResult.SILENT
                finally:
                    writer.close()
        except ConnectionRefusedError:
            return EchoResult.REFUSED
        except OSError:
            return EchoResult.SILENT

    async def _address(self, host: str) -> str | None:
        """Return the host's address, resolving it again after a failed echo.

        The last address is kept while DNS is down, which does not count against this host.
        """
        if is_address(host):
            return host
        if host not in self._responding:
            with contextlib.suppress(AttemptFailed, OSError):
                async with asyncio.timeout(LOOKUP_TIMEOUT_SECONDS):
                    # Prefer IPv4, because a server on 0.0.0.0 listens only there.
                    self._addresses[host] = min(await machine_addresses(host), key=lambda address: ":" in address)
        return self._addresses.get(host)

    async def _echo(self, host: str, port: int) -> tuple[EchoResult, float | None]:
        """Request a canary's ``/echo``. Return the result, and the milliseconds by which our clock is ahead."""
        loop = asyncio.get_running_loop()
        address = await self._address(host)
        if address is None:
            return EchoResult.UNKNOWN, None
        self._responding.discard(host)
        try:
            async with asyncio.timeout(ECHO_TIMEOUT_SECONDS):
                self._network.refuse_if_sick()
                connection = await connect(loop, address, port)
                try:
                    began = monotonic()
                    response = await connection.request(f"GET /echo HTTP/1.1\r\nHost: {host}:{port}\r\n\r\n".encode())
                    middle = (began + monotonic()) / 2  # the best guess for when the peer read its clock
                finally:
                    connection.abort()
            peer_time = float(msgspec.json.decode(response.body)["at"])
        except ConnectionError:
            return EchoResult.REFUSED, None
        except OSError, MalformedHttp, ValueError, TypeError, KeyError:
            return EchoResult.SILENT, None
        self._responding.add(host)
        return EchoResult.ANSWERED, (self._clock.wall(middle) - peer_time) * 1000


def _fd_usage() -> float:
    """Return the number of open files as a fraction of the limit, or 0 if the system does not report it."""
    try:
        return len(os.listdir("/dev/fd")) / file_limit()  # noqa: PTH208 -- a Path for each of thousands is slow
    except OSError:
        return 0.0
