"""Tell a whole service from one of its parts, such as a tenant or a route (pure).

People, files and the API write a part as ``api/acme``, and a whole service as ``api``. That text is parsed where it
enters, and ``str`` writes it again. A record that stores the text offers the parsed value as a property.
"""

from collections.abc import Iterable
from dataclasses import dataclass

_SEPARATOR = "/"
"""No service and no DynamoDB table has this in its name. A part may."""
SUM_OF_PARTS = ""
"""The name under which the ledger keeps the sum of several parts, or of all. No real part has it."""


@dataclass(frozen=True, slots=True)
class WholeService:
    """A service with all its parts."""

    service: str

    def __str__(self) -> str:
        return self.service

    @property
    def name(self) -> str:
        """Its own name, as a part has one."""
        return self.service

    def covers(self, other: ServiceOrPart) -> bool:
        """Return whether the other is this service, or one of its parts."""
        return other.service == self.service


@dataclass(frozen=True, slots=True)
class Part:
    """One part of a service."""

    service: str
    name: str

    def __str__(self) -> str:
        return f"{self.service}{_SEPARATOR}{self.name}"

    def covers(self, other: ServiceOrPart) -> bool:
        """Return whether the other is this part."""
        return other == self


ServiceOrPart = WholeService | Part


def parse_part(text: str) -> Part | None:
    """Return the part that a text such as ``api/acme`` names, or None for the name of a service or a database table."""
    service, separator, name = text.partition(_SEPARATOR)
    return Part(service, name) if service and separator else None


def parse_name(text: str) -> ServiceOrPart:
    """Return what a text such as ``api`` or ``api/acme`` names."""
    return parse_part(text) or WholeService(text)


def parts_among(names: Iterable[ServiceOrPart]) -> list[Part]:
    """Leave out the whole services."""
    return [name for name in names if isinstance(name, Part)]


def combined_name(names: Iterable[ServiceOrPart]) -> str:
    """Return the name of a contract's line that combines several. It is only shown and compared, and never parsed."""
    return " + ".join(map(str, names))
