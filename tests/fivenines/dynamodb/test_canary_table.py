"""`fivenines canary table` against moto's DynamoDB: the table, the policy, and errors that say what to do."""

import json
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import boto3
import pytest
from moto.server import ThreadedMotoServer
from typer.testing import CliRunner, Result

from canary.config import CanaryConfig, EndpointConfig
from canary.config.tables import tables
from canary.dynamodb.table import policy
from fivenines.cli import app
from tests.ports import free_port


@pytest.fixture(scope="module")
def port() -> Iterator[int]:
    server = ThreadedMotoServer(ip_address="127.0.0.1", port=0)
    server.start()
    yield server.get_host_and_port()[1]
    server.stop()


def run(folder: Path, port: int, *arguments: str, table: str) -> Result:
    endpoint = {"name": "db", "service": "carts", "host": "127.0.0.1", "port": port, "tls": False, "table": table}
    settings = {"canary": {"endpoints": [endpoint], "signing_region": "eu-west-1"}}
    (folder / "fivenines.yaml").write_text(json.dumps(settings))  # JSON is YAML
    return CliRunner().invoke(app, ["canary", "table", "--config", str(folder / "fivenines.yaml"), *arguments])


@pytest.fixture
def table() -> str:
    """Moto keeps its tables as long as the process lives."""
    return f"canary-{uuid.uuid4().hex[:8]}"


def client(port: int) -> Any:
    return boto3.client(
        "dynamodb",
        endpoint_url=f"http://127.0.0.1:{port}",
        region_name="eu-west-1",
        aws_access_key_id="fivenines",
        aws_secret_access_key="x",
    )


@pytest.mark.slow
def test_it_creates_the_table_once_and_prints_the_policy_for_it(tmp_path: Path, port: int, table: str) -> None:
    """With the keys that canaries need; the second time it is there already."""
    first, second = [json.loads(run(tmp_path, port, "--json", table=table).stdout)[0] for _ in range(2)]
    assert (first["service"], first["created"], second["created"]) == ("carts", True, False)
    found = client(port).describe_table(TableName=table)["Table"]
    assert [(key["AttributeName"], key["KeyType"]) for key in found["KeySchema"]] == [("pk", "HASH"), ("sk", "RANGE")]
    assert first["policy"]["Statement"][0]["Resource"] == found["TableArn"]


@pytest.mark.slow
def test_config_check_verifies_that_the_table_exists(tmp_path: Path, port: int, table: str) -> None:
    run(tmp_path, port, "--print-policy", table=table)
    check = ["config", "check", "--ask", "--config", str(tmp_path / "fivenines.yaml")]
    missing = CliRunner().invoke(app, check)
    assert missing.exit_code == 1
    assert (
        f"FAILS  db  table carts/{table}  the table is not there; `fivenines canary table` creates it" in missing.stdout
    )
    run(tmp_path, port, table=table)
    found = CliRunner().invoke(app, check)
    assert (found.exit_code, found.stdout.splitlines()[1]) == (0, f"ok  db  table carts/{table}  active")


@pytest.mark.slow
def test_a_table_with_other_keys_is_not_taken(tmp_path: Path, port: int, table: str) -> None:
    """It belongs to somebody else."""
    client(port).create_table(
        TableName=table,
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "N"}],
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
    )
    result = run(tmp_path, port, table=table)
    assert result.exit_code == 1
    assert "other keys: id (N)" in result.stderr


def test_printing_only_the_policy_needs_no_connection(tmp_path: Path) -> None:
    """The port is closed."""
    result = run(tmp_path, free_port(), "--print-policy", table="canary")
    assert result.exit_code == 0
    assert json.loads(result.stdout)["Statement"][0]["Resource"] == "arn:aws:dynamodb:eu-west-1:*:table/canary"


def test_a_store_that_is_not_reached_is_named_with_the_reason(tmp_path: Path) -> None:
    """Exit status 1, no traceback."""
    result = run(tmp_path, free_port(), table="canary")
    assert result.exit_code == 1
    assert "carts/canary: cannot reach 127.0.0.1: connect_refused" in result.stderr


def test_an_unknown_service_is_rejected_with_the_known_ones(tmp_path: Path) -> None:
    """It is a usage error, with exit status 2."""
    result = run(tmp_path, free_port(), "--service", "cart", table="canary")
    assert result.exit_code == 2
    assert "it has: carts" in result.stderr


def test_the_policy_holds_what_the_operations_need_and_no_more() -> None:
    """ListTables is included only with `control`, and is the only action allowed on all resources."""
    host = "dynamodb.cn-north-1.amazonaws.com.cn"
    (table,) = tables(CanaryConfig(endpoints=(EndpointConfig(name="db", host=host),)))
    (only,) = policy(table, ("write", "strong_read"))["Statement"]
    assert only["Action"] == ["dynamodb:DeleteItem", "dynamodb:GetItem", "dynamodb:PutItem"]
    assert only["Resource"] == "arn:aws-cn:dynamodb:cn-north-1:*:table/canary"
    assert policy(table, ("control",))["Statement"][1]["Resource"] == "*"
