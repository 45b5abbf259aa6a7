"""The response of ``GET /v1/groups`` (pure)."""

import msgspec


class GroupMembers(msgspec.Struct, frozen=True, kw_only=True):
    """A group's title, and the services that are in it now."""

    title: str
    services: list[str]


class GroupList(msgspec.Struct, frozen=True, kw_only=True):
    """The groups of services. They and their services are in the order of the configuration."""

    groups: list[GroupMembers] = []

    def by_title(self) -> dict[str, list[str]]:
        """Return the services of each group."""
        return {group.title: group.services for group in self.groups}
