"""Plain puts of one key share its lock; a write that reads the item holds it alone."""

import asyncio

from cluster.replica.key_locks import KeyLocks


async def test_an_exclusive_holder_waits_for_all_sharers_and_is_not_overtaken():
    """A conditional write sees the result of every put before it, and a stream of puts cannot starve it."""
    locks = KeyLocks()
    assert [locks.share_now("k"), locks.share_now("k"), locks.hold_now("k")] == [True, True, False]
    alone = asyncio.create_task(locks.hold("k"))
    for _ in range(2):
        await asyncio.sleep(0)
        assert not alone.done()
        assert not locks.share_now("k")
        locks.release("k")
    await alone
    assert not locks.share_now("k")
    locks.release("k")
    assert len(locks) == 0
    assert locks.share_now("k")
