"""Ways back for answers to asks that are served without a task (pure)."""

from collections.abc import Callable

from cluster.contract.messages import Body
from cluster.transport.frames import Frame, FrameKind

Begin = Callable[[Body, Callable[[Body], None]], bool]
"""Takes an ask and a way to answer it later, once; or returns False, and has done nothing."""


class Reply:
    """The way back for the answer to an ask that was begun; kept in ``begun`` until then."""

    __slots__ = ("_begun", "_frame", "_send")

    def __init__(
        self, send: Callable[[Frame, int, Body | None], None], frame: Frame, begun: "dict[Reply, None]"
    ) -> None:
        self._send, self._frame, self._begun = send, frame, begun
        begun[self] = None

    def answer(self, body: Body) -> None:
        """Answer, unless the component has fallen meanwhile."""
        if self in self._begun:
            del self._begun[self]
            self._send(self._frame, FrameKind.ANSWER, body)

    def lose(self) -> None:
        """The component has fallen: what became of the ask is unknown."""
        if self in self._begun:
            del self._begun[self]
            self._send(self._frame, FrameKind.LOST, None)

    def leave(self) -> None:
        """It was not begun: somebody else answers."""
        self._begun.pop(self, None)
