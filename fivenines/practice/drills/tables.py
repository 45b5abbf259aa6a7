"""Send a drill's requests about tables: create those that its scenario declares, and delete them afterwards (shell)."""

from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Any

from fivenines.practice.drills.environment import DrillEnvironment
from fivenines.practice.drills.scenario import DrillTable
from fivenines.practice.drills.watch import DrillFailed, Progress

_KEYS = {
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "sk")],
}


async def request_store(environment: DrillEnvironment, operation: str, table: str, **parameters: Any) -> Any:
    """Send one request about a table to the region's first router, and return the response."""
    url = f"http://{environment.topology.routers[0].http[environment.first_endpoint]}"
    async with environment.open_store_client() as customer:
        return await customer.request(url, operation, {"TableName": table, **parameters})


@asynccontextmanager
async def temporary_tables(
    tables: Sequence[DrillTable], environment: DrillEnvironment, progress: Progress
) -> AsyncIterator[None]:
    """Create the tables for the duration of the block. If one exists, leave it and raise :class:`DrillFailed`."""

    async def delete(name: str) -> None:
        if (response := await request_store(environment, "DeleteTable", name)).status != 200:
            progress(f"cannot delete the table {name}: {response.reason}")

    async with AsyncExitStack() as stack:
        for table in tables:
            response = await request_store(environment, "CreateTable", table.name, **_KEYS, **_throughput(table))
            if response.status != 200:
                raise DrillFailed(f"cannot create the table {table.name}: {response.reason}. If it exists, delete it")
            stack.push_async_callback(delete, table.name)
        yield


def _throughput(table: DrillTable) -> dict[str, Any]:
    if table.mode == "provisioned":
        return {"ProvisionedThroughput": {"ReadCapacityUnits": table.units, "WriteCapacityUnits": table.units}}
    limits = {"MaxReadRequestUnits": table.units, "MaxWriteRequestUnits": table.units}
    return {"BillingMode": "PAY_PER_REQUEST", "OnDemandThroughput": limits}
