"""``fivenines … run`` starts one component from the given file."""

from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.commands.running.foreground import make_reloader
from fivenines.commands.shared.options import load_effective_config
from fivenines.config import Config
from fivenines.embedded.resolved import save
from fivenines_core.model.release import __version__


def test_a_component_uses_the_named_file_rather_than_a_stacks_resolved_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The resolved configuration in the same folder is used only when no file is named."""
    served: list[int] = []
    monkeypatch.setattr(
        "fivenines.commands.running.components.serve",
        lambda _kind, reloader, *_place: served.append(reloader.config.collector.port),
    )
    monkeypatch.chdir(tmp_path)
    (tmp_path / ".fivenines").mkdir()
    stack = Config.model_validate({"collector": {"port": 18098}})
    save(tmp_path / ".fivenines", Config(), stack)
    (tmp_path / "mine.yaml").write_text("collector: {port: 18099}\n", encoding="utf-8")
    for more in (["--config", "mine.yaml"], []):
        done = CliRunner().invoke(app, ["collector", "run", *more])
        assert done.exit_code == 0, done.output
    assert served == [18099, stack.collector.port]


def test_the_settings_of_an_earlier_stack_never_replace_those_of_the_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """What a stack filled in is used for the file that it was started by, named or found, and for no other."""
    monkeypatch.chdir(tmp_path)
    state = tmp_path / ".fivenines"
    state.mkdir()
    token = state / "secrets" / "operator_token"
    given = Config.model_validate({"cfa": {"false_pages_per_year": 4}})
    filled = {"state_dir": state, "cfa": {"false_pages_per_year": 4, "operator_token_file": token}}
    save(state, given, Config.model_validate(filled))
    mine = tmp_path / "fivenines.yaml"
    for text, expected in (
        ("cfa: {false_pages_per_year: 4}\n", (4, token)),
        ("cfa: {false_pages_per_year: 4, port: 9082}\n", (4, None)),
        ("cfa: {false_pages_per_year: 12}\n", (12, None)),
        ("cfa: {}\n", (1, None)),
    ):
        mine.write_text(text, encoding="utf-8")
        for path in (mine, None):
            settings = load_effective_config(path).cfa
            assert (settings.false_pages_per_year, settings.operator_token_file) == expected, text


def test_every_start_warns_of_a_malformed_setting(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("fivenines.commands.running.components.serve", lambda *_: None)
    file = tmp_path / "mine.yaml"
    file.write_text("cfa: {console_url: 'localhost:8080'}\n", encoding="utf-8")
    warning = "mine.yaml:1: cfa.console_url: write an address such as"
    make_reloader(file, tmp_path / "state")
    assert warning in capsys.readouterr().err
    assert warning in CliRunner().invoke(app, ["cfa", "run", "--config", str(file)]).stderr


def test_the_version_is_printed() -> None:
    """``--version`` needs no command."""
    done = CliRunner().invoke(app, ["--version"])
    assert (done.exit_code, done.output) == (0, f"fivenines {__version__}\n")


def test_credentials_that_do_not_exist_yet_are_not_exported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """``eval`` gets nothing, and the exit status says so."""
    monkeypatch.chdir(tmp_path)
    done = CliRunner().invoke(app, ["endpoints", "--env"])
    assert (done.exit_code, done.stdout) == (2, "")


@pytest.mark.slow
def test_a_missing_file_is_named_with_its_setting(tmp_path: Path) -> None:
    """A canary without its token says which setting names it."""
    file = tmp_path / "mine.yaml"
    file.write_text(
        "canary: {collector_token_file: nowhere, checks: [{name: it, kind: tcp, host: 127.0.0.1, port: 9}]}\n",
        encoding="utf-8",
    )
    done = CliRunner().invoke(app, ["canary", "run", "--zone", "az1", "--config", str(file)])
    assert done.exit_code == 2
    assert "canary.collector_token_file: " in done.stderr
    assert "nowhere not found" in done.stderr
