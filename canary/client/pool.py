"""A canary host's connection pool and address cache, like those of an SDK (shell)."""

from canary.client.connection import HttpConnection
from canary.client.resolver import Places

Slot = tuple[str, str, int]
"""Endpoint name, IP address and port."""

IDLE_SECONDS = 60.0
IDLE_PER_SLOT = 4


class Pool:
    """Idle connections by endpoint and address, and each endpoint's last resolved addresses.

    The addresses are kept while DNS is down, so pooled probes survive a DNS outage.
    """

    def __init__(self) -> None:
        self._idle: dict[Slot, list[HttpConnection]] = {}
        self._places: dict[str, Places] = {}

    def places(self, endpoint: str) -> Places | None:
        """Return the endpoint's last resolved addresses, or None if there are none yet."""
        return self._places.get(endpoint)

    def learn(self, endpoint: str, places: Places) -> None:
        """Store the endpoint's current addresses, and close idle connections to any others."""
        if self._places.get(endpoint) == places:
            return
        self._places[endpoint] = places
        for slot in [s for s in self._idle if s[0] == endpoint and (s[1], s[2]) not in places]:
            for connection in self._idle.pop(slot):
                connection.abort()

    def take(self, slot: Slot, now: float) -> HttpConnection | None:
        """Remove and return the most recently used open connection, or None."""
        idle = self._idle.get(slot)
        while idle:
            connection = idle.pop()
            if connection.usable and now - connection.idle_since < IDLE_SECONDS:
                return connection
            connection.abort()
        return None

    def give(self, slot: Slot, connection: HttpConnection, now: float) -> None:
        """Keep the connection for the next probe if it is reusable, else close it."""
        idle = self._idle.get(slot)
        if idle is None:
            idle = self._idle[slot] = []
        if not connection.usable or len(idle) >= IDLE_PER_SLOT or slot[1:] not in self._places.get(slot[0], ()):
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
