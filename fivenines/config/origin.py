"""The purpose for which a configuration is loaded, and the files and variables that it came from (pure)."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.model.masking import Secret


@dataclass(frozen=True)
class Purpose:
    """The use of a loaded configuration, which decides whether an unset variable is an error.

    Only the variables that the sections in ``needs`` use must be set; None means all. ``saved_variables`` returns, for
    a state directory, values for those that the environment lacks. ``zone`` is the only one of ``canary.zones``
    whose canary runs here; None means all of them. No variable under a path in ``unused`` is needed.
    """

    needs: Collection[str] | None = None
    saved_variables: Callable[[Path], Mapping[str, str]] | None = None
    zone: str | None = None
    unused: Collection[KeyPath] = ()


EVERYTHING = Purpose()


@dataclass(frozen=True)
class Origin:
    """The source of a configuration. It does not count when configurations are compared.

    ``tree`` holds all files merged, with the ``variables`` filled in. ``unset`` has a line for each variable that is
    not set, and was not needed. ``zone`` is that of the :class:`Purpose`.
    """

    tree: Node = field(default_factory=lambda: Node("", 1, {}), compare=False, repr=False)
    included: tuple[Path, ...] = field(default=(), compare=False)
    variables: Mapping[str, str] = field(default_factory=dict, compare=False, repr=False)
    secrets: tuple[Secret, ...] = field(default=(), compare=False, repr=False)
    file_warnings: tuple[str, ...] = field(default=(), compare=False)
    unset: tuple[str, ...] = field(default=(), compare=False)
    zone: str | None = field(default=None, compare=False)
    location_warnings: tuple[str, ...] = field(default=(), compare=False)

    @property
    def warnings(self) -> tuple[str, ...]:
        """The warnings about the files alone, and those that depend on the locations that exist."""
        return (*self.file_warnings, *self.location_warnings)
