"""Check transactions with a model bank: balances sum to zero, and each transfer is applied once or never (pure).

The workload in ``store.bank`` makes the transfers. Every write has a unique name, called an entry, which it appends to
each account that it changes.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class Account:
    """An account as read from the store. ``entries`` names the transfers and plain writes that changed it."""

    balance: int
    entries: tuple[str, ...]


@dataclass(slots=True)
class BankModel:
    """The clients' knowledge of all transfers and plain writes. Every account starts at 0 and may be overdrawn."""

    accounts_of: dict[str, Sequence[int]] = field(default_factory=dict)
    """The accounts that each entry was sent to."""
    happened: set[str] = field(default_factory=set)
    """Entries that were acknowledged or returned by a read."""
    cancelled: set[str] = field(default_factory=set)

    def problems(
        self, accounts: Mapping[int, Account], known_before: set[str], *, complete: bool
    ) -> Iterator[tuple[str, str]]:
        """Yield the name and the evidence of each invariant that one read violates.

        ``known_before`` holds the entries known to be applied when the read began. ``complete`` means that the read
        covers all accounts.
        """
        visible = {entry for account in accounts.values() for entry in account.entries}
        if complete and sum(account.balance for account in accounts.values()) != 0:
            yield "sum_stays", f"the balances do not add up to 0: {accounts}"
        for entry in sorted(visible & self.cancelled):
            yield "cancelled_never", f"{entry} was cancelled, and is in {accounts}"
        for entry in sorted(known_before | visible):
            for number in self.accounts_of[entry]:
                if number in accounts and (times := accounts[number].entries.count(entry)) != 1:
                    yield "exactly_once", f"{entry} has happened, and is {times} times in account {number}"
