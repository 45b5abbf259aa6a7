"""A software version from a deployer or a service reaches the statistics."""

import json
import os
import subprocess
import sys

import pytest

from canary.client.path import PathMap
from cfa.statistics.cube import path_of
from collector.scrape.parts import ServiceParts
from collector.scrape.prometheus_reader import PrometheusReader
from collector.scrape.service_reader import ServiceReader
from fivenines.config import ConfigError, parse
from fivenines_core.wire.series import Series
from fivenines_core.wire.versions import HEADER_VERSION_PREFIX, VERSIONS_MAX


def test_checks_read_the_header_that_their_service_names_and_keep_few_versions() -> None:
    text = "services: {shop: {version_header: X-Build, checks: ['http://127.0.0.1/', 'tcp://127.0.0.1:1']}}"
    paths = PathMap(parse(text, "file").canary)

    def version(reported: str, at: float = 0) -> str | None:
        version = paths.path_of_check(
            "shop", None, {"x-build": reported.encode().decode("latin-1")}, at
        ).software_version
        return version and version.removeprefix(HEADER_VERSION_PREFIX)

    assert [version(one) for one in (" 1.10-β ", "a\x1b[2J", "")] == ["1.10-β", "a?[2J", None]
    assert sum(version(str(number)) is not None for number in range(100)) == VERSIONS_MAX - 2
    assert version("next", 1800) == "next"
    with pytest.raises(ConfigError, match="name alone"):
        parse(text.replace("X-Build", "'X-Build: 1'"), "file")


def counted(settings: str, *pages: str) -> dict[str | None, int]:
    """What the last page adds, by version."""
    text = f"services: {{shop: {{counters: {{total: r_total, bad: 'code=\"500\"', {settings}}}}}}}"
    (counters,) = parse(text, "file").collector.service_counters
    kind = PrometheusReader if counters.source == "prometheus" else ServiceReader
    server = kind(counters, counters.targets[0], ServiceParts(counters))
    for at, page in enumerate(pages):
        reported = server.read(page, at)
        reported.commit()
    return {one.series.software_version: sum(one.total().counts.values()) for one in reported.by_part}


def test_counters_take_the_version_from_build_info_or_from_their_own_label() -> None:
    pages = [f'r_total{{code="200",rev="own"}} {n}\nb{{version="1"}} 0\nb{{version="2",rev="abc"}} 1\n' for n in (1, 4)]
    assert counted("scrape: 127.0.0.1, build_info: b", *pages) == {"2": 3}
    assert counted("scrape: 127.0.0.1, build_info: b, version_label: rev", *pages) == {"abc": 3}
    assert counted("scrape: 127.0.0.1, version_label: rev", *pages) == {"own": 3}
    assert counted("scrape: 127.0.0.1, build_info: missing", *pages) == {None: 3}


def test_each_instance_behind_prometheus_has_the_version_of_its_last_scrape() -> None:
    def answer(at: int) -> str:
        series = [
            ({"__name__": "r_total", "instance": "a", "code": "200"}, at, at),
            ({"__name__": "r_total", "instance": "b", "code": "200"}, at, 2 * at),
            ({"__name__": "b", "instance": "a", "version": "1"}, at, 1),
            ({"__name__": "b", "instance": "b", "version": "2"}, at, 1),
            ({"__name__": "b", "instance": "b", "version": "1"}, 1, 1),
        ]
        result = [{"metric": metric, "values": [[when, str(value)]]} for metric, when, value in series]
        return json.dumps({"status": "success", "data": {"result": result}})

    assert counted("prometheus: 127.0.0.1, build_info: b", answer(10), answer(20)) == {"1": 10, "2": 20}


@pytest.mark.slow
def test_a_build_label_cannot_break_a_header() -> None:
    command = [sys.executable, "-c", "from cluster.contract.build import build_version; print(build_version())"]
    reported = subprocess.check_output(command, env=os.environ | {"FIVENINES_VERSION": " build 7\r\nx: y\n"}, text=True)
    assert reported == "build 7??x: y\n"


@pytest.mark.parametrize(("setting", "named"), [("", True), ("version_header: X-Build,", False)])
def test_pages_can_name_the_version_of_a_check_only_by_the_standard_header(setting, named) -> None:
    paths = PathMap(parse(f"services: {{shop: {{{setting} checks: ['http://127.0.0.1/']}}}}", "file").canary)
    version = paths.path_of_check("shop", None, {"x-fivenines-version": "7", "x-build": "8"}, 0).software_version
    series = Series(source="canary", host="a", zone="z", operation="check", resource="shop", software_version=version)
    assert path_of(series).version == ("7" if named else None)
