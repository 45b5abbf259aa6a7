"""Parse the blocks of a large log on every core, and return them in their order (shell)."""

import gc
import multiprocessing
import os
import signal
import threading
from collections import deque
from collections.abc import Iterable, Iterator
from concurrent.futures import Future, ProcessPoolExecutor
from functools import cache

import msgspec

from collector.logs.lines.formats import FormatSetting
from collector.logs.lines.log_format import PATH
from collector.logs.lines.parsing import LogParser, ParsedBlock
from collector.logs.lines.streams import Block
from fivenines.log_report.possible_failures import PossibleFailures

ALONE_CHARACTERS = 16_000_000
"""This process parses the first characters alone. A log of this size is done before others could have started."""
FULLY_READ_CHARACTERS = 4_000_000
"""In these first characters, every line is read with its path.

After that, only possible failures and a sample of the other lines are. In a small log, that sample would be too small.
"""
PROCESSES_MAX = 6
"""The one process that reads and judges the lines cannot keep up with more."""
WAITING_BLOCKS_EACH = 4
_KEPT_BYTES = 16_000_000


def parse_in_order[Place](
    blocks: Iterable[tuple[Place, Block]], fields: tuple[str, ...], setting: FormatSetting, failures: PossibleFailures
) -> Iterator[tuple[Place, Block, ParsedBlock]]:
    """Parse the blocks in the format ``setting``, and yield each with its result.

    A block's place, such as its file, is passed on unchanged. The ``fields`` are read from every line. The path
    is also read from the log's first lines, and from those that ``failures`` marks.
    """
    processes = min(PROCESSES_MAX, _cores())
    encoded_setting = msgspec.json.encode(setting)  # a mapping cannot be the key of a cache
    _keep_freed_memory()
    remaining = iter(blocks)
    characters = 0
    for place, block in remaining:
        wanted = (*fields, PATH) if characters < FULLY_READ_CHARACTERS else fields
        yield place, block, _parse(block, wanted, encoded_setting, failures)
        characters += len(block.text)
        if characters > ALONE_CHARACTERS and processes > 1:
            break
    else:
        return  # this process has parsed the whole log

    waiting: deque[tuple[Place, Block, Future[ParsedBlock]]] = deque()
    with ProcessPoolExecutor(processes, multiprocessing.get_context("spawn"), _prepare_process) as pool:
        for place, block in remaining:
            waiting.append((place, block, pool.submit(_parse, block, fields, encoded_setting, failures)))
            if len(waiting) > WAITING_BLOCKS_EACH * processes:
                yield _finished(*waiting.popleft())
        while waiting:
            yield _finished(*waiting.popleft())


def _finished[Place](place: Place, block: Block, result: Future[ParsedBlock]) -> tuple[Place, Block, ParsedBlock]:
    return place, block, result.result()


def _cores() -> int:
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def _parse(block: Block, fields: tuple[str, ...], encoded_setting: bytes, failures: PossibleFailures) -> ParsedBlock:
    return _parser(fields, encoded_setting, failures).parse(block)


@cache
def _parser(fields: tuple[str, ...], encoded_setting: bytes, failures: PossibleFailures) -> LogParser:
    return LogParser(fields, msgspec.json.decode(encoded_setting), failures.among)


def _prepare_process() -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the command ends its processes itself
    # Each line makes tuples without cycles, which the garbage collector would examine again and again.
    gc.freeze()
    gc.set_threshold(200_000)
    _keep_freed_memory()
    threading.Thread(target=_end_with_the_command, daemon=True).start()


def _keep_freed_memory() -> None:
    """Stop glibc from returning each block's memory to the kernel, only to ask for it again for the next block.

    glibc keeps up to twice the size of the largest piece that was ever freed. So allocate a large one, and drop it.
    """
    bytes(_KEPT_BYTES // 2)


def _end_with_the_command() -> None:
    if command := multiprocessing.parent_process():
        command.join()
        os._exit(1)
