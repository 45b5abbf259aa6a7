"""The SQL schema of the ledger's SQLite file (pure).

The ledger stores request counts by series and five-minute interval. Its main tables are:

* ``series``: an id for each combination of dimensions, so that a count costs only a few bytes.
* ``running``: the counts of open intervals. ``recused`` marks counts from an untrusted host.
* ``sealed``: finished intervals, compressed (:mod:`collector.ledger.columns`); each correction adds a version.
* ``recent_slots`` and ``slots``: when within an interval requests were made (:mod:`collector.ledger.slot_tables`).
* ``exports`` and ``manifests``: the sealed versions that were also written to Parquet (:mod:`collector.history`).
* ``feed``: the ordered log of accepted batches that the alarm engine reads.
* ``senders``: the batch numbers received from each process run (``boot``) of a host.
* ``failures``: the details of each failed attempt.
* ``unobserved``: probes that were due but gave no usable result.
* ``health_spans``: the health that canary hosts reported for themselves.
* ``bookmarks``: how far each access log and each Prometheus has been counted.
* ``probe``: a scratch table for testing that the disk is writable.
"""

from fivenines_core.wire.counts import WIDTH
from fivenines_core.wire.series import Series
from fivenines_core.wire.stored_names import fields_by_stored_name

VERSION = 8
"""``PRAGMA user_version`` of a file of this schema. A change needs a step in :mod:`collector.migrations.ledger`."""

SERIES_COLUMNS: tuple[str, ...] = tuple(name for name in fields_by_stored_name(Series) if name != "software_version")
"""All dimensions except the short-lived software version, which :func:`fivenines_core.wire.counts.collect` drops."""
COUNT_COLUMNS: tuple[str, ...] = tuple(f"n{i}" for i in range(WIDTH))
"""One column for each element of :data:`fivenines_core.wire.counts.CountVector`: outcomes, then latency buckets."""

PRAGMAS: tuple[str, ...] = (
    "PRAGMA journal_mode = WAL",
    # FULL: the WAL is fsynced at each commit, before any acknowledgement; NORMAL would lose the last commits in a power
    # failure.
    "PRAGMA synchronous = FULL",
    "PRAGMA fullfsync = ON",  # macOS would otherwise leave commits in the drive's cache
    "PRAGMA busy_timeout = 5000",
    "PRAGMA cache_size = -4000",  # in KiB; a larger cache fills up with feed pages that are never read again
    "PRAGMA journal_size_limit = 8388608",
    # Some builds overwrite every deleted page with zeros, which doubles the writes for the feed.
    "PRAGMA secure_delete = FAST",
    "PRAGMA temp_store = MEMORY",
)

