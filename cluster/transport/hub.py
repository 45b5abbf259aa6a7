"""Deliver messages between components, within a zone or across zones (shell).

A *component*, such as a router or a storage node, addresses another by name: :meth:`Hub.notify` sends a one-way
message, and :meth:`Hub.ask` a request. Injected network faults are applied here, so they also work within a process.
Between zones, frames travel through a :class:`Carrier`: TCP in production, a simulated network in the simulation.
"""

import asyncio
import itertools
import logging
from collections import defaultdict, deque
from collections.abc import Callable, Iterator, Mapping
from functools import cached_property
from typing import NamedTuple, Protocol

import msgspec

from cluster.config.topology import Topology
from cluster.contract.formats import Formats
from cluster.contract.messages import Body, Refused
from cluster.contract.store import ErrorKind
from cluster.transport.frames import BadFrame, Frame, FrameKind
from cluster.transport.replies import Begin, Reply

logger = logging.getLogger("cluster")

MAX_SERVING = 1024
"""The most requests that one component serves in tasks at a time; more are refused.

The same limit applies separately to the ``begin`` fast path (:meth:`Hub.attach`), whose overflow goes to tasks.
"""
TIMEOUT_CHECK_SECONDS = 0.02
"""The interval at which requests are checked for timeouts."""
LEAVING_SECONDS = 5.0
"""A zone that announces its stop gets no requests until its connection ends, or for this long."""
DRAIN_SECONDS = 0.05
"""The time allowed for that announcement, and for requests already in flight, to arrive."""
MAX_HELD = 10_000
"""Frames kept for a paused component; older ones are lost."""


class Fate(NamedTuple):
    """The effect of the faults on one message: a loss, or a delay."""

    lost: bool = False
    delay_seconds: float = 0.0


class Paths(Protocol):
    """A hub's interface to the installed faults."""

    def fate(self, sender: str, receiver: str) -> Fate:
        """Return whether a message that is about to be sent is lost or delayed."""
        ...

    def severed(self, sender: str, receiver: str) -> bool:
        """Return True if nothing passes from ``sender`` to ``receiver``."""
        ...

    @property
    def quiet(self) -> bool:
        """True if no fault is installed, so that none needs to be checked."""
        ...


class _NoFaults:
    quiet = True

    def fate(self, _sender: str, _receiver: str) -> Fate:
        return Fate()

    def severed(self, _sender: str, _receiver: str) -> bool:
        return False


class Carrier(Protocol):
    """The transport that takes frames to other zones, each at most once."""

    def bind(self, arrive: Callable[[Frame], None], lost: Callable[[str | None, str], None], formats: Formats) -> None:
        """Set the callbacks for incoming frames and lost connections.

        ``lost`` gets the zone (None if the connection was not in use for one) and the reason. ``formats`` is told of
        each zone that connects.
        """
        ...

    def connected(self) -> frozenset[str]:
        """Return the other zones that can be reached now."""
        ...

    def send(self, zone: str, frame: Frame) -> str | None:
        """Queue a frame and return None, or return why it was not sent. Raises :class:`BadFrame` if it is too long."""
        ...

    async def run(self, listening: asyncio.Event | None) -> None:
        """Maintain the connections until cancelled."""
        ...


class Handler(Protocol):
    """The interface through which a component receives messages."""

    def on_message(self, sender: str, body: Body) -> None:
        """Handle a one-way message."""
        ...

    async def on_request(self, sender: str, body: Body, deadline: float) -> Body:
        """Answer a request. The sender stops waiting at ``deadline``, on the event loop's clock."""
        ...


class Unreachable(Exception):
    """The component is unreachable. If ``sent`` is True it may have processed the request; otherwise it has not."""

    def __init__(self, component: str, *, sent: bool) -> None:
        super().__init__(f"{component} is unreachable")
        self.sent = sent


class NoAnswer(Exception):
    """The component did not answer in time; whether it did what it was asked is unknown."""


class _Pending(msgspec.Struct):
    then: Then
    receiver: str
    until: float


Outcome = Body | Unreachable | NoAnswer
"""The result of a request.

Inner functions use this alias, because a union in their signature would be rebuilt each time they are defined.
"""
type Then = Callable[[Outcome], None]
"""A callback that is called once with a request's outcome."""


