"""Track the requests that a component answers through a callback instead of a task (pure)."""

from collections.abc import Callable

from cluster.contract.messages import Body
from cluster.transport.frames import Frame, FrameKind

type Begin = Callable[[Body, Callable[[Body], None]], bool]
"""Accepts a request and a callback to call once with the response; or does nothing and returns False."""


class Reply:
    """The pending response to the request in ``frame``.

    It stays in ``begun``, the ordered set of the component's open requests, until it is sent or withdrawn.
    """

    __slots__ = ("_begun", "_frame", "_send")

    def __init__(self, send: Callable[[Frame, int, Body | None], None], frame: Frame, begun: dict[Reply, None]) -> None:
        self._send, self._frame, self._begun = send, frame, begun
        begun[self] = None

    def answer(self, body: Body) -> None:
        """Send the response, unless the component has stopped in the meantime."""
        if self in self._begun:
            del self._begun[self]
            self._send(self._frame, FrameKind.ANSWER, body)

    def lose(self) -> None:
        """Tell the sender that the component has stopped, and that the request's outcome is unknown."""
        if self in self._begun:
            del self._begun[self]
            self._send(self._frame, FrameKind.LOST, None)

    def leave(self) -> None:
        """Withdraw without responding, because the request will be served by a task instead."""
        self._begun.pop(self, None)
