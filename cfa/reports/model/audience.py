"""Say who a report is for, and so what it may hold (pure)."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Audience:
    """A report's readers, who see the named ``services`` and parts, or else all.

    ``public`` readers see only what a status page shows.
    """

    title: str = ""
    services: tuple[str, ...] = ()
    public: bool = False


OPERATORS = Audience()
"""Those who see everything."""
