"""Programs for DynamoDB run unchanged on the bundled store, and it answers as independent stores do."""

import re
import subprocess
import sys
import time
from importlib.util import find_spec
from pathlib import Path

import pytest

from tests.dashboards.peers import missing
from tests.dynamodb_compatibility import corpus
from tests.dynamodb_compatibility.differences import PAGE, between, explanations, outdated, unexplained

# A file of end_to_end proofs runs in one process, so these share one cluster.
pytestmark = [pytest.mark.slow, pytest.mark.end_to_end]

PROGRAMS = Path(__file__).with_name("programs")
STALE_SECONDS = 5
"""How long all eventually consistent reads of a comparison together may lag."""


@pytest.fixture
def run(environment, cluster_folder):
    def printed(*command):
        done = subprocess.run(
            command, env=environment, cwd=cluster_folder, capture_output=True, text=True, timeout=120, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout.splitlines()

    return printed


def test_the_example_of_the_manual_prints_its_documented_output(run):
    page = (Path(__file__).parents[2] / "docs/dynamodb/store.md").read_text(encoding="utf-8")
    example = re.findall(r"```sh\n(.*?)```", page, re.DOTALL)[0]
    assert run("bash", "-ec", example)[-1] == example.splitlines()[-1].removeprefix("# ")


def test_a_boto3_program_runs_unchanged(run):
    """Concurrent payments never overdraw, and an index that is added later holds them all."""
    assert run(sys.executable, PROGRAMS / "bank_boto3.py") == [
        "payments: declined declined paid paid paid",
        "balances: 10 90",
        "statement: 30 30 30",
    ]


def test_an_aws_cli_script_runs_unchanged(run):
    """A script deploys a table, uses it, and can delete it only after it lifts the protection."""
    printed = run("bash", PROGRAMS / "tickets_cli.sh")
    assert printed == ["expires", "support", "login", "printer", "ValidationException", "False", "tickets"]


def test_a_pynamodb_program_runs_unchanged(run):
    """Models create their tables, a cancelled transaction changes nothing, and indexes follow a committed one."""
    if find_spec("pynamodb") is None:
        missing("PynamoDB is not installed: pip install -r requirements/dev.txt")
    assert run(sys.executable, PROGRAMS / "forum_pynamodb.py") == [
        "second vote: ConditionalCheckFailed None",
        "stale save: ConditionalCheckFailedException",
        "votes: 5 by reader",
        "ranking: asyncio wheels typing",
        "by author: typing wheels",
    ]


def test_a_dynamoose_program_runs_unchanged(node, run):
    """Dynamoose brings a table with items up to a new schema, and only the expired item disappears."""
    assert run(node, PROGRAMS / "shop_dynamoose.mjs") == [
        "c3: TransactionCanceledException",
        "stock: 0",
        "carts: c2 c1",
        "release: 2 with read units: 10",
        "after expiry: c1 c2 fresh",
    ]


@pytest.mark.parametrize("name", ["dynalite", "moto"])
def test_the_page_explains_exactly_the_differences(name, store, request):
    """Every difference from the peer has an explanation, and every explanation has a difference."""
    peer = request.getfixturevalue(name)
    entries = [entry for entry in explanations(PAGE.read_text(encoding="utf-8")) if entry.peer == name]
    found, problems, waited = [], [], 0.0
    for call in (call for path in corpus.FILES for call in corpus.read(path) if call.peer == name):
        ours, theirs = store.answer(call), peer.answer(call)
        may_lag = call.may_be_stale and "error" not in ours
        while may_lag and waited < STALE_SECONDS and unexplained(between(call, ours, theirs), entries):
            time.sleep(0.1)
            ours, waited = store.answer(call), waited + 0.1
        found += between(call, ours, theirs)
        if ("error" in ours) != call.refused:  # a mistyped call would be refused by both, and prove nothing
            problems.append(f"against its name, '{call.name}' is answered with {ours}")
    problems += [f"not explained: {line}" for line in unexplained(found, entries)]
    problems += [f"no longer applies: {line}" for line in outdated(found, entries)]
    if problems:
        pytest.fail("\n".join(problems), pytrace=False)
