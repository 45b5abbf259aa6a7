"""Name the reasons for which an alert is muted, and for which it no longer is (pure).

An alert's ``muted_by`` lists the ids of what holds back its messages: silences and maintenance windows, which are both
a :class:`Mute`, and other incidents that have already paged for the same failures.
"""

from collections.abc import Collection, Iterable, Mapping

from cfa.incidents.silence import Mute

BROADER = "broader_than_silence"
"""The mute is still active, but the failure has spread beyond it."""
NOT_EXPLAINED = "not_explained"
"""Another incident, or the maintenance of a needed service, no longer accounts for the failure."""

_ENDINGS = {"explained": NOT_EXPLAINED, "maintenance": "maintenance_ended", "silenced": "silence_ended"}
"""For each reason for being muted, the reason to give when that muting ends."""


def mute_reason(muted_by: Iterable[str], mutes: Mapping[str, Mute]) -> str:
    """Return why an alert with this ``muted_by`` is muted. An id that is not in ``mutes`` is an incident's."""
    kinds = {mutes[name].kind for name in muted_by if name in mutes}
    if "silence" in kinds:
        return "silenced"
    if "maintenance" in kinds:
        return "maintenance"
    return "explained"


def unmute_reason(
    muted_by: tuple[str, ...], mutes: Mapping[str, Mute], at: float, services: Collection[str] = ()
) -> str:
    """Return why an alert is no longer muted, given the ``muted_by`` that it had until now.

    ``services`` are those through which a mute can apply to the alert: its own, if it has one, and those that it needs.
    """
    active = [mutes[name] for name in muted_by if name in mutes and mutes[name].is_active(at)]
    # The mute of a team or group has ended for the services that left it. Any other mute that is still active has stopped
    # applying because the failure has outgrown its scope.
    if all(_have_left(services, mute) for mute in active):
        return _ENDINGS[mute_reason(muted_by, mutes)]
    return BROADER


def note_of_mutes(muted_by: Iterable[str]) -> str:
    """Return the note of a ``muted`` or ``unmuted`` entry. The timeline has no other field for these ids."""
    return ", ".join(muted_by)


def mutes_in_note(note: str | None) -> list[str]:
    """Return the ids in a :func:`note_of_mutes`."""
    return (note or "").split(", ")


def has_one_ended(muted_by: Iterable[str], mutes: Mapping[str, Mute], at: float) -> bool:
    """Return whether one of the silences and windows that have muted an alert is over."""
    return any(not mutes[name].is_active(at) for name in muted_by if name in mutes)


def _have_left(services: Collection[str], mute: Mute) -> bool:
    """Return whether this is the mute of a team or group that has been revised, and now has none of these services."""
    # An alert that is about no service has "" as its service, which ``any`` skips.
    if mute.revision == 0 or not (mute.teams or mute.groups) or not any(services):
        return False
    return set(mute.members).isdisjoint(services)
