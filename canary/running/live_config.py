"""Hand new settings to a running canary, which may have its own thread and event loop (shell)."""

import asyncio
import contextlib
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future

from canary.config import CanaryConfig
from fivenines_core.model.settings import Reload, fields_with

Apply = Callable[[CanaryConfig], None]


def needs_restart(old: CanaryConfig, new: CanaryConfig) -> bool:
    """Return True if a canary that runs with ``old`` cannot change to ``new`` in place."""
    toggles_confirmations = bool(old.confirm_probes_per_minute) != bool(new.confirm_probes_per_minute)
    fixed = (*fields_with(CanaryConfig, Reload.RESTARTS_CANARY), *fields_with(CanaryConfig, Reload.REFUSED))
    return toggles_confirmations or any(getattr(old, name) != getattr(new, name) for name in fixed)


class LiveConfig:
    """The current settings of one canary. They outlast its runs, so that it starts with the latest after a failure."""

    def __init__(self, config: CanaryConfig) -> None:
        self.current = config
        self._lock = threading.Lock()
        self._follower: tuple[asyncio.AbstractEventLoop, Apply] | None = None

    @contextlib.contextmanager
    def followed_by(self, apply: Apply) -> Iterator[CanaryConfig]:
        """Yield the current settings, and call ``apply`` on this event loop for each change during the block."""
        with self._lock:
            self._follower, config = (asyncio.get_running_loop(), apply), self.current
        try:
            yield config
        finally:
            with self._lock:
                self._follower = None

    async def change(self, config: CanaryConfig) -> None:
        """Wait until the canary uses ``config``. If it cannot, raise its error and keep the old settings."""
        applied = Future[None]()
        with self._lock:
            if self._follower is None:
                self.current = config
                return
            canary_loop, _ = self._follower
            canary_loop.call_soon_threadsafe(self._apply, config, applied)
        await asyncio.wrap_future(applied)

    def _apply(self, config: CanaryConfig, applied: Future[None]) -> None:
        if not applied.set_running_or_notify_cancel():  # ``change`` has been cancelled meanwhile
            return
        try:
            if self._follower is not None:
                _, apply = self._follower
                apply(config)
        except Exception as error:  # noqa: BLE001 -- raised in change()
            applied.set_exception(error)
        else:
            self.current = config
            applied.set_result(None)
