"""A pattern means what it does in ``re``, and with little memory a monstrous one is refused or stopped quickly."""

import subprocess
import sys
from time import monotonic

import pytest

from canary.patterns.search import BoundedSearch

CAPPED = """
import asyncio, resource, sys, time
from canary.patterns.match import PatternTooSlow
from canary.patterns.search import BoundedSearch
from fivenines_core.model.setting_rules import validate_pattern

resource.setrlimit(resource.RLIMIT_DATA, (200 * 2**20,) * 2)
resource.setrlimit(resource.RLIMIT_CPU, (10, 10))
try:
    pattern = validate_pattern(sys.argv[1])
    match = asyncio.run(BoundedSearch("it", time.monotonic() + 60)(pattern, "a" * int(sys.argv[2]) + "!"))
    print("found" if match else "not found")
except ValueError:
    print("refused")
except PatternTooSlow as error:
    print(error.reason)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pattern", "length", "outcome"),
    [
        pytest.param("(" * 20_000 + ")" * 20_000, 1, "refused", id="nested"),
        pytest.param("a{99999999999}", 1, "refused", id="oversized"),
        ("(?:(?:a{1000}){1000}){1000}", 100, "not found"),
        ("(a+)+$", 60, "pattern_too_slow"),
        (r"\w+\d", 1_000_000, "pattern_too_slow"),
    ],
)
def test_a_monstrous_pattern_takes_little_memory_and_time(pattern, length, outcome):
    command = [sys.executable, "-c", CAPPED, pattern, str(length)]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.stdout.strip() == outcome, result.stderr


@pytest.mark.parametrize(
    ("pattern", "text", "is_found"),
    [
        ("/users/{id}", "/users/{id}", True),
        ("healthy{d}", "health", False),
        (r"^\w+$", "m²", True),
    ],
)
async def test_braces_and_letters_mean_what_they_do_in_re(pattern, text, is_found):
    match = await BoundedSearch("it", monotonic() + 60)(pattern, text)
    assert (match is not None) == is_found
