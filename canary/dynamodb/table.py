"""Create or verify the DynamoDB table that canaries probe, and generate the IAM policy they need for it (shell)."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterable
from time import monotonic, time
from typing import Any

import msgspec

from canary.client.attempt import AttemptRequest, HttpClient
from canary.client.classify import SUCCESS, classify_response, error_type
from canary.client.faults import Party
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.pool import ConnectionPool
from canary.client.resolver import Resolver
from canary.client.tls import tls_context
from canary.config import CanaryConfig
from canary.config.tables import Table
from canary.dynamodb import requests
from canary.dynamodb.credentials import NoCredentials, SdkCredentials
from canary.dynamodb.requests import UnsignedRequest
from canary.dynamodb.signature import Signer
from canary.dynamodb.store import signer_of
from fivenines_core.wire.categories import Connection
from fivenines_core.wire.own_faults import OWN_FAULTS

REQUEST_TIMEOUT_SECONDS = 30.0
"""Generous, because some stores take many seconds for a schema change."""
POLL_SECONDS = 1.0

# "Actions, resources, and condition keys for Amazon DynamoDB" (Service Authorization Reference). A transaction needs
# the permissions of the operations in it.
ACTIONS = {
    "write": ("PutItem", "DeleteItem"),
    "strong_read": ("GetItem",),
    "eventual_read": ("GetItem",),
    "query": ("Query",),
    "batch": ("BatchGetItem",),
    "transaction": ("PutItem", "GetItem"),
    "control": ("DescribeTable",),
}
PARTITIONS = {"cn-": "aws-cn", "eusc-": "aws-eusc", "us-gov-": "aws-us-gov"}
"""The AWS partition in an ARN, by the prefix of the region. These have nothing to do with a table's partitions."""


class TableFailed(Exception):
    """The table could not be created or verified. The message gives the cause and the fix."""


def policy(table: Table, operations: Iterable[str], arn: str | None = None) -> dict[str, Any]:
    """Return the minimal IAM policy that lets canaries run ``operations``. ``arn`` is the table's, if known."""
    region = table.key.region
    partition = next((name for prefix, name in PARTITIONS.items() if region.startswith(prefix)), "aws")
    wanted = set(operations)
    actions = sorted({"GetItem"}.union(*(ACTIONS[operation] for operation in wanted)))  # key discovery uses GetItem
    statements = [_allow(actions, arn or f"arn:{partition}:dynamodb:{region}:*:table/{table.name}")]
    if "control" in wanted:
        statements.append(_allow(["ListTables"], "*"))  # cannot be limited to one table
    return {"Version": "2012-10-17", "Statement": statements}


def _allow(actions: list[str], resource: str) -> dict[str, Any]:
    return {"Effect": "Allow", "Action": [f"dynamodb:{action}" for action in actions], "Resource": resource}


class TableMaker:
    """Creates or verifies the canary table.

    ``profile`` names the AWS profile whose key is used; None means the canaries' own key.
    """

    def __init__(self, table: Table, config: CanaryConfig, profile: str | None = None) -> None:
        self._table = table
        self._resolver, self._pool = Resolver(config.resolver, config.domain_resolvers), ConnectionPool()
        # The client needs a ``Network``, through which drills inject faults. This one has no faults.
        network = Network(Party("table", "", "canary"), {}, PathMap(config))
        self._client = HttpClient(
            self._resolver, network, self._pool, tls_context(str(config.ca_file) if config.ca_file else None)
        )
        if profile is None:
            self._signer, self._credentials = signer_of(table)
        else:
            self._signer, self._credentials = Signer("", "", table.key.region), SdkCredentials(profile)

    async def make(self, seconds: float) -> tuple[bool, str | None]:
        """Create the table and wait until it is active. Return (is new, ARN). Raises :class:`TableFailed`."""
        async with self._with_key():
            is_new = await self._create()
            try:
                return is_new, await self._wait_until_active(monotonic() + seconds)
            except TableFailed as error:
                if is_new:
                    raise TableFailed(f"created, but not known to be active: {error}") from error
                raise

    async def verify(self) -> None:
        """Check the table once. Raises :class:`TableFailed` if it is missing, inactive, unreachable or wrongly keyed."""
        async with self._with_key():
            await self._wait_until_active(monotonic())

    @contextlib.asynccontextmanager
    async def _with_key(self) -> AsyncIterator[None]:
        """Look up the access key before the block, and close all sockets after it."""
        try:
            if self._credentials is not None:
                self._signer.use(*await asyncio.to_thread(self._credentials.find))
            yield
        except NoCredentials as error:
            raise TableFailed(f"no AWS credentials: {error}") from error
        finally:
            self._pool.close()
            self._resolver.close()

    async def _create(self) -> bool:
        """Create the table. Return False if it exists already."""
        body = await self._send(requests.create_table(self._table.name), tolerated="ResourceInUseException")
        return body is not None

    async def _wait_until_active(self, deadline: float) -> str | None:
        """Return the table's ARN once it is active. The table is checked once even if the deadline has passed."""
        while True:
            body = await self._send(requests.describe_table(self._table.name), tolerated="ResourceNotFoundException")
            description = {} if body is None else msgspec.json.decode(body)["Table"]
            if description.get("TableStatus") == "ACTIVE":
                self._check_keys(description)
                return description.get("TableArn")
            if monotonic() >= deadline:
                raise TableFailed(
                    f"the table is {description.get('TableStatus', 'not there')}; `fivenines canary table` creates it and waits"
                )
            await asyncio.sleep(POLL_SECONDS)

    def _check_keys(self, description: dict[str, Any]) -> None:
        types = {
            attribute["AttributeName"]: attribute["AttributeType"]
            for attribute in description.get("AttributeDefinitions", ())
        }
        keys = [(key["AttributeName"], types.get(key["AttributeName"])) for key in description.get("KeySchema", ())]
        if keys != [("pk", "S"), ("sk", "S")]:
            key_list = ", ".join(f"{name} ({kind})" for name, kind in keys)
            raise TableFailed(f"the table exists with other keys: {key_list}; canaries need a table of their own")

    async def _send(self, request: UnsignedRequest, tolerated: str) -> bytes | None:
        """Send a request, and return the response's body, or None for the one ``tolerated`` type of error."""
        endpoint, signer = self._table.endpoints[0], self._signer
        build = lambda host: requests.request(request, host, signer, time(), call_id="table")  # noqa: E731
        trace = await self._client.attempt(
            AttemptRequest(endpoint, Connection.FRESH, 0, build, monotonic() + REQUEST_TIMEOUT_SECONDS)
        )
        if trace.verdict is not None:
            raise TableFailed(
                f"cannot reach {endpoint.host}: {trace.verdict.reason} {trace.verdict.detail or ''}".strip()
            )
        verdict = classify_response(trace.status or 0, trace.headers, trace.body)
        if verdict is SUCCESS:
            return trace.body
        error_name, _ = error_type(trace.body)
        if error_name == tolerated:
            return None
        message = OWN_FAULTS.get(verdict.reason, "the store rejected the request")
        if verdict.reason == "permission_missing" and request.target == "CreateTable":
            message = "this key may not create tables; use --profile to name a profile that may"
        raise TableFailed(f"{message} ({verdict.detail})")
