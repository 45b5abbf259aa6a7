"""The context of one API request: what its handler needs, and what it records for headers and metrics (pure)."""

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass

from cluster.contract.admission import Throttled
from cluster.contract.store import ErrorKind, Store, StoreError, Table, Via
from cluster.model.errors import ApiError

_NO_NODE = Via()


@dataclass(slots=True, kw_only=True)
class Call:
    """The context of one request.

    The handler fills in ``table``, and ``via``, the node and partition that responded. ``gate`` limits how many
    operations of batch requests run concurrently.
    """

    store: Store
    region: str
    account: str
    now: Callable[[], float]
    gate: AbstractAsyncContextManager[object]
    host: str = ""
    """The address that the client used, which DescribeEndpoints returns."""
    body_bytes: int = 0
    table: str = ""
    via: Via = _NO_NODE
    throttles: tuple[Throttled, ...] = ()
    """The throttling errors of individual items in a batch or a transaction."""

    async def find(self, name: str) -> Table:
        """Return the table, from the cache; raises ResourceNotFound."""
        table = await self.store.table(name)
        if table is None:
            raise ApiError("ResourceNotFoundException")
        self.table = name
        return table

    async def definition(self, name: str) -> Table:
        """Return the table with its latest changes and status; raises ResourceNotFound."""
        table = await self.store.definition(name, at=self.now())
        if table is None:
            raise ApiError("ResourceNotFoundException", no_such_table(name))
        self.table = name
        return table

    async def redefine(self, name: str, change: Callable[[Table], Table]) -> Table:
        """Apply ``change`` atomically and return the new table; raises ResourceNotFound, and what ``change`` raises."""
        await self.definition(name)
        try:
            return await self.store.redefine(name, change, at=self.now())
        except StoreError as error:
            if error.kind is ErrorKind.NO_SUCH_TABLE:
                raise ApiError("ResourceNotFoundException", no_such_table(name)) from error
            raise

    def arn(self, table: str) -> str:
        """Return the table's Amazon resource name."""
        return f"arn:aws:dynamodb:{self.region}:{self.account}:table/{table}"


def no_such_table(name: str) -> str:
    """Return DynamoDB's error message for a missing table."""
    return f"Requested resource not found: Table: {name} not found"