TABLES: tuple[str, ...] = (
    f"CREATE TABLE series (id INTEGER PRIMARY KEY, {', '.join(f'[{c}] TEXT' for c in SERIES_COLUMNS)})",  # one is a keyword
    "CREATE TABLE senders (host TEXT, boot TEXT, seen TEXT NOT NULL, last_at REAL NOT NULL, PRIMARY KEY (host, boot)) WITHOUT ROWID",
    "CREATE TABLE feed (cursor INTEGER PRIMARY KEY AUTOINCREMENT, received_at REAL NOT NULL, body BLOB NOT NULL)",
    (
        f"CREATE TABLE running (start INTEGER, series INTEGER, recused INTEGER, {', '.join(f'{c} INTEGER NOT NULL' for c in COUNT_COLUMNS)},"
        " PRIMARY KEY (start, series, recused)) WITHOUT ROWID"
    ),
    (
        "CREATE TABLE sealed (start INTEGER, version INTEGER, sealed_at REAL NOT NULL, summary BLOB NOT NULL, body BLOB NOT NULL,"
        " cause TEXT NOT NULL DEFAULT '', PRIMARY KEY (start, version))"
    ),
    (
        "CREATE TABLE unobserved (start INTEGER, host TEXT, zone TEXT, endpoint TEXT, connection TEXT, operation TEXT, reason TEXT,"
        " count INTEGER NOT NULL, PRIMARY KEY (start, host, zone, endpoint, connection, operation, reason)) WITHOUT ROWID"
    ),
    (
        "CREATE TABLE health_spans (id INTEGER PRIMARY KEY, host TEXT NOT NULL, zone TEXT NOT NULL, since REAL NOT NULL, until REAL NOT NULL,"
        " recused INTEGER NOT NULL, reasons TEXT NOT NULL)"
    ),
    "CREATE INDEX health_spans_host ON health_spans (host, until)",
    (
        "CREATE TABLE failures (id INTEGER PRIMARY KEY, at REAL NOT NULL, host TEXT NOT NULL, zone TEXT NOT NULL, vantage TEXT NOT NULL,"
        " received_at REAL NOT NULL, recused INTEGER NOT NULL, observation BLOB NOT NULL)"
    ),
    "CREATE INDEX failures_at ON failures (at)",
    "CREATE TABLE probe (id INTEGER PRIMARY KEY, filler BLOB NOT NULL)",
    # The name that distinguishes this ledger from others that share a history.
    "CREATE TABLE identity (id INTEGER PRIMARY KEY CHECK (id = 1), name TEXT NOT NULL)",
    "INSERT INTO identity VALUES (1, lower(hex(randomblob(6))))",
    # Append-only: who excluded what from the statistics, and why. An undoing is a row of its own.
    (
        "CREATE TABLE exclusions (id INTEGER PRIMARY KEY, start REAL NOT NULL, until REAL NOT NULL, place TEXT NOT NULL,"
        " reason TEXT NOT NULL, who TEXT NOT NULL, made_at REAL NOT NULL, undoes INTEGER)"
    ),
    # Sealed intervals that need a next version, and why.
    "CREATE TABLE reopened (start INTEGER PRIMARY KEY, cause TEXT NOT NULL)",
    "CREATE TABLE exports (start INTEGER, version INTEGER, manifest TEXT NOT NULL, PRIMARY KEY (start, version)) WITHOUT ROWID",
    "CREATE TABLE manifests (serial INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, digest TEXT NOT NULL, removed_at REAL)",
    # A router's report on a failed request; joined to ``failures`` by host and intended start.
    "CREATE TABLE fates (id INTEGER PRIMARY KEY, at REAL NOT NULL, host TEXT NOT NULL, fate TEXT NOT NULL, detail TEXT NOT NULL)",
    "CREATE INDEX fates_at ON fates (at, host)",
    # The last point of each metric stream that was counted (collector.clients.streams), written with its counts.
    "CREATE TABLE streams (stream BLOB PRIMARY KEY, at_ns INTEGER NOT NULL, start_ns INTEGER NOT NULL, counts TEXT NOT NULL) WITHOUT ROWID",
    "CREATE INDEX streams_at ON streams (at_ns)",
    "CREATE TABLE bookmarks (owner TEXT, name TEXT, body BLOB NOT NULL, PRIMARY KEY (owner, name)) WITHOUT ROWID",
    (
        "CREATE TABLE recent_slots (id INTEGER PRIMARY KEY AUTOINCREMENT, start INTEGER NOT NULL, source TEXT NOT NULL,"
        " has_failures INTEGER NOT NULL, body BLOB NOT NULL)"
    ),
    "CREATE INDEX recent_slots_start ON recent_slots (start, source, has_failures)",
    "CREATE TABLE slots (start INTEGER, source TEXT, own BLOB NOT NULL, parts BLOB NOT NULL, PRIMARY KEY (start, source))",
)

ADD_RUNNING = (
    f"INSERT INTO running VALUES ({', '.join('?' * (WIDTH + 3))})"  # noqa: S608 (names are constants of this module)
    f" ON CONFLICT DO UPDATE SET {', '.join(f'{c} = {c} + excluded.{c}' for c in COUNT_COLUMNS)}"
)
ADD_SERIES = f"INSERT INTO series VALUES ({', '.join('?' * (len(SERIES_COLUMNS) + 1))})"  # noqa: S608 (likewise)
UPSERT_POINT = (
    "INSERT INTO streams VALUES (?, ?, ?, ?) ON CONFLICT DO UPDATE SET at_ns = excluded.at_ns, start_ns = excluded.start_ns,"
    " counts = excluded.counts WHERE excluded.at_ns > at_ns"
)
ADD_UNOBSERVED = (
    "INSERT INTO unobserved VALUES (?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE SET count = count + excluded.count"
)
