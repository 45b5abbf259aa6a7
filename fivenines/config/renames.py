"""Work out which names belong to one service, from ``was`` and from the renames that a state folder remembers (pure).

Names that ``was`` has once connected stay connected, because counts are stored under each of them. The one that is in
``services`` is the current name, so going back to an earlier file renames the service back.
"""

from collections.abc import Iterator, Mapping

from fivenines.config.services import Service

RENAMES_FILE = "renames.json"
"""The file in the state folder that maps each former name to the current one."""


def current_names(remembered: Mapping[str, str], services: Mapping[str, Service]) -> dict[str, str]:
    """Map each former name to the current one. A name that is in use is never a former name.

    ``remembered`` is the content of ``RENAMES_FILE``.
    """
    renamed: dict[str, str] = {}
    for names in _connected_names(remembered, services):
        in_use = [name for name in names if name in services]
        # The keys of ``remembered`` are former names, so ``latest`` has the names that are not recorded as former.
        latest = [name for name in names if name not in remembered]
        # A name in ``services`` is preferred. A service that has been removed keeps its latest name.
        latest_in_use = [name for name in latest if name in services]
        current, *_ = (*latest_in_use, *in_use, *latest, *names)
        renamed |= {name: current for name in names if name != current and name not in services}
    return renamed


def was_problems(services: Mapping[str, Service]) -> Iterator[tuple[str, str]]:
    """Yield the service and the message for each ``was`` that contradicts the rest of the file."""
    successors: dict[str, str] = {}
    for name, service in services.items():
        for former in service.was:
            if former == name:
                yield name, "this is the service's own name; write the name that it had before"
            elif former in services:
                yield name, f"{former} is still a service; remove it, or give it a name that was never used"
            elif successors.setdefault(former, name) != name:
                yield name, f"{successors[former]} was {former} too; only one service can take over a history"


def reused_names(remembered: Mapping[str, str], services: Mapping[str, Service]) -> Iterator[tuple[str, str, str]]:
    """Yield each service that would share another's history: its name, the former name that it uses, and the other.

    For example, if ``shop`` was renamed to ``store``, a new service ``shop`` beside it gives (shop, shop, store).
    """
    recorded = {*remembered, *remembered.values()}
    for names in _connected_names(remembered, services):
        in_use = [name for name in names if name in services]
        # The history belongs to the name that is recorded as current, or else to a new name, and only as a last resort
        # to a former one. ``min`` takes the first such name, because False sorts before True.
        is_former = {name: name in remembered for name in in_use}
        is_current = {name: name in remembered.values() for name in in_use}
        owner = min(in_use, key=lambda name: (is_former[name], not is_current[name]), default="")
        for name in in_use:
            if name != owner:
                # The service is tied to that history by its own name, or by one under its ``was``.
                reused = next((each for each in (name, *services[name].was) if each in recorded), name)
                yield name, reused, owner


def _connected_names(remembered: Mapping[str, str], services: Mapping[str, Service]) -> list[list[str]]:
    """Return the sorted groups of names that renames connect."""
    written = ((former, name) for name, service in services.items() for former in service.was)
    groups: dict[str, frozenset[str]] = {}
    for pair in (*remembered.items(), *written):
        # A rename joins the groups of its two names, and every member then points to the joint group.
        group = frozenset(pair).union(*(groups.get(name, ()) for name in pair))
        groups |= dict.fromkeys(group, group)
    return sorted(map(sorted, set(groups.values())))
