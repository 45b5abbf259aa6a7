"""Format test results as JUnit XML, which CI servers display (shell)."""

from collections.abc import Sequence
from typing import NamedTuple
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from fivenines.commands.checking.check_results import FAILS, SETUP
from fivenines_core.model.plain_text import one_line

SKIPPED = "skipped"
_TAGS = {FAILS: "failure", SETUP: "error", SKIPPED: "skipped"}


class Case(NamedTuple):
    """One test. ``label`` is that of a check's result, or :data:`SKIPPED`."""

    service: str
    name: str
    label: str
    message: str
    seconds: float = 0.0


def junit_xml(cases: Sequence[Case]) -> bytes:
    """Return the report. ``one_line`` removes the characters that XML cannot hold even when escaped."""
    count = [case.label for case in cases].count
    totals = {"tests": len(cases), "failures": count(FAILS), "errors": count(SETUP), "skipped": count(SKIPPED)}
    root = Element("testsuites")
    suite = SubElement(root, "testsuite", {key: str(total) for key, total in totals.items()}, name="fivenines")
    for case in cases:
        service, name, message = map(one_line, (case.service, case.name, case.message))
        element = SubElement(suite, "testcase", classname=service, name=name, time=f"{case.seconds:.3f}")
        if case.label in _TAGS:
            SubElement(element, _TAGS[case.label], message=message).text = message
        elif message:
            SubElement(element, "system-out").text = message
    indent(root)
    return bytes(tostring(root, encoding="utf-8", xml_declaration=True))
