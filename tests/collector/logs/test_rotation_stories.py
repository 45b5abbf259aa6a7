"""Random stories of writes, single steps of logrotate, polls and kills.

Every line that is still in a file counts once, and none counts twice. Each line has a host of its own.
"""

import gzip
import os
import random
import re
from itertools import count, cycle

import pytest

from collector.logs.positions import HEAD_LINES
from tests.collector.logs.stored_log import BEGIN, lines

KEPT_FILES = 4


class Server:
    """A server and its logrotate. The n-th files of all servers begin with the same health ``checks``."""

    def __init__(self, path, rng, numbers, checks):
        self.path = path
        self._rng = rng
        self._numbers = numbers
        self._checks = checks
        self._files = count()
        self._mode = rng.choice(["ab", "wb"])
        self.file = path.open(self._mode, buffering=0)
        self._begin_file()

    def _begin_file(self):
        self._buffer = lines("health " * self._checks, BEGIN - next(self._files))

    def write(self):
        """Log some requests. The end of the last line may stay in the buffer."""
        hosts = " ".join(f"n{next(self._numbers)}" for _ in range(self._rng.choice([1, 2, 20])))
        self._buffer += lines(hosts)
        self._flush(len(self._buffer) - self._rng.choice([0, 0, 40]))

    def _flush(self, length):
        self.file.write(self._buffer[:length].encode())
        self._buffer = self._buffer[length:]

    def _rotated(self, number, suffix=""):
        return self.path.with_name(f"{self.path.name}.{number}{suffix}")

    def rotate(self):
        """Yield after each step."""
        yield from self._shift()
        yield from self._rng.choice([self._rename, self._copytruncate])()
        self._begin_file()
        yield
        if self._rng.random() < 0.7:
            yield from self._write_slowly(self._rotated(1, ".gz"), gzip.compress(self._rotated(1).read_bytes()))
            self._rotated(1).unlink()
            yield

    def _shift(self):
        for suffix in ("", ".gz"):
            self._rotated(KEPT_FILES, suffix).unlink(missing_ok=True)
            for number in range(KEPT_FILES - 1, 0, -1):
                if self._rotated(number, suffix).exists():
                    self._rotated(number, suffix).rename(self._rotated(number + 1, suffix))
                    yield

    def _rename(self):
        self.path.rename(self._rotated(1))
        yield
        self.path.touch()
        yield
        self._flush(len(self._buffer))
        self.file.close()
        self.file = self.path.open(self._mode, buffering=0)

    def _copytruncate(self):
        yield from self._write_slowly(self._rotated(1), self.path.read_bytes())
        os.truncate(self.path, 0)

    def _write_slowly(self, path, data):
        path.write_bytes(data[: self._rng.randint(0, len(data))])
        yield
        path.write_bytes(data)
        yield


def hosts_in(folder):
    hosts = set()
    for path in folder.iterdir():
        if path.suffix == ".gz" and path.with_suffix("").exists():  # it may be unfinished
            continue
        data = gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()
        hosts.update(re.findall(r"(n\d+) .*\n", data.decode()))
    return hosts


def play(folder, follow, seed):
    rng = random.Random(seed)
    numbers = count()
    checks = rng.choice([0, 0, 1, HEAD_LINES])
    servers = [Server(folder / name, rng, numbers, checks) for name in ("one.log", "two.log")]
    logrotate = (step for server in cycle(servers) for step in server.rotate())
    log = follow(folder / rng.choice(["*.log", "*.log*"]), parts_max=20_000)

    def poll():
        log.poll(after=rng.choice([5, 5, 100]))
        assert [host for host, times in log.good.items() if times > 1 and host != "health"] == []
        # Files that begin alike are told apart only while both servers have a current one. Until then, lines may wait.
        if not checks or all(server.path.exists() for server in servers):
            assert hosts_in(folder) - log.good.keys() == set()
        assert log.unreadable == 0

    def kill_before_storing():
        log.count()
        log.stop()

    weights = {
        lambda: rng.choice(servers).write(): 20,
        lambda: next(logrotate): 40,
        poll: rng.choice([1, 5, 20]),
        log.stop: 2,
        kill_before_storing: 1,
    }
    for step in rng.choices(list(weights), list(weights.values()), k=200):
        step()
    poll()
    for server in servers:
        server.file.close()


@pytest.mark.slow
@pytest.mark.parametrize("seed", [*range(4), *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(4, 30))])
def test_every_line_that_is_still_in_a_file_counts_once(tmp_path, follow, seed):
    play(tmp_path, follow, seed)
