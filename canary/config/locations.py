"""The setting ``from``, which chooses the locations that run a check or probe a DynamoDB endpoint (pure)."""

from typing import Annotated

from pydantic import AfterValidator, BaseModel, ConfigDict, Field

from fivenines_core.model.input_kinds import Names
from fivenines_core.model.name_lists import split_names
from fivenines_core.model.settings import Holds, NeededBy


def _distinct_locations(entries: tuple[str, ...]) -> tuple[str, ...]:
    if not entries or not all(map(split_names, entries)):
        raise ValueError("write a location's name, or a list such as [az1, az2]; null means all locations")
    return tuple(dict.fromkeys(name for entry in entries for name in split_names(entry)))


Locations = Annotated[Names, AfterValidator(_distinct_locations)]


class LocationChoice(BaseModel):
    """The locations from which something is probed."""

    model_config = ConfigDict(frozen=True, extra="forbid", serialize_by_alias=True, defer_build=True)

    locations: Annotated[Locations | None, Holds.PUBLIC, NeededBy.INVENTORY] = Field(
        None, alias="from", description="The location, or list of locations, to probe from. Defaults to all."
    )

    def runs_at(self, location: str) -> bool:
        """Return True if ``location`` is chosen."""
        return self.locations is None or location in self.locations
