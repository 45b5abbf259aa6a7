"""Seeded histories of a replication group under faults, each checked at every step.

Replay one: ``REPLICATION_SEED=17 .venv/bin/python -m pytest tests/cluster/replication/test_simulation.py -k replay``.
"""

import os

import pytest

from cluster.control import healing
from cluster.control.healing import HealingTimeouts
from cluster.replication import following, leading
from cluster.replication.membership import names, storage
from cluster.replication.messages import HandOver
from cluster.replication.timing import Timing
from tests.cluster.replication.replication_healing import Healer, is_whole
from tests.cluster.replication.replication_world import World

SEEDS = range(200)
FAULTY_SECONDS = 15.0
CALM_SECONDS = 20.0
QUICK = Timing(heartbeat_seconds=0.1, lease_seconds=0.6, drift_bound_seconds=0.02, return_after_seconds=2.0)
USUAL = Timing(return_after_seconds=5.0)


def small_limits(patch: pytest.MonkeyPatch) -> None:
    """Limits that a history of seconds reaches."""
    patch.setattr(leading, "BATCH_ENTRIES", 3)
    patch.setattr(leading, "WINDOW_ENTRIES", 12)
    patch.setattr(leading, "UNCOMMITTED_ENTRIES", 60)
    patch.setattr(following, "BEHIND_ENTRIES", 8)


class Swarm(World):
    """A world with faults drawn from its seed, followed by a quiet phase in which everything must recover."""

    def __init__(self, seed: int) -> None:
        members = ("az1", "az2", "az3") if seed % 5 else ("az1", "az2", "az3", "az4", "az5")
        timing = QUICK if seed % 2 else USUAL
        spares = tuple(f"{name}b" for name in members) if len(members) == healing.COPIES else ()
        super().__init__(members, spares=spares, seed=seed, timing=timing)
        draw = self.random
        self.slow = draw.random() * draw.choice([0.0, 0.02, 1.5])
        self.loss = draw.choice([0.0, 0.02, 0.2])
        self.double = draw.choice([0.0, 0.1])
        self.trouble = draw.choice([0.3, 1.0, 3.0])
        self.write_gap = draw.choice([0.005, 0.05, 0.3])
        self.truncates = draw.random() < 0.5
        self.calm = False
        self.wipes = 0
        patience = HealingTimeouts(dead_after_seconds=timing.lease_seconds, rebuild_after_seconds=timing.lease_seconds)
        self.healer = Healer(self, patience) if spares else None
        self.delay = self._delay
        self.fsync = lambda: draw.uniform(0.0005, 0.01 if self.calm else draw.choice([0.003, 0.05, 0.4]))
        for node in self.nodes.values():
            node.offset, node.rate = draw.uniform(0, 1e6), draw.uniform(0.98, 1.02)

    def _delay(self) -> float:
        draw = self.random
        if not self.calm and draw.random() < 0.02:
            return draw.uniform(0.0, 4.0 if self.slow > 1 else 0.5)
        return 0.0005 + draw.random() * (0.0 if self.calm else min(self.slow, 0.05))

    def live(self) -> None:
        """The whole history: faults, then calm."""
        for name in self.nodes:
            self.at(self.random.random() * 0.5, lambda name=name: self.start(name))
        self.at(0.1, self._client)
        self.at(0.5, self._nemesis)
        self.run(FAULTY_SECONDS)
        self._heal()
        self.run(FAULTY_SECONDS + CALM_SECONDS)

    def _client(self) -> None:
        draw = self.random
        name = self.leader() if draw.random() < 0.7 else draw.choice(self.members)
        if name is not None and draw.random() < 0.6:
            self.write(name)
        for reader in self.nodes:
            self.read(reader)
        self.at(self.now + (0.1 if self.calm else draw.expovariate(1 / self.write_gap)), self._client)

    def _nemesis(self) -> None:
        if self.calm:
            return
        draw = self.random
        name = draw.choice(list(self.nodes))
        trouble = [self._crash, self._crash, self._cut, self._repair, self._pause, self._checkpoint, self._hand_over]
        draw.choice([*trouble, self._wipe] if self.healer else trouble)(name)
        self.at(self.now + draw.expovariate(1 / self.trouble), self._nemesis)

    def _crash(self, name: str) -> None:
        self.crash(name, written=self.random.choice([0, 0, 1, 99]))
        self.at(self.now + self.random.choice([0.0, 0.5, 2.0, 6.0]), lambda: self.start(name))

    def _wipe(self, name: str) -> None:
        """A disk is lost; never while another loss is not healed yet: two of three copies are all that a group can lose."""
        if is_whole(self):
            self.wipes += 1
            self.wipe(name)
            self.at(self.now + self.random.choice([0.0, 0.5, 6.0]), lambda: self.start(name))

    def _cut(self, name: str) -> None:
        for other in self.nodes:
            if other != name and self.random.random() < 0.7:
                self.cut.add((name, other))
                if self.random.random() < 0.6:
                    self.cut.add((other, name))

    def _repair(self, name: str) -> None:
        self.cut = {path for path in self.cut if name not in path}

    def _pause(self, name: str) -> None:
        self.pause(name, self.random.choice([0.1, 1.0, 3.5]))

    def _checkpoint(self, name: str) -> None:
        for each in self.nodes:
            self.checkpoint(each, truncate=self.truncates)

    def _hand_over(self, name: str) -> None:
        leader = self.leader()
        if leader is not None and leader != name:
            self.step(leader, HandOver(name))

    def _heal(self) -> None:
        self.calm = True
        self.loss = self.double = 0.0
        self.cut = set()
        for name in self.nodes:
            self.start(name)

    def needs_the_archive(self) -> bool:
        """Whether a log replica began later than what those who could lead know to be committed.

        Its leader had cut its log there, which it may in a world without an archive; with one, only what is archived is cut.
        """
        replicas = [node.replica for node in self.nodes.values() if node.replica is not None and node.replica.votes]
        able = [replica.commit_lsn for replica in replicas if not replica.log_only]
        return any(replica.log_only and replica.first_lsn - 1 > max(able, default=0) for replica in replicas)

    def check_end(self) -> None:
        """The preferred leader is back, the group is whole, everything acknowledged is everywhere, and writes are accepted."""
        if self.leader() is None and self.needs_the_archive():
            return
        leader = self.nodes[self.leader() or ""].replica
        assert leader is not None
        members = leader.members
        preferred = self.nodes[storage(members)[0]]
        if preferred.replica is not None and preferred.replica.votes:
            assert self.leader() == preferred.name, f"{self.leader()} leads {members} in the end"
        last = max(node.applied for node in self.nodes.values())
        assert last >= self.acked_lsn
        for node in map(self.nodes.__getitem__, names(members)):
            # Without healing, a member that missed the founding stays without a vote.
            votes = node.replica is not None and node.replica.votes
            assert (self.healer is None and not votes) or node.applied >= last - 8, (
                f"{node.name} is at {node.applied} of {last}"
            )
        if self.healer is not None:
            assert is_whole(self), f"not whole in the end: {members}"
        recent = [when for when, _ in self.acked.values() if when > FAULTY_SECONDS + CALM_SECONDS - 2]
        assert recent, "no write is accepted in the end"


