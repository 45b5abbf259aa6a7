"""The operators of a world, who acknowledge, resolve, silence and plan maintenance through the engine's API."""

from collections.abc import Callable, Iterable
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from tests.worlds.playing.engine import EngineProcess
from tests.worlds.record import Act, Record
from tests.worlds.rules.messages import read_messages
from tests.worlds.world import FIRST_TARGET, INCIDENT_ACTIONS, OUTAGES, RENAMED, Event, World, first_check_of


class People:
    """Carries out operations, and records those that fivenines has accepted."""

    def __init__(self, record: Record, engine: EngineProcess, now: Callable[[], float]) -> None:
        self._record, self._world, self._engine, self._now = record, record.world, engine, now
        self._latest_mute: dict[str, tuple[str, Act | None]] = {}
        """By service, the path of its latest silence or window, and the act that stands for it in the record."""

    async def operate(self, event: Event) -> None:
        """Do what an event says."""
        await self._engine.is_reachable()
        if event.kind in INCIDENT_ACTIONS:
            await self._act_on_incident(event)
        elif event.kind == "maintenance":
            await self._add_window(event)
        elif event.kind == "end_mute":
            await self._end_mute(event.subject)
        else:
            await self._add_silence(event)

    async def _act_on_incident(self, event: Event) -> None:
        """Act on the incident of the latest message that named the service as failing."""
        at = self._now()
        incident = await self._open_incident(event.subject)
        if incident is None:
            return
        listed = _first_names([*incident["services"], *(each["service"] for each in incident["affected"])])
        others = _first_names(each["service"] for each in incident["affected"] if each["state"] != "failing")
        if event.kind == "silence_button":
            kind = "silence"
            is_accepted = await self._engine.press_silence(incident, event.seconds)
        elif event.kind in ("acknowledge_own", "resolve_own"):
            kind = event.kind.removesuffix("_own")
            _, own = self._scope(event)
            listed &= own
            others &= own
            names = [self._record.current_name(name) for name in sorted(listed or own)]
            is_accepted = await self._engine.act(kind, incident, services=names)
        else:
            kind = event.kind
            is_accepted = await self._engine.act(kind, incident)
        if is_accepted:
            self._record.acts.append(Act(at, kind, at + event.seconds, incident["id"], listed - others, others))

    async def _open_incident(self, service: str) -> dict | None:
        naming = [each for each in read_messages(self._record) if service in each.failing and not each.is_ticket]
        incident = await self._engine.incident(naming[-1].incident) if naming else None
        return incident if incident and incident["state"] == "open" else None

    async def _add_silence(self, event: Event) -> None:
        at = self._now()
        scope, services = self._scope(event)
        severity = "ticket" if event.kind == "silence_tickets" else "page"
        if path := await self._engine.mute("silence", scope, event.seconds, severity=severity):
            self._note_mute(event, path, Act(at, event.kind, at + event.seconds, services=services, part=event.part))

    async def _add_window(self, event: Event) -> None:
        added_at = self._now()
        scope, services = self._scope(event)
        first, today = window_starts(self._world, event)
        fields = {"starts_at": self._world.epoch + first, "exclude": event.is_excluded, "repeat": event.repeat or None}
        path = await self._engine.mute("maintenance", scope, event.seconds, **fields)
        if path is None:
            return
        act = None
        if today is not None and added_at < today + event.seconds:
            act = Act(max(today, added_at), event.kind, today + event.seconds, services=services)
            act = act._replace(is_excluded=event.is_excluded, part=event.part)
        self._note_mute(event, path, act)

    def _scope(self, event: Event) -> tuple[dict[str, str], frozenset[str]]:
        """Return the scope of a silence or a window, and the services in it."""
        service = self._world.service(event.subject)
        name = self._record.current_name(service.name)
        if event.part:
            return {"table": f"{name}/{event.part}"}, frozenset([service.name])
        if not event.covers_team:
            narrower = {
                "": {},
                "check": {"endpoint": first_check_of(service.name)},
                "address": {"router": service.hosts_and_ports[0]},
                "zone": {"zone": "az1"},
            }
            return {"service": name} | narrower[event.only], frozenset([service.name])
        team = service.team
        names = [each.name for each in self._world.services if each.team == team]
        scope = {"team": team} if self._world.team(team) else {"service": ",".join(names)}
        return scope, frozenset(names)

    def _note_mute(self, event: Event, path: str, act: Act | None) -> None:
        if act and event.only:
            act = self._until_outgrown(act, event.subject)
        if act and event.covers_team:
            act = act._replace(team=self._world.service(event.subject).team)
        self._latest_mute[event.subject] = path, act
        if act:
            self._record.acts.append(act)

    def _until_outgrown(self, mute: Act, name: str) -> Act:
        """Return a mute of a service's first target as far as it holds. If more fails, it excludes no downtime."""
        service = self._world.service(name)
        outages = self._world.happenings(OUTAGES, name)
        spreads = [each.at for each in outages if each.failing_targets(service) != (FIRST_TARGET,)]
        if not spreads:
            return mute
        if mute.end <= min(spreads):
            return mute._replace(is_excluded=False)
        return mute._replace(end=min(spreads), is_excluded=False, is_outgrown=True)

    async def _end_mute(self, service: str) -> None:
        at = self._now()
        path, act = self._latest_mute.pop(service, (None, None))
        if path is None or not await self._engine.end_mute(path) or act is None:
            return
        self._record.acts.remove(act)
        if act.at < at:
            self._record.acts.append(act._replace(end=min(at, act.end)))


def _first_names(services: Iterable[str]) -> frozenset[str]:
    return frozenset(name.removesuffix(RENAMED) for name in services)


def follow_moves(record: Record) -> None:
    """Correct the teams' mutes in a record: a moved service has its old team's until the reload, and then the new one's."""
    for move in [act for act in record.acts if act.kind == "move"]:
        (event,) = record.world.happenings(("move",), move.edited)
        moved = frozenset([move.edited])
        for mute in [act for act in record.acts if act.team and move.end < act.end]:
            if mute.team == event.team:
                record.acts.append(mute._replace(at=max(mute.at, move.end), services=moved))
            elif moved <= mute.services:
                record.acts.remove(mute)
                record.acts.append(mute._replace(services=mute.services - moved))
                if mute.at < move.end:
                    record.acts.append(mute._replace(end=move.end, services=moved))


def window_starts(world: World, window: Event) -> tuple[float, float | None]:
    """Return the start of a window's first occurrence, and of today's if it has one, by the manual's rules."""
    if not window.repeat:
        return window.at, window.at
    # Python's arithmetic keeps the local time, and takes the first of two equal ones, as the manual does.
    today = datetime.fromtimestamp(world.epoch + window.at, ZoneInfo(world.time_zone)).replace(fold=0)
    first = today - timedelta(days=window.days_ago)
    is_due = {"daily": True, "weekdays": today.weekday() < 5, "weekly": window.days_ago % 7 == 0}[window.repeat]
    return first.timestamp() - world.epoch, (today.timestamp() - world.epoch if is_due else None)
