"""The files in ``gateway.tokens_dir`` add, change and remove locations."""

import pytest

from collector.gateway import declared
from collector.gateway.declared import DeclaredLocations
from collector.gateway.folder import GatewayFolder
from fivenines.backup import restore_config
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.model.join_token import JoinToken
from fivenines_core.wire.internal_problems import InternalProblemKind
from tests.collector.gateway.centre import Centre, until
from tests.ports import free_port

FIRST, SECOND, THIRD = "a" * 32, "b" * 32, "c" * 32


def token(secret):
    return JoinToken(secret, "p" * 43).text


def ticket():
    return "".join(
        each.detail for each in INTERNAL_PROBLEMS.reports() if each.kind is InternalProblemKind.TOKENS_UNUSABLE
    )


class Gateway:
    """The folders of a gateway that has started with the location az1."""

    def __init__(self, path):
        self.tokens = path / "tokens"
        self.tokens.mkdir(parents=True)
        (self.tokens / "az1").write_text(token(FIRST))
        self.folder = GatewayFolder(path / "gateway")
        self.start()

    def start(self):
        """Start again."""
        self.declared = DeclaredLocations(self.tokens, self.folder, lambda: ("local",))
        self.now = 0
        self.declared.poll(self.now)

    def wait(self, seconds):
        """Let time pass."""
        for _ in range(seconds):
            self.now += 1
            self.declared.poll(self.now)

    def settled(self):
        """Return the registry once the folder has been applied."""
        self.wait(20)
        return self.folder.read_registry()


@pytest.fixture
def gateway(tmp_path):
    yield Gateway(tmp_path)
    INTERNAL_PROBLEMS.reset()


def test_a_changed_file_revokes_the_old_token(gateway):
    (gateway.tokens / "az1").write_text(token(SECOND) + "\r\n", encoding="utf-16")
    registry = gateway.settled()
    assert registry.location_of(SECOND) == "az1"
    assert registry.location_of(FIRST) is None
    assert registry.revoked_location_of(FIRST) == "az1"


def test_a_file_deleted_during_a_stop_removes_only_its_own_location(gateway):
    gateway.folder.update_registry(lambda registry: registry.with_secret("office", SECOND, 0))
    (gateway.tokens / "az1").unlink()
    (gateway.tokens / "az3").write_text(token(THIRD))
    gateway.start()
    assert gateway.folder.read_registry().names == ("az1", "az3", "office")
    assert gateway.settled().names == ("az3", "office")


@pytest.mark.parametrize("is_restarted", [False, True])
def test_an_empty_folder_opens_a_ticket_and_revokes_nothing(gateway, is_restarted):
    before = gateway.settled()
    (gateway.tokens / "az1").unlink()
    if is_restarted:
        gateway.start()
    assert gateway.settled() == before
    assert "is empty, so the tokens of az1 stay valid" in ticket()
    (gateway.tokens / "az1").write_text(token(FIRST))
    assert gateway.settled() == before
    assert not ticket()


def test_removing_the_last_location_by_command_ends_the_ticket(gateway):
    (gateway.tokens / "az1").unlink()
    gateway.settled()
    gateway.folder.update_registry(lambda registry: registry.without("az1", 0))
    assert gateway.settled().names == ()
    assert not ticket()


def test_a_restart_changes_nothing(gateway):
    before = gateway.settled()
    gateway.start()
    assert gateway.settled() == before


def test_a_file_that_is_gone_for_a_moment_keeps_its_location(gateway):
    (gateway.tokens / "az2").write_text(token(SECOND))
    before = gateway.settled()
    (gateway.tokens / "az1").unlink()
    gateway.wait(10)
    (gateway.tokens / "az1").write_text(token(FIRST))
    assert gateway.settled() == before


def test_a_file_that_stays_away_revokes_its_token(gateway):
    (gateway.tokens / "az2").write_text(token(SECOND))
    (gateway.tokens / "az1").unlink()
    assert gateway.settled().revoked_location_of(FIRST) == "az1"


def test_swapped_tokens_swap_their_locations(gateway):
    (gateway.tokens / "az2").write_text(token(SECOND))
    gateway.settled()
    (gateway.tokens / "az1").write_text(token(SECOND))
    (gateway.tokens / "az2").write_text(token(FIRST))
    registry = gateway.settled()
    assert (registry.location_of(SECOND), registry.location_of(FIRST)) == ("az1", "az2")


@pytest.mark.parametrize(
    ("name", "content", "cause"),
    [
        ("az1", "", "is empty"),
        ("az1", token(SECOND)[:-1], "holds no complete token"),
        ("az0", token(FIRST), "the same token as az1"),
        ("local", token(SECOND), "a location of the centre itself"),
        ("az 2", token(SECOND), "cannot be a location's name"),
    ],
)
def test_a_bad_file_opens_a_ticket_and_harms_no_location(gateway, name, content, cause):
    (gateway.tokens / name).write_text(content)
    (gateway.tokens / "az3").write_text(token(THIRD))
    registry = gateway.settled()
    assert registry.names == ("az1", "az3")
    assert registry.location_of(FIRST) == "az1"
    assert cause in ticket()
    assert SECOND not in ticket()
    (gateway.tokens / name).unlink()
    gateway.settled()
    assert not ticket()


def test_the_copy_that_a_restore_leaves_is_no_location(gateway):
    (gateway.tokens / f"az1{restore_config.SUFFIX}").write_text(token(SECOND))
    assert gateway.settled().names == ("az1",)


def test_a_missing_folder_revokes_nothing(gateway, tmp_path):
    gateway.tokens.rename(tmp_path / "away")
    gateway.start()
    assert gateway.settled().names == ("az1",)
    assert "cannot be read" in ticket()


def test_a_pair_with_different_folders_comes_to_rest(gateway, tmp_path):
    other = Gateway(tmp_path / "other")
    (other.tokens / "az2").write_text(token(SECOND))
    merged = gateway.folder.update_registry(lambda registry: registry.merged(other.settled()))
    assert gateway.settled() == merged


async def test_a_running_gateway_follows_a_mounted_secret(tmp_path, monkeypatch):
    monkeypatch.setattr(declared, "POLL_SECONDS", 0.01)
    tokens = tmp_path / "tokens"
    for version, secret in {"..1": FIRST, "..2": SECOND}.items():
        (tokens / version).mkdir(parents=True)
        (tokens / version / "az1").write_text(token(secret))
    (tokens / "..data").symlink_to("..1")
    (tokens / "az1").symlink_to("..data/az1")
    centre = Centre(tmp_path, f"http://127.0.0.1:{free_port()}", tokens_dir=tokens)
    centre.assign("az1", "shop")

    async def statuses():
        return [(await centre.get("/v1/assignment", secret))[0] for secret in (FIRST, SECOND)]

    async with centre.running():
        assert await statuses() == [200, 401]
        (tokens / "..new").symlink_to("..2")
        (tokens / "..new").replace(tokens / "..data")
        await until(lambda: centre.folder.read_registry().location_of(SECOND))
        assert await statuses() == [401, 200]
