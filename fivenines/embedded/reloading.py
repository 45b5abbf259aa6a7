"""Apply a changed configuration file to running components, completely or not at all (shell).

The components are the canaries, the collector, the alarm engine (section ``cfa``) and so on. A reload validates the
file, changes the canaries in place, restarts the other components whose settings changed, and rolls back if any of that
fails. Components keep their state on disk, so a restart loses no result and repeats no page. Locations that are added
or removed are applied in the same way, but without reading the file, which may be half edited.

There are four triggers: SIGHUP, a request on the reload socket, a changed file (``--auto-reload``), and a change in the
gateway's registry of joined locations. All lead to ``_try_reload``, which lets one reload run at a time. It calls
``_reload``, which validates (``_load_and_validate``), applies and rolls back. ``old`` and ``new`` are always resolved
configurations, whereas ``self.config`` and ``new_config`` are as they were loaded.
"""

import asyncio
import contextlib
import gc
import logging
import os
from collections.abc import AsyncIterator, Callable, Collection
from functools import partial
from pathlib import Path
from time import monotonic
from typing import NamedTuple

from collector.gateway.folder import CachedRegistry
from fivenines.config import Config, ConfigError, default_file, parse, read_config_text
from fivenines.config.changes import (
    changed_keys,
    comparable_settings,
    edited_keys,
    keys_under,
    monitored_scopes,
    renamed_destination_problems,
)
from fivenines.config.origin import EVERYTHING, Purpose
from fivenines.embedded import preflight
from fivenines.embedded.component_runner import ComponentRunner, ReloadRejected, apply_sections
from fivenines.embedded.component_specs import COLLECTOR_KEYS
from fivenines.embedded.config_files import find_problems, place_of, without_place
from fivenines.embedded.hangup import install_sighup_handler
from fivenines.embedded.reload_socket import Comparison, ReloadOutcome, ReloadRequest, serve_reload_socket
from fivenines_core.io.handover import wait_for_lull
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.internal_problems import InternalProblemKind
lazy from fivenines.config.reach import paging_by_digest
lazy from fivenines.embedded.auto_reload import AutoReload

logger = logging.getLogger("fivenines")

REGISTRY_POLL_SECONDS = 0.25
REGISTRY_RETRY_SECONDS = 30.0
GATEWAY_FOLDER_POLL_SECONDS = 2.0
PATIENCE_SECONDS = 10.0
"""How long a reload waits for the messages and the reports on demand that the alarm engine has under way."""
DISCOVERY_PATIENCE_SECONDS = 80.0
"""Discovery may reload all day, so it waits longer. With much more, a removed preview would page before it is dropped."""
_SHARED_KEYS = (
    "state_dir", "time_zone", "defaults", "services", "notify", "teams", "status_pages", "status_url",
    "status_page_url", "slas", "customers", "supplier", "customer_mail", "discover", "allowed_hosts",
)  # fmt: skip
"""The top-level settings that belong to no single component."""
_STORING_SECTIONS = {"alarm engine": "cfa", "collector": "collector"}
"""The components that keep their data in memory while they cannot write to disk, each with its section."""


class _StillChanging(Exception):
    """A file was written while an automatic reload read it."""


class _Change(NamedTuple):
    """The changed keys that matter to a process, the sections to apply, and the reasons why a reload cannot."""

    keys: list[str]
    sections: set[str]
    problems: list[str]


def file_to_reload(path: Path | None) -> Path:
    """Return the file that a reload reads, given the option ``--config``."""
    return path or default_file() or Path("fivenines.yaml")


