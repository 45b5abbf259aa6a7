"""Say who a report is for, and so what it may hold (pure)."""

from dataclasses import dataclass

from fivenines_core.wire.part import ServiceOrPart, parse_name


@dataclass(frozen=True, slots=True)
class Audience:
    """A report's readers, who see the named ``services`` and parts, or else all.

    ``public`` readers see only what a status page shows. A ``note`` tells them how the services were chosen.
    """

    title: str = ""
    services: tuple[str, ...] = ()
    public: bool = False
    note: str = ""

    @property
    def covered(self) -> list[ServiceOrPart]:
        """The services and parts that they see, or none if they see all."""
        return list(map(parse_name, self.services))


OPERATORS = Audience()
"""Those who see everything."""
