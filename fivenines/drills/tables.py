"""Creates a scenario's own tables, and deletes them afterwards (shell)."""

from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Any

from fivenines.drills.ground import Ground
from fivenines.drills.scenario import DrillTable
from fivenines.drills.watch import DrillFailed, Progress

_KEYS = {
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "sk")],
}


@asynccontextmanager
async def own_tables(tables: Sequence[DrillTable], ground: Ground, progress: Progress) -> AsyncIterator[None]:
    """The tables exist inside the block. One that exists already is left alone, and raises :class:`DrillFailed`."""
    url = f"http://{ground.topology.routers[0].http[ground.first_endpoint]}"

    async def ask(operation: str, name: str, **parameters: Any) -> Any:
        async with ground.customer() as customer:
            return await customer.ask(url, operation, {"TableName": name, **parameters})

    async def delete(name: str) -> None:
        if (answer := await ask("DeleteTable", name)).status != 200:
            progress(f"cannot delete the table {name}: {answer.reason}")

    async with AsyncExitStack() as stack:
        for table in tables:
            answer = await ask("CreateTable", table.name, **_KEYS, **_throughput(table))
            if answer.status != 200:
                raise DrillFailed(f"cannot create the table {table.name}: {answer.reason}. If it exists, delete it")
            stack.push_async_callback(delete, table.name)
        yield


def _throughput(table: DrillTable) -> dict[str, Any]:
    if table.mode == "provisioned":
        return {"ProvisionedThroughput": {"ReadCapacityUnits": table.units, "WriteCapacityUnits": table.units}}
    most = {"MaxReadRequestUnits": table.units, "MaxWriteRequestUnits": table.units}
    return {"BillingMode": "PAY_PER_REQUEST", "OnDemandThroughput": most}
