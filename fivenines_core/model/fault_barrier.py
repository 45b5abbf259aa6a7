"""Confine an exception to the detector or the service in which it was raised (pure)."""

from collections.abc import Callable, Iterable


class FaultBarrier:
    """Passes exceptions to ``handler``, with the name of what failed. Without one, as in a backtest, they propagate."""

    def __init__(self) -> None:
        self.handler: Callable[[str, Exception], None] | None = None
        self.count = 0
        """The number of exceptions that the handler has had."""

    def handle(self, name: str, error: Exception) -> None:
        """Hand over an exception that was caught."""
        if self.handler is None:
            raise error
        self.count += 1
        self.handler(name, error)

    def run[**P, T](
        self, name: str, work: Callable[P, Iterable[T] | None], *args: P.args, **kwargs: P.kwargs
    ) -> list[T]:
        """Return the items that ``work`` returns, or none if it raises."""
        try:
            return list(work(*args, **kwargs) or ())
        except Exception as error:  # noqa: BLE001 -- the handler reports it
            self.handle(name, error)
            return []
