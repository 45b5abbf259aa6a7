"""Run a simulation's main coroutine on a virtual loop, with logs traced and garbage collection off (shell)."""

import asyncio
import gc
import logging
from collections.abc import Callable, Coroutine, Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

from fivenines.practice.checkers.verdict import RunVerdict
from fivenines.practice.simulated_store.loop import VirtualLoop
from fivenines.practice.simulated_store.trace import Trace


class RunRecorder(logging.Handler):
    """Collects a run's events (``trace``) and invariant violations (``verdict``).

    It is also a log handler: it adds every log record to the trace, and treats a logged error as a violation.
    """

    def __init__(self, trace: Trace, verdict: RunVerdict) -> None:
        super().__init__()
        self.trace, self.verdict = trace, verdict
        self.now: Callable[[], float] = float
        """Returns the virtual time, or 0.0 until the run starts."""
        self.expects_errors = False
        """True once a disk was damaged on purpose, so that logged errors are expected. Exceptions never are."""

    def emit(self, record: logging.LogRecord) -> None:
        """Trace a log record, and record a violation if it is an unexpected error."""
        text = record.getMessage()
        self.trace.note(self.now(), record.levelname.lower(), text)
        if record.levelno >= logging.ERROR and (record.exc_info or not self.expects_errors):
            cause = f": {record.exc_info[1]!r}" if record.exc_info else ""
            self.verdict.record_violation("no_errors_in_the_log", self.now(), f"{text}{cause}")

    def handle_exception(self, _loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        """Record an unhandled exception in a callback or a task as a violation."""
        problem = context.get("exception") or context.get("message")
        self.verdict.record_violation("no_errors_in_the_log", self.now(), f"unhandled: {problem!r}")


def run_recorded(
    recorder: RunRecorder,
    main: Callable[[], Coroutine[Any, Any, Any]],
    loop_factory: Callable[[], VirtualLoop] = VirtualLoop,
    loggers: tuple[str, ...] = ("cluster",),
) -> Any:
    """Run ``main`` to completion in virtual time and return its result. The named ``loggers`` go into the trace."""
    with ExitStack() as stack:
        # Garbage collection would finalize abandoned generators at nondeterministic times.
        gc.disable()
        stack.callback(gc.enable)
        for logger_name in loggers:
            stack.enter_context(_logging_to(recorder, logger_name))
        runner = stack.enter_context(asyncio.Runner(loop_factory=loop_factory))
        loop = runner.get_loop()
        recorder.now = loop.time
        loop.set_exception_handler(recorder.handle_exception)
        return runner.run(main())


@contextmanager
def _logging_to(recorder: RunRecorder, logger_name: str) -> Iterator[None]:
    logger = logging.getLogger(logger_name)
    old_level, old_propagate = logger.level, logger.propagate
    logger.addHandler(recorder)
    logger.setLevel(logging.INFO)
    logger.propagate = False
    try:
        yield
    finally:
        logger.removeHandler(recorder)
        logger.setLevel(old_level)
        logger.propagate = old_propagate
