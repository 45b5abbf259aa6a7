"""A new user's first steps, with the whole stack on one machine."""

import json
import os
import subprocess
import sys
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

import pytest

from tests.end_to_end.conftest import unique_table_name
from tests.end_to_end.polling import eventually

pytestmark = pytest.mark.end_to_end
ENDPOINTS = ("standard", "fips", "dualstack", "account")
FREQUENT_OPERATIONS = ("write", "strong_read", "eventual_read")


def get(url: str, headers: dict[str, str] | None = None, data: bytes | None = None) -> tuple[int, bytes]:
    """Status and body of a request."""
    request = urllib.request.Request(url, data=data, headers=headers or {})
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(request, timeout=120) as answer:
            return answer.status, answer.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def test_it_gets_ready_and_says_what_to_do_next(stack: Any) -> None:
    """Ready means that every cell has answered; the greeting names the console and the next command."""
    print(f"ready after {stack.ready_seconds:.1f} s")
    assert "http://127.0.0.1:8080" in stack.greeting
    assert "fivenines drill run zone-power-off" in stack.greeting
    assert get("http://127.0.0.1:8080/api/health")[0] == 200


def test_every_cell_of_the_matrix_has_answered(stack: Any) -> None:
    """There are 3 zones × 4 endpoints × 3 operations × 2 connections, and some rarer operations. None has failed."""

    def matrix() -> list[dict[str, Any]]:
        return stack.json("status", "--json")["matrix"]

    def healthy_matrix() -> list[dict[str, Any]] | None:
        """The matrix covers the last minute, which may hold another test's drill."""
        rows = matrix()
        responded = all(cell["good"] > 0 for cell in rows if cell["operation"] in FREQUENT_OPERATIONS)
        return rows if responded and all(cell["bad"] == 0 for cell in rows) else None

    cells = {(c["zone"], c["endpoint"], c["operation"], c["connection"]) for c in eventually(healthy_matrix, matrix)}
    assert sum(cell[2] in FREQUENT_OPERATIONS for cell in cells) == 72
    assert {cell[2] for cell in cells} <= {*FREQUENT_OPERATIONS, "query", "batch", "control", "check"}


