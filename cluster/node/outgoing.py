"""Batch the messages from one node's replicas to other nodes (shell)."""

from collections import defaultdict

from cluster.contract.messages import Replicate
from cluster.replication.messages import Accept, Committed, PeerMessage
from cluster.transport.hub import Hub


class Outgoing:
    """The outgoing replication messages of the node ``name``."""

    def __init__(self, name: str, hub: Hub) -> None:
        self._name, self._hub = name, hub
        self._now: dict[str, list[tuple[str, PeerMessage]]] = defaultdict(list)
        self._later: dict[str, dict[str, Committed]] = defaultdict(dict)
        """By node and group, the latest commit notice that has been deferred."""

    def send(self, to: str, group: str, message: PeerMessage) -> None:
        """Queue a message. All messages to one node in one iteration of the event loop are sent together.

        A :class:`Committed` is not urgent, so it waits for the next :meth:`hurry`. An :class:`Accept` before then
        replaces it, because that carries the commit position too.
        """
        if type(message) is Committed:
            self._later[to][group] = message
            return
        if type(message) is Accept:
            self._later[to].pop(group, None)
        if not self._now:
            self._hub.loop.call_soon(self._flush)
        self._now[to].append((group, message))

    def hurry(self) -> None:
        """Send all queued messages now, including the deferred commit notices. The node calls this on every tick."""
        for to, later in self._later.items():
            if later:
                self._now[to] += later.items()
        self._later.clear()
        self._flush()

    def _flush(self) -> None:
        outgoing, self._now = self._now, defaultdict(list)
        for to, messages in outgoing.items():
            self._hub.notify(self._name, to, Replicate(tuple(messages)))
