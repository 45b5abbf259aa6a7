"""Assumptions about the outside world that no file may make."""

import re

import pytest

from tests.architecture.source_tree import PACKAGES, ROOT

FROM_PYPI = re.compile(
    r"""(?:\b(?:pip3?|pipx|uv\ tool)\ install|\bpipx\ run|\buv\ add|\buvx|\bpoetry\ add)  # an installer,
    (?:\ +[-\w'"=<>.]+)*?\ +['"]?fivenines(?![-\w/]|\.\w|(?:\[[\w,]+\])?\ *@)  # and our name, without a path or URL
    |\bfivenines\[[\w,]+\](?!\ *@)  # or an extra of it""",
    re.VERBOSE,
)


def files_matching(pattern: re.Pattern[str], *names: str) -> list[str]:
    paths = [path for name in names for path in (ROOT / name, *(ROOT / name).rglob("*")) if path.is_file()]
    texts = (path for path in paths if path.suffix not in (".pyc", ".png", ".pdf", ".woff2"))
    return [str(path.relative_to(ROOT)) for path in texts if pattern.search(path.read_text(errors="replace"))]


@pytest.mark.slow
def test_nothing_says_to_install_fivenines_from_pypi() -> None:
    """It is not there, so anybody could register the name."""
    assert files_matching(FROM_PYPI, *PACKAGES, "docs", "deploy", "README.md", "CHANGELOG.md", "fivenines.yaml") == []


@pytest.mark.parametrize(
    ("line", "is_from_pypi"),
    [
        ("pip install fivenines", True),
        ("Run pip install -U boto3 fivenines.", True),
        ("install 'fivenines[aws]'", True),
        ("uvx fivenines up", True),
        ("pip install ./fivenines", False),
        ("pip install fivenines-0.1.0-py3-none-any.whl", False),
        ("uv tool install 'fivenines[aws] @ git+https://git.example/fivenines'", False),
        ("run `pip install redis` in the environment of fivenines", False),
    ],
)
def test_an_installation_from_pypi_is_recognised(line: str, is_from_pypi: bool) -> None:
    assert bool(FROM_PYPI.search(line)) is is_from_pypi


@pytest.mark.slow
def test_only_one_module_syncs_files() -> None:
    """On macOS, fdatasync is missing and fsync is not enough. The bundled store has its own disk layer."""
    owner, packages = ["fivenines_core/io/durable_files.py"], [name for name in PACKAGES if name != "cluster"]
    assert files_matching(re.compile("fdatasync"), *PACKAGES) == owner
    assert files_matching(re.compile(r"os\.fsync|mkstemp"), *packages) == owner


@pytest.mark.slow
def test_child_processes_do_not_import_from_the_current_folder() -> None:
    """Without -P, a user's collector.py would replace our package."""
    assert files_matching(re.compile(r'(?<!"-P", )"-m", '), *PACKAGES) == []
