"""A stand-in for the ledger, and log files that are followed with the time as an argument."""

import gzip
import os
import time
from collections import Counter, defaultdict

from collector.config.logs import LoggedRequests
from collector.logs.following import start_at_the_end
from collector.logs.live_lines import FileLines, PushedLines
from fivenines_core.model.spans import union
from fivenines_core.wire.categories import Outcome
from tests.collector.logs.sample_lines import line

BEGIN = 1_709_546_400
"""The start of an hour."""
LATE_SECONDS = 7 * 86_400


def lines(hosts, at=BEGIN, **values):
    """Return a line for each of the hosts, which blanks separate."""
    logged_time = time.strftime("%d/%b/%Y:%H:%M:%S +0000", time.gmtime(at))
    return "".join(line(host=host, time=logged_time, **values) for host in hosts.split())


def once(hosts):
    return Counter(hosts.split())


def append(path, text):
    with path.open("a") as file:
        file.write(text)


def rename(path):
    """Rotate a file as logrotate does by default, and return the rotated one."""
    rotated = path.rename(f"{path}.1")
    path.touch()
    return rotated


def copy(path, suffix=".1"):
    target = path.with_name(path.name + suffix)
    target.write_bytes(path.read_bytes())
    return target


def copytruncate(path):
    rotated = copy(path)
    os.truncate(path, 0)
    return rotated


def compress(path):
    packed = path.with_name(f"{path.name}.gz")
    packed.write_bytes(gzip.compress(path.read_bytes(), 1))
    path.unlink()
    return packed


class StoredLog:
    """The sums and bookmarks of all that a log has submitted."""

    def __init__(self, published=(), **settings):
        self.settings = {"service": "shop", "part": "host", **settings}
        self.published = published
        self.bookmarks = {}
        self.counts = defaultdict(Counter)
        self.good = self.counts[Outcome.SUCCESS]
        self.failed = self.counts[Outcome.SERVER_FAULT]
        self.left_out = self.counts[Outcome.CUSTOMER_FAULT]
        self.unreadable = 0
        self.watched = []
        """In seconds after ``BEGIN``."""
        self.lost = []

    @property
    def config(self):
        """The current settings."""
        return LoggedRequests(**self.settings)

    def keep(self, bookmarks):
        """Store or delete bookmarks."""
        for _, name, body in bookmarks:
            if body is None:
                del self.bookmarks[name]
            else:
                self.bookmarks[name] = body

    def store(self, counted):
        """Add up a result, and return it."""
        self.keep(counted.submission.bookmarks)
        self.unreadable += counted.unreadable
        for reading in counted.submission.by_part:
            for outcome, by_part in reading.counts.items():
                self.counts[outcome].update(by_part)
        if times := counted.submission.traffic_times:
            self.watched = union([*self.watched, *((start - BEGIN, end - BEGIN) for start, end in times.watched)])
            self.lost += times.lost
        return counted


class Pushed(StoredLog):
    """A log without files."""

    def __init__(self, cut=None, **settings):
        super().__init__(**settings)
        self.cut = cut
        self.restart()

    def restart(self, **changes):
        """Go on from the bookmarks, with these changes to the settings."""
        self.settings |= changes
        self._lines = PushedLines(self.config, self.bookmarks, self.published, LATE_SECONDS, self.cut)

    def push(self, text, now=BEGIN, shipper="first"):
        """Count and store a batch."""
        body = text if isinstance(text, bytes) else text.encode()
        return self.store(self._lines.count(body, now, shipper))

    def serve(self, hosts, second, **values):
        """Count requests as soon as they end, so many seconds after ``BEGIN``."""
        return self.push(lines(hosts, BEGIN + second, **values), BEGIN + second)


class Followed(StoredLog):
    """A log in files. After :meth:`stop`, the next poll starts again from the bookmarks."""

    def __init__(self, *files, **settings):
        super().__init__(files=files, **settings)
        self.now = BEGIN
        self._lines = None
        self.poll(after=0)

    def stop(self):
        """Forget all that has not been stored."""
        if self._lines:
            self._lines._follower.listing.close()  # as the end of its process would
        self._lines = None

    def count(self):
        """Count one round, without storing it."""
        if self._lines is None:
            self.keep(start_at_the_end(self.config, self.bookmarks, self.now))
            self._lines = FileLines(self.config, self.bookmarks, self.published, LATE_SECONDS)
        return self._lines.count(self.now)

    def poll(self, after=5):
        """Let some seconds pass, count all new lines, and return the last result."""
        self.now += after
        while (counted := self.store(self.count())).has_more:
            pass
        return counted
