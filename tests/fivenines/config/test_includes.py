"""``include`` and ``x-`` keys."""

from pathlib import Path

import pytest

from cfa.state import file as state_file
from fivenines.config import ConfigError, load
from fivenines.embedded.config_files import SECTIONS, destination_problems, find_problems
from fivenines.embedded.reload_socket import ReloadRequest
from fivenines.embedded.reloading import Reloader
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import InternalProblemKind
from tests.fivenines.recording_runner import RecordingRunner


@pytest.fixture
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def write(main, **others):
        for name, text in {"main": main, **others}.items():
            path = Path("etc", f"{name.replace('_', '/')}.yaml")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        return load(Path("etc/main.yaml"))

    return write


def test_files_are_merged_in_order_relative_to_the_including_file(files):
    config = files(
        "include: [d/*.yaml, '*.yaml']\nservices: {home: 'https://home.example'}\nnotify: {webhook: 'http://a/'}",
        d_b="services: {blog: {url: 'https://blog.example', needs: api}}\ninclude: ../shared.yaml",
        d_a="services: {api: 'https://api.example'}\nnotify: [{webhook: 'http://b/'}]",
        d_empty="# nothing yet",
        shared="defaults: {every: 7s}",
    )
    assert [(check.name, check.cadence_seconds) for check in config.canary.checks] == [
        ("home", 7),
        ("api", 7),
        ("blog", 7),
    ]
    assert [destination.url for destination in config.cfa.destinations] == ["http://a/", "http://b/"]


@pytest.mark.parametrize(
    ("other", "expected"),
    [
        ("\nservices:\n  shop: https://b.example", "b.yaml:3: the service shop is already defined at etc/main.yaml:2"),
        ("defaults:\n  every: 2s", "b.yaml:2: defaults.every is already defined at etc/main.yaml:3"),
        ("defaults:\n  within: soon", "b.yaml:2: defaults.within: 'soon' is not a duration"),
        ("services:\n  blog:\n    url: https://b.example\n    needs: db", "b.yaml:4: services.blog.needs: there is no"),
        ("services:\n  blog: https://${NOT_SET}/", "b.yaml:2: services.blog: the variable NOT_SET"),
        ("servces: {}", "b.yaml:1: servces: no such key"),
        ("\ninclude: main.yaml", "b.yaml:2: include: main.yaml includes b.yaml includes main.yaml, which is a cycle"),
        ("include: gone.yaml", "b.yaml:1: include: etc/gone.yaml cannot be read"),
        ("include: .", "b.yaml:1: include: etc is a folder"),
        ("a: [", "b.yaml:"),
    ],
)
def test_errors_name_the_included_file(files, other, expected):
    with pytest.raises(ConfigError) as caught:
        files("include: b.yaml\nservices: {shop: 'https://a.example'}\ndefaults: {every: 1s}", b=other)
    assert str(caught.value).startswith(f"etc/{expected}")


def test_a_missing_secret_is_named_in_its_file(files):
    config = files("include: b.yaml", b="services:\n  shop:\n    url: https://a.example\n    token_file: gone")
    assert [problem[:40] for problem in find_problems(config, SECTIONS)] == ["etc/b.yaml:4: services.shop.token_file: "]


def test_a_pattern_in_a_missing_folder_is_warned_of(files):
    assert files("include: typo.d/*.yaml").origin.warnings == (
        "etc/main.yaml:1: include: there is no folder etc/typo.d",
    )


def test_extension_keys_hold_anchors(files):
    config = files(
        "x-api: &api {every: 9s, headers: {X-A: b}}\nx-unused: ${NOT_SET}\n"
        "services: {x-ray: [{<<: *api, get: 'https://a.example'}]}"
    )
    assert [(check.name, check.cadence_seconds, check.headers) for check in config.canary.checks] == [
        ("x-ray", 9, {"X-A": "b"})
    ]


async def test_a_reload_sees_changed_and_new_files(files):
    reloader = Reloader(files("include: d/*.yaml", d_a="services: {a: 'tcp://a:1'}"), Path("etc/main.yaml"))
    files("include: d/*.yaml", d_a="services: {a: 'tcp://a:2'}", d_b="services: {b: {url: 'tcp://b:1', within: 500}}")
    runner = RecordingRunner({"canary"})
    outcome = await reloader._handle_request(runner, ReloadRequest())
    assert [check.target for check in runner.updated["canary"].canary.checks] == ["a:2", "b:1"]
    assert "warning: etc/d/b.yaml:1: services.b.within" in str(outcome)


@pytest.mark.slow
async def test_a_reload_refuses_a_check_that_cannot_run(files):
    reloader = Reloader(files("include: d/*.yaml", d_a="services: {a: 'tcp://a:1'}"), Path("etc/main.yaml"))
    files("include: d/*.yaml", d_b="services:\n  b: {kind: python, probe: nowhere}")
    outcome = await reloader._handle_request(RecordingRunner({"canary"}), ReloadRequest())
    assert outcome.problems[0].startswith("etc/d/b.yaml:2: services.b: ")


async def test_a_reload_does_not_restart_an_engine_that_works_from_memory(files):
    reloader = Reloader(files("include: d/*.yaml", d_a="services: {a: 'tcp://a:1'}"), Path("etc/main.yaml"))
    files("include: d/*.yaml", d_b="services: {b: 'tcp://b:1'}")
    runner = RecordingRunner({"cfa"})
    INTERNAL_PROBLEMS.report(InternalProblemKind.CANNOT_STORE, state_file.COMPONENT, "the disk is full")
    outcome = await reloader._handle_request(runner, ReloadRequest())
    assert ("the disk is full" in outcome.problems[0], runner.started) == (True, {})
    INTERNAL_PROBLEMS.clear(InternalProblemKind.CANNOT_STORE, state_file.COMPONENT)
    assert (await reloader._handle_request(runner, ReloadRequest())).restarted


def test_a_pattern_that_misses_all_files_of_its_folder_is_a_warning(files):
    (warning,) = files("include: d/*.yml", d_a="services: {api: 'https://api.example'}").origin.warnings
    assert "d/*.yml matches no file, not even d/a.yaml" in warning


async def test_a_destination_that_was_unusable_at_the_start_blocks_no_reload(files):
    reloader = Reloader(files("notify: {slack: gone}\nservices: {a: 'tcp://a:1'}"), Path("etc/main.yaml"))
    reloader.known_problems = destination_problems(reloader.config)
    for name, is_applied in (("also-gone", False), ("gone", True)):
        files(f"services: {{b: 'tcp://b:1'}}\nnotify: [{{slack: {name}}}]")
        await reloader._handle_request(RecordingRunner({"canary", "cfa"}), ReloadRequest())
        assert ("b" in reloader.config.services) is is_applied
