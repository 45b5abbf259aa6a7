"""Fixtures: an empty log file, and a way to follow files."""

import pytest

from tests.collector.logs.stored_log import Followed


@pytest.fixture
def path(tmp_path):
    file = tmp_path / "access.log"
    file.touch()
    return file


@pytest.fixture
def follow():
    logs = []

    def start(*files, **settings):
        logs.append(Followed(*files, **settings))
        return logs[-1]

    yield start
    for log in logs:
        log.stop()
