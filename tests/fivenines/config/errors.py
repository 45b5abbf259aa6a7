"""Reading the error that a configuration causes."""

import pytest

from fivenines.config import ConfigError, parse


def problem(text: str) -> str:
    """The error that ``text`` gives."""
    with pytest.raises(ConfigError) as caught:
        parse(text, "my.yaml")
    return str(caught.value)