class Reloader:
    """Reloads the configuration file on request, and with ``auto`` also whenever it has changed.

    ``config`` is the configuration in effect. ``amend`` applies command-line overrides to each newly loaded file.
    ``say`` is called with the outcome of each reload, to print it.
    """

    def __init__(
        self,
        config: Config,
        path: Path | None,
        amend: Callable[[Config], Config] = lambda config: config,
        say: Callable[[str], None] | None = None,
        purpose: Purpose = EVERYTHING,
        *,
        auto: AutoReload | None = None,
    ) -> None:
        self._purpose, self._auto = purpose, auto
        self.config = config
        self.known_problems: Collection[str] = ()
        """The problems with which the components run already. They are no reason to reject a change."""
        _ = config.cfa.burn_rates  # read them now, so that a reload can tell whether their file has changed
        self._path = file_to_reload(path)
        self._apply_overrides, self._print_progress = amend, say
        self._hangup = asyncio.Event()
        self._lock = asyncio.Lock()
        self._reloaded = asyncio.Event()

    async def wait_for(self, condition: Callable[[Config], bool]) -> None:
        """Wait until the configuration in effect meets ``condition``."""
        while not condition(self.config):
            self._reloaded.clear()
            await self._reloaded.wait()

    def catch_sighup(self) -> None:
        """Install the SIGHUP handler. Call this before the components start, so that an early SIGHUP is kept."""
        self._hangup = install_sighup_handler()

    @contextlib.asynccontextmanager
    async def serving(self, runner: ComponentRunner) -> AsyncIterator[None]:
        """Reload on SIGHUP and on requests to the reload socket, for the duration of the block.

        If the old settings also fail to start during a rollback, that error ends the block.
        """
        runner.report(successful=True)
        tasks: set[asyncio.Task[ReloadOutcome | None]] = set()

        async def handle_request(request: ReloadRequest) -> ReloadOutcome | Comparison | None:
            if request.compare_with is not None:
                return await self._handle_comparison(runner, request.compare_with)
            task = group.create_task(self._handle_request(runner, request))
            tasks.add(task)
            task.add_done_callback(tasks.discard)
            return await task

        async def on_sighup() -> None:
            while await self._hangup.wait():
                self._hangup.clear()
                await self._handle_request(runner, ReloadRequest())

        async with (
            asyncio.TaskGroup() as group,
            serve_reload_socket(self.config.state_dir, runner.name, handle_request),
        ):
            tasks.add(group.create_task(on_sighup()))
            tasks.add(group.create_task(self._follow_registry(runner)))
            if self._auto is not None:
                tasks.add(group.create_task(self._auto.run(partial(self._reload_changed_file, runner, self._auto))))
            yield
            for task in tasks:
                task.cancel()

    async def apply_again(self, runner: ComponentRunner) -> ReloadOutcome:
        """Resolve and apply the configuration in effect anew, without reading the file."""
        return await self._try_reload(
            runner,
            lambda: self.config.model_copy(),  # noqa: PLW0108 -- it may change while the lock is awaited
            apply=True,
            patience_seconds=DISCOVERY_PATIENCE_SECONDS,
        )

    async def _handle_request(self, runner: ComponentRunner, request: ReloadRequest) -> ReloadOutcome | None:
        """Validate or apply the file. Return None if the request is for another file than this process reads."""
        if request.file not in (None, str(self._path.resolve())):
            return None
        outcome = await self._try_reload(runner, self._load_file, apply=request.apply, auto=self._auto)
        if request.apply or outcome.problems:
            self._publish(runner, outcome)
        return outcome

    async def _handle_comparison(self, runner: ComponentRunner, file: str) -> Comparison | None:
        if file != str(self._path.resolve()):
            return None
        async with self._lock:  # a reload that is under way may be applying this very file
            return await asyncio.to_thread(self._compare_with_file, runner)

    def _compare_with_file(self, runner: ComponentRunner) -> Comparison:
        """Say what a reload would change. Unlike a reload's validation, this runs no check's code and opens no ticket."""
        old = runner.resolve(self.config)
        paging = None
        if any(component.kind == "cfa" for component in runner.components(old)):
            paging = paging_by_digest(old.cfa)
        try:
            new_config = self._load_file()
            if new_config.joined_locations != self.config.joined_locations:  # these are applied without a reload
                new_config = new_config.with_joined_locations(self.config.joined_locations)
            keys, _, problems = self._find_change(runner, new_config, old, runner.resolve(new_config))
            # Name the keys as the user wrote them, if the configuration in effect comes from the same file. A component
            # may instead have started from the settings that ``up`` saved, whose text differs throughout.
            if self.config.origin.tree.file == new_config.origin.tree.file:
                keys = edited_keys(self.config, new_config, keys) or keys
        except Exception as error:  # noqa: BLE001 -- a reload would be rejected for any error too
            keys = []
            problems = _error_message(error).splitlines()
        return Comparison(runner.name, os.getpid(), keys, [without_secrets(each) for each in problems], paging)

    async def _reload_changed_file(self, runner: ComponentRunner, auto: AutoReload) -> None:
        def load_settled() -> Config:
            """Load the file. If it was written meanwhile, neither the result nor an error means anything."""
            try:
                return self._load_file()
            finally:
                if not auto.is_unchanged():
                    raise _StillChanging

        earlier_problems = auto.problems
        with contextlib.suppress(_StillChanging):
            outcome = await self._try_reload(runner, load_settled, apply=True, auto=auto)
            # Only news is announced, so a retry that fails in the same way stays silent.
            if auto.problems != earlier_problems or (outcome.changed and not outcome.problems):
                self._publish(runner, outcome)

    def _publish(self, runner: ComponentRunner, outcome: ReloadOutcome) -> None:
        with contextlib.suppress(OSError):  # a full disk must not end the monitoring
            runner.report(successful=not outcome.problems)
        self.announce(str(outcome), failed=bool(outcome.problems))

    async def _follow_registry(self, runner: ComponentRunner) -> None:
        """Apply each change of the joined locations, made by a command or by the other gateway of a pair."""
        folder = self.config.gateway_folder
        registry = CachedRegistry(folder)
        while not os.path.exists(folder.path):  # noqa: PTH110, ASYNC240 - Path.exists raises without permission
            await asyncio.sleep(GATEWAY_FOLDER_POLL_SECONDS)  # no gateway has ever run here, so no canary is waiting
        while True:
            await asyncio.sleep(REGISTRY_POLL_SECONDS)
            names = registry().names
            if registry.problem is None and names != self.config.joined_locations:
                outcome = await self._try_reload(runner, partial(self._with_locations, names), apply=True)
                if outcome.problems:
                    self.announce(f"cannot apply the changed locations; trying again. {outcome}", failed=True)
                    await asyncio.sleep(REGISTRY_RETRY_SECONDS)
                else:
                    self.announce(f"{runner.name}: joined locations: {', '.join(names) or 'none'}", failed=False)

    def announce(self, message: str, *, failed: bool) -> None:
        """Log a message and print it."""
        logger.log(logging.ERROR if failed else logging.INFO, "%s", message)
        if self._print_progress is not None:
            self._print_progress(message)

    def _with_locations(self, names: tuple[str, ...]) -> Config:
        return self.config.with_joined_locations(names)

    def _load_file(self) -> Config:
        text = read_config_text(self._path)
        config = self._apply_overrides(parse(text, str(self._path), self._purpose))
        if not text.strip():
            raise ConfigError(f"{self._path} is empty; is it still being written?")
        return config

    async def _try_reload(
        self,
        runner: ComponentRunner,
        load: Callable[[], Config],
        *,
        apply: bool,
        auto: AutoReload | None = None,
        patience_seconds: float = PATIENCE_SECONDS,
    ) -> ReloadOutcome:
        """Reload with the configuration that ``load`` returns, or without ``apply`` only validate it.

        A rejection is returned as the outcome's ``problems``. ``auto`` is told which content of the files was tried,
        and with what result, so that it repeats the attempt only if the cause of a rejection may go away by itself.
        """
        async with self._lock:
            content = await asyncio.to_thread(auto.read_content) if auto else b""
            may_pass = False
            try:
                outcome = await self._reload(runner, load, patience_seconds, apply=apply)
            except ReloadRejected as rejection:
                outcome = ReloadOutcome(runner.name, os.getpid(), problems=str(rejection).splitlines())
                may_pass = rejection.may_pass
            if auto is not None and (apply or outcome.problems):
                auto.record(content, outcome.problems, monotonic(), may_pass=may_pass)
            return outcome

    async def _reload(
        self, runner: ComponentRunner, load: Callable[[], Config], patience_seconds: float, *, apply: bool
    ) -> ReloadOutcome:
        try:
            new_config, keys, sections = await asyncio.to_thread(self._load_and_validate, runner, load)
        except ReloadRejected, _StillChanging:
            raise
        except Exception as error:  # whatever is wrong with the new file, keep the old settings
            may_pass = isinstance(error, preflight.StartupConflict)
            raise ReloadRejected(_error_message(error), may_pass=may_pass) from error
        if not apply:
            return ReloadOutcome(runner.name, os.getpid(), keys)
        warnings = [*new_config.origin.warnings, *await asyncio.to_thread(runner.warnings, new_config)]
        edited = edited_keys(self.config, new_config, keys)
        # Resolving is slow with many checks, and results must keep arriving.
        old, new = [await asyncio.to_thread(runner.resolve, config) for config in (self.config, new_config)]
        if "cfa" in sections:
            await wait_for_lull(patience_seconds)  # this comes last, so that no message begins before the engine stops
        try:
            runner.save(new_config, new)
        except Exception as error:  # nothing has been stopped yet
            with contextlib.suppress(OSError):
                runner.save(self.config, old)
            reason = f"cannot save the new settings: {_error_message(error)}"
            raise ReloadRejected(reason, may_pass=isinstance(error, OSError)) from error
        try:
            restarted = await apply_sections(runner, old, new, sections)
        except Exception as error:  # noqa: BLE001 -- any failure must lead to a rollback
            reason = f"cannot start with the new settings: {_error_message(error)}"
        else:
            self.config = new_config
            self._reloaded.set()
            return ReloadOutcome(runner.name, os.getpid(), keys, restarted, warnings=warnings, edited=edited)
        # Roll back. This is outside the except block, where the traceback would keep the failed component alive.
        gc.collect()  # closes the files and locks of a partly constructed component
        old = await asyncio.to_thread(runner.resolve, self.config)
        with contextlib.suppress(OSError):  # a full disk may be the reason for the rollback
            runner.save(self.config, old)
        await apply_sections(runner, new, old, sections)
        raise ReloadRejected(reason)

    def _load_and_validate(
        self, runner: ComponentRunner, load: Callable[[], Config] | None = None
    ) -> tuple[Config, list[str], set[str]]:
        """Return the new configuration (by default the file's), the relevant changed keys, and the changed sections."""
        new_config = (load or self._load_file)()
        old, new = runner.resolve(self.config), runner.resolve(new_config)
        keys, sections, problems = self._find_change(runner, new_config, old, new)
        if problems:
            raise ReloadRejected("\n".join(problems))
        known = set(map(without_place, self.known_problems))
        found = (*find_problems(new_config, sections, permissions=False), *_storage_problems(sections))
        if problems := [problem for problem in found if without_place(problem) not in known]:
            # If the settings themselves are well-formed, the cause lies outside them, as with a missing secret file.
            # ``may_pass`` then makes the automatic reload try again later.
            is_well_formed = not any(find_problems(new_config, files_of=()))
            raise ReloadRejected("\n".join(problems), may_pass=is_well_formed)
        preflight.check_new_ports(runner.components(old), runner.components(new))
        return new_config, keys, sections

    def _find_change(self, runner: ComponentRunner, new_config: Config, old: Config, new: Config) -> _Change:
        """Compare the configuration in effect with ``new_config``. ``old`` and ``new`` are their resolved forms.

        ``runner.fixed`` lists the keys that cannot change while running, and ``runner.followed`` those that take effect
        without a restart of any component.
        """
        own_sections = {component.section for component in (*runner.components(old), *runner.components(new))}
        keys = keys_under(
            changed_keys(comparable_settings(self.config), comparable_settings(new_config)),
            {*_SHARED_KEYS, *own_sections, *runner.followed},
        )
        problems = [
            f"{place_of(new_config, key)}: {key} cannot change while running; restart for it"
            for key in keys_under(keys, runner.fixed)
        ]
        if "cfa" in own_sections:
            problems += renamed_destination_problems(old, new)
        problems += runner.problems(old, new)
        resolved_keys = changed_keys(old.model_dump(exclude={"services"}), new.model_dump(exclude={"services"}))
        sections = {key.partition(".")[0] for key in (*keys, *resolved_keys)} & own_sections

        # A component may also be affected by a change outside its own section. If no changed key has been found so
        # far, the outcome names that outside cause.
        if "gateway" in own_sections and (collector_keys := keys_under(resolved_keys, COLLECTOR_KEYS)):
            sections.add("gateway")  # it uses the collector's address and token
            keys = keys or collector_keys
        if "cfa" in own_sections and monitored_scopes(old) != monitored_scopes(new):
            sections.add("cfa")  # the alarm engine must restart to close the incidents of removed services
            keys = keys or ["canary"]
        has_new_inventory = old.cfa.inventory != new.cfa.inventory  # ``model_dump`` above leaves the inventory out
        if has_new_inventory:
            sections |= {"canary", "cfa"} & own_sections
            keys = keys or ["services"]
        sections |= runner.further_sections(old, new)
        # The gateway hands changed checks to the joined locations without a restart, but that still counts as a change.
        reassigned = "gateway" in own_sections and has_new_inventory
        if not (sections or reassigned or problems):
            # No component here is affected. Only the keys that the runner itself applies while running are reported.
            keys = keys_under(keys, runner.followed)
        return _Change(keys, sections, problems)


def _storage_problems(sections: set[str]) -> list[str]:
    """Return a line for each component of ``sections`` that would lose what it holds in memory by a restart."""
    return [
        f"the {problem.component} works from memory and would lose data by restarting; "
        f"reload once it can write again ({problem.detail})"
        for problem in INTERNAL_PROBLEMS.reports()
        if problem.kind is InternalProblemKind.CANNOT_STORE and not problem.is_over
        if _STORING_SECTIONS.get(problem.component) in sections
    ]


def _error_message(error: BaseException) -> str:
    return _error_message(error.exceptions[0]) if isinstance(error, BaseExceptionGroup) else str(error) or repr(error)
