"""``make fuzz SECONDS=600``: fuzz the parsers of logs and a collector for that long, and exit with 1 if either misbehaved."""

import argparse
import asyncio
import sys
import tempfile
import time
from pathlib import Path

from tests.fuzz.log_parsers import check_mutated_lines
from tests.fuzz.storm import storm

GROWTH_BYTES_MAX = 48 * 1024 * 1024
PARSERS_SHARE = 0.2


def main() -> int:
    """Exit status 0 or 1."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=600)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    arguments = parser.parse_args()
    print(f"seed {arguments.seed}", file=sys.stderr)
    parser_seconds = PARSERS_SHARE * arguments.seconds
    ends = time.monotonic() + parser_seconds
    lines = 0
    while time.monotonic() < ends:
        lines += check_mutated_lines(f"{arguments.seed}/{lines}")
    print(f"{lines} mutated lines of access logs in {parser_seconds:.0f} s")
    with tempfile.TemporaryDirectory(prefix="fivenines-fuzz-") as folder:
        report = asyncio.run(storm(Path(folder), seconds=arguments.seconds - parser_seconds, seed=arguments.seed))
    print(report.summary())
    return int(bool(report.wrong) or report.growth_bytes() > GROWTH_BYTES_MAX)


if __name__ == "__main__":
    sys.exit(main())
