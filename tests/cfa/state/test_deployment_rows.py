"""Stored deployments are unique, bounded, and follow a renamed service."""

from math import inf

from cfa.state.database import Commit, EngineDatabase
from cfa.state.deployment_rows import MAX_PER_SERVICE
from cfa.state.renamed_rows import rename_stored_services
from cfa.state.replica_rows import ReplicaPosition
from cfa.uptime.record import RETENTION_SECONDS
from fivenines_core.model.renames import Renames
from fivenines_core.wire.deployment import Deployment


def deployment(service, at):
    return Deployment(service=service, version=f"v{at}", at=float(at), source="operator", by="ci")


def test_a_replay_adds_none_again_even_after_a_rename(tmp_path):
    with EngineDatabase(tmp_path / "state.db") as database:
        for _ in range(2):
            database.apply(Commit(deployments=(deployment("shop", 1),)), 0)
        rename_stored_services(tmp_path / "state.db", Renames({"shop": "market"}))
        assert database.deployments(["shop", "market"], 0, inf) == [deployment("market", 1)]
        database.apply(Commit(deployments=(deployment("market", 1),)), 0)
        assert database.deployments(["shop", "market"], 0, inf) == [deployment("market", 1)]


def test_the_oldest_go_by_count_and_by_age(tmp_path):
    many = (deployment("shop", at) for at in range(MAX_PER_SERVICE + 2))
    with EngineDatabase(tmp_path / "state.db") as database:
        database.apply(Commit(deployments=(deployment("blog", 0), *many)), 0)
        assert database.deployments(["shop", "blog"], 0, 3) == [deployment("shop", 2), deployment("blog", 0)]
        database.delete_expired(RETENTION_SECONDS + 1)
        assert database.deployments(["shop", "blog"], 0, 3) == [deployment("shop", 2)]


def test_a_standby_is_sent_them(tmp_path):
    with EngineDatabase(tmp_path / "active.db") as active, EngineDatabase(tmp_path / "standby.db") as standby:
        active.track_changes()
        standby.track_changes()
        active.apply(Commit(deployments=(deployment("shop", 1),)), 0)
        standby.apply_changes(active.changes(0, active=True).rows, ReplicaPosition(), full_copy=True)
        assert standby.deployments(["shop"], 0, inf) == [deployment("shop", 1)]
