"""Name the reasons for which an alert is muted, and for which it no longer is (pure).

An alert's ``muted_by`` holds the ids of silences and maintenance windows, and of other incidents that explain it.
"""

from collections.abc import Iterable, Mapping

from cfa.incidents.silence import Mute

BROADER = "broader_than_silence"
"""The mute is still active, but the failure has spread beyond it."""
NOT_EXPLAINED = "not_explained"
"""Another incident, or the maintenance of a needed service, no longer accounts for the failure."""

_ENDINGS = {"explained": NOT_EXPLAINED, "maintenance": "maintenance_ended", "silenced": "silence_ended"}


def mute_reason(muted_by: Iterable[str], mutes: Mapping[str, Mute]) -> str:
    """Return why an alert with these ids is muted."""
    kinds = {mutes[name].kind for name in muted_by if name in mutes}
    if "silence" in kinds:
        return "silenced"
    if "maintenance" in kinds:
        return "maintenance"
    return "explained"


def unmute_reason(muted_by: tuple[str, ...], mutes: Mapping[str, Mute], at: float) -> str:
    """Return why these ids no longer mute an alert."""
    if any(mutes[name].is_active(at) for name in muted_by if name in mutes):
        return BROADER
    return _ENDINGS[mute_reason(muted_by, mutes)]