def _live(seed: int) -> Swarm:
    world = Swarm(seed)
    try:
        with pytest.MonkeyPatch.context() as patch:
            small_limits(patch)
            world.live()
        world.check_end()
    except AssertionError as problem:
        replay = (
            f"REPLICATION_SEED={seed} .venv/bin/python -m pytest tests/cluster/replication/test_simulation.py -k replay"
        )
        raise AssertionError(f"seed {seed} at {world.now:.3f} s: {problem}\nreplay: {replay}") from problem
    return world


@pytest.mark.proof(part="store")
def test_no_history_breaks_an_invariant() -> None:
    """Whatever is lost, late, doubled, cut or crashed: acknowledged writes stay, leases exclude, logs agree, reads are linearizable."""
    worlds = [_live(seed) for seed in SEEDS]
    assert sum(len(world.acked) for world in worlds) > 100 * len(worlds)
    assert sum(world.elections for world in worlds) > 2 * len(worlds), "the faults must cause elections"
    assert sum(world.snapshots for world in worlds) > len(worlds) / 20, "some followers must need snapshots"
    assert sum(world.reads for world in worlds) > 100 * len(worlds)


@pytest.mark.slow
def test_the_same_seed_gives_the_same_history() -> None:
    first, second = _live(7), _live(7)
    assert (first.acked, first.chosen, first.offices, first.order) == (
        second.acked,
        second.chosen,
        second.offices,
        second.order,
    )


@pytest.mark.skipif("REPLICATION_SEED" not in os.environ, reason="give REPLICATION_SEED to replay one history")
def test_the_replay_of_a_chosen_seed_keeps_every_invariant() -> None:
    _live(int(os.environ["REPLICATION_SEED"]))
