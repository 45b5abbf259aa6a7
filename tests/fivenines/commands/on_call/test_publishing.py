"""The commands address texts for customers, and say where they appear."""

import json
import shlex

import pytest

from fivenines.clients.alarm_engine import EngineUnreachable
from fivenines.commands.on_call.publishing import print_readers
from tests.dashboards.customer_outage import ODD_PART, customer_outage


@pytest.fixture
async def outage(tmp_path):
    async with customer_outage(tmp_path) as running:
        yield running


@pytest.mark.slow
async def test_the_example_in_a_refusal_publishes_to_the_failed_tenant_alone(outage):
    refused = await outage.command("incidents", "publish", outage.incident, "We're on it.")
    assert refused.exit_code == 2
    assert "--to api  (every customer, 201 pages)" in refused.stderr
    done = await outage.command(*shlex.split(refused.stderr.partition("Example: fivenines")[2]))
    assert "1 status page:\n  Status for Birch  https://status.example/status/for/birch-2m9x" in done.stdout
    assert await outage.pages_of_updates() == [["birch-2m9x"]]
    page, terminal = await outage.readers.incident(outage.incident)
    assert "for api/birch on page birch-2m9x, by ann" in page
    assert "published for api/birch on page birch-2m9x by ann: We're on it." in terminal


@pytest.mark.slow
async def test_an_update_goes_to_each_addressee_or_if_one_is_wrong_to_nobody(outage):
    publish = ("incidents", "publish", outage.incident, "Hello")
    for words in (
        (*publish, "--to", "api/birch", "--to", "api/brich"),
        (*publish, "--to", ""),
        (*publish, "--to", "api", "--service", "api/birch"),
        (*publish, "--to", "/status", "--service", "api"),
        ("incidents", "retract", outage.incident, "--to", "api/birch"),
    ):
        refused = await outage.command(*words)
        assert refused.exit_code == 2
        assert "--to" in refused.stderr
    done = await outage.command(*publish, "--to", ODD_PART, "--to", "/status", "--json")
    assert json.loads(done.stdout)["id"] == outage.incident
    assert await outage.pages_of_updates() == [["/status", "odd-5q1z"]]


@pytest.mark.slow
async def test_notices_and_windows_name_their_pages_or_warn_that_there_is_none(outage):
    notice = ("notice", "add", "Exports are late.")
    window = ("maintenance", "add", "--for", "1h", "--public-message", "Closed.", "--scope")
    expected = {
        (*notice, "--service", "api/acme"): "1 status page:\n  Status for Acme",
        (*notice, "--service", "wiki"): "Warning: nobody will see the notice",
        notice: "and 191 more",
        (*window, "service=db"): "2 status pages:\n  Service status",
        # This engine has no counter pipeline, from which the command would learn the names of parts.
        (*window, "service=api", "--scope", "table=api/acme", "--anyway"): "1 status page:\n  Status for Acme",
        (*window, "service=wiki", "--json"): "Warning: nobody will see the public message",
    }
    for words, text in expected.items():
        done = await outage.command(*words)
        assert done.exit_code == 0, done.output
        assert text in done.output


def test_a_saved_text_is_no_failure_if_its_pages_cannot_be_fetched(capsys):
    def find_pages():
        raise EngineUnreachable("timed out")

    print_readers("notice", find_pages, as_json=False)
    assert "the notice is saved, but its status pages are unknown" in capsys.readouterr().err
