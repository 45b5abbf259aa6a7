"""Keep the silences and maintenance windows of teams and groups in step with the configuration (pure).

Such a mute lists its members in its scope, so it is matched like any other mute. When the alarm engine starts with a
configuration in which the team or group has other services, it records a *revision* of the mute in the journal of
operator actions. A replay therefore changes the mute at the same point, and the journal shows which services a window
covered at any time in the past.
"""

from collections.abc import Collection, Iterable
from dataclasses import replace

from cfa.incidents.actions import OperatorAction
from cfa.incidents.followers import needs_under
from cfa.incidents.silence import Mute
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.part_scopes import exact_services
from fivenines_core.wire.scope import Scope


def with_members(mute: Mute, teams: Collection[str], groups: Collection[str], inventory: Inventory) -> Mute:
    """Return the mute for the services that these teams or groups have now."""
    mute = replace(
        mute,
        teams={team: inventory.services_of(team) for team in teams},
        groups={title: inventory.groups().get(title, []) for title in groups},
    )
    # Without members, ``service`` is empty and matches nothing. A scope without the key would match everything.
    return replace(mute, scope=mute.scope | Scope(service=exact_services(mute.members)))


def with_needs(mute: Mute, inventory: Inventory, region: str) -> Mute:
    """Return the mute with the configuration's ``needs``, if it is a window whose downtime is excluded."""
    if not mute.exclude:
        return mute
    needs = {name: needed for name in inventory.services if (needed := needs_under(mute, name, inventory, region))}
    return replace(mute, needs=needs)


def revisions_due(mutes: Iterable[Mute], inventory: Inventory, region: str, at: float) -> list[OperatorAction]:
    """Return an action for each mute of a team or group that is not over, and differs from the configuration."""
    actions = []
    for mute in mutes:
        if not (mute.teams or mute.groups) or mute.over_at <= at:
            continue
        current = with_members(mute, mute.teams, mute.groups, inventory)
        current = with_needs(current, inventory, region)
        if current != mute:
            revised = replace(current, revision=mute.revision + 1)
            text = f"the {'team' if mute.teams else 'group'}'s services have changed"
            actions.append(OperatorAction(kind="mute", by="fivenines", object_id=mute.id, text=text, mute=revised))
    return actions
