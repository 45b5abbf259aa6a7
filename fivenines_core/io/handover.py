"""Let a component that a reload restarts go on where its predecessor stopped (shell).

Reloads may come every half minute, so a longer wait that began afresh with each would never end. An object names what
must last with :func:`carry_over`, a periodic task uses a :class:`Timer`, and long work runs in :func:`outlive_reloads`.
An exchange with another program cannot be handed over, so it runs in :func:`delaying_reloads`.

Nothing is stored, and nothing is handed over after a crash. Without a :class:`Handover`, everything starts afresh.
"""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextvars import ContextVar
from typing import Any, NamedTuple

from fivenines_core.io.tasks import cancel_and_wait

KEPT_SECONDS = 30.0
"""What no successor has taken by then is out of date, as for an alarm engine that has been the standby meanwhile."""
LULL_POLL_SECONDS = 0.05

type _Key = tuple[type, str]


class _Owner(NamedTuple):
    instance: object
    attributes: tuple[str, ...]
    settings: object


class _Left(NamedTuple):
    values: dict[str, object]
    settings: object
    expires_at: float


class _Job(NamedTuple):
    task: asyncio.Task[Any]
    settings: object


class Handover:
    """The objects that one component passes from each of its runs to the next. It never holds on to a run that has ended."""

    def __init__(self) -> None:
        self.owners: dict[_Key, _Owner] = {}
        self.left: dict[_Key, _Left] = {}
        self.jobs: dict[str, _Job] = {}

    async def run(self, component: Callable[[], Awaitable[None]]) -> None:
        """Run the component once. Whatever it starts uses this handover."""
        _CURRENT.set(self)
        with handing_over():
            await component()

    async def close(self) -> None:
        """Cancel the work that has outlived the last run."""
        tasks = [job.task for job in self.jobs.values()]
        await cancel_and_wait(*tasks)


_CURRENT: ContextVar[Handover] = ContextVar("handover")


def _current() -> Handover:
    return _CURRENT.get(None) or Handover()


@contextlib.contextmanager
def handing_over() -> Iterator[None]:
    """If the block is cancelled, keep the values that its objects have asked to carry over."""
    handover = _current()
    try:
        yield
    except asyncio.CancelledError:
        expires_at = asyncio.get_running_loop().time() + KEPT_SECONDS
        for key, owner in handover.owners.items():
            values = {attribute: getattr(owner.instance, attribute) for attribute in owner.attributes}
            handover.left[key] = _Left(values, owner.settings, expires_at)
        raise
    finally:
        handover.owners.clear()


def carry_over(instance: object, *attributes: str, name: str = "", settings: object = None) -> None:
    """Give a new object the last values of its predecessor's attributes, unless ``settings`` have changed.

    The predecessor is the object of the same class and ``name`` in the run before. The values must not refer to other
    objects of that run, or it would stay in memory.
    """
    handover = _current()
    key = (type(instance), name)
    left = handover.left.pop(key, None)
    if left and left.settings == settings and asyncio.get_running_loop().time() < left.expires_at:
        vars(instance).update(left.values)
    handover.owners[key] = _Owner(instance, attributes, settings)


def rest_of(seconds: float, *, since: float, now: float) -> float:
    """Return what is left of a wait. A clock that was set back does not prolong it."""
    return min(seconds, max(0.0, since + seconds - now))


class Timer:
    """The wait before each round of a periodic task. Once it is over, it stays so until ``restart``."""

    def __init__(self, name: str, seconds: float) -> None:
        self._seconds = seconds
        self.restart()
        carry_over(self, "_due_at", name=name)

    def restart(self) -> None:
        """Begin the wait for the next round."""
        self._due_at = asyncio.get_running_loop().time() + self._seconds

    async def wait(self) -> None:
        """Sleep until a round is due."""
        await asyncio.sleep(max(0.0, self._due_at - asyncio.get_running_loop().time()))


async def outlive_reloads[T](name: str, work: Callable[[], Coroutine[Any, Any, T]], *, settings: object) -> T:
    """Return the result of ``work``, or of the work that a predecessor began with the same ``name`` and ``settings``.

    It goes on if the caller is cancelled, so it must use nothing that is closed with the component, and send nothing.
    """
    if _CURRENT.get(None) is None:
        return await work()
    jobs = _current().jobs
    while (job := jobs.get(name)) and job.settings != settings:
        job.task.cancel()
        await asyncio.wait([job.task])  # it may be writing to the same files
        _forget(jobs, name, job)
    if job is None:
        job = jobs[name] = _Job(asyncio.create_task(work(), name=name), settings)
        job.task.add_done_callback(lambda task: task.get_loop().call_later(KEPT_SECONDS, _forget, jobs, name, job))
    await asyncio.wait([job.task])  # unlike awaiting the task itself, this passes no cancellation on to it
    _forget(jobs, name, job)
    result: T = job.task.result()
    return result


def _forget(jobs: dict[str, _Job], name: str, job: _Job | None) -> None:
    if jobs.get(name) is job:
        del jobs[name]


_exchanges: set[object] = set()
"""The blocks of :func:`delaying_reloads` that are running in this process."""


@contextlib.contextmanager
def delaying_reloads() -> Iterator[None]:
    """Ask reloads to wait for the block. A restart would repeat its message, or leave its caller without a response."""
    exchange = object()
    _exchanges.add(exchange)
    try:
        yield
    finally:
        _exchanges.remove(exchange)


async def wait_for_lull(seconds: float) -> None:
    """Wait until no block delays reloads, but at most so long. New ones may begin meanwhile, so no page is held back."""
    clock = asyncio.get_running_loop().time
    deadline = clock() + seconds
    while _exchanges and clock() < deadline:
        await asyncio.sleep(LULL_POLL_SECONDS)
