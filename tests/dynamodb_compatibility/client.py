"""Sends the corpus's calls as signed JSON, so that no SDK checks a request or tidies an answer."""

import json
import time
from dataclasses import dataclass
from typing import Any

import urllib3
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from tests.dynamodb_compatibility.corpus import Call

TIMEOUT_SECONDS = 60
MAX_PAGES = 50


@dataclass(frozen=True)
class Client:
    """One store's endpoint and keys."""

    url: str
    region: str = "us-east-1"
    key: str = "dummy"
    secret: str = "dummy"

    def answer(self, call: Call) -> dict[str, Any]:
        """The answer to a call. After a change of a table, it waits until the change is complete."""
        parameters = {
            name: self._arn(call.table) if value == "$ARN" else value for name, value in call.parameters.items()
        }
        if call.all_pages:
            return self._pages(call.operation, parameters)
        answer = self._send(call.operation, parameters)
        if call.operation in {"CreateTable", "UpdateTable", "DeleteTable"} and "error" not in answer:
            self._settle(parameters["TableName"])
        return answer

    def _send(self, operation: str, parameters: dict[str, Any]) -> dict[str, Any]:
        headers = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"DynamoDB_20120810.{operation}"}
        request = AWSRequest("POST", f"{self.url}/", headers, json.dumps(parameters).encode())
        SigV4Auth(Credentials(self.key, self.secret), "dynamodb", self.region).add_auth(request)
        response = urllib3.request(
            "POST", request.url, body=request.data, headers=dict(request.headers), timeout=TIMEOUT_SECONDS
        )
        if response.status not in (200, 400):
            return {"error": f"HTTP {response.status}"}
        answer = json.loads(response.data or "{}") or {}  # dynalite answers TagResource with an empty string
        if response.status == 400:
            answer["error"] = answer.pop("__type").rpartition("#")[2]
        return answer

    def _arn(self, table: str) -> str:
        return self._send("DescribeTable", {"TableName": table})["Table"]["TableArn"]

    def _pages(self, operation: str, parameters: dict[str, Any]) -> dict[str, Any]:
        pages = [self._send(operation, parameters)]
        while start := pages[-1].get("LastEvaluatedKey"):
            assert len(pages) < MAX_PAGES, f"the pages of {parameters} do not end"
            pages.append(self._send(operation, parameters | {"ExclusiveStartKey": start}))
        if "error" in pages[-1]:
            return pages[-1]
        if operation == "Scan":  # each store has its own order, and so its own pages
            return {"Items": [item for page in pages for item in page["Items"]]}
        return {"Pages": pages}

    def _settle(self, name: str) -> None:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while table := self._send("DescribeTable", {"TableName": name}).get("Table"):
            indexes = table.get("GlobalSecondaryIndexes", [])
            if {table["TableStatus"], *(index["IndexStatus"] for index in indexes)} == {"ACTIVE"}:
                return
            assert time.monotonic() < deadline, f"{self.url} does not finish changing {table}"
            time.sleep(0.02)
