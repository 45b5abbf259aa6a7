"""``up --auto-reload`` on real files, in virtual time."""

import errno
import socket
from functools import partial

import pytest

from fivenines.config import load
from fivenines.embedded import reloading
from fivenines.embedded.auto_reload import AutoReload
from fivenines.embedded.reload_socket import ReloadRequest
from fivenines.embedded.reloading import Reloader
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import InternalProblemKind
from tests.fivenines.recording_runner import RecordingRunner

SHOP = "services:\n  shop: tcp://shop:1\n"
BLOG = "  blog: tcp://blog:1\n"


class Centre:
    """A reloader that follows ``path``. ``output`` has its output, and ``loads`` counts its attempts."""

    def __init__(self, path, monkeypatch):
        self.now, self.output, self.loads = 0.0, [], 0
        self.auto, self.runner = AutoReload(path), RecordingRunner({"canary", "cfa"})
        self.reloader = Reloader(load(path), path, say=self.output.append, auto=self.auto)
        self.after_load = lambda: None
        load_file = self.reloader._load_file

        def counted():
            self.loads += 1
            config = load_file()
            self.after_load()
            return config

        monkeypatch.setattr(self.reloader, "_load_file", counted)
        monkeypatch.setattr(reloading, "monotonic", lambda: self.now)

    async def wait(self, seconds):
        """Poll once for each virtual second."""
        for _ in range(seconds):
            self.now += 1
            await self.auto.poll(partial(self.reloader._reload_changed_file, self.runner, self.auto), self.now)

    @property
    def services(self):
        """The services in effect."""
        return list(self.reloader.config.services)


def ticket():
    reports = (report for report in INTERNAL_PROBLEMS.reports() if report.kind is InternalProblemKind.RELOAD_REJECTED)
    return next((report.detail for report in reports if not report.is_over), None)


@pytest.fixture
def file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (path := tmp_path.joinpath("fivenines.yaml").relative_to(tmp_path)).write_text(SHOP)
    return path


@pytest.fixture
def start(monkeypatch):
    async def started(path):
        centre = Centre(path, monkeypatch)
        await centre.wait(3)
        return centre

    return started


async def test_a_change_is_applied_once_when_it_has_stopped(file, start):
    centre = await start(file)
    for number in range(1, 6):
        file.write_text(SHOP + "".join(f"  s{each}: tcp://s:1\n" for each in range(number)))
        await centre.wait(2)
    assert centre.loads == 0
    await centre.wait(1)
    assert len(centre.services) == 6
    file.write_text(file.read_text())
    await centre.wait(40)
    assert (centre.loads, len(centre.output)) == (1, 1)


async def test_the_file_of_customers_is_followed(file, start):
    table = file.with_name("customers.csv")
    table.write_text("name,sla,services\nacme,gold,shop\n")
    file.write_text(SHOP + "slas: {gold: {target: 99.9}}\ncustomers: customers.csv\n")
    centre = await start(file)
    table.write_text("name,sla,services\n")
    await centre.wait(15)
    assert "customers.csv:1: no customer" in ticket()
    table.write_text("name,sla,services\n" + "".join(f"{number},gold,shop\n" for number in range(30)))
    await centre.wait(3)
    assert len(centre.reloader.config.cfa.customers) == 30
    assert centre.output[-1].endswith("customers.18 and 11 more; restarted cfa.")


async def test_a_change_during_the_start_is_not_missed(file, monkeypatch):
    centre = Centre(file, monkeypatch)
    file.write_text(SHOP + BLOG)
    await centre.wait(3)
    assert centre.services == ["shop", "blog"]


async def test_a_swapped_link_is_followed(file, start, tmp_path):
    def publish(version, text):
        """Do what the kubelet does with a ConfigMap."""
        (tmp_path / version).mkdir()
        (tmp_path / version / file.name).write_text(text)
        (tmp_path / "..data_tmp").symlink_to(version)
        (tmp_path / "..data_tmp").replace(tmp_path / "..data")

    publish("..1", SHOP + BLOG)
    file.unlink()
    file.symlink_to(f"..data/{file.name}")
    centre = await start(file)
    publish("..2", SHOP)
    await centre.wait(3)
    assert centre.services == ["shop"]