def test_a_second_stack_names_the_conflict(stack: Any, tmp_path: Path) -> None:
    """In the same folder it names the running one; in another folder the taken addresses."""
    same = stack.command("up", "--quiet")
    assert same.returncode == 2
    assert f"already up here: process {stack.process.pid}" in same.stderr
    other = subprocess.run(
        [str(Path(sys.executable).parent / "fivenines"), "up", "--quiet"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=240,
        check=False,
    )
    assert other.returncode == 2
    assert "127.0.0.1:8080  needed by console" in other.stderr


@pytest.mark.parametrize("endpoint", ENDPOINTS)
def test_boto3_creates_writes_reads_and_queries_through_each_endpoint(stack: Any, endpoint: str) -> None:
    """An unmodified boto3 works through each of the four endpoints."""
    listed = stack.endpoints()
    url = next(e["url"] for e in listed["endpoints"] if e["name"] == endpoint)
    client = stack.client(url)
    table = stack.create_table(client, sort_key_type="N")
    for n in (10, 2, -1):
        client.put_item(TableName=table, Item={"pk": {"S": "ada"}, "sk": {"N": str(n)}, "v": {"S": f"v{n}"}})
    read = client.get_item(TableName=table, Key={"pk": {"S": "ada"}, "sk": {"N": "2"}}, ConsistentRead=True)
    assert read["Item"]["v"] == {"S": "v2"}
    queried = client.query(
        TableName=table,
        KeyConditionExpression="#u = :u AND sk >= :zero",
        ExpressionAttributeNames={"#u": "pk"},
        ExpressionAttributeValues={":u": {"S": "ada"}, ":zero": {"N": "0"}},
        ConsistentRead=True,
    )
    assert [item["sk"]["N"] for item in queried["Items"]] == ["2", "10"]
    stack.delete_table(client, table)


@pytest.mark.parametrize("endpoint", ENDPOINTS)
def test_the_aws_cli_creates_writes_reads_and_queries_through_each_endpoint(stack: Any, endpoint: str) -> None:
    """`aws dynamodb … --endpoint-url` works through each of the four endpoints."""
    listed = stack.endpoints()
    url = next(e["url"] for e in listed["endpoints"] if e["name"] == endpoint)
    environment = {
        **os.environ,
        "AWS_ACCESS_KEY_ID": listed["access_key_id"],
        "AWS_SECRET_ACCESS_KEY": listed["secret_access_key"],
        "AWS_DEFAULT_REGION": listed["region"],
        "AWS_CONFIG_FILE": "/nonexistent",
    }

    def aws(*arguments: str, repeated: str | None = None) -> Any:
        """Run the CLI. ``repeated``: the error that it gets if it retries a request that had succeeded."""
        command = [
            str(Path(sys.executable).parent / "aws"),
            "dynamodb",
            *arguments,
            "--endpoint-url",
            url,
            "--output",
            "json",
        ]
        done = subprocess.run(command, capture_output=True, text=True, env=environment, timeout=240, check=False)
        assert done.returncode == 0 or (repeated and repeated in done.stderr), done.stderr
        return json.loads(done.stdout) if done.stdout else None

    table = unique_table_name()
    aws("create-table", "--table-name", table, "--attribute-definitions", "AttributeName=id,AttributeType=S", "--key-schema",
        "AttributeName=id,KeyType=HASH", "--billing-mode", "PAY_PER_REQUEST", repeated="ResourceInUseException")  # fmt: skip
    stack.wait_for_table(stack.client(url), table)
    aws("put-item", "--table-name", table, "--item", '{"id": {"S": "a"}, "n": {"N": "1"}}')
    assert aws("get-item", "--table-name", table, "--key", '{"id": {"S": "a"}}', "--consistent-read")["Item"]["n"] == {
        "N": "1"
    }
    found = aws(
        "query",
        "--table-name",
        table,
        "--key-condition-expression",
        "id = :a",
        "--expression-attribute-values",
        '{":a": {"S": "a"}}',
    )
    assert found["Count"] == 1
    aws("delete-table", "--table-name", table, repeated="ResourceNotFoundException")


def test_every_router_and_node_has_metrics(stack: Any) -> None:
    """Fifteen servers answer /metrics with their request counters."""
    resolved = json.loads((stack.folder / ".fivenines" / "resolved.json").read_text())
    for target in resolved["collector"]["scrape"]:
        status, body = get(target["url"])
        assert status == 200, target
        wanted = b"store_requests_total" if target["role"] == "router" else b"store_replica_requests_total"
        assert wanted in body, target


def refused(url: str) -> dict[str, float]:
    """Refusals by reason on a router's /metrics."""
    found = {}
    for line in get(f"{url}/metrics")[1].decode().splitlines():
        if line.startswith("store_refused_total{"):
            found[line.split('"')[1]] = float(line.rsplit(" ", 1)[1])
    return found


def test_an_unsigned_request_and_a_huge_body_get_a_4xx_and_are_counted(stack: Any) -> None:
    url = stack.endpoints()["endpoints"][0]["url"]
    headers = {"X-Amz-Target": "DynamoDB_20120810.ListTables", "Content-Type": "application/x-amz-json-1.0"}
    before = refused(url)
    assert get(url, headers, b"{}")[0] == 400
    assert 400 <= get(url, headers, b"{" + b" " * 10_000_000 + b"}")[0] < 500
    after = refused(url)
    assert sum(after.values()) >= sum(before.values()) + 2


def test_a_malformed_observation_and_a_huge_one_are_refused_and_counted(stack: Any) -> None:
    """The collector says what is wrong with which field, counts it, and loses nothing."""
    token = (stack.folder / ".fivenines" / "secrets" / "collector_token").read_text()
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    url = "http://127.0.0.1:8081/v1/batches"
    status, body = get(url, headers, b'{"host": "x", "zone": 5}')
    assert status == 400
    assert "zone" in body.decode()
    assert get(url, headers, b"x" * 10_000_000)[0] == 413
    assert get(url, {"Content-Type": "application/json"}, b"{}")[0] == 401
    metrics = get("http://127.0.0.1:8081/metrics", headers)[1].decode()
    assert "malformed" in metrics


def test_the_weekly_report_comes_from_the_ledger(stack: Any) -> None:
    """`fivenines report` writes HTML and CSV of the running week."""
    import datetime as dt

    year, week, _ = dt.datetime.now(dt.UTC).isocalendar()
    done = stack.command("report", "--week", f"{year}-W{week:02}", "--format", "html,csv", "--out", "out")
    assert done.returncode == 0, done.stderr
    written = [stack.folder / line for line in done.stdout.split()]
    assert {".html", ".csv"} <= {path.suffix for path in written}
    texts = {path.name: path.read_text(encoding="utf-8") for path in written}
    assert all(texts.values())
    figures = next(text for name, text in texts.items() if name.endswith("figures.csv"))
    assert figures.startswith(
        "\ufeffvantage,scope_kind,scope,"
    )  # rows come with the first finished interval, minutes from now
    page = next(text for name, text in texts.items() if name.endswith(".html"))
    assert f"{year}-W{week:02}" in page
