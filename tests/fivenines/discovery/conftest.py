import pytest

from tests.fivenines.discovery.cluster import Cluster


@pytest.fixture
def cluster():
    server = Cluster()
    yield server
    server.stop()
