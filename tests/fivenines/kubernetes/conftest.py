"""The stand-in for a cluster."""

import pytest

from tests.fivenines.kubernetes.cluster import Cluster


@pytest.fixture
def cluster():
    server = Cluster()
    yield server
    server.stop()
