"""A replica that has stopped."""

import asyncio
from unittest.mock import Mock

from cluster.replica.group import HostedGroup


async def test_proposals_after_close_are_rejected() -> None:
    node = Mock()
    node.log.proposing_in.return_value = 0
    group = HostedGroup("g", table=Mock(replication=None), partition=Mock(), replica=Mock(), evaluate=Mock(), node=node)
    group.close()
    async with asyncio.timeout(5):
        assert (await group.propose(b"write", must_serve=False)).reason == "not_leader"
        assert (await group.change_members(())).reason == "not_leader"
