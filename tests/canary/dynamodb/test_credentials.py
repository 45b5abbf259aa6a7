"""Credentials are found as AWS SDKs find them, and reloaded when they change."""

import datetime as dt
import json
import threading
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from canary.config import CanaryConfig
from canary.config.tables import tables
from canary.dynamodb.credentials import AccessKey, NoCredentials, SdkCredentials
from canary.dynamodb.store import signer_of


class Issuer:
    """A local stand-in for a container agent, the instance metadata service and STS. Each response has a new token."""

    def __init__(self) -> None:
        self.issued = 0
        self.requests: list[tuple[str, str, dict[str, str]]] = []
        issuer = self

        class Handler(BaseHTTPRequestHandler):
            def _answer(self) -> None:
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                headers = {name.lower(): value for name, value in self.headers.items()}
                issuer.requests.append((self.command, self.path.partition("?")[0], headers))
                body = issuer.answer(self.path).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            do_GET = do_PUT = do_POST = _answer  # noqa: N815 - http.server's names

            def log_message(self, format: str, *args: object) -> None:  # noqa: A002
                """Say nothing."""

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}"

    def answer(self, path: str) -> str:
        """By the paths of the three services."""
        if path == "/latest/api/token":
            return "session"
        if path == "/latest/meta-data/iam/security-credentials/":
            return "role"
        self.issued += 1
        ends = (dt.datetime.now(dt.UTC) + dt.timedelta(minutes=5)).strftime("%Y-%m-%dT%H:%M:%SZ")
        key = {"AccessKeyId": "AKID", "SecretAccessKey": "secret", "Expiration": ends}
        if path == "/":  # STS
            fields = "".join(f"<{name}>{value}</{name}>" for name, value in key.items())
            fields += f"<SessionToken>token-{self.issued}</SessionToken>"
            name = "AssumeRoleWithWebIdentity"
            return f"<{name}Response><{name}Result><Credentials>{fields}</Credentials></{name}Result></{name}Response>"
        return json.dumps(key | {"Token": f"token-{self.issued}", "Code": "Success", "Type": "AWS-HMAC"})


@pytest.fixture
def issuer() -> Iterator[Issuer]:
    served = Issuer()
    thread = threading.Thread(target=served.server.serve_forever)
    thread.start()
    yield served
    served.server.shutdown()
    thread.join()
    served.server.server_close()


@pytest.fixture(autouse=True)
def bare(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Nothing of this machine: no variable, no file, no metadata service."""
    import os

    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(tmp_path / "credentials"))
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.setenv("AWS_REGION", "eu-west-1")
    monkeypatch.setenv("AWS_DEFAULT_REGION", "eu-west-1")


def test_credentials_come_from_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    """With the token of a temporary key."""
    for name, value in {"ACCESS_KEY_ID": "AKID", "SECRET_ACCESS_KEY": "secret", "SESSION_TOKEN": "token"}.items():
        monkeypatch.setenv(f"AWS_{name}", value)
    assert SdkCredentials(None).find() == AccessKey("AKID", "secret", "token")


def test_a_profile_that_is_renewed_externally_is_read_again(tmp_path: Path) -> None:
    found = SdkCredentials("watch")
    for token in ("first", "second"):
        lines = (
            "[watch]",
            "aws_access_key_id = AKID",
            "aws_secret_access_key = secret",
            f"aws_session_token = {token}",
        )
        (tmp_path / "credentials").write_text("\n".join(lines))
        assert found.find() == AccessKey("AKID", "secret", token)


def _container(env: Callable[[str, str], None], url: str, folder: Path) -> None:
    (folder / "token").write_text("pod")
    env("AWS_CONTAINER_CREDENTIALS_FULL_URI", f"{url}/v1/credentials")
    env("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", str(folder / "token"))


def _instance(env: Callable[[str, str], None], url: str, _folder: Path) -> None:
    env("AWS_EC2_METADATA_SERVICE_ENDPOINT", url)
    env("AWS_EC2_METADATA_DISABLED", "false")


def _web_identity(env: Callable[[str, str], None], url: str, folder: Path) -> None:
    (folder / "jwt").write_text("header.claims.signature")
    env("AWS_ENDPOINT_URL_STS", url)
    env("AWS_WEB_IDENTITY_TOKEN_FILE", str(folder / "jwt"))
    env("AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/canary")


@pytest.mark.parametrize("role", [_container, _instance, _web_identity])
def test_a_roles_key_is_renewed_five_minutes_before_it_expires(
    monkeypatch: pytest.MonkeyPatch, issuer: Issuer, tmp_path: Path, role: Callable[..., None]
) -> None:
    role(monkeypatch.setenv, issuer.url, tmp_path)
    found = SdkCredentials(None)
    tokens = [found.find().token for _ in range(2)]
    assert len(set(tokens)) == 2
    assert all(token and token.startswith("token-") for token in tokens)


def test_instance_metadata_is_read_with_a_session_token(monkeypatch: pytest.MonkeyPatch, issuer: Issuer) -> None:
    """IMDSv2: first a token by PUT, then everything with it."""
    _instance(monkeypatch.setenv, issuer.url, Path())
    key = SdkCredentials(None).find()
    assert key == AccessKey("AKID", "secret", f"token-{issuer.issued}")  # so short-lived a key is renewed at once
    assert issuer.requests[0][:2] == ("PUT", "/latest/api/token")
    assert all(
        headers["x-aws-ec2-metadata-token"] == "session" for method, _, headers in issuer.requests if method == "GET"
    )


@pytest.mark.parametrize(("profile", "why"), [(None, "none in the environment"), ("gone", "gone")])
def test_missing_credentials_are_explained(profile: str | None, why: str) -> None:
    """Nothing anywhere; a profile that is not there."""
    with pytest.raises(NoCredentials, match=why):
        SdkCredentials(profile).find()


def test_a_store_without_a_configured_key_uses_the_environments(monkeypatch: pytest.MonkeyPatch) -> None:
    """The session token is included. A configured key wins."""
    for name, value in {"ACCESS_KEY_ID": "ASIA1", "SECRET_ACCESS_KEY": "s", "SESSION_TOKEN": "t"}.items():
        monkeypatch.setenv(f"AWS_{name}", value)
    tokens = []
    for own in ({}, {"access_key_id": "canary"}):
        config = CanaryConfig.model_validate(
            {"endpoints": [{"name": "main", "host": "db.example", "port": 8000}], **own}
        )
        signer, _ = signer_of(tables(config)[0])
        tokens.append(signer.token)
    assert tokens == ["t", None]
