"""Detect stale reads and lost writes by tracking the versions of an item that a read may return (pure).

Each test item has one writer, which gives every write a higher version. If write 7 was acknowledged and a later
strongly consistent read returns version 6, that read is normally stale. But suppose that write 6 had timed out. The
server may then have applied it after write 7, so version 6 is a valid result. This module reports only results that
cannot be right.

* A write is *pending* from its start until it is acknowledged or ``SETTLE_SECONDS`` have passed. A pending write may
  take effect at any moment.
* The *floor* of a write is the lowest version that was pending when it began, or its own version if none was. In the
  example, the floor of write 7 is 6. No version below the floor can take effect after the write. The floor is stored in
  the item, so that a reader in another zone can use it too.
* A *fact* is a write that is known to have taken effect, because it was acknowledged or a read returned it.
* A *boot* is one run of the writing process.

A read that begins after a fact is known must not return a version below that fact's floor. For a strongly consistent
read this applies at once. For an eventually consistent read it applies once the fact is older than the setting
``eventual_age_seconds``. Times are monotonic seconds.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field

import msgspec

from canary.dynamodb.items import ItemKey, ItemValue

SETTLE_SECONDS = 60.0
"""After this long, an unacknowledged write has been applied or lost, since no server holds a request so long."""

EVENTUAL_AGE_SECONDS = 60.0
_FACTS_PER_BOUND = 8
"""About how many facts of an item are kept per ``eventual_age_seconds``."""


class Fact(msgspec.Struct, frozen=True, gc=False):
    """A write that is known to have taken effect. ``since`` is the time at which that became known.

    ``settled`` means that no write from an earlier run of the writer can still take effect after this one.
    """

    version: int
    floor: int
    boot: str
    since: float
    deletes: bool = False
    settled: bool = True


@dataclass(slots=True)
class _ItemHistory:
    last_attempted: int = 0
    pending: dict[int, tuple[float, int, bool]] = field(default_factory=dict)
    """By version: the write's start time, its floor, and True if it is a delete."""
    brief: bool = False
    """True if the item is deleted periodically, by this boot or an earlier one."""
    last_delete: int = 0
    """The version of this boot's last attempt to delete the item, or 0."""
    facts: tuple[Fact, ...] = ()


class ReadBaseline(msgspec.Struct, frozen=True, gc=False):
    """The facts known about an item when a read began."""

    at: float
    facts: tuple[Fact, ...] = ()


@dataclass(frozen=True, slots=True)
class WrongResponse:
    """The reason code and evidence for a response that cannot be right."""

    reason: str
    detail: str


