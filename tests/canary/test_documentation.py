"""docs/reference/canary.md and docs/dynamodb/probes.md: their examples work."""

import re
from pathlib import Path

import pytest
from prometheus_client import CollectorRegistry

from canary.client.classify import OUTCOMES
from canary.config import CanaryConfig
from canary.kinds.http import HttpCheck
from canary.reporting.metrics import Metrics
from canary.self_check.host_health import EchoResult, SelfCheckResult, failed_checks
from collector.ingest.uplink import NO_UPLINK
from fivenines.config import parse
from fivenines_core.wire.own_faults import HOST_LAG

DOCS = Path(__file__).resolve().parents[2] / "docs"
PROBES = (DOCS / "dynamodb/probes.md").read_text(encoding="utf-8").partition("## Why a probe failed")[0]
TEXT = (DOCS / "reference/canary.md").read_text(encoding="utf-8") + PROBES
EXAMPLES = re.findall(r"```yaml\n(.*?)```", TEXT, re.DOTALL)


@pytest.mark.parametrize("example", EXAMPLES)
def test_every_example_loads_as_a_configuration(example: str) -> None:
    documented = set(re.findall(r"^  ([a-z_]+):", example, re.MULTILINE))
    assert documented <= set(parse(example, "docs/reference/canary.md").canary.model_fields_set)


def test_every_kind_of_check_has_an_example() -> None:
    """http, tcp, tls, dns and python."""
    kinds = {check.kind for example in EXAMPLES for check in parse(example, "docs/reference/canary.md").canary.checks}
    assert kinds == {"http", "tcp", "tls", "dns", "python"}


def test_every_reason_it_names_exists() -> None:
    """Words of the outcome table, or of the host's health."""
    sick = SelfCheckResult(
        loopback=EchoResult.SILENT,
        own_zone=EchoResult.SILENT,
        other_zones={"b": EchoResult.SILENT, "c": EchoResult.SILENT},
        lag_ms=1e9,
        clock_offset_ms=1e9,
        fd_ratio=1.0,
    )
    named = set(re.findall(r"`([a-z]+_[a-z_]+)`", TEXT))
    fields = set(re.findall(r"^ +-? ?([a-z_]+):", TEXT, re.MULTILINE)) | set(CanaryConfig.model_fields)
    known = {*OUTCOMES, NO_UPLINK, HOST_LAG} | set(failed_checks(sick)) | fields | set(HttpCheck.model_fields)
    others = {"strong_read", "eventual_read", "ca_file", "server_name"}
    assert {word for word in named if not word.startswith(("canary_", "fivenines_"))} - known <= others


def test_every_metric_is_documented() -> None:
    registry = CollectorRegistry()
    Metrics(registry)
    names = {f"{one.name}_total" if one.type == "counter" else one.name for one in registry.collect()}
    names.discard("fivenines_config_last_reload_successful")  # process-wide, if an earlier test has run a component
    assert {name for name in names if f"| `{name}` |" not in TEXT} == set()
