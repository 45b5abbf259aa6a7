"""`up` fills in the tokens for signing in; components that run alone say which they lack."""

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.config import parse
from fivenines.embedded.sign_in import missing_tokens, open_console_warnings
from fivenines.embedded.wiring import resolve_monitoring

PRIVATE = "console: {private: true, login: {user_header: X-User, trusted_proxies: [127.0.0.1]}}\n"


@pytest.mark.parametrize(("own", "name"), [("", "read_token"), ("cfa: {read_token_file: mine}", "mine")])
def test_up_fills_in_every_token(tmp_path, own, name) -> None:
    config = resolve_monitoring(parse(PRIVATE + own, "f"), tmp_path)
    assert config.cfa.read_token_file.name == config.console.cfa_token_file.name == name
    assert config.console.login.token_file == config.cfa.operator_token_file
    assert not list(missing_tokens(config, ("cfa", "console")))


@pytest.mark.parametrize(
    ("command", "key"),
    [("cfa run", "cfa.read_token_file"), ("console run", "login.token_file"), ("config check", "cfa_token_file")],
)
def test_separate_components_name_what_is_missing(tmp_path, monkeypatch, command, key) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("fivenines.commands.running.components.serve", lambda *_: pytest.fail("started"))
    (tmp_path / "fivenines.yaml").write_text(PRIVATE + "cfa: {collector: 'http://127.0.0.1:1'}")
    assert key in CliRunner().invoke(app, command.split()).output


def test_only_a_console_that_others_can_read_is_a_warning() -> None:
    settings = ("host: 0.0.0.0", "", "host: 0.0.0.0, private: true", "host: 0.0.0.0, read_token_file: t")
    warned = [any(open_console_warnings(parse(f"console: {{{each}}}", "f"))) for each in settings]
    assert warned == [True, False, False, False]
