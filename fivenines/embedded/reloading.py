"""Takes up a changed configuration, all or nothing: check it, restart the parts that it changes, go back if one fails (shell).

Parts keep their state on disk, so a restart loses no result and repeats no page.
"""

import asyncio
import contextlib
import gc
import logging
import os
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Callable
from functools import cache
from pathlib import Path

from prometheus_client import Gauge

from fivenines.config import Config, ConfigError, default_file, parse, text_of
from fivenines.config.changes import FIXED, changed, renumbered, settings, watched, within
from fivenines.embedded import preflight
from fivenines.embedded.hangup import hangups
from fivenines.embedded.parts import Part
from fivenines.embedded.reload_socket import Outcome, Request, served
from fivenines_core.io.process_metrics import PROCESS
from fivenines_core.io.yaml_tree import document

logger = logging.getLogger("fivenines")


class Refused(Exception):
    """The new settings cannot run; the text has a line for each reason."""


@cache
def last_reload() -> Gauge:
    """The process' one gauge, made when it is first needed."""
    meaning = "0 while the last reload of the configuration was refused and older settings run; else 1."
    return Gauge("fivenines_config_last_reload_successful", meaning, registry=PROCESS)


class Running(ABC):
    """The parts that one command runs. ``fixed``: the settings that it cannot change."""

    name = "up"
    fixed: tuple[str, ...] = FIXED

    @abstractmethod
    def resolve(self, given: Config) -> Config:
        """What the parts would run by; raises :class:`Refused`."""

    @abstractmethod
    def parts(self, config: Config) -> tuple[Part, ...]:
        """In the order of their start."""

    @abstractmethod
    async def start(self, part: Part, config: Config, /) -> None:
        """Raises whatever keeps the part from starting."""

    @abstractmethod
    async def stop(self, part: Part) -> None:
        """Waits for its end, if it runs."""

    def save(self, given: Config, resolved: Config) -> None:  # noqa: B027 -- a single part has nothing to save
        """Write the settings down for other processes."""

    def report(self, *, successful: bool) -> None:
        """Set the metric."""
        last_reload().set(successful)


class Reloader:
    """``config`` is what runs now; ``amend`` adds to the file what the command line said."""

    def __init__(
        self,
        config: Config,
        path: Path | None,
        amend: Callable[[Config], Config] = lambda config: config,
        say: Callable[[str], None] | None = None,
    ) -> None:
        self.config, self._settings = config, settings(config)
        self._path = path or default_file() or Path("fivenines.yaml")
        self._amend, self._say = amend, say
        self._hangup = asyncio.Event()
        self._turn = asyncio.Lock()

    def catch_sighup(self) -> None:
        """Call it before the parts start: a SIGHUP that comes meanwhile waits."""
        self._hangup = hangups()

    @contextlib.asynccontextmanager
    async def serving(self, running: Running) -> AsyncIterator[None]:
        """Reload ``running`` on SIGHUP and on request. If the old settings do not start again, their error ends the block."""
        running.report(successful=True)
        tasks: set[asyncio.Task[Outcome | None]] = set()

        async def answer(request: Request) -> Outcome | None:
            task = group.create_task(self._answer(running, request))
            tasks.add(task)
            task.add_done_callback(tasks.discard)
            return await task

        async def on_sighup() -> None:
            while await self._hangup.wait():
                self._hangup.clear()
                await self._answer(running, Request())

        async with asyncio.TaskGroup() as group, served(self.config.state_dir, running.name, answer):
            tasks.add(group.create_task(on_sighup()))
            yield
            for task in tasks:
                task.cancel()

    async def _answer(self, running: Running, request: Request) -> Outcome | None:
        if request.file not in (None, str(self._path.resolve())):
            return None
        async with self._turn:
            try:
                outcome = await self._reload(running, apply=request.apply)
            except Refused as refusal:
                outcome = Outcome(running.name, os.getpid(), problems=str(refusal).splitlines())
        if request.apply or outcome.problems:
            logger.log(logging.ERROR if outcome.problems else logging.INFO, "%s", outcome)
            with contextlib.suppress(OSError):  # a full disk or a closed terminal must not end the monitoring
                running.report(successful=not outcome.problems)
                if self._say is not None:
                    self._say(str(outcome))
        return outcome

    async def _reload(self, running: Running, *, apply: bool) -> Outcome:
        try:
            given, keys, sections = await asyncio.to_thread(self._checked, running)
        except Exception as error:  # whatever is wrong with the new file, the old settings go on
            raise Refused(_reason(error)) from error
        if not apply:
            return Outcome(running.name, os.getpid(), keys)
        try:
            restarted = await _switch(running, self.config, given, sections)
        except Exception as error:  # noqa: BLE001 -- as above
            reason = f"cannot start with the new settings: {_reason(error)}"
        else:
            self.config, self._settings = given, settings(given)
            return Outcome(running.name, os.getpid(), keys, restarted)
        gc.collect()  # closes the files and locks of a part that was half built
        await _switch(running, given, self.config, sections, back=True)
        raise Refused(reason)

    def _checked(self, running: Running) -> tuple[Config, list[str], set[str]]:
        """The file, its changed keys that matter here, and the sections whose parts must restart."""
        from fivenines.embedded.config_files import mistakes  # noqa: PLC0415 -- it loads the canary

        text, name = text_of(self._path), str(self._path)
        given = self._amend(parse(text, name))
        if not text.strip():
            raise ConfigError(f"{self._path} is empty; is it still being written?")
        old, new = running.resolve(self.config), running.resolve(given)
        ours = {part.section for part in (*running.parts(old), *running.parts(new))}
        keys = within(changed(self._settings, settings(given)), {"state_dir", "services", "notify", *ours})
        problems = [f"{key} cannot change while running; restart for it" for key in within(keys, running.fixed)]
        problems += renumbered(old, new) if "cfa" in ours else []
        if problems:
            raise Refused("\n".join(problems))
        sections = {key.partition(".")[0] for key in (*keys, *changed(old.model_dump(), new.model_dump()))} & ours
        if "cfa" in ours and watched(old) != watched(new):  # it ends the incidents of what is removed
            keys, sections = keys or ["canary"], sections | {"cfa"}
        if problems := list(mistakes(given, document(text, name), sections)):
            raise Refused("\n".join(problems))
        preflight.check_new_ports(running.parts(old), running.parts(new))
        return given, keys if sections else [], sections


async def _switch(running: Running, old: Config, new: Config, sections: set[str], *, back: bool = False) -> list[str]:
    """Stop the parts of ``sections``, and start them by ``new``; their names."""
    resolved = running.resolve(new)
    with contextlib.suppress(*([OSError] if back else [])):  # a full disk may be why we go back
        running.save(new, resolved)
    starting = [part for part in running.parts(resolved) if part.section in sections]
    stopping = [part for part in running.parts(running.resolve(old)) if part.section in sections]
    for part in reversed([*starting, *stopping]):
        await running.stop(part)
    for part in starting:
        await running.start(part, resolved)
    return [part.name for part in starting]


def _reason(error: BaseException) -> str:
    return _reason(error.exceptions[0]) if isinstance(error, BaseExceptionGroup) else str(error) or repr(error)
