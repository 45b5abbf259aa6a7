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
from typing import Any, NamedTuple

_CHARACTERS = ("LITERAL", "NOT_LITERAL", "ANY", "IN")
_REPEATS = ("MAX_REPEAT", "MIN_REPEAT", "POSSESSIVE_REPEAT")
_BACKTRACK_STEPS = 4
"""Saving and restoring a position costs several comparisons."""


class _Node(NamedTuple):
    """An operation of the parsed pattern. The ``arguments`` of a LITERAL are just the code of its character."""

    name: str
    arguments: Any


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


def max_steps[Text: (bytes, str)](pattern: Text, text: Text) -> float:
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
    """Analyze the pattern for any text of up to ``length`` characters."""
    try:
        parsed = _parser.parse(pattern)
        steps, nodes, flags = _sequence(parsed, length).steps, list(_flattened(parsed)), parsed.state.flags
    except OverflowError, RecursionError:
        return _Plan(math.inf)
    # "AT" is the parser's name for an anchor, such as ^ or $.
    anchor = str(nodes[0].arguments) if nodes and nodes[0].name == "AT" else ""
    is_anchored = anchor == "AT_BEGINNING_STRING" or (anchor == "AT_BEGINNING" and not flags & re.MULTILINE)
    literals = () if flags & re.IGNORECASE else takewhile(lambda node: node.name == "LITERAL", nodes)
    prefix = "".join(chr(literal.arguments) for literal in literals)
    overlaps = sum(prefix.startswith(prefix[at:]) for at in range(len(prefix)))
    return _Plan(steps, is_anchored, prefix, overlaps)


def _flattened(parsed: Iterable[Any]) -> Iterator[_Node]:
    """Yield the nodes in order, with the contents of each group that sets no flags in its place."""
    for operation, arguments in parsed:
        if operation.name == "SUBPATTERN":
            _group_number, added_flags, removed_flags, contents = arguments
            if not added_flags and not removed_flags:
                yield from _flattened(contents)
                continue
        yield _Node(operation.name, arguments)


def _sequence(parsed: Any, length: int) -> _Cost:
    """Return the cost of nodes that match one after another. Each is tried once for every way of those before it.

    In ``a*a*b``, the first ``a*`` can end in ``length + 1`` places, so the second may be tried that many times.
    """
    steps, ways = 0.0, 1.0
    for node, following in pairwise([*_flattened(parsed), _Node("END", None)]):
        cost = _node(node, length)
        steps += ways * cost.steps
        ways *= 1 if _stops_at(node, following) else cost.ways
    return _Cost(max(steps, 1), ways)


def _node(node: _Node, length: int) -> _Cost:
    name, arguments = node
    if name in _CHARACTERS or name == "AT":
        return _Cost(1 if name == "LITERAL" else 2)
    if name == "BRANCH":
        _, branches = arguments
        costs = [_sequence(branch, length) for branch in branches]
        return _Cost(sum(cost.steps for cost in costs), sum(cost.ways for cost in costs))
    if name in ("ASSERT", "ASSERT_NOT"):
        _direction, contents = arguments
        return _Cost(_BACKTRACK_STEPS + _sequence(contents, length).steps)
    if name in _REPEATS:
        least, most, repeated = arguments
        once, times = _sequence(repeated, length), min(most, least + length)
        # The repeat may stop at any count from ``least`` to ``times``, and each round multiplies the ways to match.
        ways = (times - least + 1) * once.ways**times
        steps_per_round = once.steps if _is_one_character(repeated) else once.steps + _BACKTRACK_STEPS
        return _Cost((times + 1) * once.ways**times * steps_per_round, ways)
    return _Cost(math.inf)


def _stops_at(node: _Node, following: _Node) -> bool:
    """Return True for a repeated character before one that it cannot match, as in ``[^"]+"``: it can end only there."""
    if node.name not in _REPEATS or following.name != "LITERAL":
        return False
    _least, _most, repeated = node.arguments
    return _is_one_character(repeated) and not _compiler.compile(repeated).match(chr(following.arguments))


def _is_one_character(parsed: Any) -> bool:
    return len(parsed) == 1 and all(operation.name in _CHARACTERS for operation, _ in parsed)
