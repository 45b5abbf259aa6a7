"""Findings flow from the detectors to the alerts and to uptime, and only the engine connects them."""

import re
import subprocess
import sys

import pytest

from tests.architecture.source_tree import ROOT

IMPORT = re.compile(r"^ *(?:lazy )?(?:from (cfa[\w.]*) )?import (\([^)]*|[^#\n]*)", re.MULTILINE)
"""Parsing every file would take seconds."""


def imported_by(*folders):
    """The dotted names of all that the modules in these folders of cfa import."""
    names = set()
    for folder in folders:
        paths = list((ROOT / "cfa" / folder).rglob("*.py"))
        assert paths, f"cfa/{folder} is gone"
        for path in paths:
            for module, members in IMPORT.findall(path.read_text(encoding="utf-8")):
                prefix = f"{module}." if module else ""
                names.update(prefix + member for member in re.findall(r"[\w.]+", members))
    return names


def within(names, *modules):
    """Those of the names that are these modules of cfa, or lie in them."""
    prefixes = tuple(f"cfa.{module}." for module in modules)
    return {name for name in names if f"{name}.".startswith(prefixes)}


def test_no_detector_imports_what_comes_after_it():
    assert not within(imported_by("detectors", "phrases"), "alerts", "messages", "delivery", "uptime")


@pytest.mark.slow
def test_the_detector_for_traffic_needs_nothing_of_uptime_even_indirectly():
    assert not within(imported_by("detectors/traffic"), "uptime")
    paths = (ROOT / "cfa/detectors/traffic").rglob("[a-z]*.py")
    modules = [".".join(path.relative_to(ROOT).with_suffix("").parts) for path in paths]
    program = f"import sys, {', '.join(modules)}; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", program], cwd=ROOT, text=True).split()
    assert not within(loaded, "uptime")


def test_no_detector_imports_anothers_alert():
    detectors = {path.parent.name for path in (ROOT / "cfa/detectors").glob("*/__init__.py")}
    for detector in detectors:
        of_others = [f"detectors.{other}.alert" for other in detectors - {detector}]
        assert not within(imported_by(f"detectors/{detector}"), *of_others)


def test_the_detectors_for_checks_and_traffic_know_no_other_detector_and_no_incident():
    for detector in ("checks", "traffic"):
        names = imported_by(f"detectors/{detector}")
        assert within(names, "detectors") == within(names, f"detectors.{detector}")
        assert not within(names, "incidents.incident", "incidents.triage")


def test_the_alerts_know_only_the_report_and_the_thresholds_of_the_detector_for_traffic():
    names = imported_by("alerts")
    report = within(names, "detectors.traffic.model")
    assert report
    assert within(names, "detectors.traffic") == report


def test_uptime_needs_no_detector_no_alert_and_no_engine():
    assert not within(imported_by("uptime"), "detectors", "alerts", "engine")


def test_what_shows_or_stores_uptime_imports_no_detector_for_it():
    names = imported_by("api", "reports", "services", "state")
    # A service's present state includes that of its job, its certificates, its writers, and its tables' rolling counts.
    about_the_present = within(
        names,
        "detectors.jobs.state",
        "detectors.rules.expiring_certificates",
        "detectors.traffic.counts.writers",
        "detectors.traffic.model.thresholds",
    )
    assert within(names, "detectors") == about_the_present
