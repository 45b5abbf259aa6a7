"""``config check`` reads the secrets and certificates that a file names, as the parts do."""

import json
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from typer.testing import CliRunner

from canary.client.response import Response
from canary.kinds.http import HttpCheck
from canary.patterns.match import search_here
from canary.web.expectations import Mismatch, verify_response
from canary.web.logins import secret_headers
from cluster.api.certificates import ensure
from cluster.config import ClusterConfig
from cluster.config.topology import build
from fivenines.cli import app
from fivenines.config import parse
from fivenines_core.io.secret_file import read_token


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def checked(text: str, *options: str) -> tuple[int, str]:
    """Exit status and output for a file with this text."""
    Path("fivenines.yml").write_text(text, encoding="utf-8")
    done = CliRunner().invoke(app, ["config", "check", *options])
    return done.exit_code, done.stdout or done.stderr


def test_it_says_which_file_it_checked() -> None:
    assert "No fivenines.yaml" in CliRunner().invoke(app, ["config", "check"]).output
    assert checked("cfa: {port: 1}") == (0, "Configuration valid: fivenines.yml\n")
    assert "changes none of the defaults" in checked("")[1]
    output = json.loads(checked("cfa: {port: 0}", "--json")[1])
    assert (output["valid"], output["file"]) == (False, "fivenines.yml")
    assert output["problems"] == ["fivenines.yml:1: cfa.port: write at least 1, not 0"]


def test_a_machine_needs_only_the_secrets_of_its_own_parts() -> None:
    text = "services: {a: http://a/}\nnotify:\n  - pagerduty: ./gone\n"
    assert checked(text)[1].startswith("fivenines.yml:3: notify.0.pagerduty: gone cannot be read")
    assert [checked(text, "--files-of", one)[0] for one in ("none", "canary", "cfa", "cfo")] == [0, 0, 2, 2]


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("canary: {collectors: ['a:8081']}", "canary.collectors.0: write an address"),
        ("notify: {webhook: 'http://a:80800/'}", "notify.webhook: write an address"),
        ("collector: {host: 'a:8081'}", "collector.host: write a host's name"),
        ("cfa: {table_groups: '(a'}", "cfa.table_groups: not a regular expression"),
        ("notify: {slack: {url_file: 'https://a/b'}}", "notify.slack.url_file: this is an address"),
        ("services: {a: [{url: http://a/, token_file: t, headers: {authorization: x}}]}", "is set twice"),
    ],
)
def test_what_would_fail_later_is_named(text: str, words: str) -> None:
    status, output = checked(text)
    assert status == 2
    assert words in output


@pytest.mark.slow
def test_each_mistake_with_a_certificate_has_its_remedy(tmp_path: Path) -> None:
    cluster = ClusterConfig(certificates_dir=tmp_path / "made")
    made = ensure(cluster, build(cluster, single=True))
    own, key = made.chain("standard").read_bytes(), made.key("standard").read_bytes()
    der = x509.load_pem_x509_certificate(own).public_bytes(serialization.Encoding.DER)
    locked = serialization.load_pem_private_key(key, None).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.BestAvailableEncryption(b"x")
    )
    for first, second, words in (
        (own, key, "valid"),
        (made.authority.read_bytes() + own, key, ":2: collector.tls_certificate_file: c does not begin with"),
        (key, own, "c holds no certificate; are certificate and key swapped?"),
        (der, key, "c is binary; convert it"),
        (own[:200], key, "c is damaged"),
        (own.decode().encode("utf-16"), key, "c is UTF-16"),
        (own, b"", ":3: collector.tls_key_file: k holds no private key"),
        (own, locked, "k has a passphrase"),
    ):
        Path("c").write_bytes(first)
        Path("k").write_bytes(second)
        assert words in checked("collector:\n  tls_certificate_file: c\n  tls_key_file: k\n")[1]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
def test_a_token_is_the_same_however_it_was_saved(encoding: str, tmp_path: Path) -> None:
    Path("token").write_bytes("Tür \r\n".encode(encoding))
    assert read_token(tmp_path / "token") == "Tür"


def test_a_check_takes_its_login_from_files_and_follows_them(tmp_path: Path) -> None:
    """A second line never becomes a header: the value before it holds."""
    file = tmp_path / "secret"
    file.write_text("open sesame\n")
    basic = HttpCheck(kind="http", name="a", url="http://a/", username="Aladdin", password_file=file)
    assert secret_headers(basic) == {"Authorization": "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ=="}
    check = HttpCheck(kind="http", name="a", url="http://a/", token_file=file, header_files={"X-Key": file})
    for written, sent in (("one", "one"), ("second\n", "second"), ("a\nB: c", "second")):
        file.write_text(written)
        assert secret_headers(check) == {"X-Key": sent, "Authorization": f"Bearer {sent}"}


@pytest.mark.parametrize(
    ("content_type", "body"),
    [
        ("text/html; charset=ISO-8859-1", "für 5 €".encode("cp1252")),
        ("text/html; charset=ISO-8859-1", "für 5 €".encode()),
        ("text/html", '<meta charset="iso-8859-15">für 5 €'.encode("iso-8859-15")),
        ("text/plain", "für 5 €".encode("utf-16")),
        ("text/plain; charset=zlib", "für 5 €".encode() + b"\xff"),
    ],
)
async def test_an_expected_text_is_found_in_the_pages_own_encoding(content_type: str, body: bytes) -> None:
    check = HttpCheck(kind="http", name="a", url="http://a/", expect_body=("für 5 €",))
    await verify_response(check, check.url, Response(200, {"content-type": content_type}, body=body), {}, search_here)
    with pytest.raises(Mismatch):
        await verify_response(
            check,
            check.url,
            Response(200, {"content-type": content_type}, body=body.replace(b"f", b"t")),
            {},
            search_here,
        )


def test_recipients_may_stand_in_one_line() -> None:
    smtp = parse("notify: {mail: 'a@x.org,b@x.org; c@x.org;'}", "a").cfa.destinations[0].smtp
    assert smtp is not None
    assert (smtp.sender, smtp.recipients) == ("fivenines@x.org", ("a@x.org", "b@x.org", "c@x.org"))
