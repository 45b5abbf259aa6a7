"""The setting ``from``, which chooses the locations that run a check or probe a DynamoDB endpoint (pure)."""

from typing import Annotated, Any

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field

from fivenines_core.model.settings import Holds, NeededBy


def parse_locations(value: Any) -> list[str]:
    """Return the names in a list, or in a text such as ``az1, az2``. Raises ``ValueError`` with the remedy."""
    entries = value if isinstance(value, list | tuple) else [value]
    names = [name.strip() for entry in entries if isinstance(entry, str) for name in entry.split(",")]
    if not names or not all(names) or not all(isinstance(entry, str) for entry in entries):
        raise ValueError("write a location's name, or a list such as [az1, az2]; null means all locations")
    return list(dict.fromkeys(names))


Locations = Annotated[tuple[str, ...], BeforeValidator(parse_locations, json_schema_input_type=str | list[str])]


class LocationChoice(BaseModel):
    """The locations from which something is probed."""

    model_config = ConfigDict(frozen=True, extra="forbid", serialize_by_alias=True, defer_build=True)

    locations: Annotated[Locations | None, Holds.PUBLIC, NeededBy.INVENTORY] = Field(
        None, alias="from", description="The location, or list of locations, to probe from. Defaults to all."
    )

    def runs_at(self, location: str) -> bool:
        """Return True if ``location`` is chosen."""
        return self.locations is None or location in self.locations
