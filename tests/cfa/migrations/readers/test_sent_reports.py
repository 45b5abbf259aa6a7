"""A report that an earlier release has sent still shows what it showed then."""

import zlib

import msgspec

from cfa.customers.documents import as_json, unpack
from cfa.reports.model.public_fields import to_document
from cfa.reports.rendering.page import render
from tests.cfa.reports.sample_statement import down, report_of


def deflated(document):
    return zlib.compress(msgspec.json.encode(document))


async def test_a_report_without_unwatched_times_gets_no_picture_and_states_its_rules_once():
    report = await report_of(down(300))
    document = to_document(report)
    document["contract"]["failure_rules"] = ["A teapot counts as failed."]
    document["accounting"] = [*document["accounting"], "A teapot counts as failed."]
    del document["rule"]
    del document["uptime"][0]["unwatched"]

    page = render(unpack(deflated(document)))
    assert "Downtime by day" in render(report)
    assert "Downtime by day" not in page
    assert "slots of ten seconds" in page
    assert page.count("A teapot counts as failed.") == 1


async def test_lacking_figures_are_supplied_but_the_json_is_served_as_it_was_sent():
    document = to_document(await report_of(down(300)))
    document["uptime"][0]["gaps"] = [[0, 420]]
    del document["uptime"][0]["possible_gap_seconds"]
    del document["contract"]["counted_seconds"]

    report = unpack(deflated(document))
    assert report.uptime[0].possible_gap_seconds == 420
    assert report.counted_seconds == report.end - report.contract.counted_from
    assert as_json(deflated(document)) == msgspec.json.format(msgspec.json.encode(document), indent=2) + b"\n"
