"""Bound the work of ``re.search`` before it starts, because nothing can interrupt it afterwards (pure).

The bound is in *steps*, each about one comparison of a character, and assumes the worst text of the given length. It
only decides whether a search may run in the event loop or needs another process. Too high a bound is therefore safe,
and a construct that is unknown here counts as endless.
"""

import math
import re
from collections.abc import Iterable, Iterator
from functools import lru_cache
from itertools import pairwise, takewhile
from re import _compiler, _parser  # type: ignore[attr-defined]  # no public module reads a pattern as re does
from typing import Any, AnyStr, NamedTuple

_Node = tuple[str, Any]
"""The name of an operation of the parsed pattern, and its arguments."""
_CHARACTERS = ("LITERAL", "NOT_LITERAL", "ANY", "IN")
_REPEATS = ("MAX_REPEAT", "MIN_REPEAT", "POSSESSIVE_REPEAT")
_BACKTRACK_STEPS = 4
"""Saving and restoring a position costs several comparisons."""


class _Cost(NamedTuple):
    """The ``steps`` that a part of a pattern takes, and the number of ``ways`` in which it can match.

    The rest of the pattern may be tried once for each of those ways.
    """

    steps: float
    ways: float = 1


class _Plan(NamedTuple):
    """The steps of one attempt to match, and what limits the positions at which a match can start.

    A pattern that ``is_anchored`` matches only at the start of the text. Every match begins with the text ``prefix``.
    """

    steps: float
    is_anchored: bool = False
    prefix: str = ""
    overlaps: int = 1
    """How many occurrences of ``prefix`` can start within one of them: 2 for "abab". ``str.count`` misses overlaps."""


def max_steps(pattern: AnyStr, text: AnyStr) -> float:
    """Return the most steps that the search can take."""
    places = len(text) + 1
    plan = _plan(pattern, 1 << places.bit_length())  # rounded up, so that few plans are needed
    if plan.is_anchored:
        return places + plan.steps
    if not plan.prefix or plan.steps == math.inf:
        return places * plan.steps
    # A pattern that is only plain text is found in one pass.
    if plan.steps == len(plan.prefix):
        return places
    found = text.count(plan.prefix if isinstance(text, str) else plan.prefix.encode("latin-1"))
    return places + found * plan.overlaps * plan.steps


@lru_cache(maxsize=4096)
def _plan(pattern: str | bytes, length: int) -> _Plan:
    try:
        parsed = _parser.parse(pattern)
        steps, nodes, flags = _sequence(parsed, length).steps, list(_flattened(parsed)), parsed.state.flags
    except (OverflowError, RecursionError):
        return _Plan(math.inf)
    # "AT" is the parser's name for an anchor, such as ^ or $.
    first = str(nodes[0][1]) if nodes and nodes[0][0] == "AT" else ""
    is_anchored = first == "AT_BEGINNING_STRING" or (first == "AT_BEGINNING" and not flags & re.MULTILINE)
    literals = () if flags & re.IGNORECASE else takewhile(lambda node: node[0] == "LITERAL", nodes)
    prefix = "".join(chr(code) for _, code in literals)
    return _Plan(steps, is_anchored, prefix, sum(prefix.startswith(prefix[at:]) for at in range(len(prefix))))


def _flattened(parsed: Iterable[Any]) -> Iterator[_Node]:
    """Yield the nodes in order, with the contents of each group that sets no flags in its place."""
    for operation, arguments in parsed:
        # A group's arguments are its number, the flags that it adds, those that it removes, and its contents.
        if operation.name == "SUBPATTERN" and not any(arguments[1:3]):
            yield from _flattened(arguments[3])
        else:
            yield operation.name, arguments


def _sequence(parsed: Any, length: int) -> _Cost:
    steps, ways = 0.0, 1.0
    for node, following in pairwise([*_flattened(parsed), ("", None)]):
        cost = _node(node, length)
        steps += ways * cost.steps
        ways *= 1 if _stops_at(node, following) else cost.ways
    return _Cost(max(steps, 1), ways)


def _node(node: _Node, length: int) -> _Cost:
    name, arguments = node
    if name in _CHARACTERS or name == "AT":
        return _Cost(1 if name == "LITERAL" else 2)
    if name == "BRANCH":
        costs = [_sequence(branch, length) for branch in arguments[1]]
        return _Cost(sum(cost.steps for cost in costs), sum(cost.ways for cost in costs))
    if name in ("ASSERT", "ASSERT_NOT"):
        return _Cost(_BACKTRACK_STEPS + _sequence(arguments[1], length).steps)
    if name in _REPEATS:
        least, most, repeated = arguments
        once, times = _sequence(repeated, length), min(most, least + length)
        # The repeat may stop at any count from ``least`` to ``times``, and each round multiplies the ways to match.
        ways = (times - least + 1) * once.ways**times
        is_character = len(repeated) == 1 and repeated[0][0].name in _CHARACTERS
        return _Cost((times + 1) * once.ways**times * (once.steps + (0 if is_character else _BACKTRACK_STEPS)), ways)
    return _Cost(math.inf)


def _stops_at(node: _Node, following: _Node) -> bool:
    """Return True for a repeated character before one that it cannot match, as in ``[^"]+"``: it can end only there."""
    if node[0] not in _REPEATS or following[0] != "LITERAL":
        return False
    repeated = node[1][2]
    is_character = len(repeated) == 1 and repeated[0][0].name in _CHARACTERS
    return is_character and not _compiler.compile(repeated).match(chr(following[1]))
