"""What transactions promise a bank: its sum stays, and each transfer happens once or never (pure)."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class Account:
    """``entries``: the names of the transfers and plain writes that changed it."""

    balance: int
    entries: tuple[str, ...]


@dataclass(slots=True)
class Books:
    """What the customers know. Every account starts at 0, and may be overdrawn."""

    accounts_of: dict[str, Sequence[int]] = field(default_factory=dict)
    """By entry: the accounts that it was sent to."""
    happened: set[str] = field(default_factory=set)
    """Entries that were acknowledged, or that a read has shown."""
    cancelled: set[str] = field(default_factory=set)

    def problems(self, seen: Mapping[int, Account], before: set[str], *, whole: bool) -> Iterator[tuple[str, str]]:
        """The promises that one read breaks, with evidence. ``before``: what had happened when it began."""
        shown = {entry for account in seen.values() for entry in account.entries}
        if whole and sum(account.balance for account in seen.values()) != 0:
            yield "sum_stays", f"the balances do not add up to 0: {seen}"
        for entry in sorted(shown & self.cancelled):
            yield "cancelled_never", f"{entry} was cancelled, and is in {seen}"
        for entry in sorted(before | shown):
            for number in self.accounts_of[entry]:
                if number in seen and (times := seen[number].entries.count(entry)) != 1:
                    yield "exactly_once", f"{entry} has happened, and is {times} times in account {number}"
