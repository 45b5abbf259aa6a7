"""Reconstruct maintenance windows, notices, exclusions and recorded times from the journal of actions (pure).

The *journal* is the stored, numbered list of all operator actions. A scheduled maintenance may repeat, and each
occurrence is a *window*.

The alarm engine's live state forgets a window a day after its end, but the status page must still know which old
failures happened during maintenance.
"""

from collections.abc import Iterable, Iterator, Sequence
from copy import replace
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

from cfa.incidents.actions import ON_RECORDED_TIMES, RecordedAction
from cfa.incidents.exclusions import after_action
from cfa.incidents.recorded_times import recorded_after
from cfa.incidents.silence import A_MOMENT_SECONDS, Mute
from fivenines_core.wire.exclusion import IncidentExclusion
from fivenines_core.wire.notice import Notice
from fivenines_core.wire.recorded_times import RecordedTime


class Revision(NamedTuple):
    """A new version of a ``mute``, valid from ``at`` on, as when the services of its team or group change."""

    at: float
    mute: Mute


@dataclass(frozen=True, slots=True, kw_only=True)
class MaintenanceWindow:
    """One occurrence of a maintenance ``mute``, which was created by the action with this ``number``.

    ``start`` and ``planned_end`` are its scheduled times. ``end`` is earlier than ``planned_end`` if an operator ended
    the window, and before ``start`` if it was cancelled. ``announced_at`` is the time from which it counts as upcoming.
    For the first window of a mute that :meth:`MaintenanceLog.windows` returns, that is the mute's creation or the
    ``since`` of that call, whichever is later. For each further window, it is the end of the previous one.

    The mute may have had ``revisions`` since it was created, so ask :meth:`pieces` which services it covers.
    """

    mute: Mute
    number: int
    announced_at: float
    start: float
    planned_end: float
    end: float
    revisions: Sequence[Revision] = ()

    def pieces(self) -> list[MaintenanceWindow]:
        """Return the window divided wherever its services changed, each piece with the mute as it was at that time."""
        changes = {revision.at for revision in self.revisions if self.start < revision.at < self.end}
        return [
            replace(self, mute=self._mute_at(start), start=start, end=end, revisions=())
            for start, end in pairwise([self.start, *sorted(changes), self.end])
        ]

    def _mute_at(self, at: float) -> Mute:
        for revision in reversed(self.revisions):
            if revision.at <= at:
                return revision.mute
        return self.mute

    def has_started(self, at: float) -> bool:
        """Return whether the window is in progress or completed at ``at``."""
        is_cancelled = self.end <= self.start
        return self.start <= at and not is_cancelled

    def is_over(self, at: float) -> bool:
        """Return whether the window is completed or cancelled at ``at``."""
        is_cancelled = self.end <= self.start
        return self.end <= at or is_cancelled

    def contains(self, at: float) -> bool:
        """Return whether the window is in progress at ``at``."""
        return self.start <= at < self.end


class MaintenanceLog:
    """All maintenance and ``notices`` in the journal. ``applied`` is the number of the last action that it has read."""

    def __init__(self) -> None:
        self.applied = 0
        self.notices: dict[str, Notice] = {}
        self.exclusions: list[IncidentExclusion] = []
        self.recorded_times: list[RecordedTime] = []
        self._created: dict[int, tuple[float, Mute]] = {}
        """The time of creation and the mute of each maintenance, by the number of the action that created it."""
        self._numbers: dict[str, int] = {}
        """The latest action that created each mute id. Clients may reuse the id of an ended mute."""
        self._revisions: dict[int, list[Revision]] = {}
        """The revisions of each maintenance, by the number of the action that created it."""

    def extend(self, journal: Iterable[RecordedAction]) -> None:
        """Read further actions, in order."""
        for recorded in journal:
            self.applied = recorded.number
            action = recorded.action
            # The ``object_id`` of each of these actions is the id of the mute or of the notice.
            if action.mute is not None and action.mute.revision > 0:
                self._revise_mute(action.mute, recorded.at)
            elif action.mute is not None:
                self._add_mute(action.mute, recorded)
            elif action.kind == "expire":
                self._end_mute(action.object_id, recorded.at)
            elif action.kind == "notice":
                self._add_notice(recorded)
            elif action.kind == "end_notice":
                self._end_notice(action.object_id, recorded.at)
            elif action.kind in ("exclude", "include"):
                self.exclusions = after_action(self.exclusions, action, recorded.at)
            elif action.kind in ON_RECORDED_TIMES:
                self.recorded_times = recorded_after(self.recorded_times, action, recorded.at)

    def _add_mute(self, mute: Mute, recorded: RecordedAction) -> None:
        # The number is recorded for a silence too. If a silence reuses the id of an old maintenance, a later "expire"
        # of that id then finds the silence's number, and leaves the maintenance unchanged.
        self._numbers[recorded.action.object_id] = recorded.number
        if mute.kind == "maintenance":
            self._created[recorded.number] = (recorded.at, mute)

    def _revise_mute(self, mute: Mute, at: float) -> None:
        number = self._numbers.get(mute.id)
        if number in self._created:
            self._revisions.setdefault(number, []).append(Revision(at, mute))
            created_at, first = self._created[number]
            self._created[number] = (created_at, replace(first, ended_occurrences=mute.ended_occurrences))

    def _end_mute(self, mute_id: str, at: float) -> None:
        number = self._numbers.get(mute_id)
        if number in self._created:
            created_at, mute = self._created[number]
            self._created[number] = (created_at, replace(mute, expired_at=at))

    def _add_notice(self, recorded: RecordedAction) -> None:
        action = recorded.action
        self.notices[action.object_id] = Notice(
            id=action.object_id, text=action.text, services=action.services, author=action.by, posted_at=recorded.at
        )

    def _end_notice(self, notice_id: str, at: float) -> None:
        if notice := self.notices.get(notice_id):
            self.notices[notice_id] = replace(notice, ended_at=at)

    def windows(self, since: float, at: float) -> list[MaintenanceWindow]:
        """Return the windows that end after ``since`` and were announced by ``at``, sorted by start."""
        windows: list[MaintenanceWindow] = []
        for number, (created_at, mute) in self._created.items():
            if mute.over_at > since:  # ``over_at`` is the end of all its repetitions
                revisions = tuple(self._revisions.get(number, ()))
                windows += _occurrences(mute, number, revisions, max(created_at, since), at)
        return sorted(windows, key=lambda window: (window.start, window.number))


def _occurrences(
    mute: Mute, number: int, revisions: Sequence[Revision], since: float, at: float
) -> Iterator[MaintenanceWindow]:
    """Yield the window that is current or next at ``since``, and its repetitions that were announced by ``at``."""
    announced_at = previous_planned_end = since
    while True:
        current = mute.planned_window(previous_planned_end + A_MOMENT_SECONDS)
        end = min(current.occurrence_ends_at, mute.over_at)
        if end >= since:
            yield MaintenanceWindow(
                mute=mute,
                number=number,
                announced_at=announced_at,
                start=current.starts_at,
                planned_end=current.ends_at,
                end=end,
                revisions=revisions,
            )
        previous_planned_end = current.ends_at
        announced_at = max(announced_at, end)
        if not mute.repeat or announced_at > at or announced_at >= mute.over_at:
            return