class Hub:
    """Delivers the messages to and from the components of one zone's process."""

    def __init__(
        self,
        topology: Topology,
        zone: str,
        *,
        carrier: Carrier,
        paths: Paths | None = None,
        formats: Formats | None = None,
    ) -> None:
        self.zone = zone
        self._paths = paths or _NoFaults()
        self._carrier = carrier
        self.formats = formats or Formats(each.name for each in topology.zones if each.name != zone)
        self.formats.announce = lambda to: carrier.send(
            to, Frame(FrameKind.FORMAT, self.formats.writes, zone, to, 0.0, None)
        )
        self._carrier.bind(self._arrive, self._on_disconnect, self.formats)
        self._zone_of: Mapping[str, str] = {name: each.name for each in topology.zones for name in each.components}
        self._handlers: dict[str, Handler] = {}
        self._at_once: dict[str, Callable[[Body], Body | None]] = {}
        self._begins: dict[str, Begin] = {}
        # These two use dicts as ordered sets, so that a stopped component's requests fail in a repeatable order.
        self._begun: dict[str, dict[Reply, None]] = defaultdict(dict)
        """The open requests that are served without a task, by component."""
        self._serving: dict[str, dict[asyncio.Task[None], None]] = defaultdict(dict)
        self._held: dict[str, deque[tuple[Callable[[Frame], None], Frame]]] = {}
        """The frames held for each paused component, each with the method to pass it to when the component resumes."""
        self._pending: dict[int, _Pending] = {}
        self._ids: Iterator[int] = itertools.count(1)
        self._leaving: dict[str, float] = {}
        """Zones that are about to stop, and until when they are not asked."""
        self._timer_is_set = False
        self.refusals: dict[str, int] = defaultdict(int)
        """Counts of refused frames and closed connections, by reason, for the admin API."""

    @cached_property
    def loop(self) -> asyncio.AbstractEventLoop:
        """The running loop, which is always the same."""
        return asyncio.get_running_loop()

    def time(self) -> float:
        """Return the time on the event loop's clock, which all deadlines use."""
        return self.loop.time()

    # --- components -----------------------------------------------------------------------------------------------------

    def attach(
        self,
        component: str,
        handler: Handler,
        *,
        at_once: Callable[[Body], Body | None] | None = None,
        begin: Begin | None = None,
    ) -> None:
        """Register ``handler`` to receive what is sent to ``component``.

        Two optional fast paths, which need no task, are tried first for each request. ``at_once`` returns the response
        or None, and must send nothing itself. ``begin`` either accepts the request and responds once later, or returns
        False.
        """
        self._handlers[component] = handler
        if begin is not None:
            self._begins[component] = begin
        if at_once is not None:
            self._at_once[component] = at_once

    def detach(self, component: str) -> None:
        """Unregister a component. Its open requests fail with an unknown outcome, and new ones are refused."""
        self._handlers.pop(component, None)
        self._at_once.pop(component, None)
        self._begins.pop(component, None)
        for reply in list(self._begun.pop(component, ())):
            reply.lose()
        for task in list(self._serving.pop(component, ())):
            task.cancel()

    def pause(self, component: str) -> None:
        """Hold everything from and to ``component``."""
        self._held.setdefault(component, deque(maxlen=MAX_HELD))

    def resume(self, component: str) -> None:
        """Deliver the frames that were held while ``component`` was paused."""
        for then, frame in self._held.pop(component, ()):
            then(frame)

    def connected(self) -> frozenset[str]:
        """Return the other zones that can be reached now."""
        return self._carrier.connected()

    async def run(self, listening: asyncio.Event | None = None) -> None:
        """Maintain the connections to the other zones until cancelled."""
        await self._carrier.run(listening)

    async def leave(self) -> None:
        """Tell the other zones to stop asking. A write that met a closing connection would have an unknown outcome."""
        for zone in sorted(self.connected()):
            self._carrier.send(zone, Frame(FrameKind.LEAVING, 0, self.zone, zone, LEAVING_SECONDS, None))
        await asyncio.sleep(DRAIN_SECONDS)

    # --- sending --------------------------------------------------------------------------------------------------------

    def notify(self, sender: str, receiver: str, body: Body) -> None:
        """Send a one-way message, which may be lost."""
        self._send(Frame(FrameKind.TELL, 0, sender, receiver, 0.0, body))

    async def ask(self, sender: str, receiver: str, body: Body, *, timeout_seconds: float) -> Body:
        """Send a request and return the response; raises :class:`Unreachable` or :class:`NoAnswer`."""
        future: asyncio.Future[Body] = self.loop.create_future()

        def then(outcome: Outcome) -> None:
            if future.done():
                return
            if isinstance(outcome, Exception):
                future.set_exception(outcome)
            else:
                future.set_result(outcome)

        request_id = self.ask_then(sender, receiver, body, then, timeout_seconds=timeout_seconds)
        try:
            return await future
        finally:
            self._pending.pop(request_id, None)

    def ask_then(self, sender: str, receiver: str, body: Body, then: Then, *, timeout_seconds: float) -> int:
        """Send a request and call ``then`` with its outcome, possibly before returning.

        Return the request's id, or 0 if it was answered directly.
        """
        # A receiver in this zone may answer without any frame, unless a pause or a fault could affect the request.
        if (at_once := self._at_once.get(receiver)) is not None and not self._held and self._paths.quiet:
            answer = _answer_of(at_once, receiver, body)
            if answer is not None:
                then(answer)
                return 0
        request_id = next(self._ids)
        until = self.loop.time() + timeout_seconds
        self._pending[request_id] = _Pending(then, receiver, until)
        self._send(Frame(FrameKind.ASK, request_id, sender, receiver, timeout_seconds, body))
        if not self._timer_is_set and self._pending:
            self._timer_is_set = True
            self.loop.call_later(TIMEOUT_CHECK_SECONDS, self._expire_requests, self.loop)
        return request_id

    def _expire_requests(self, loop: asyncio.AbstractEventLoop) -> None:
        """Fail the requests that have timed out. They share a timer, since one each would cost as much as the message."""
        now = loop.time()
        for request_id in [request_id for request_id, pending in self._pending.items() if pending.until <= now]:
            if (pending := self._pending.pop(request_id, None)) is not None:
                pending.then(NoAnswer(f"{pending.receiver} did not answer"))
        self._timer_is_set = bool(self._pending)
        if self._timer_is_set:
            loop.call_later(TIMEOUT_CHECK_SECONDS, self._expire_requests, loop)

    def _is_intercepted(self, frame: Frame) -> bool:
        """Return True if a pause holds the frame, or a fault loses or delays it."""
        if self._held and self._hold(frame.sender, self._send, frame):
            return True
        fate = self._paths.fate(frame.sender, frame.receiver)
        if fate.delay_seconds and not fate.lost:
            self.loop.call_later(fate.delay_seconds, self._send, frame, True)
        return fate.lost or bool(fate.delay_seconds)

    def _hold(self, component: str, then: Callable[[Frame], None], frame: Frame) -> bool:
        held = self._held.get(component)
        if held is not None:
            held.append((then, frame))
        return held is not None

    def _send(self, frame: Frame, delayed: bool = False) -> None:
        """Route a frame to its receiver. ``delayed`` means that a fault has delayed it already, and must not again."""
        if (self._held or not self._paths.quiet) and not delayed and self._is_intercepted(frame):
            return
        zone = self._zone_of.get(frame.receiver, "")
        if zone == self.zone:
            # These are safe to deliver synchronously: a response only wakes its waiter, and ``at_once`` sends nothing.
            # The kinds of response are ANSWER and the two after it, GONE and LOST.
            if frame.kind >= FrameKind.ANSWER or (frame.kind == FrameKind.ASK and frame.receiver in self._at_once):
                self._arrive(frame)
            else:
                self.loop.call_soon(self._arrive, frame)
            return
        if zone in self._leaving and frame.kind == FrameKind.ASK and self.time() < self._leaving[zone]:
            self._fail(frame.id, sent=False)
            return
        try:
            refusal = self._carrier.send(zone, frame)
        except BadFrame:
            refusal = "too_long"
            logger.warning("transport: a frame from %s to %s is too long", frame.sender, frame.receiver)
        if refusal is None:
            return
        self.refusals[refusal] += 1
        if frame.kind == FrameKind.ASK:
            self._fail(frame.id, sent=False)

    def _fail(self, request_id: int, *, sent: bool) -> None:
        if (pending := self._pending.pop(request_id, None)) is not None:
            pending.then(Unreachable(pending.receiver, sent=sent))

    # --- receiving ------------------------------------------------------------------------------------------------------

    def _arrive(self, frame: Frame) -> None:
        # Faults affect only frames between components, not FORMAT and LEAVING.
        if (self._held or not self._paths.quiet) and frame.kind < FrameKind.FORMAT:
            if self._held and self._hold(frame.receiver, self._arrive, frame):
                return
            if self._paths.severed(frame.sender, frame.receiver):
                return
        if frame.kind == FrameKind.TELL:
            self._deliver_message(frame)
        elif frame.kind == FrameKind.ASK:
            self._serve(frame)
        elif frame.kind == FrameKind.ANSWER:
            pending = self._pending.pop(frame.id, None)
            if pending is not None and frame.body is not None:
                pending.then(frame.body)
        elif frame.kind == FrameKind.FORMAT:
            self.formats.upgrade()
        elif frame.kind == FrameKind.LEAVING:
            self._leaving[frame.sender] = self.time() + frame.seconds
        else:
            self._fail(frame.id, sent=frame.kind == FrameKind.LOST)

    def _deliver_message(self, frame: Frame) -> None:
        handler = self._handlers.get(frame.receiver)
        if handler is None or frame.body is None:
            return
        try:
            handler.on_message(frame.sender, frame.body)
        except Exception:
            logger.exception("%s failed on %s", frame.receiver, type(frame.body).__name__)

    def _serve(self, frame: Frame) -> None:
        if (at_once := self._at_once.get(frame.receiver)) is not None and frame.body is not None:
            answer = _answer_of(at_once, frame.receiver, frame.body)
            if answer is not None:
                self._reply(frame, FrameKind.ANSWER, answer)
                return
        if (begin := self._begins.get(frame.receiver)) is not None and frame.body is not None:
            begun = self._begun[frame.receiver]
            reply = Reply(self._reply, frame, begun)
            if len(begun) <= MAX_SERVING and self._try_begin(begin, frame, reply):
                return
            reply.leave()
        handler = self._handlers.get(frame.receiver)
        serving = self._serving[frame.receiver]
        if handler is None:
            self._reply(frame, FrameKind.GONE, None)
        elif len(serving) >= MAX_SERVING:
            self.refusals["too_many_asks"] += 1
            self._reply(frame, FrameKind.ANSWER, Refused(ErrorKind.UNAVAILABLE, "too many requests at once"))
        else:
            task = self.loop.create_task(self._answer(frame, handler))
            serving[task] = None
            task.add_done_callback(lambda done: serving.pop(done, None))

    def _try_begin(self, begin: Begin, frame: Frame, reply: Reply) -> bool:
        assert frame.body is not None
        try:
            return begin(frame.body, reply.answer)
        except Exception:
            logger.exception("%s failed to begin %s", frame.receiver, type(frame.body).__name__)
            reply.answer(Refused(ErrorKind.INTERNAL, "the node failed to answer"))
            return True

    async def _answer(self, frame: Frame, handler: Handler) -> None:
        try:
            deadline = self.loop.time() + frame.seconds
            body = await handler.on_request(frame.sender, frame.body or Refused(ErrorKind.INTERNAL), deadline)
        except asyncio.CancelledError:
            self._reply(frame, FrameKind.LOST, None)
            raise
        except Exception:
            logger.exception("%s failed to answer %s", frame.receiver, type(frame.body).__name__)
            body = Refused(ErrorKind.INTERNAL, "the node failed to answer")
        self._reply(frame, FrameKind.ANSWER, body)

    def _reply(self, frame: Frame, kind: int, body: Body | None) -> None:
        self._send(Frame(kind, frame.id, frame.receiver, frame.sender, 0.0, body))

    # --- the carrier's side ---------------------------------------------------------------------------------------------

    def _on_disconnect(self, zone: str | None, reason: str) -> None:
        """Fail the requests to a zone that is gone, with an unknown outcome."""
        self.refusals[reason] += 1
        if zone is not None:
            self._leaving.pop(zone, None)
            for request_id in [
                request_id
                for request_id, pending in self._pending.items()
                if self._zone_of.get(pending.receiver) == zone
            ]:
                self._fail(request_id, sent=True)


def _answer_of(at_once: Callable[[Body], Body | None], receiver: str, body: Body) -> Body | None:
    try:
        return at_once(body)
    except Exception:
        logger.exception("%s failed to answer %s", receiver, type(body).__name__)
        return Refused(ErrorKind.INTERNAL, "the node failed to answer")
