"""Make a scripted world from a seed. Consecutive seeds take the scripts in turn."""

from collections.abc import Callable
from inspect import isfunction
from types import ModuleType

from tests.worlds.scripts import endings, hours, news, paging, tenants, tickets, uptime
from tests.worlds.scripts.script import Script
from tests.worlds.world import World

Writer = Callable[[Script], None]
RESTART_LEAD_SECONDS = 8


def _scripts_in(*modules: ModuleType) -> list[Writer]:
    """Return the public functions that these modules define."""
    return [
        value
        for module in modules
        for name, value in vars(module).items()
        if isfunction(value) and value.__module__ == module.__name__ and not name.startswith("_")
    ]


SHORT = _scripts_in(paging, news, tenants, endings, tickets, uptime)
LONG = _scripts_in(hours)


def scripted_world(seed: int) -> World:
    """Return a world of some minutes."""
    return _world(seed, SHORT)


def long_scripted_world(seed: int) -> World:
    """Return a world of half an hour or more."""
    return _world(seed, LONG)


def _world(seed: int, writers: list[Writer]) -> World:
    round_number, index = divmod(seed, len(writers))
    script = Script(seed)
    writers[index](script)
    if round_number % 2:
        _add_restarts(script)
    return script.finish(writers[index].__name__)


def _add_restarts(script: Script) -> None:
    """Restart the engine shortly before requests begin or cease to fail. That must change no message."""
    failures = [each for each in script.events if each.kind == "requests_fail"]
    turns = sorted({int(at) for each in failures for at in (each.at, each.end)})
    for at in turns[1:]:
        script.add(at - RESTART_LEAD_SECONDS, "restart", "", 1)
