"""Resolve each configuration once during a reload, so that a rollback restores exactly what was running (shell).

Resolving also names the checks, and a check takes its name from the configuration in effect. If a rollback resolved the
old configuration again, its checks would therefore take their names from the one that has just failed.
"""

from collections.abc import Callable
from typing import NamedTuple

from fivenines.config import Config, with_renames
from fivenines.config.successors import as_saved, keep_names
from fivenines.embedded.wiring import resolve_monitoring


class _Resolution(NamedTuple):
    given: Config
    resolved: Config


class ConfigResolver:
    """Remembers the resolved form of each configuration that a reload may still ask for.

    Each reading of the file makes one ``Config``, which the reload passes around. So ``is`` recognises it.
    ``join`` adds the discovered services.
    """

    def __init__(self, given: Config, resolved: Config, join: Callable[[Config], Config]) -> None:
        self._join = join
        self._in_effect = _Resolution(given, resolved)
        self._replaced: _Resolution | None = None
        """What was in effect before, to which a rollback returns."""
        self._candidate: _Resolution | None = None
        """The file as it was last read. A reload asks for it to validate it, and again to apply it."""

    def resolve(self, given: Config) -> Config:
        """Return the resolved form of a configuration."""
        for known in (self._in_effect, self._replaced, self._candidate):
            if known is not None and known.given is given:
                return _with_recorded_renames(known.resolved)
        named = keep_names(self._join(given), as_saved(self._in_effect.resolved))
        resolved = resolve_monitoring(named, given.state_dir.resolve())
        self._candidate = _Resolution(given, resolved)
        return resolved

    def put_in_effect(self, given: Config, resolved: Config) -> None:
        """Note that the components are about to run with this configuration."""
        if given is not self._in_effect.given:
            self._replaced = self._in_effect
            self._in_effect = _Resolution(given, resolved)

    def end_reload(self) -> None:
        """Forget all but the configuration in effect, because each one takes 10 kB a check."""
        self._replaced = None
        self._candidate = None


def _with_recorded_renames(resolved: Config) -> Config:
    """Add the renames that the state folder has recorded meanwhile, so that a rollback renames a service back."""
    renamed = with_renames(resolved)
    if renamed.collector.renamed == resolved.collector.renamed:
        return resolved
    return renamed.with_inventory()
