"""Mutated lines of every log format, counted as a worker counts them.

An exception there would stop a log for good, since each new worker begins with the same line.
"""

import random
import re
import time

from fivenines_core.wire import codec
from tests.collector.logs.sample_lines import ENDED_AT, FORMATS, line
from tests.collector.logs.stored_log import Pushed
from tests.fuzz import mutations

LINES = 50
CPU_SECONDS_MAX = 3.0
SETTINGS = (
    {"part": "host"},
    {"part": "host", "excluded": 'path=~"/health.*"', "bad": 'status=~"5..|429"', "fails_after_seconds": 1},
    {"part": "path", "part_pattern": "^/t/([^/]+)"},
)
VALUES = (*mutations.RAW, b"", b"-", b"0000", b"0001", b"9999", b"9" * 5_000, "²٣".encode(), b"\\", b'"', b"\\x")


def mutated_line(rng: random.Random) -> bytes:
    """A line that is changed as any body is, or has one strange word, or repeats a piece thousands of times."""
    text = line(rng.choice(list(FORMATS))).encode().rstrip()
    start, end = rng.choice([word.span() for word in re.finditer(rb"\w+", text)])
    match rng.randrange(10):
        case 0:
            return text[:start] + text[start : end + rng.randrange(4)] * 5_000 + text[end:]
        case 1 | 2 | 3 | 4:
            return text[:start] + rng.choice(VALUES) + text[end:]
        case _:
            return mutations.any_of(rng, text)


def check_mutated_lines(seed: str) -> int:
    """Check that each line is accounted for, quickly, and hides no failure beside it. Return how many were mutated."""
    rng = random.Random(seed)
    log = Pushed(**rng.choice(SETTINGS))
    failure = line(host="witness", path="/t/witness", status=503).encode()
    body = b"".join(mutated_line(rng) + b"\n" + failure for _ in range(LINES))
    texts = body.decode(errors="replace").replace("\0", "").split("\n")

    began = time.process_time()
    counted = log.push(body, ENDED_AT)
    assert time.process_time() - began < CPU_SECONDS_MAX, seed
    assert counted.lines == sum(1 for text in texts if text.strip()), seed
    assert log.failed["witness"] == LINES, seed
    assert codec.encode(counted.submission.by_part), seed
    return LINES
