"""The standby applies only changes that come from one database."""

from pathlib import Path

import msgspec
import pytest
from aiohttp import web

from cfa.config.destinations import Pair
from cfa.standby.follower import ReplicationClient
from cfa.state.database import EngineDatabase
from cfa.state.replica_rows import Changes, ReplicaPosition
from tests.promises.support import serving


@pytest.mark.parametrize("followed", ["", "first", "earlier"])
async def test_nothing_is_applied_if_the_peers_database_is_replaced_between_batches(
    tmp_path: Path, followed: str
) -> None:
    batches = [
        Changes(store="first", epoch=1, active=True, newest=2, rows=[(1, "incidents", "i-1", None)]),
        Changes(store="empty", epoch=0, active=False, newest=0),
    ]

    async def respond(_request: web.Request) -> web.Response:
        return web.Response(body=msgspec.msgpack.encode(batches.pop(0)))

    token_file = tmp_path / "token"
    token_file.touch(mode=0o600)
    token_file.write_text("t" * 32)
    position = ReplicaPosition(source=followed, epoch=1)
    with EngineDatabase(tmp_path / "cfa.sqlite") as copy:
        copy.track_changes()
        copy.apply_changes([], position, full_copy=False)
        async with serving(respond) as url:
            follower = ReplicationClient(Pair(name="b", peer=url, token_file=token_file), copy)
            with pytest.raises(ValueError, match="was replaced"):
                await follower.sync()
            await follower.close()
        assert copy.position() == position
