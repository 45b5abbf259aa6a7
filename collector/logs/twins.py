"""Find the followed files that have the same lines under two names (pure).

A *twin* is an uncompressed file whose whole content is also the beginning of another, its *original*. That is decided
anew in each round, so two servers' logs are separate from the first line in which they differ.

A file's *head* has the checksums of its first lines, and its *marks* those of its first 64 kB in pieces.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection

from collector.logs.positions import Head, SeenFile, agree

CONVINCING_BYTES = 8192
"""Two servers may log a few identical health checks. So a smaller file is a twin only if its name suggests it."""


def find_twins(files: Collection[SeenFile], read: Callable[[SeenFile, int, int], bytes]) -> dict[SeenFile, SeenFile]:
    """Return the original of each twin. ``read`` takes a file, a size and an offset."""
    twins = {}
    originals: dict[Head, list[SeenFile]] = defaultdict(list)
    files_per_first_line = Counter(file.head[:1] for file in files)
    candidates = (file for file in files if files_per_first_line[file.head[:1]] > 1 and not file.is_packed)
    # The longest come first, so that each original is known before its twins.
    for file in sorted(candidates, key=lambda each: (-each.size, each.path)):
        if original := next((each for each in originals[file.head] if _is_twin(file, each, read)), None):
            twins[file] = original
            continue
        for lines in range(1, len(file.head) + 1):  # a young twin has a shorter head
            originals[file.head[:lines]].append(file)
    return twins


def _is_twin(file: SeenFile, longer: SeenFile, read: Callable[[SeenFile, int, int], bytes]) -> bool:
    if not agree(file.marks, longer.marks):
        return False
    if file.size < CONVINCING_BYTES and not _are_named_alike(file.origin, longer.origin):
        return False
    size = min(file.size, CONVINCING_BYTES)
    end = read(file, size, file.size - size)
    return len(end) == size and end == read(longer, size, file.size - size)


def _are_named_alike(one: str, other: str) -> bool:
    """Return whether two paths differ only behind ``.log``, as ``access.log.48`` and ``access.log.current`` do."""
    return one != other and one.rsplit(".log", 1)[0] == other.rsplit(".log", 1)[0]