async def test_included_files_are_followed_also_new_and_rejected_ones(file, start, tmp_path):
    file.write_text(SHOP + "include: d/*.yaml\n")
    centre = await start(file)
    (tmp_path / "d").mkdir()
    (tmp_path / "d/a.yaml").write_text("include: ../more.yaml\n")
    await centre.wait(15)
    assert ticket().startswith("d/a.yaml:1: ")
    (tmp_path / "more.yaml").write_text("services:\n" + BLOG)
    await centre.wait(3)
    assert (centre.services, ticket()) == (["shop", "blog"], None)
    (tmp_path / "d/a.yaml").unlink()
    await centre.wait(25)
    assert centre.services == ["shop"]


@pytest.mark.parametrize("meanwhile", [None, "", SHOP, SHOP + "  blog: {url"])
async def test_a_file_that_is_briefly_missing_or_half_written_is_left_alone(file, start, meanwhile):
    file.write_text(SHOP + BLOG)
    centre = await start(file)
    file.unlink() if meanwhile is None else file.write_text(meanwhile)
    await centre.wait(9)
    file.write_text(SHOP + BLOG)
    await centre.wait(15)
    assert (centre.loads, ticket()) == (0, None)


async def test_a_file_that_is_written_during_its_reload_is_not_applied(file, start):
    centre = await start(file)
    file.write_text(SHOP + BLOG)
    centre.after_load = lambda: file.write_text(SHOP + BLOG + "  wiki: tcp://wiki:1\n")
    await centre.wait(3)
    assert (centre.loads, centre.services, centre.output) == (1, ["shop"], [])
    centre.after_load = lambda: None
    await centre.wait(3)
    assert centre.services == ["shop", "blog", "wiki"]


@pytest.mark.parametrize(
    "mistake",
    [
        "  blog: {url: 'https://me:hunter2@blog/?key=hunter2', evry: 1m}\n",
        "  blog: {url: 'https://blog/', token: hunter2: [\n",
        "  blog: {url: 'https://blog/', token: [hunter2]}\n",
        "cfa: {data_dir: elsewhere}\n",
        "cfa: {collector: 'me:hunter2@nowhere'}\n",
    ],
)
async def test_a_mistake_is_tried_once_and_is_a_ticket_until_it_is_undone(file, start, mistake):
    centre = await start(file)
    file.write_text(SHOP + mistake)
    await centre.wait(9)
    assert ticket() is None
    await centre.wait(60)
    assert ticket().startswith("fivenines.yaml:3: ")
    assert "hunter2" not in ticket()
    assert (centre.loads, centre.services) == (1, ["shop"])
    file.write_text(SHOP)
    await centre.wait(11)
    assert (ticket(), centre.runner.started) == (None, {})


async def test_a_temporary_rejection_is_retried_but_reported_once(file, start, tmp_path):
    centre = await start(file)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        file.write_text(SHOP + f"  blog: {{url: 'http://blog/', token_file: token}}\ncfa: {{port: {port}}}\n")
        await centre.wait(65)
        assert ("token" in ticket(), centre.loads, len(centre.output)) == (True, 3, 1)
        (tmp_path / "token").write_text("secret")
        await centre.wait(30)
        assert str(port) in ticket()
    await centre.wait(30)
    assert (centre.services, ticket()) == (["shop", "blog"], None)


async def test_a_pattern_that_no_path_can_have_is_only_a_ticket(file, start):
    centre = await start(file)
    file.write_text(SHOP + 'include: "\\0/*.yaml"\n')
    await centre.wait(15)
    assert ticket().startswith("fivenines.yaml")


async def test_a_full_disk_restarts_nothing_and_the_change_follows_later(file, start, monkeypatch):
    def save(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    centre = await start(file)
    file.write_text(SHOP + BLOG)
    with monkeypatch.context() as full:
        full.setattr(centre.runner, "save", save)
        await centre.wait(15)
    assert ("No space" in ticket(), centre.runner.started, centre.runner.updated) == (True, {}, {})
    await centre.wait(30)
    assert (centre.services, ticket()) == (["shop", "blog"], None)


@pytest.mark.parametrize(("addition", "is_ticket"), [(BLOG, False), ("  blog: [\n", True)])
async def test_a_manual_reload_is_not_repeated(file, start, addition, is_ticket):
    centre = await start(file)
    file.write_text(SHOP + addition)
    await centre.reloader._handle_request(centre.runner, ReloadRequest())
    await centre.wait(15)
    assert (centre.loads, bool(ticket())) == (1, is_ticket)
