"""A canary host's connection pool and address cache, like those of an SDK (shell)."""

from canary.client.connection import HttpConnection
from canary.client.resolver import Addresses

type PoolKey = tuple[str, str, int]
"""Endpoint name, IP address and port."""

IDLE_SECONDS = 60.0
MAX_IDLE_PER_ADDRESS = 4


class ConnectionPool:
    """Idle connections by endpoint and address, and each endpoint's last resolved addresses.

    The addresses are kept while DNS is down, so pooled probes survive a DNS outage.
    """

    def __init__(self) -> None:
        self._idle: dict[PoolKey, list[HttpConnection]] = {}
        self._addresses: dict[str, Addresses] = {}

    def addresses(self, endpoint: str) -> Addresses | None:
        """Return the endpoint's last resolved addresses, or None if there are none yet."""
        return self._addresses.get(endpoint)

    def set_addresses(self, endpoint: str, addresses: Addresses) -> None:
        """Store the endpoint's current addresses, and close idle connections to any others."""
        if self._addresses.get(endpoint) == addresses:
            return
        self._addresses[endpoint] = addresses
        outdated = [
            (name, ip, port) for name, ip, port in self._idle if name == endpoint and (ip, port) not in addresses
        ]
        for pool_key in outdated:
            for connection in self._idle.pop(pool_key):
                connection.abort()

    def acquire(self, pool_key: PoolKey, now: float) -> HttpConnection | None:
        """Remove and return the most recently used open connection, or None."""
        idle = self._idle.get(pool_key)
        while idle:
            connection = idle.pop()
            if connection.usable and now - connection.idle_since < IDLE_SECONDS:
                return connection
            connection.abort()
        return None

    def release(self, pool_key: PoolKey, connection: HttpConnection, now: float) -> None:
        """Keep the connection for the next probe if it is reusable, else close it."""
        idle = self._idle.get(pool_key)
        if idle is None:
            idle = self._idle[pool_key] = []
        endpoint, ip, port = pool_key
        is_current_address = (ip, port) in self._addresses.get(endpoint, ())
        if not connection.usable or len(idle) >= MAX_IDLE_PER_ADDRESS or not is_current_address:
            connection.abort()
            return
        connection.idle_since = now
        idle.append(connection)

    def close(self) -> None:
        """Close all idle connections."""
        for idle in self._idle.values():
            for connection in idle:
                connection.abort()
        self._idle.clear()
