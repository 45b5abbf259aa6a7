"""Run a parser in a child process that has little memory and CPU time."""

import subprocess
import sys

CPU_SECONDS = 15
_PROGRAM = """
import resource, time
{setup}
with open("/proc/self/statm") as sizes:
    limit = int(sizes.read().split()[0]) * resource.getpagesize() + {mebibytes} * 2**20
resource.setrlimit(resource.RLIMIT_AS, (limit, limit))
seconds = int(time.process_time()) + {cpu_seconds}
resource.setrlimit(resource.RLIMIT_CPU, (seconds, seconds))
try:
    {statement}
except Exception as error:
    print(repr(error))
"""


def error_under_cap(setup: str, statement: str, *, mebibytes: int) -> str:
    """Return the error of a statement that may take so much more memory than the setup has."""
    program = _PROGRAM.format(setup=setup, statement=statement, mebibytes=mebibytes, cpu_seconds=CPU_SECONDS)
    return subprocess.run([sys.executable, "-c", program], stdout=subprocess.PIPE, text=True, check=True).stdout
