"""The purpose for which a configuration is loaded, and the files and variables that it came from (pure)."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.model.masking import Secret


@dataclass(frozen=True)
class Purpose:
    """The purpose for which a process loads the file. It decides which of its ``${VARIABLES}`` must be set.

    Machines share one file, but not their secrets. ``fivenines canary run --zone az1`` loads it with
    ``Purpose(needs=("canary",), zone="az1")``: an unset password of one of that zone's checks is an error, but the
    pager's unset key is not.
    """

    needs: Collection[str] | None = None
    """The sections whose variables must be set; None means all. Those that every section reads are always needed."""
    saved_variables: Callable[[Path], Mapping[str, str]] | None = None
    """Reads the values that ``up`` saved in a state folder. They stand in for those that the environment lacks."""
    zone: str | None = None
    """The only zone whose canary runs here; None means all of ``canary.zones``."""
    unused: Collection[KeyPath] = ()
    """Parts of the file whose variables are not needed, such as the services that ``fivenines test`` leaves out."""
    reads_locations: bool = True
    """False for a restore, which replaces the list of joined locations, and so must work if that is damaged."""


EVERYTHING = Purpose()
"""For a process that runs all components."""
NO_COMPONENT = Purpose(needs=())
"""For a command that only looks at the settings."""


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
    unset_names: Mapping[KeyPath, str] = field(default_factory=dict, compare=False)
    """Maps each setting in which a dummy value replaces an unset variable to the name of that variable."""
    location_warnings: tuple[str, ...] = field(default=(), compare=False)

    @property
    def warnings(self) -> tuple[str, ...]:
        """The warnings about the files alone, and those that depend on the locations that exist."""
        return (*self.file_warnings, *self.location_warnings)
