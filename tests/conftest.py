"""Settings for all tests, and the rules that keep `make test` fast."""

import gc
import os
import sys
import time
from functools import partialmethod

import jinja2
import pytest
from hypothesis import HealthCheck, settings

from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from tests.forked_jobs import ForkedChild
from tests.proof_parts import PARTS, SIMULATED, names_part

os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # as the command does

MAX_FAST_CPU_SECONDS = 10.0
"""A hundred times the guideline for a fast test: a slow machine and a worker's first imports must not reach it."""

# A machine may stand still for longer than Hypothesis allows an example, or its making, to last: that is no fault of the code.
settings.register_profile(
    "patient",
    settings.get_profile(settings.get_current_profile_name()),
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow],
)
settings.load_profile("patient")


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Modules and collected tests stay to the end, so the garbage collector need not walk through them again and again."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.set_threshold(20_000)  # at the default, collecting garbage takes a twentieth of the tests' time
        gc.enable()


@pytest.fixture(autouse=True, scope="session")
def _templates_are_compiled_once(tmp_path_factory):
    """Turn on Jinja's own cache. Hundreds of tests start a console or render a report, with the same templates."""
    cache = jinja2.FileSystemBytecodeCache(str(tmp_path_factory.mktemp("templates")))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(jinja2.Environment, "__init__", partialmethod(jinja2.Environment.__init__, bytecode_cache=cache))
        yield


@pytest.fixture(autouse=True, scope="session")
def _jobs_are_forked():
    """Fork the jobs of reports, instead of starting Python for each."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("cfa.reports.generating.job_process.Child", ForkedChild)
        yield


@pytest.fixture(autouse=True, scope="session")
def _name_servers_are_not_tested():
    """Keep the state of this machine's own name servers out of the results."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("fivenines_core.io.name_servers.RESOLV_CONF", os.devnull)
        yield


@pytest.fixture(autouse=True)
def _no_earlier_troubles():
    INTERNAL_PROBLEMS.reset()


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem(collector):
    """Refuse a proof that no part of `make prove` would run, and mark those that need no real clock."""
    collected = yield
    tests = collected if isinstance(collected, list) else []  # the others are classes, and what is no test
    for test in tests:
        if proof := test.get_closest_marker("proof"):
            part = proof.kwargs.get("part")
            if part not in PARTS or not names_part(test.path, part):
                raise collector.CollectError(f'{test.name} is in no part: give it part="NAME", one of {PARTS}')
            if part in SIMULATED:
                test.add_marker("simulated")
    return collected


def pytest_itemcollected(item):
    """`make test` needs no third-party program, so a test that needs one is slow."""
    if item.get_closest_marker("peer"):
        item.add_marker("slow")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    """Fail a test in the fast tier that needs far more CPU time than the tier allows."""
    started = time.process_time()
    result = yield
    used = time.process_time() - started
    is_fast = not (item.get_closest_marker("slow") or item.get_closest_marker("proof"))
    if is_fast and used > MAX_FAST_CPU_SECONDS and sys.gettrace() is None:  # coverage and debuggers multiply the cost
        pytest.fail(f"it used {used:.1f} s of CPU time: make it cheaper, or mark it with @pytest.mark.slow")
    return result
