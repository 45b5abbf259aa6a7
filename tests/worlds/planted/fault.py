"""Plant a fault in a function of the product, for as long as a world is played."""

import inspect
import pkgutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import CodeType
from typing import NamedTuple


class Fault(NamedTuple):
    """In ``function``, the text ``right`` becomes ``wrong``. The saved world with the fault's name finds it."""

    function: str
    right: str
    wrong: str


@contextmanager
def planted(fault: Fault) -> Iterator[None]:
    """Give the function its faulty code, in this process only. No file is changed."""
    function = pkgutil.resolve_name(fault.function)
    if inspect.ismethod(function):  # a class method
        function = function.__func__
    original, source = function.__code__, inspect.getsource(function)
    if (count := source.count(fault.right)) != 1:
        raise LookupError(f"{fault.function} has {fault.right!r} {count} times instead of once: update the fault")
    module = Path(original.co_filename).read_text().replace(source, source.replace(fault.right, fault.wrong))
    compiled = compile(module, original.co_filename, "exec")
    function.__code__ = next(code for code in _nested(compiled) if code.co_qualname == original.co_qualname)
    try:
        yield
    finally:
        function.__code__ = original


def _nested(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _nested(constant)
