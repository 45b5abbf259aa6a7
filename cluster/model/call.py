"""One request on its way through an operation: what it may use, and what it leaves behind for headers and metrics (pure)."""

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass

from cluster.contract.admission import Throttled
from cluster.contract.store import ErrorKind, Store, StoreError, Table, Via
from cluster.model.errors import ApiError

_NOBODY = Via()


@dataclass(slots=True, kw_only=True)
class Call:
    """``table`` and ``via`` are filled in as the operation learns them; ``gate`` bounds what batches do at once."""

    store: Store
    region: str
    account: str
    now: Callable[[], float]
    gate: AbstractAsyncContextManager[object]
    host: str = ""
    body_bytes: int = 0
    table: str = ""
    via: Via = _NOBODY
    throttles: tuple[Throttled, ...] = ()
    """Of single items in a batch or a transaction."""

    async def find(self, name: str) -> Table:
        """The table, from the cache; raises ResourceNotFound."""
        table = await self.store.table(name)
        if table is None:
            raise ApiError("ResourceNotFoundException")
        self.table = name
        return table

    async def definition(self, name: str) -> Table:
        """The table with its latest changes and status; raises ResourceNotFound."""
        table = await self.store.definition(name, at=self.now())
        if table is None:
            raise ApiError("ResourceNotFoundException", no_such_table(name))
        self.table = name
        return table

    async def redefine(self, name: str, change: Callable[[Table], Table]) -> Table:
        """The table after an atomic ``change``; raises ResourceNotFound, and what ``change`` raises."""
        await self.definition(name)
        try:
            return await self.store.redefine(name, change, at=self.now())
        except StoreError as error:
            if error.kind is ErrorKind.NO_SUCH_TABLE:
                raise ApiError("ResourceNotFoundException", no_such_table(name)) from error
            raise

    def arn(self, table: str) -> str:
        """The table's Amazon resource name."""
        return f"arn:aws:dynamodb:{self.region}:{self.account}:table/{table}"


def no_such_table(name: str) -> str:
    """DynamoDB's words."""
    return f"Requested resource not found: Table: {name} not found"