class WriteHistory:
    """The writes of one host since its boot, and the versions it has read of other hosts' items.

    Versions keep increasing across boots if ``first_version`` is the boot time in milliseconds.
    """

    def __init__(
        self, boot: str, *, first_version: int, began: float, eventual_age_seconds: float = EVENTUAL_AGE_SECONDS
    ) -> None:
        self._boot = boot
        self._began = began
        self._eventual_age = eventual_age_seconds
        self._version = first_version
        self._items: dict[ItemKey, _ItemHistory] = {}

    # --- writes of our own ------------------------------------------------------------------------------------------------

    def begin_write(
        self, *keys: ItemKey, at: float, written_ms: int = 0, brief: bool = False, deletes: bool = False
    ) -> ItemValue:
        """Register a pending write of these items (several mean a transaction), and return the value to write.

        ``brief`` marks items that are deleted periodically. Only those may be missing after they were written.
        """
        self._version += 1
        items = [self._items.get(key) or self._items.setdefault(key, _ItemHistory(brief=brief)) for key in keys]
        floors = [self._begin(item, at, deletes=deletes) for item in items]
        return ItemValue(self._version, self._boot, min(floors), written_ms, self._settled(at))

    def _begin(self, item: _ItemHistory, at: float, *, deletes: bool) -> int:
        self._expire_pending(item, at)
        floor = min(item.pending, default=self._version)
        item.last_attempted = self._version
        item.pending[self._version] = (at, floor, deletes)
        if deletes:
            item.last_delete = self._version
        return floor

    def end_write(self, *keys: ItemKey, version: int, acknowledged: bool, at: float) -> None:
        """Record the end of a write. An unacknowledged one stays pending for ``SETTLE_SECONDS``."""
        for key in keys:
            item = self._items[key]
            if not acknowledged or version not in item.pending:
                continue
            began, floor, deletes = item.pending.pop(version)
            self._add_fact(item, Fact(version, floor, self._boot, at, deletes, self._settled(began)))

    def _settled(self, at: float) -> bool:
        """Return True if all writes of earlier boots have been applied or lost by ``at``."""
        return at - self._began > SETTLE_SECONDS

    @staticmethod
    def _expire_pending(item: _ItemHistory, at: float) -> None:
        for version in [version for version, (began, _, _) in item.pending.items() if at - began > SETTLE_SECONDS]:
            del item.pending[version]

    def _add_fact(self, item: _ItemHistory, fact: Fact) -> None:
        """Add a fact to the item, and thin out the older ones.

        The newest fact is always kept. Older facts are kept about an eighth of ``eventual_age_seconds`` apart, which is
        precise enough to check eventually consistent reads.
        """
        facts = item.facts
        if facts and fact.version <= facts[-1].version:
            return
        gap = self._eventual_age / _FACTS_PER_BOUND
        # The new fact replaces the newest one if that is too close to the one before it.
        if len(facts) >= 2 and facts[-1].since - facts[-2].since < gap:
            facts = facts[:-1]
        # The oldest fact is no longer needed once the next one is amply old enough to apply to every read.
        while len(facts) > 1 and facts[1].since + 2 * self._eventual_age < fact.since:
            facts = facts[1:]
        item.facts = (*facts, fact)

    # --- reads ------------------------------------------------------------------------------------------------------------

    def begin_read(self, key: ItemKey, at: float) -> ReadBaseline:
        """Return the facts that a read starting now must not contradict."""
        item = self._items.get(key)
        return ReadBaseline(at, item.facts if item else ())

    def end_read(
        self,
        key: ItemKey,
        baseline: ReadBaseline,
        value: ItemValue | None,
        *,
        strong: bool,
        at: float,
        own: bool = True,
    ) -> WrongResponse | None:
        """Check a read's result, and return None if it may be right. ``own`` means that this host writes the item."""
        item = self._items.get(key)
        last_attempted = item.last_attempted if item else 0
        if own and value is not None and value.boot == self._boot and value.version > last_attempted:
            return WrongResponse(
                "wrong_value", f"version {value.version} was never written, the last is {last_attempted}"
            )
        wrong = None
        if value is None:
            wrong = _check_missing(item, self._applicable_facts(baseline, strong=strong), baseline, strong=strong)
        elif baseline.facts and value.version < baseline.facts[-1].floor:  # the newest fact has the highest floor
            wrong = _check_stale(value, self._applicable_facts(baseline, strong=strong), baseline)
        # Another host's writes become known only by reading them. This host's become facts in ``end_write``.
        if wrong is None and value is not None and not own:
            self._add_fact(
                self._items.setdefault(key, _ItemHistory()),
                Fact(value.version, value.floor, value.boot, at, settled=value.settled),
            )
        return wrong

    def _applicable_facts(self, baseline: ReadBaseline, *, strong: bool) -> list[Fact]:
        return [fact for fact in baseline.facts if strong or fact.since + self._eventual_age < baseline.at]


def _check_missing(
    item: _ItemHistory | None, applicable_facts: list[Fact], baseline: ReadBaseline, *, strong: bool
) -> WrongResponse | None:
    """Check a read that found no item: valid if none is known to exist or the last write may be a delete."""
    if item is None or not applicable_facts:
        return None
    newest = applicable_facts[-1]
    # Any version from the floor upwards may take effect after the newest write. A floor of 0 is ruled out because
    # ``last_delete`` is also 0 when there was no delete.
    own_delete_may_follow = newest.floor > 0 and item.last_delete >= newest.floor
    earlier_boots_delete_may_follow = item.brief and not newest.settled
    if newest.deletes or own_delete_may_follow or earlier_boots_delete_may_follow:
        return None
    reason = "lost_write" if strong else "stale_read"
    return WrongResponse(reason, f"no item, {newest.version} was there {_age_ms(newest, baseline)} ms before")


def _age_ms(fact: Fact, baseline: ReadBaseline) -> int:
    return round((baseline.at - fact.since) * 1000)


def _check_stale(value: ItemValue, applicable_facts: list[Fact], baseline: ReadBaseline) -> WrongResponse | None:
    newer = list(_contradicting_facts(value, applicable_facts))
    if not newer:
        return None
    first, last = newer[0], newer[-1]
    if last.deletes:
        return WrongResponse(
            "resurrected_delete", f"version {value.version}, deleted by {last.version} {_age_ms(last, baseline)} ms ago"
        )
    return WrongResponse(
        "stale_read",
        f"stale by {_age_ms(first, baseline)} ms: version {value.version}, {last.version} was there before",
    )


def _contradicting_facts(value: ItemValue, applicable_facts: list[Fact]) -> Iterator[Fact]:
    """Return the facts that rule out this version. Another boot's versions count only once its writes have settled."""
    return (f for f in applicable_facts if value.version < f.floor and (f.settled or value.boot == f.boot))
