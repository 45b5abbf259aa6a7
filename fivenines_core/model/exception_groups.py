"""Find the error to report in an exception group. Quick commands need this without importing asyncio (pure)."""


def first_cause(error: BaseException) -> BaseException:
    """Return the first error inside nested exception groups, which is the one to report."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return error
