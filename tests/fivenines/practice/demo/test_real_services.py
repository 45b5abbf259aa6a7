"""The demo's operator ends with the first real service."""

from types import SimpleNamespace

import pytest

from cluster.config.topology import build
from fivenines.config import load, parse
from fivenines.embedded.reloading import Reloader
from fivenines.embedded.resolved import RESOLVED, save
from fivenines.practice.demo.real_services import has_real_service
from fivenines.practice.demo.stack_reload import _SupervisedComponents

TARGET = "{name: own, zone: az1, role: router, url: 'http://own.example/metrics'}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "is_real"),
    [
        ("notify: {webhook: 'https://hook.example/'}", False),
        ("traffic: {requests_per_second: 0}", False),
        ("canary: {checks: [{kind: http, name: own, url: 'http://own.example/'}]}", True),
        ("canary: {checks: [{kind: http, name: own, service: demo-shop, url: 'http://own.example/'}]}", True),
        ("canary: {endpoints: [{name: own, host: own.example}]}", True),
        ("cfa: {jobs: {own: {every_seconds: 3600, token_file: token}}}", True),
        (f"collector: {{scrape: [{TARGET}]}}", True),
        (f"collector: {{service_counters: [{{service: own, total: n, bad: 'a=\"b\"', targets: [{TARGET}]}}]}}", True),
        ("collector: {customers: {service_hosts: {own: [own.example]}}}", True),
    ],
)
def test_a_real_service_of_any_kind_restarts_the_console_without_the_operator(tmp_path, text, is_real):
    before, after = (parse(f"state_dir: {tmp_path}\n{each}", "f.yaml") for each in ("", text))
    runner = _SupervisedComponents([SimpleNamespace(config=before, topology=build(before.cluster, single=False))])
    resolved = runner.resolve(after)
    change = Reloader(before, None)._find_change(runner, after, runner.resolve(before), resolved)
    assert ("console" in change.sections) == is_real
    save(tmp_path, after, resolved)
    assert has_real_service(load(tmp_path / RESOLVED)) == is_real
