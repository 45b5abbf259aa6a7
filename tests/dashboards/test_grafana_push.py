"""Pushing the dashboards, against a fake of Grafana's HTTP API."""

import asyncio
from pathlib import Path

import pytest

from dashboards import grafana as pusher
from dashboards.config import GrafanaConfig
from tests.dashboards.fake_grafana import TOKEN, FakeGrafana, grafana


def config(fake: FakeGrafana, directory: Path, token: str = TOKEN) -> GrafanaConfig:
    """The configuration that reaches the fake."""
    (directory / "token").write_text(f"{token}\n")
    return GrafanaConfig(url=fake.url, token_file=directory / "token", folder="On call: fivenines")


async def push(settings: GrafanaConfig) -> list[str]:
    """Off the loop that serves the fake."""
    return await asyncio.to_thread(pusher.push, settings)


@pytest.mark.parametrize("role", ["Editor", "Admin"])
async def test_a_push_creates_folder_and_dashboard(tmp_path: Path, role: str) -> None:
    """The dashboard stands in its folder, and the line says where to look."""
    async with grafana() as fake:
        fake.role = role
        lines = await push(config(fake, tmp_path))
        assert f"Region now: created, {fake.url}d/fivenines-region-now" in lines
        assert len(lines) == len(fake.dashboards) == 7
        assert list(fake.folders.values()) == ["On call: fivenines"]
        assert fake.dashboards["fivenines-region-now"]["meta"]["folderUid"] in fake.folders


async def test_a_second_push_changes_nothing(tmp_path: Path) -> None:
    """No new version when nothing changed; a change by hand is put right."""
    async with grafana() as fake:
        settings = config(fake, tmp_path)
        await push(settings)
        assert "unchanged" in (await push(settings))[0]
        assert (fake.writes, len(fake.folders)) == (7, 1)
        fake.dashboards["fivenines-region-now"]["dashboard"]["title"] = "Changed by hand"
        assert [line.split(":")[0] for line in await push(settings) if "updated" in line] == ["Region now"]
        assert fake.dashboards["fivenines-region-now"]["dashboard"]["title"] == "Region now"


@pytest.mark.slow
async def test_a_folder_keeps_its_dashboards_under_another_title(tmp_path: Path) -> None:
    """Somebody renames it; the next push finds it by its uid, and one made by hand by its title."""
    async with grafana() as fake:
        settings = config(fake, tmp_path)
        await push(settings)
        (uid,) = fake.folders
        fake.folders[uid] = "Availability"
        assert "unchanged" in (await push(settings))[0]
        fake.folders = {"by-hand": "On call: fivenines"}
        await push(settings)
        assert fake.dashboards["fivenines-region-now"]["meta"]["folderUid"] == "by-hand"


async def test_a_wrong_token_names_the_file_to_fix(tmp_path: Path) -> None:
    """And the token itself is in no message."""
    async with grafana() as fake:
        with pytest.raises(pusher.GrafanaRefused, match=r"grafana\.token_file") as refusal:
            await push(config(fake, tmp_path, token="glsa_wrong"))
        assert "glsa_wrong" not in str(refusal.value)


@pytest.mark.parametrize(
    ("status", "kind"), [(403, pusher.GrafanaRefused), (400, pusher.GrafanaRefused), (412, pusher.GrafanaRefused), (503, pusher.GrafanaUnreachable)]
)  # fmt: skip
async def test_a_rejection_and_an_outage_are_different_errors(
    tmp_path: Path, status: int, kind: type[Exception]
) -> None:
    async with grafana() as fake:
        fake.fail = status
        with pytest.raises(kind):
            await push(config(fake, tmp_path))


async def test_a_push_to_a_hanging_grafana_times_out(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pusher, "TIMEOUT_SECONDS", 0.2)
    async with grafana() as fake:
        fake.hang = True
        with pytest.raises(pusher.GrafanaUnreachable, match="cannot be reached"):
            await push(config(fake, tmp_path))


@pytest.mark.parametrize("url", ["http://127.0.0.1:1", "ftp://127.0.0.1", "127.0.0.1:3000"])
def test_a_wrong_address_is_reported(url: str) -> None:
    """Nothing listens, or it is no address at all."""
    with pytest.raises(pusher.GrafanaError, match=r"grafana\.url"):
        pusher.push(GrafanaConfig(url=url))


@pytest.mark.parametrize("text", [None, "", " \n"])
def test_an_unreadable_or_empty_token_is_reported_before_any_request(tmp_path: Path, text: str | None) -> None:
    path = tmp_path / "token"
    if text is not None:
        path.write_text(text)
    with pytest.raises(pusher.TokenMissing, match=r"grafana\.token_file"):
        pusher.push(GrafanaConfig(token_file=path))
